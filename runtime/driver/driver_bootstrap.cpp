// Bootstraps a cluster together with the other initial nodes. `membership::bootstrapper` makes the
// decisions.
#include "runtime/base/limits.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/membership/feature_levels.hpp"

#include <utility>

namespace quorate::driver {

namespace {

/// The proposer of the first entry campaigns within this many ticks. The other initial nodes
/// campaign only if it isn't elected.
constexpr std::uint64_t proposer_campaign_ticks = 2;

} // namespace

membership::bootstrapper driver::make_group_bootstrap(const storage::recovered& disk) {
  return {{options_.cluster_name, options_.initial_nodes, options_.initial_policy},
          {options_.name, options_.address, marker_.storage, boot_,
           membership::reported_versions(options_.versions)},
          disk,
          rng_.fork(3),
          now_ms_};
}

void driver::on(const std::string& from, membership::founder_word& m) {
  group_bootstrap_.on(from, m);
  advance_group_bootstrap();
  const bool is_new = replica_ != nullptr && replica_->core.current().last.index == log_index{1};
  if (is_new && group_bootstrap_.may_lead())
    replica_->core.campaign_now();
}

void driver::on(const std::string& from, membership::first_entry& m) {
  group_bootstrap_.on(from, m);
  advance_group_bootstrap();
}

/// Sends the messages and starts the write that the bootstrap protocol requests.
void driver::advance_group_bootstrap() {
  for (auto& message : group_bootstrap_.take_messages())
    send(message.address, std::move(message.message));
  const auto* next = group_bootstrap_.take_write();
  if (next == nullptr)
    return;
  using kind = membership::bootstrap_write::kind;
  auto batch = next_write();
  const auto& on_disk = group_bootstrap_.accepted();
  const bool is_stored = on_disk && on_disk->cluster() == next->entry.cluster();
  if (on_disk && (!is_stored || next->action == kind::abandon))
    batch.truncate_from = log_index{1};
  if (next->action != kind::abandon && !is_stored) {
    if (saved_hard_state_.current_term < next->entry.attempt)
      saved_hard_state_ = {next->entry.attempt, {}, {}};
    batch.state = saved_hard_state_;
    batch.entries = {next->entry.entry()};
  }
  if (next->action == kind::decide) {
    marker_.cluster = next->entry.cluster();
    marker_.id = next->id;
    batch.identity = marker_;
    identity_sequence_ = batch.sequence; // The node sends nothing until its id is durable.
  }
  bootstrap_sequence_ = batch.sequence;
  effects_.writes.push_back(std::move(batch));
}

/// Continues the bootstrap after its write became durable, and starts the replica once the node has
/// an id.
void driver::on_bootstrap_write_durable() {
  bootstrap_sequence_ = {};
  group_bootstrap_.written();
  if (marker_.id) {
    const auto& first = *group_bootstrap_.accepted();
    bootstrap_node_count_ = first.members().size();
    raft::boot_state from;
    from.entries = {first.entry()};
    from.campaign_within_ticks = first.proposer().storage == marker_.storage
                                   ? proposer_campaign_ticks
                                   : options_.consensus.election_ticks;
    start_replica(std::move(from), machine::machine{});
    reply_to_bootstrap_waiters(ops::provision_reply{{}, true, marker_.cluster});
  }
  advance_group_bootstrap();
}

void driver::reply_to_bootstrap_waiters(const ops::provision_reply& response) {
  for (auto token : std::exchange(bootstrap_waiters_, {}))
    respond(token, response);
}

void driver::request(request_token token, membership::forced_provision_request content) {
  if (!group_bootstrap_.has_list() || marker_.id || !is_active())
    return request(token, std::move(content.what));
  if (bootstrap_waiters_.size() >= limits::join_waiters_max)
    return respond(token, ops::provision_reply{make_error(errc::overloaded), false, {}});
  if (auto done = group_bootstrap_.force(); !done)
    return respond(token, ops::provision_reply{done.error(), false, {}});
  bootstrap_waiters_.push_back(token);
  advance_group_bootstrap();
}

} // namespace quorate::driver
