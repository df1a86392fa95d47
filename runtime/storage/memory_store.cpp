#include "runtime/storage/memory_store.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <utility>

namespace quorate::storage {

result<recovered> memory_store::load() {
  QUORATE_CHECK(!loaded_, "last", last_write_sequence_.value);
  loaded_ = true;
  return recover(read_raw_state());
}

/// Returns the raw disk content, including injected faults.
raw_disk_state memory_store::read_raw_state() const {
  raw_disk_state out;
  out.has_data = durable_state_.identity() || durable_state_.snapshot()
                 || !durable_state_.entries().empty() || durable_state_.state() != hard_state{};
  out.identity = durable_state_.identity();
  out.log_floor = durable_state_.lowest();
  out.has_hard_state = out.has_data;
  if (!is_hard_state_corrupt_)
    out.raft_hard_state = durable_state_.state();
  out.snapshot = durable_state_.snapshot();
  for (const auto& entry : durable_state_.entries())
    out.log.push_back({entry, corrupt_entries_.count(entry.index) == 0});
  if (has_torn_write_)
    out.log.push_back({raft::entry{}, false});
  out.last_durable_index = last_durable_index_;
  return out;
}

bool memory_store::corrupt_entry(log_index at) {
  return durable_state_.find(at) != nullptr && corrupt_entries_.insert(at).second;
}

result<void> memory_store::write(write_batch batch) {
  QUORATE_CHECK(loaded_, "sequence", batch.sequence.value);
  QUORATE_CHECK(batch.sequence > last_write_sequence_, "sequence", batch.sequence.value, "last",
                last_write_sequence_.value);
  if (has_sync_failed_)
    return make_error(errc::storage_failed);
  last_write_sequence_ = batch.sequence;
  unsynced_writes_.push_back(std::move(batch));
  return {};
}

result<write_sequence> memory_store::sync() {
  QUORATE_CHECK(loaded_, "last", last_write_sequence_.value);
  if (std::exchange(fail_next_sync_, false))
    has_sync_failed_ = true;
  if (has_sync_failed_)
    return make_error(errc::storage_failed);
  make_durable(unsynced_writes_.size()
               - (mutated(mutant::sync_leaves_one_out) && unsynced_writes_.size() > 1));
  last_durable_index_ = durable_state_.last().index;
  return last_write_sequence_;
}

void memory_store::reopen() {
  simulate_process_exit(unsynced_writes_.size());
}

void memory_store::crash(base::random& rng) {
  const auto survivors = static_cast<std::size_t>(rng.between(0, unsynced_writes_.size()));
  const bool tears = survivors < unsynced_writes_.size()
                     && !unsynced_writes_[survivors].entries.empty();
  simulate_process_exit(survivors);
  has_torn_write_ = tears;
}

void memory_store::drop_unsynced() {
  simulate_process_exit(0);
}

void memory_store::replace_disk(image other) {
  QUORATE_CHECK(!loaded_ && unsynced_writes_.empty(), "unsynced", unsynced_writes_.size());
  durable_state_ = std::move(other);
  // The last durable index is stored on the disk, so it is replaced too.
  last_durable_index_ = durable_state_.last().index;
  corrupt_entries_.clear();
  is_hard_state_corrupt_ = false;
}

void memory_store::simulate_process_exit(std::size_t survivors) {
  make_durable(survivors);
  unsynced_writes_.clear();
  last_write_sequence_ = {};
  loaded_ = false;
  fail_next_sync_ = false;
  has_sync_failed_ = false;
  has_torn_write_ = false;
}

void memory_store::make_durable(std::size_t count) {
  QUORATE_CHECK(count <= unsynced_writes_.size(), "count", count, "unsynced",
                unsynced_writes_.size());
  for (; count > 0; --count) {
    const auto& batch = unsynced_writes_.front();
    // Lower the last durable index, so that recovery doesn't mistake a deliberate truncation for
    // data loss.
    if (batch.drop_log)
      last_durable_index_ = {};
    if (batch.image_replaces_log)
      last_durable_index_ = std::min(last_durable_index_, batch.image->last.index);
    if (batch.truncate_from)
      last_durable_index_ = std::min(last_durable_index_, log_index{batch.truncate_from.value - 1});
    durable_state_.apply(batch);
    unsynced_writes_.pop_front();
  }
}

} // namespace quorate::storage
