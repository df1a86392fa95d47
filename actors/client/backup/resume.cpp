// Ends the pauses of a restore (runtime/backup/pauses.hpp).
#include "quorate/backup.hpp"
#include "quorate/durable/inspection.hpp"
#include "quorate/txn.hpp"
#include "runtime/backup/pauses.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/queues/keys.hpp"

#include <utility>

namespace quorate::backup {

namespace {

/// Leaves a pause that an operator has set since the restore.
result<bool> resume_restored_queue(client& store, const std::string& name,
                                   const std::string& record) {
  const auto key = queues::queue_keys{name}.paused_key();
  txn change;
  change.when.push_back(has_value(key, std::string{queues::pause_with_schedules}));
  if (record == jobs_stay_paused)
    change.then.emplace_back(put_request{key, ""});
  else
    change.then.emplace_back(erase_request{only(key)});
  const auto done = store.run(std::move(change));
  return done ? result<bool>{done->succeeded} : done.error();
}

result<bool> resume_restored_set(client& store, const std::string& name, const std::string&) {
  auto done = resume_durable_set(store, name);
  return !done && done.error().code == errc::key_absent ? result<bool>{false} : std::move(done);
}

/// Deletes each record after its pause, so that a repetition completes an interrupted call.
template <class Resume>
result<void> resume_recorded(client& store, std::string_view folder, Resume resume_one,
                             std::vector<std::string>& names,
                             std::vector<std::string>& still_paused) {
  constexpr std::uint32_t records_per_page = 100;
  range_options page;
  page.limit = records_per_page;
  for (;;) {
    const auto records = store.range(prefix(std::string{folder}), page);
    if (!records || records->entries.empty())
      return records ? result<void>{} : records.error();
    for (const auto& record : records->entries) {
      auto name = record.key.substr(folder.size());
      const auto changed = resume_one(store, name, record.value);
      const auto erased = changed ? store.erase(erase_request{only(record.key)}) : changed.error();
      if (!erased)
        return erased.error();
      if (*changed)
        (record.value == jobs_stay_paused ? still_paused : names).push_back(std::move(name));
    }
  }
}

} // namespace

result<resumed> resume(client store) {
  resumed out;
  auto done = resume_recorded(store, kv::restored_set_keys, resume_restored_set, out.sets,
                              out.sets);
  if (done)
    done = resume_recorded(store, kv::restored_queue_keys, resume_restored_queue, out.queues,
                           out.paused_queues);
  return done ? result<resumed>{std::move(out)} : done.error();
}

} // namespace quorate::backup
