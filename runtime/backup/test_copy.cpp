#include "runtime/backup/test_copy.hpp"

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

result<kv::put> make_set_pause(const kv::store& store, const std::string& set) {
  auto key = durable::set_keys{set}.control();
  const auto* stored = store.find_content(key);
  auto control = stored != nullptr
                   ? durable::read_record<durable::control_record>(stored->value.view())
                   : durable::control_record{};
  if (!control)
    return make_error(errc::malformed, "The set '" + set + "' can't be paused, because the key '"
                                         + key + "' is unreadable. Use the release that wrote it.");
  control->is_paused = true;
  // Hosts would take the edits of the last action for new edits.
  control->edited.clear();
  control->has_edited_all = false;
  return kv::put{std::move(key), durable::write_record(*control), {}};
}

} // namespace

result<copy_plan> plan_copy(const kv::store& store) {
  copy_plan out;
  out.queues = list_folder_names(store, {kv::job_key_prefix, kv::job_claim_key_prefix});
  out.sets = list_folder_names(store, {kv::entity_keys, kv::commit_marker_keys});
  for (const auto& queue : out.queues)
    out.writes.push_back(
      {queues::queue_keys{queue}.paused_key(), std::string{queues::pause_with_schedules}, {}});
  for (const auto& set : out.sets) {
    auto pause = make_set_pause(store, set);
    if (!pause)
      return pause.error();
    out.writes.push_back(std::move(*pause));
  }
  out.writes.push_back({std::string{kv::copy_marker_key}, {}, {}});
  return out;
}

bool has_copy_marker(const kv::store& store) {
  return store.find_content(kv::copy_marker_key) != nullptr;
}

} // namespace quorate::backup
