// Connects the leader's job dispatcher to requests, auth and the log.
#include "runtime/base/tables/metrics.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/machine/memory.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

result<void> authorize_queue(const auth::authorizer& authorizer, auth::mode mode,
                             const queues::queue_keys& keys) {
  for (const auto& folder : keys.folders())
    if (auto allowed = authorizer.check_range(mode, folder); !allowed)
      return allowed;
  return {};
}

result<void> authorize_poll(const auth::authorizer& authorizer, const kv::poll_request& request) {
  const queues::queue_keys keys{request.queue};
  for (const auto mode : {auth::mode::read, auth::mode::write})
    if (auto allowed = authorize_queue(authorizer, mode, keys); !allowed)
      return allowed;
  return authorizer.check_lease_keys(auth::mode::write, request.lease);
}

void add_queue_counters(std::vector<counter>& counters, const kv::queue_summary& queue) {
  using base::metric;
  add(counters, metric::queue_delayed_jobs, queue.delayed, queue.name);
  add(counters, metric::queue_failed_jobs, queue.failed, queue.name);
  add(counters, metric::queue_oldest_ready_ms, queue.oldest_ready_ms, queue.name);
  add(counters, metric::queue_paused, queue.is_paused ? 1U : 0U, queue.name);
  add(counters, metric::queue_ready_jobs, queue.ready, queue.name);
  add(counters, metric::queue_running_jobs, queue.running, queue.name);
  add(counters, metric::queue_schedule_problem, queue.problem.empty() ? 0U : 1U, queue.name);
  add(counters, metric::queue_workers, queue.workers, queue.name);
}

} // namespace

queues::leader_state driver::dispatcher_view() const {
  const auto& state = replica_->state;
  queues::leader_state out{state.store(), state.applied().index, now_ms_, wall_ms_};
  if (const auto limit = options_.memory_limit_bytes; limit != 0) {
    const auto used = machine::memory_bytes(state);
    // Results may take half of the reserve. Processes and shards need the other half.
    const auto output_limit = limit + machine::internal_keys_reserve(limit) / 2;
    out.is_store_full = used >= limit;
    out.output_budget_bytes = output_limit - std::min(output_limit, used);
  }
  return out;
}

void driver::request_of_queues(request_token token, kv::store_request content,
                               const principal& caller) {
  start_dispatcher();
  if (dispatcher_ == nullptr)
    return respond(token,
                   kv::reply{below_level(kv::dispatch_feature_level, "these queue requests")});
  const auto authorizer = replica_->state.authorizer_for(caller);
  if (auto* poll = std::get_if<kv::poll_request>(&content)) {
    if (const auto allowed = is_trusted(caller) ? result<void>{}
                                                : authorize_poll(authorizer, *poll);
        !allowed)
      return respond(token, kv::reply{allowed.error()});
    return dispatcher_->poll(token, std::move(*poll), dispatcher_view());
  }
  if (const auto allowed = authorizer.require_user(); !allowed)
    return respond(token, kv::reply{allowed.error()});
  auto page = dispatcher_->list(
    std::get<kv::queue_list_request>(content).from, dispatcher_view(),
    [&](const auto& keys) { return !!authorize_queue(authorizer, auth::mode::read, keys); });
  if (page)
    respond(token, kv::store_reply{std::move(*page)});
  else
    respond(token, kv::reply{page.error()});
}

void driver::start_dispatcher() {
  if (dispatcher_ == nullptr && replica_ != nullptr && leads()
      && replica_->state.nodes().feature_level() >= kv::dispatch_feature_level)
    dispatcher_ = std::make_unique<queues::dispatcher>(
      options_.queues, rng_.fork(leadership_->elected_in().value), dispatcher_view());
}

void driver::dispatch_jobs() {
  start_dispatcher();
  if (dispatcher_ == nullptr)
    return;
  bool has_proposed = false;
  // These entries ignore the memory limit, because a full store must drain.
  dispatcher_->step(dispatcher_view(), [&](kv::dispatch changes) -> result<log_index> {
    if (auto refusal = check_disk_space(); refusal.code != errc::none)
      return refusal;
    const auto lease = changes.done_lease;
    const auto position = replica_->core.propose({kv::make_dispatch(std::move(changes))},
                                                 log_time_ms());
    if (!position)
      return position.error();
    if (lease.lease)
      granted_done_leases_.emplace_back(position->index, lease);
    has_proposed = true;
    return position->index;
  });
  answer_polls();
  if (has_proposed)
    process_ready();
}

/// Notifies the dispatcher of an applied entry, and starts the TTL of a lease that the entry
/// granted.
void driver::update_dispatcher(log_index applied) {
  if (!granted_done_leases_.empty() && granted_done_leases_.front().first == applied) {
    const auto& granted = granted_done_leases_.front().second;
    leadership_->leases().extend(granted.lease, granted.ttl_ms, awake_ms_);
    granted_done_leases_.erase(granted_done_leases_.begin());
  }
  dispatcher_->index_changes(dispatcher_view());
}

void driver::answer_polls() {
  for (auto& each : dispatcher_->take_replies())
    if (each.reply)
      respond(each.token, kv::store_reply{std::move(*each.reply)});
    else
      respond(each.token, kv::reply{each.reply.error()});
}

void driver::refuse_polls() {
  if (dispatcher_ == nullptr)
    return;
  dispatcher_->refuse_polls(make_error(errc::no_leader));
  answer_polls();
}

void driver::count_queues(std::vector<counter>& counters) const {
  if (dispatcher_ == nullptr)
    return;
  const auto page = dispatcher_->list({}, dispatcher_view(), [](const auto&) { return true; });
  if (!page || page->queues.empty())
    return;
  add(counters, base::metric::queue_index_build_ms, dispatcher_->index_build_ms());
  add(counters, base::metric::queue_index_bytes, dispatcher_->index_bytes());
  for (const auto& queue : page->queues)
    add_queue_counters(counters, queue);
}

} // namespace quorate::driver
