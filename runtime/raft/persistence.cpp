#include "runtime/raft/persistence.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::raft {

persistence::persistence(storage::write_sequence last, log_index durable,
                         std::size_t writes_in_flight_max)
  : writes_in_flight_max_(writes_in_flight_max),
    last_submitted_index_(durable),
    submitted_sequence_(last),
    durable_sequence_(last),
    hard_state_sequence_(last),
    durable_index_(durable) {
  // nop
}

// -- changes --------------------------------------------------------------------------------------

void persistence::mark_hard_state_changed() noexcept {
  hard_state_changed_ = true;
  hard_state_sequence_ = next_write_sequence();
}

void persistence::on_log_truncated(log_index from) {
  QUORATE_CHECK(!installing_snapshot_index_, "from", from.value, "installing",
                installing_snapshot_index_.value);
  QUORATE_CHECK(from.value > 0);
  if (from <= last_submitted_index_) { // Otherwise the truncated entries never reached storage.
    truncate_from_ = truncate_from_ ? std::min(truncate_from_, from) : from;
    last_submitted_index_.value = from.value - 1;
    log_changed_ = true;
  }
  if (!mutated(mutant::durable_ignores_truncation))
    durable_index_ = std::min(durable_index_, log_index{from.value - 1});
  auto is_invalidated = [from](const message_awaiting_write& x) {
    const auto* accepted = std::get_if<append_accepted>(&x.message.content);
    return accepted != nullptr && accepted->match >= from;
  };
  messages_awaiting_write_.erase(std::remove_if(messages_awaiting_write_.begin(),
                                                messages_awaiting_write_.end(), is_invalidated),
                                 messages_awaiting_write_.end());
}

void persistence::on_snapshot_taken(std::shared_ptr<const snapshot> image) {
  QUORATE_CHECK(image != nullptr && !installing_snapshot_index_);
  snapshot_ = std::move(image);
  snapshot_received_ = false;
}

void persistence::on_snapshot_received(std::shared_ptr<const snapshot> image) {
  QUORATE_CHECK(image != nullptr && !installing_snapshot_index_);
  // The snapshot replaces the log, so drop the unwritten entries and held acknowledgements. The
  // leader retransmits.
  auto accepts = [](const message_awaiting_write& x) {
    return std::holds_alternative<append_accepted>(x.message.content);
  };
  messages_awaiting_write_.erase(
    std::remove_if(messages_awaiting_write_.begin(), messages_awaiting_write_.end(), accepts),
    messages_awaiting_write_.end());
  log_changed_ = false;
  truncate_from_ = log_index{};
  compact_to_ = log_index{};
  installing_snapshot_index_ = image->last.index;
  last_submitted_index_ = installing_snapshot_index_;
  snapshot_ = std::move(image);
  snapshot_received_ = true;
}

void persistence::on_log_compacted(log_index to) noexcept {
  compact_to_ = std::max(compact_to_, to);
}

std::optional<storage::write_batch> persistence::take_write(const log& entries,
                                                            const storage::hard_state& state) {
  if (!can_start_write())
    return std::nullopt;
  storage::write_batch batch;
  submitted_sequence_ = next_write_sequence();
  batch.sequence = submitted_sequence_;
  batch.state = state; // Always included: it is small, and carries the newest commit index.
  batch.image = snapshot_;
  batch.image_replaces_log = snapshot_received_;
  auto last = entries.last().index;
  if (installing_snapshot_index_) { // A snapshot is about to replace the in-memory log.
    last = installing_snapshot_index_;
  } else {
    batch.truncate_from = truncate_from_;
    batch.entries = entries.slice(log_index{last_submitted_index_.value + 1}, last);
    batch.compact_to = compact_to_;
    last_submitted_index_ = last;
  }
  writes_in_flight_.push_back(
    {batch.sequence, last, batch.truncate_from, snapshot_, snapshot_received_});
  hard_state_changed_ = false;
  log_changed_ = false;
  truncate_from_ = log_index{};
  compact_to_ = log_index{};
  snapshot_ = nullptr;
  snapshot_received_ = false;
  return batch;
}

// -- progress of the disk -------------------------------------------------------------------------

persistence::persisted_snapshots persistence::persisted(storage::write_sequence sequence) {
  QUORATE_CHECK(sequence <= submitted_sequence_, "sequence", sequence.value, "taken",
                submitted_sequence_.value);
  persisted_snapshots done;
  if (sequence <= durable_sequence_) // A later write was already acknowledged.
    return done;
  log_index last_written{};
  while (!writes_in_flight_.empty() && writes_in_flight_.front().sequence <= sequence) {
    auto& write = writes_in_flight_.front();
    last_written = write.last_index;
    if (write.image && write.snapshot_is_from_leader) {
      done.received_snapshot = std::move(write.image);
      done.local_snapshot = nullptr;
    } else if (write.image) {
      done.local_snapshot = std::move(write.image);
    }
    writes_in_flight_.pop_front();
  }
  durable_sequence_ = sequence;
  if (done.received_snapshot)
    installing_snapshot_index_ = log_index{};
  recompute_durable_index(last_written);
  release_durable_messages();
  return done;
}

void persistence::recompute_durable_index(log_index last_written) {
  durable_index_ = last_written;
  for (const auto& write : writes_in_flight_)
    if (write.truncate_from && !mutated(mutant::late_write_counts))
      durable_index_ = std::min(durable_index_, log_index{write.truncate_from.value - 1});
  if (truncate_from_)
    durable_index_ = std::min(durable_index_, log_index{truncate_from_.value - 1});
}

storage::write_sequence persistence::sequence_for_all_changes() const noexcept {
  return has_unsubmitted_changes() ? next_write_sequence() : submitted_sequence_;
}

storage::write_sequence persistence::sequence_for_log_index(log_index index) const noexcept {
  return index <= durable_index_ ? hard_state_sequence_ : sequence_for_all_changes();
}

// -- messages -------------------------------------------------------------------------------------

bool persistence::send_when_durable(storage::write_sequence after, envelope message) {
  if (is_durable(after)) {
    outbox_.push_back(std::move(message));
    return true;
  }
  if (messages_awaiting_write_.size() >= limits::messages_awaiting_sync_max)
    return false;
  messages_awaiting_write_.push_back({after, std::move(message)});
  return true;
}

void persistence::release_durable_messages() {
  auto waits = [this](const message_awaiting_write& x) { return !is_durable(x.awaited_write); };
  auto ready = std::stable_partition(messages_awaiting_write_.begin(),
                                     messages_awaiting_write_.end(), waits);
  std::transform(
    std::make_move_iterator(ready), std::make_move_iterator(messages_awaiting_write_.end()),
    std::back_inserter(outbox_), [](message_awaiting_write x) { return std::move(x.message); });
  messages_awaiting_write_.erase(ready, messages_awaiting_write_.end());
}

std::vector<envelope> persistence::take_messages() {
  return std::exchange(outbox_, {});
}

} // namespace quorate::raft
