#include "runtime/driver/vote_handover.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/membership/handover.hpp"
#include "runtime/raft/configurations.hpp"
#include "runtime/raft/quorum.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace quorate::driver {

namespace {

/// Covers the election after a crash of the leader, and a second round after a split vote.
constexpr std::uint64_t reply_wait_election_timeouts = 5;
constexpr std::uint64_t leader_transfer_pause_election_timeouts = 3;

bool has_possible_successor(const local_node& node) {
  const auto& nodes = node.replica->state.nodes();
  return membership::allows_handover(nodes)
         && std::any_of(nodes.rows().begin(), nodes.rows().end(), [&](const auto& entry) {
              return membership::may_succeed(nodes, node.marker.id, entry.second);
            });
}

bool may_have_vote(const local_node& node) {
  const auto& core = node.replica->core;
  return raft::has_voter(core.active_config(), node.self())
         || raft::has_voter(core.committed_config(), node.self());
}

/// Returns whether the voters that have shut down leave no quorum. The first campaign
/// must have had its time, because the replies reveal voters that have restarted.
bool has_quorum_shut_down(const local_node& node, std::uint64_t leaderless_ms) {
  return leaderless_ms >= node.election_timeout_ms() / 2
         && !raft::is_quorum(node.replica->core.active_config(), [&](const raft::replica& voter) {
              return !node.processes.has_shut_down(voter.storage);
            });
}

bool has_failed_voter(const local_node& node) {
  const auto voters = raft::voters_of(node.replica->core.active_config());
  return std::any_of(voters.begin(), voters.end(), [&](const raft::replica& voter) {
    return node.processes.has_failed_handover(voter.storage);
  });
}

bool has_announced_exit(const local_node& node, node_id id) {
  const auto* row = node.replica->state.nodes().find(id);
  return row != nullptr && node.processes.has_announced_exit(row->storage);
}

/// Returns whether a possible successor has searched for a leader since this node lost its leader.
bool has_leaderless_successor(const local_node& node, std::uint64_t leaderless_ms) {
  const auto& waiting = node.last_waiting_node;
  return node.replica->state.nodes().find(waiting.id) != nullptr
         && node.now_ms - waiting.received_ms < leaderless_ms
         && !has_announced_exit(node, waiting.id);
}

std::string join_names(const local_node& node, const std::vector<node_id>& ids) {
  std::string out;
  for (const auto id : ids)
    out += (out.empty() ? "" : ", ") + node.replica->state.nodes().name_or_id(id);
  return out;
}

error make_handover_failure(const local_node& node, const std::string& cause) {
  return make_error(errc::handover_incomplete,
                    node.settings.name + " still has a vote, so its disk must be kept: " + cause
                      + ". Start this node again with its disk.");
}

} // namespace

bool is_catching_up_after_start(const local_node& node, bool has_led) {
  const auto status = node.replica->core.current_status();
  const bool has_known_leader = has_led || status.leader
                                || node.last_leader_contact.leader_term != term{};
  return node.awake_ms < node.election_timeout_ms()
         && (!has_known_leader || status.applied < status.commit);
}

vote_handover::vote_handover(const local_node& node)
  : deadline_ms_(node.awake_ms + node.settings.handover_timeout_ms),
    may_have_successor_(has_possible_successor(node)),
    last_reply_ms_(node.awake_ms) {
  // nop
}

std::optional<membership::stop_request> vote_handover::take_request_if_due(const local_node& node,
                                                                           boot_number boot) {
  const auto leader = node.replica->core.current_status().leader;
  const auto version = node.replica->state.nodes().version();
  if (node.awake_ms < next_request_ms_ && leader == requested_leader_
      && version == requested_version_)
    return std::nullopt;
  next_request_ms_ = node.awake_ms
                     + node.settings.consensus.heartbeat_ticks * node.settings.tick_ms;
  requested_leader_ = leader;
  requested_version_ = version;
  // A new leader may have missed the shutdown notice of a successor.
  std::vector<node_id> successors;
  for (const auto id : last_reply_.successors)
    if (!has_announced_exit(node, id))
      successors.push_back(id);
  return membership::stop_request{node.marker.cluster, node.self(), boot, std::move(successors)};
}

void vote_handover::on_reply(const local_node& node, const membership::stop_reply& reply) {
  if (reply.version < std::max(last_reply_.version, node.replica->state.nodes().version()))
    return; // The reply was delayed, or comes from a former leader.
  last_reply_ = reply;
  last_reply_ms_ = node.awake_ms;
}

bool vote_handover::is_leader_transfer_due(const local_node& node) const noexcept {
  return node.leadership && !last_reply_.successors.empty()
         && node.awake_ms >= next_leader_transfer_ms_;
}

void vote_handover::record_leader_transfer(const local_node& node) noexcept {
  next_leader_transfer_ms_ = node.awake_ms
                             + leader_transfer_pause_election_timeouts * node.election_timeout_ms();
}

std::optional<error> vote_handover::outcome(const local_node& node,
                                            std::uint64_t leaderless_ms) const {
  if (node.replica->state.nodes().feature_level() < membership::handover_feature_level
      || last_reply_.may_stop || mutated(mutant::member_exits_before_handover))
    return error{};
  if (may_have_vote(node)
      && (may_have_successor_ || !last_reply_.successors.empty() || has_possible_successor(node)))
    return outcome_for_voter(node, leaderless_ms);
  // As far as this node knows, no vote has to move. Only a leader could know better.
  const bool expects_reply = node.replica->core.current_status().leader || last_reply_.leader;
  if (expects_reply
      && node.awake_ms < std::min(deadline_ms_, last_reply_ms_ + node.election_timeout_ms()))
    return std::nullopt;
  return error{};
}

std::optional<error> vote_handover::outcome_for_voter(const local_node& node,
                                                      std::uint64_t leaderless_ms) const {
  if (has_quorum_shut_down(node, leaderless_ms))
    return has_failed_voter(node)
             ? make_handover_failure(node, "the other members have stopped before their hand-overs")
             : error{};
  const bool is_late = node.awake_ms >= deadline_ms_;
  if (!last_reply_.successors.empty()) {
    if (!is_late)
      return std::nullopt;
    return make_handover_failure(node, "no waiting node ("
                                         + join_names(node, last_reply_.successors)
                                         + ") has taken over within --handover-timeout");
  }
  const auto silent_ms = std::max(node.awake_ms - last_reply_ms_, leaderless_ms);
  if (!is_late && silent_ms < reply_wait_election_timeouts * node.election_timeout_ms())
    return std::nullopt;
  return has_leaderless_successor(node, leaderless_ms)
           ? make_handover_failure(node, join_names(node, {node.last_waiting_node.id})
                                           + " is waiting to take over, but there is no leader")
           : error{};
}

error vote_handover::describe_wait(const local_node& node) const {
  if (last_reply_.successors.empty())
    return {};
  return make_error(errc::handover_incomplete,
                    "The shutdown waits until a waiting node ("
                      + join_names(node, last_reply_.successors)
                      + ") has this node's data and vote. If this process is killed before that, "
                        "its disk must be kept.");
}

} // namespace quorate::driver
