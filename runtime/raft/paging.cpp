// The parts of the log and the snapshots that are only on disk. The core requests reads and writes
// in `ready`, and the driver reports their results.

#include "runtime/base/check.hpp"
#include "runtime/raft/core.hpp"

#include <algorithm>
#include <utility>

namespace quorate::raft {

// -- the log --------------------------------------------------------------------------------------

std::optional<term> core::term_at(log_index index) const noexcept {
  return index < log_.position_before_first().index ? paged_log_.term_at(index)
                                                    : log_.term_at(index);
}

/// Returns the index after which all entries can be sent, from memory or from disk.
log_index core::sendable_log_start() const noexcept {
  return std::max(paged_log_.start(), damaged_log_end_);
}

/// Removes entries from memory. They can still be sent only if the disk is paged.
void core::free_entries(log_index up_to) {
  paged_log_.extend(log_, up_to);
  log_.compact_to(up_to);
  if (!options_.has_paged_disk)
    paged_log_.compact_to(up_to);
}

void core::page_out(log_index up_to, bool waits_for_peers) {
  invariant_check_guard guard{*this};
  QUORATE_CHECK(options_.has_paged_disk);
  if (installing_snapshot_)
    return;
  const auto may_be_unapplied = machine_state_ == machine_state::loading
                                || machine_state_ == machine_state::replaying;
  free_entries(
    std::min({up_to, may_be_unapplied ? commit_ : applied_, persistence_.durable_index()}));
  compaction_waits_for_peers_ = waits_for_peers;
  compact_log();
}

/// Without this limit, a peer whose transfer outlasts the interval between two snapshots would
/// start over forever. The previous snapshot bounds the log for a peer that never catches up.
log_index core::limit_compaction_for_peers(log_index up_to) const {
  const auto* self = std::get_if<leader>(&role_);
  if (self == nullptr || !compaction_waits_for_peers_)
    return up_to;
  for (const auto& [id, peer] : self->peers) {
    const auto stored = std::max(peer.pending_snapshot(), peer.match());
    if (peer.has_replied() && stored >= std::max(previous_snapshot_index_, compacted_index_)
        && peer.ticks_since_contact(now_tick_) < options_.snapshot_retention_ticks)
      up_to = std::min(up_to, stored);
  }
  return up_to;
}

/// A peer in the `probe` state gets an empty append instead, which needs only a term.
void core::request_log_page(progress& peer) {
  if (peer.state() == progress_state::replicate && peer.may_send_entries()
      && !peer.exchange_awaits_log_page(true))
    log_page_requests_.push_back({peer.peer().id, peer.next(), log_.position_before_first().index});
}

void core::on_log_page(node_id peer, const std::vector<entry>& entries) {
  invariant_check_guard guard{*this};
  auto* self = std::get_if<leader>(&role_);
  if (self == nullptr || self->peers.count(peer) == 0)
    return;
  auto& to = self->peers.at(peer);
  to.exchange_awaits_log_page(false);
  if (entries.empty())
    return;
  replication_due_ = true;
  if (to.state() != progress_state::replicate || to.next() != entries.front().index
      || to.next() <= sendable_log_start())
    return;
  for (auto next = entries.begin(); next != entries.end() && to.may_send_entries();) {
    std::vector<entry> batch{*next};
    auto bytes = approximate_entry_bytes(*next);
    for (++next; next != entries.end() && batch.size() < options_.append_entries_max; ++next) {
      bytes += approximate_entry_bytes(*next);
      if (bytes > options_.append_bytes_max)
        break;
      batch.push_back(*next);
    }
    send_append(*self, to, std::move(batch));
  }
}

bool core::on_log_damaged(log_index first) {
  if (first <= sendable_log_start() || installing_snapshot_)
    return false;
  damaged_log_end_ = log_.position_before_first().index;
  return true;
}

log_index core::next_index_to_replay() const noexcept {
  const bool is_on_disk = applied_ < log_.position_before_first().index && replayed_entries_.empty()
                          && !installing_snapshot_ && machine_state_ != machine_state::loading;
  return is_on_disk ? log_index{applied_.value + 1} : log_index{};
}

void core::replay(std::vector<entry> entries) {
  if (entries.empty() || entries.front().index != next_index_to_replay())
    return;
  QUORATE_CHECK(term_at(entries.back().index) == entries.back().entry_term
                  && entries.back().index < log_.first_index(),
                "last", entries.back().index.value, describe());
  replayed_entries_ = std::move(entries);
}

// -- snapshots ------------------------------------------------------------------------------------

/// Handles the deferred chunk again, like a duplicate from the network. All checks of the sender
/// and its term therefore apply to the late reply.
void core::on_snapshot_stored(std::uint64_t bytes, const snapshot_file& finished) {
  if (!snapshot_receiver_)
    return;
  snapshot_receiver_->on_stored(bytes, finished);
  if (deferred_chunk_ && !snapshot_receiver_->awaits_disk(options_.unstored_snapshot_bytes_max))
    step(*std::exchange(deferred_chunk_, std::nullopt));
}

void core::abort_snapshot_receive() {
  snapshot_receiver_.reset();
  deferred_chunk_.reset();
  snapshots_refused_until_tick_ = now_tick_ + options_.election_ticks;
}

bool core::on_snapshot_damaged(std::uint64_t file) {
  invariant_check_guard guard{*this};
  if (auto* self = std::get_if<leader>(&role_))
    for (auto& [id, peer] : self->peers)
      if (const auto* sent = peer.transferred_snapshot(); sent && sent->file.number == file)
        peer.mark_unreachable();
  return snapshot_ != nullptr && snapshot_->file.number == file
         && !std::exchange(snapshot_data_freed_, true);
}

std::vector<const snapshot*> core::snapshots_in_use() const {
  std::vector<const snapshot*> out{snapshot_.get(), installing_snapshot_.get()};
  if (const auto* self = std::get_if<leader>(&role_))
    for (const auto& [id, peer] : self->peers)
      out.push_back(peer.transferred_snapshot());
  out.erase(std::remove(out.begin(), out.end(), nullptr), out.end());
  return out;
}

snapshot_file core::file_of(const install_snapshot& chunk) const {
  for (const auto* each : snapshots_in_use())
    if (each->last == chunk.last && each->file.checksum == chunk.checksum)
      return each->file;
  return {};
}

} // namespace quorate::raft
