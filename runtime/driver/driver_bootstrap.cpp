// Bootstraps a cluster together with the other initial nodes. `membership::bootstrapper` makes the
// decisions.
#include "runtime/base/limits.hpp"
#include "runtime/driver/driver.hpp"

#include <utility>

namespace quorate::driver {

namespace {

/// The node that proposed the first log entry starts an election within this many ticks. The other
/// initial nodes campaign only if the proposer isn't elected.
constexpr std::uint64_t proposer_campaign_ticks = 2;

} // namespace

membership::bootstrapper driver::make_group_bootstrap(const storage::recovered& disk) {
  return {
    {node_.settings.cluster_name, node_.settings.initial_nodes, node_.settings.initial_policy},
    {node_.settings.name, node_.settings.address, node_.marker.storage, boot_number_,
     node_.settings.versions},
    disk,
    rng_.fork(3),
    node_.now_ms};
}

void driver::on(const std::string& from, membership::founder_word& m) {
  node_.bootstrapper.on(from, m);
  advance_group_bootstrap();
  const bool is_new = node_.replica != nullptr
                      && node_.replica->core.current_status().last_log_position.index
                           == log_index{1};
  if (is_new && node_.bootstrapper.may_start_first_election())
    node_.replica->core.campaign_now();
}

void driver::on(const std::string& from, membership::first_entry& m) {
  node_.bootstrapper.on(from, m);
  advance_group_bootstrap();
}

/// Sends the messages and starts the write that the bootstrap protocol requests.
void driver::advance_group_bootstrap() {
  for (auto& message : node_.bootstrapper.take_messages())
    send(message.address, std::move(message.message));
  const auto* next = node_.bootstrapper.take_pending_write();
  if (next == nullptr)
    return;
  using kind = membership::bootstrap_write::kind;
  auto batch = new_write_batch();
  const auto& on_disk = node_.bootstrapper.accepted_entry();
  const bool is_stored = on_disk && on_disk->cluster() == next->entry.cluster();
  if (on_disk && (!is_stored || next->action == kind::abandon))
    batch.truncate_from = log_index{1};
  if (next->action != kind::abandon && !is_stored) {
    if (saved_hard_state_.current_term < next->entry.attempt_term)
      saved_hard_state_ = {next->entry.attempt_term, {}, {}};
    batch.state = saved_hard_state_;
    batch.entries = {next->entry.to_raft_entry()};
  }
  if (next->action == kind::decide) {
    node_.marker.cluster = next->entry.cluster();
    node_.marker.id = next->id;
    batch.identity = node_.marker;
    identity_write_sequence_ = batch.sequence; // The node sends nothing until its id is durable.
  }
  bootstrap_write_sequence_ = batch.sequence;
  outbox_.pending().writes.push_back(std::move(batch));
}

/// Continues the bootstrap after its write became durable, and starts the replica once the node has
/// an id.
void driver::on_bootstrap_write_durable() {
  bootstrap_write_sequence_ = {};
  node_.bootstrapper.on_write_durable();
  if (node_.marker.id) {
    const auto& first = *node_.bootstrapper.accepted_entry();
    bootstrap_node_count_ = first.members().size();
    raft::boot_state from;
    from.entries = {first.to_raft_entry()};
    from.campaign_within_ticks = first.proposer().storage == node_.marker.storage
                                   ? proposer_campaign_ticks
                                   : node_.settings.consensus.election_ticks;
    start_replica(std::move(from), machine::machine{});
    reply_to_bootstrap_waiters(ops::provision_reply{{}, true, node_.marker.cluster});
  }
  advance_group_bootstrap();
}

void driver::reply_to_bootstrap_waiters(const ops::provision_reply& response) {
  for (auto token : std::exchange(bootstrap_waiters_, {}))
    outbox_.respond(token, response);
}

void driver::request(request_token token, membership::forced_provision_request content) {
  if (!node_.bootstrapper.has_initial_node_list() || node_.marker.id || !is_active())
    return request(token, std::move(content.what));
  if (bootstrap_waiters_.size() >= limits::join_waiters_max)
    return outbox_.respond(token, ops::provision_reply{make_error(errc::overloaded), false, {}});
  if (auto done = node_.bootstrapper.force_bootstrap(); !done)
    return outbox_.respond(token, ops::provision_reply{done.error(), false, {}});
  bootstrap_waiters_.push_back(token);
  advance_group_bootstrap();
}

} // namespace quorate::driver
