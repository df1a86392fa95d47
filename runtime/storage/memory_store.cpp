#include "runtime/storage/memory_store.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <utility>

namespace quorate::storage {

result<recovered> memory_store::load() {
  QUORATE_CHECK(!loaded_, "last", last_sequence_.value);
  loaded_ = true;
  return recover(read());
}

/// Returns the raw disk content, including injected faults.
raw_disk_state memory_store::read() const {
  raw_disk_state out;
  out.has_data = durable_.identity() || durable_.snapshot() || !durable_.entries().empty()
                 || durable_.state() != hard_state{};
  out.identity = durable_.identity();
  out.log_floor = durable_.lowest();
  out.state_written = out.has_data;
  if (!is_state_corrupt_)
    out.state = durable_.state();
  out.image = durable_.snapshot();
  for (const auto& entry : durable_.entries())
    out.log.push_back({entry, corrupt_entries_.count(entry.index) == 0});
  if (has_torn_write_)
    out.log.push_back({raft::entry{}, false});
  out.durable_mark = durable_mark_;
  return out;
}

bool memory_store::corrupt_entry(log_index at) {
  return durable_.find(at) != nullptr && corrupt_entries_.insert(at).second;
}

result<void> memory_store::write(write_batch batch) {
  QUORATE_CHECK(loaded_, "sequence", batch.sequence.value);
  QUORATE_CHECK(batch.sequence > last_sequence_, "sequence", batch.sequence.value, "last",
                last_sequence_.value);
  if (failed_)
    return make_error(errc::storage_failed);
  last_sequence_ = batch.sequence;
  unsynced_.push_back(std::move(batch));
  return {};
}

result<write_sequence> memory_store::sync() {
  QUORATE_CHECK(loaded_, "last", last_sequence_.value);
  if (std::exchange(fail_next_sync_, false))
    failed_ = true;
  if (failed_)
    return make_error(errc::storage_failed);
  make_durable(unsynced_.size() - (mutated(mutant::sync_leaves_one_out) && unsynced_.size() > 1));
  durable_mark_ = durable_.last().index;
  return last_sequence_;
}

void memory_store::reopen() {
  end_incarnation(unsynced_.size());
}

void memory_store::crash(base::random& rng) {
  const auto survivors = static_cast<std::size_t>(rng.between(0, unsynced_.size()));
  const bool tears = survivors < unsynced_.size() && !unsynced_[survivors].entries.empty();
  end_incarnation(survivors);
  has_torn_write_ = tears;
}

void memory_store::drop_unsynced() {
  end_incarnation(0);
}

void memory_store::replace_disk(image other) {
  QUORATE_CHECK(!loaded_ && unsynced_.empty(), "unsynced", unsynced_.size());
  durable_ = std::move(other);
  durable_mark_ = durable_.last().index; // The mark is part of the replaced disk.
  corrupt_entries_.clear();
  is_state_corrupt_ = false;
}

void memory_store::end_incarnation(std::size_t survivors) {
  make_durable(survivors);
  unsynced_.clear();
  last_sequence_ = {};
  loaded_ = false;
  fail_next_sync_ = false;
  failed_ = false;
  has_torn_write_ = false;
}

void memory_store::make_durable(std::size_t count) {
  QUORATE_CHECK(count <= unsynced_.size(), "count", count, "unsynced", unsynced_.size());
  for (; count > 0; --count) {
    const auto& batch = unsynced_.front();
    // Lower the mark, so that a deliberate truncation isn't mistaken for data loss.
    if (batch.drop_log)
      durable_mark_ = {};
    if (batch.image_replaces_log)
      durable_mark_ = std::min(durable_mark_, batch.image->last.index);
    if (batch.truncate_from)
      durable_mark_ = std::min(durable_mark_, log_index{batch.truncate_from.value - 1});
    durable_.apply(batch);
    unsynced_.pop_front();
  }
}

} // namespace quorate::storage
