// Addresses outgoing Raft messages, and filters incoming ones: messages from another disk, an
// earlier incarnation or a removed node, and messages that predate this node's own removal.

#include "runtime/base/mutants.hpp"
#include "runtime/raft/core.hpp"

#include <algorithm>
#include <utility>

namespace quorate::raft {

namespace {

/// Maximum number of non-members whose boot numbers are tracked.
constexpr std::size_t tracked_non_members_max = 32;

template <class... Bodies>
bool is_one_of(const body& content) {
  return (std::holds_alternative<Bodies>(content) || ...);
}

bool is_reply(const body& content) {
  return is_one_of<pre_vote_reply, vote_reply, append_accepted, append_rejected, heartbeat_reply,
                   install_snapshot_reply, read_reply, not_member>(content);
}

/// Returns whether `config` lists the node's id with a different storage id, which indicates a
/// replaced or copied disk.
bool has_different_storage(const configuration& config, const replica& node) {
  for (const auto* part : {&config.voters, &config.outgoing, &config.learners}) {
    auto found = std::lower_bound(part->begin(), part->end(), node);
    if (found != part->end() && found->id == node.id && *found != node)
      return true;
  }
  return false;
}

} // namespace

bool core::should_accept_message(const envelope& m) {
  if (m.cluster != cluster_ || m.to != self_ || !m.from.id || m.from == self_)
    return false;
  // Votes and acknowledgements from a different disk with the same node id must not count (etcd
  // #3504, KAFKA-12181).
  if (configs_.any_config_since(
        applied_, [&](const configuration& x) { return has_different_storage(x, m.from); }))
    return false;
  if (mutated(mutant::old_boot_accepted))
    return true;
  // A reply to our previous incarnation may refer to writes that this incarnation never made.
  if (is_reply(m.content) && !(m.request_boot == boot_))
    return false;
  return check_sender_incarnation(m);
}

/// Rejects messages from a sender's earlier incarnation, which may promise state that the sender
/// has since lost.
bool core::check_sender_incarnation(const envelope& m) {
  auto [seen, fresh] = peer_boot_numbers_.try_emplace({m.from.id, m.from.storage}, m.from_boot);
  auto& newest = seen->second;
  if (fresh) {
    prune_peer_boot_numbers();
    return true;
  }
  if (m.from_boot.counter < newest.counter)
    return false;
  if (m.from_boot.counter == newest.counter)
    // A different nonce means two processes on clones of one disk.
    return m.from_boot.nonce == newest.nonce;
  newest = m.from_boot;
  if (auto* self = std::get_if<leader>(&role_))
    reset_peer_progress(*self, m.from.id);
  return true;
}

/// Forgets the boot number of one non-member if too many boot numbers are tracked.
void core::prune_peer_boot_numbers() {
  auto members = configs_.replicas_since(applied_);
  if (peer_boot_numbers_.size() <= members.size() + tracked_non_members_max)
    return;
  for (auto i = peer_boot_numbers_.begin(); i != peer_boot_numbers_.end(); ++i) {
    if (!contains_replica(members, replica{i->first.first, i->first.second})) {
      peer_boot_numbers_.erase(i);
      return;
    }
  }
}

/// Tells a candidate that was removed, and doesn't know it yet, to stop campaigning. Returns false
/// if the message needs normal handling.
bool core::reject_non_member(const envelope& m) {
  const auto* vote_request = std::get_if<vote>(&m.content);
  const auto since = mutated(mutant::uncommitted_removal_silences) ? log_.last().index : applied_;
  bool campaigns = std::holds_alternative<pre_vote>(m.content)
                   || (vote_request && !vote_request->transfer);
  // Send `not_member` only if this node has a live leader and has applied the removal. Otherwise an
  // uncommitted removal could stop the only viable candidate from campaigning.
  if (!campaigns || !has_live_leader() || m.config >= configs_.active().version
      || configs_.any_config_since(since,
                                   [&](const configuration& x) { return has_replica(x, m.from); }))
    return false;
  reply(m, not_member{configs_.active().version});
  return true;
}

void core::on(const envelope&, const not_member& x) {
  if (x.version <= configs_.active().version || is_leader() || campaign_suppressed_)
    return; // Ignore the notice if our configuration is as new, or if we lead.
  campaign_suppressed_ = true;
  if (!std::holds_alternative<follower>(role_))
    become_follower(hard_state_.current_term, replica{});
}

/// Returns whether the sender's configuration is no newer than the one that removed this node. This
/// node discarded its log on removal, so such a sender may rely on entries that are gone.
bool core::predates_own_removal(const envelope& m) {
  if (!removal_config_floor_ || m.config > removal_config_floor_.version
      || mutated(mutant::floor_grants))
    return false;
  ++counts_.pre_removal_messages_refused;
  return true;
}

/// Returns whether `m` comes from a leader whose configuration is no newer than this node's
/// removal. Such a message is ignored, including its term.
bool core::ignores_pre_removal_leader(const envelope& m) {
  return is_one_of<append, heartbeat, install_snapshot>(m.content) && predates_own_removal(m);
}

// -- sending --------------------------------------------------------------------------------------

envelope core::make_envelope(const replica& to, body content) const {
  return {
    cluster_,          self_, boot_, to, {}, configs_.active().version, hard_state_.current_term,
    std::move(content)};
}

/// Sends a message as soon as the term that it carries is durable.
void core::send(const replica& to, body content) {
  send_when_durable(persistence_.sequence_for_hard_state(), to, std::move(content));
}

void core::send_when_durable(storage::write_sequence after, const replica& to, body content) {
  if (!persistence_.send_when_durable(after, make_envelope(to, std::move(content))))
    count_dropped_message();
}

void core::reply(const envelope& to, body content) {
  auto after = persistence_.sequence_for_hard_state();
  if (mutated(mutant::term_said_before_durable))
    after = {};
  reply_when_durable(after, to, std::move(content));
}

void core::reply_when_durable(storage::write_sequence after, const envelope& to, body content) {
  auto response = make_envelope(to.from, std::move(content));
  response.request_boot = to.from_boot;
  if (!persistence_.send_when_durable(after, std::move(response)))
    count_dropped_message();
}

} // namespace quorate::raft
