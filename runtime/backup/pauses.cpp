#include "runtime/backup/pauses.hpp"

#include "runtime/durable/keys.hpp"
#include "runtime/durable/records.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_names.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/queues/keys.hpp"

#include <initializer_list>
#include <set>
#include <string_view>
#include <utility>

namespace quorate::backup {

namespace {

/// Returns the sorted names that have a folder below any of the `parents`.
std::vector<std::string> list_folder_names(const kv::store& store,
                                           std::initializer_list<std::string_view> parents) {
  std::set<std::string> names;
  for (const auto parent : parents) {
    auto rest = kv::prefix_range(parent);
    for (const auto* entry = store.first_key_at_or_after(rest.from);
         entry != nullptr && entry->first < rest.to;
         entry = store.first_key_at_or_after(rest.from)) {
      const auto& key = entry->first;
      const auto slash = key.find('/', parent.size());
      if (slash == std::string::npos) {
        rest.from = key + '\0';
        continue;
      }
      rest.from = kv::prefix_range(key.substr(0, slash + 1)).to;
      if (auto name = kv::unescape_name(key.substr(parent.size(), slash - parent.size())))
        names.insert(std::move(*name));
    }
  }
  return {names.begin(), names.end()};
}

/// A queue or set that is paused already waits for `resume` only if an earlier restore paused it.
void plan_queue_pause(const kv::store& store, const std::string& queue, pause_plan& plan) {
  auto key = queues::queue_keys{queue}.paused_key();
  auto record_key = std::string{kv::restored_queue_keys} + queue;
  const auto* stored = store.find_content(key);
  const bool is_paused = stored != nullptr && stored->value.view() == queues::pause_with_schedules;
  if (!is_paused || store.find_content(record_key) != nullptr)
    plan.queues.push_back(queue);
  if (is_paused)
    return;
  plan.writes.push_back({std::move(key), std::string{queues::pause_with_schedules}, {}});
  plan.writes.push_back(
    {std::move(record_key), stored != nullptr ? std::string{jobs_stay_paused} : std::string{}, {}});
}

/// Reads a damaged control record as hosts do.
void plan_set_pause(const kv::store& store, const std::string& set, pause_plan& plan) {
  auto key = durable::set_keys{set}.control();
  auto record_key = std::string{kv::restored_set_keys} + set;
  durable::control_record control;
  if (const auto* stored = store.find_content(key))
    control = durable::read_record<durable::control_record>(stored->value.view()).value_or(control);
  if (!control.is_paused || store.find_content(record_key) != nullptr)
    plan.sets.push_back(set);
  if (control.is_paused)
    return;
  control.is_paused = true;
  // Hosts would take the edits of the last action for new edits.
  control.edited.clear();
  control.has_edited_all = false;
  plan.writes.push_back({std::move(key), durable::write_record(control), {}});
  plan.writes.push_back({std::move(record_key), {}, {}});
}

} // namespace

pause_plan plan_pauses(const kv::store& store, bool as_copy) {
  pause_plan out;
  for (const auto& queue : list_folder_names(store, {kv::job_key_prefix, kv::job_claim_key_prefix}))
    plan_queue_pause(store, queue, out);
  for (const auto& set : list_folder_names(store, {kv::entity_keys, kv::commit_marker_keys}))
    plan_set_pause(store, set, out);
  if (as_copy)
    out.writes.push_back({std::string{kv::copy_marker_key}, {}, {}});
  return out;
}

bool has_copy_marker(const kv::store& store) {
  return store.find_content(kv::copy_marker_key) != nullptr;
}

} // namespace quorate::backup
