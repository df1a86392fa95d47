#include "runtime/recover/losses.hpp"

#include <cstdint>

namespace quorate::recover {

namespace {

std::string format_entry_range(log_index first, log_index last) {
  return first == last
           ? "entry " + std::to_string(first.value)
           : "entries " + std::to_string(first.value) + " to " + std::to_string(last.value);
}

std::string format_count(std::uint64_t count, const std::string& noun) {
  return std::to_string(count) + ' ' + noun + (count == 1 ? "" : "s");
}

void describe_dropped_entries(const examined_disk& from, std::vector<std::string>& out) {
  const auto& dropped = from.dropped;
  out.push_back("Dropped: " + format_entry_range(dropped.first, dropped.last)
                + ". This node had recorded " + std::to_string(dropped.committed) + " of these "
                + std::to_string(dropped.last.value - dropped.first.value + 1)
                + " as committed; that record lags, so the others may be committed, too. Their "
                  "writes are lost, even if they were acknowledged.");
  out.push_back(
    "The store goes back to revision " + std::to_string(from.summary.store.value)
    + ". Locks, leases and jobs return to their state at that revision, so a job may run again.");
  if (dropped.membership_changes != 0)
    out.push_back("The dropped entries include "
                  + format_count(dropped.membership_changes, "membership change")
                  + ". Check the policy and the parked nodes afterwards.");
  if (dropped.auth_changes != 0)
    out.push_back("The dropped entries include " + format_count(dropped.auth_changes, "auth change")
                  + ", so a deleted user, an old password or a revoked permission may be valid "
                    "again, or auth may be disabled. Repeat these changes.");
}

/// `other_nodes` names the nodes that may have a longer log.
std::vector<std::string> describe_log_losses(const examined_disk& disk,
                                             const std::string& other_nodes) {
  const auto& from = disk.summary;
  std::vector<std::string> out;
  if (disk.dropped.first)
    describe_dropped_entries(disk, out);
  out.push_back("Writes that only " + other_nodes + " acknowledged, after entry "
                + std::to_string(from.last.value) + " of term "
                + std::to_string(from.last_term.value) + ", are lost.");
  if (const auto last_kept = disk.replayed_state->applied().index; from.commit < last_kept)
    out.push_back("This node knew that everything up to entry " + std::to_string(from.commit.value)
                  + " was committed. The rest, "
                  + format_entry_range(log_index{from.commit.value + 1}, last_kept)
                  + ", is committed by force: some of these writes may have been acknowledged, and "
                    "others may have been reported as failed or unknown.");
  if (from.floor > from.last)
    out.push_back("This node had once applied entry " + std::to_string(from.floor.value)
                  + ", dropped its log and got a new one up to entry "
                  + std::to_string(from.last.value) + " only: the entries in between are lost.");
  if (from.position != "member/voter")
    out.push_back("This node was " + from.position
                  + ": acknowledged writes may be missing from its disk.");
  return out;
}

} // namespace

std::vector<std::string> describe_recovery_losses(const examined_disk& from) {
  if (!from.dropped.first) {
    auto out = describe_log_losses(from, "the lost nodes");
    out.front() += " No surviving node can tell whether there were any.";
    return out;
  }
  auto out = describe_log_losses(from, "other nodes");
  if (!from.replayed_state->store().has_history())
    out.emplace_back("This store has never kept history, so its revision can't jump ahead: new "
                     "writes reuse the revisions of the dropped writes.");
  return out;
}

std::vector<std::string> describe_export_losses(const examined_disk& from) {
  auto out = describe_log_losses(from, "other nodes");
  out.emplace_back("Clients may have seen later revisions and lock tokens, so don't restore this"
                   " file with --keep-revision. As after any restore, node ids and leadership"
                   " tokens start again.");
  return out;
}

} // namespace quorate::recover
