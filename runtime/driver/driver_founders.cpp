// How a node founds a cluster together with others, by a list that all of them have
// (runtime/membership/founders.hpp decides).
#include "runtime/base/limits.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/membership/feature_levels.hpp"

#include <utility>

namespace quorate::driver {

namespace {

/// The node that has proposed the first entry campaigns at once when a majority has begun, and the
/// others only if it isn't elected.
constexpr std::uint64_t proposer_campaigns_within = 2;

} // namespace

membership::founders driver::make_founders(const storage::recovered& disk) {
  return {
    {options_.cluster_name, options_.initial_nodes, options_.initial_policy},
    {options_.name, options_.address, marker_.storage, boot_, membership::told(options_.versions)},
    disk,
    rng_.fork(3),
    now_ms_};
}

void driver::on(const std::string& from, membership::founder_word& m) {
  founders_.on(from, m);
  follow_founders();
  const bool is_new = replica_ != nullptr && replica_->core.current().last.index == log_index{1};
  if (is_new && founders_.may_lead())
    replica_->core.campaign_now();
}

void driver::on(const std::string& from, membership::first_entry& m) {
  founders_.on(from, m);
  follow_founders();
}

/// Writes and says what they have decided.
void driver::follow_founders() {
  for (auto& message : founders_.take_messages())
    send(message.to, std::move(message.what));
  const auto* next = founders_.take_write();
  if (next == nullptr)
    return;
  using kind = membership::founding_write::kind;
  auto batch = next_write();
  const auto& on_disk = founders_.accepted();
  const bool is_there = on_disk && on_disk->cluster() == next->on.cluster();
  if (on_disk && (!is_there || next->what == kind::give_up))
    batch.truncate_from = log_index{1};
  if (next->what != kind::give_up && !is_there) {
    if (kept_state_.current_term < next->on.attempt)
      kept_state_ = {next->on.attempt, {}, {}};
    batch.state = kept_state_;
    batch.entries = {next->on.entry()};
  }
  if (next->what == kind::found) {
    marker_.cluster = next->on.cluster();
    marker_.id = next->id;
    batch.identity = marker_;
    identity_sequence_ = batch.sequence; // It is silent until its disk knows.
  }
  founders_sequence_ = batch.sequence;
  effects_.writes.push_back(std::move(batch));
}

/// The disk has what the founders wanted to be there.
void driver::founders_written() {
  founders_sequence_ = {};
  founders_.written();
  if (marker_.id) {
    const auto& first = *founders_.accepted();
    founded_with_ = first.members().size();
    raft::boot_state from;
    from.entries = {first.entry()};
    from.campaign_within = first.proposer().storage == marker_.storage
                             ? proposer_campaigns_within
                             : options_.consensus.election_ticks;
    start_replica(std::move(from), machine::machine{});
    answer_forced(ops::provision_reply{{}, true, marker_.cluster});
  }
  follow_founders();
}

void driver::answer_forced(const ops::provision_reply& with) {
  for (auto token : std::exchange(forced_callers_, {}))
    answer(token, with);
}

void driver::request(request_token token, membership::forced_provision_request what) {
  if (!founders_.has_list() || marker_.id || !takes_part())
    return request(token, std::move(what.what));
  if (forced_callers_.size() >= limits::join_waiters_max)
    return answer(token, ops::provision_reply{make_error(errc::overloaded), false, {}});
  if (auto done = founders_.force(); !done)
    return answer(token, ops::provision_reply{done.error(), false, {}});
  forced_callers_.push_back(token);
  follow_founders();
}

} // namespace quorate::driver
