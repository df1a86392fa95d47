// Advances the commit index (thesis, 3.6.2) and hands out entries to apply.

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/raft/core.hpp"

#include <algorithm>
#include <utility>

namespace quorate::raft {

/// Returns the leader's match index for quorums, which counts only durable entries.
log_index core::local_match_index() const {
  return mutated(mutant::self_match_before_durable) ? log_.last().index
                                                    : persistence_.durable_index();
}

void core::maybe_commit(leader& self) {
  log_index reached{
    value_reached_by_quorum(configs_.active(), [&](const replica& voter) -> std::uint64_t {
      if (voter == self_)
        return local_match_index().value;
      auto found = self.peers.find(voter.id);
      return found == self.peers.end() ? 0 : found->second.match().value;
    })};
  if (reached <= commit_)
    return;
  // An entry of an earlier term is never committed by counting replicas, because another leader
  // could still overwrite it (thesis, figure 3.7). It commits with the first entry of the current
  // term.
  if (*log_.term_at(reached) != hard_state_.current_term
      && !mutated(mutant::commit_without_own_term))
    return;
  advance_commit(reached);
}

void core::advance_commit(log_index index) {
  QUORATE_CHECK(index > commit_ && index <= log_.last().index, "to", index.value, describe());
  if (auto* self = std::get_if<leader>(&role_)) {
    for (auto i = commit_.value + 1; i <= index.value; ++i)
      self->uncommitted_bytes -= approximate_entry_bytes(log_.entry_at(log_index{i}));
    replication_due_ = true; // Send the new commit index to the followers.
  }
  commit_ = index;
  hard_state_.commit = index;
  if (snapshot_receiver_ && snapshot_receiver_->last_included().index <= index)
    snapshot_receiver_.reset(); // The log has caught up, so the partial snapshot is obsolete.
}

/// Returns the last index that may be applied. Only locally durable entries qualify; otherwise the
/// state machine could be ahead of the log after a crash (etcd #10508).
log_index core::last_applicable_index() const noexcept {
  return mutated(mutant::apply_before_durable) ? commit_
                                               : std::min(commit_, persistence_.durable_index());
}

bool core::has_entries_to_apply() const noexcept {
  return machine_state_ != machine_state::loading
         && (applied_ < log_.position_before_first().index ? !replayed_entries_.empty()
                                                           : last_applicable_index() > applied_);
}

std::vector<entry> core::take_committed() {
  if (!has_entries_to_apply())
    return {};
  if (!replayed_entries_.empty()) {
    applied_ = replayed_entries_.back().index;
    return std::exchange(replayed_entries_, {});
  }
  // Limit the batch size, because a restart can leave hundreds of thousands of entries to apply.
  constexpr std::uint64_t batch_entries_max = 4'096;
  const auto to = std::min(last_applicable_index(), log_index{applied_.value + batch_entries_max});
  auto taken = log_.slice(log_index{applied_.value + 1}, to);
  applied_ = to;
  return taken;
}

} // namespace quorate::raft
