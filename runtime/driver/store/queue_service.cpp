#include "runtime/driver/store/queue_service.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/tables/metrics.hpp"
#include "runtime/base/wall_clocks.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/machine/memory.hpp"

#include <algorithm>

namespace quorate::driver {

namespace {

result<void> authorize_queue_access(const auth::authorizer& authorizer, auth::mode mode,
                                    const queues::queue_keys& keys) {
  for (const auto& folder : keys.all_key_ranges())
    if (auto allowed = authorizer.check_range_access(mode, folder); !allowed)
      return allowed;
  return {};
}

result<void> authorize_job_poll(const auth::authorizer& authorizer,
                                const kv::poll_request& request) {
  const queues::queue_keys keys{request.queue};
  for (const auto mode : {auth::mode::read, auth::mode::write})
    if (auto allowed = authorize_queue_access(authorizer, mode, keys); !allowed)
      return allowed;
  return authorizer.check_lease_keys_access(auth::mode::write, request.lease);
}

void add_queue_counters(std::vector<counter>& counters, const kv::queue_summary& queue) {
  using base::metric;
  append_counter(counters, metric::queue_delayed_jobs, queue.delayed_jobs, queue.name);
  append_counter(counters, metric::queue_failed_jobs, queue.failed_jobs, queue.name);
  append_counter(counters, metric::queue_oldest_ready_ms, queue.oldest_ready_ms, queue.name);
  append_counter(counters, metric::queue_paused, queue.is_paused ? 1U : 0U, queue.name);
  append_counter(counters, metric::queue_ready_jobs, queue.ready_jobs, queue.name);
  append_counter(counters, metric::queue_running_jobs, queue.running_jobs, queue.name);
  append_counter(counters, metric::queue_schedule_problem, queue.schedule_problem.empty() ? 0U : 1U,
                 queue.name);
  append_counter(counters, metric::queue_workers, queue.worker_count, queue.name);
}

} // namespace

/// Starts the dispatcher if the node may run one, and returns whether it is running.
bool queue_service::ensure_dispatcher() {
  if (dispatcher_ == nullptr && node_.has_log() && node_.leads()
      && (node_.is_wall_time_confirmed()
          || node_.state().nodes().feature_level() < base::cluster_time_feature_level))
    dispatcher_ = std::make_unique<queues::dispatcher>(
      node_.settings().queues, rng_.fork(node_.elected_in().value), dispatcher_view());
  return dispatcher_ != nullptr;
}

queues::leader_state queue_service::dispatcher_view() const {
  const auto& state = node_.state();
  queues::leader_state out{state.store(), state.applied().index, node_.now_ms(), node_.wall_ms()};
  if (const auto limit = node_.memory_limit(); limit != 0) {
    const auto used = machine::memory_bytes(state);
    // Job results may exceed the limit by half the size of the reserve for internal keys.
    const auto output_limit = limit + machine::internal_keys_reserve_bytes(limit) / 2;
    out.is_store_full = used >= limit;
    out.job_result_budget_bytes = output_limit - std::min(output_limit, used);
    out.excess_memory_bytes = used - std::min(used, machine::job_results_memory_limit(limit));
  }
  return out;
}

void queue_service::submit(request_token token, kv::store_request&& request,
                           const principal& caller) {
  if (!ensure_dispatcher())
    return node_.refuse(
      token,
      node_.is_wall_time_disputed() ? make_error(
        errc::no_leader,
        "The cluster's time is unknown, because the wall clocks of the running voters disagree. Set the clocks, or start the other voters.")
                                    : node_.not_leader());
  const auto authorizer = node_.state().authorizer_for(caller);
  if (auto* poll = std::get_if<kv::poll_request>(&request)) {
    const auto allowed = is_trusted(caller) ? result<void>{}
                                            : authorize_job_poll(authorizer, *poll);
    if (!allowed)
      return node_.refuse(token, allowed.error());
    return dispatcher_->handle_poll(token, std::move(*poll), dispatcher_view());
  }
  if (const auto allowed = authorizer.require_authenticated_user(); !allowed)
    return node_.refuse(token, allowed.error());
  const auto& listing = std::get<kv::queue_list_request>(request);
  const auto may_read = [&](const auto& keys) {
    return !!authorize_queue_access(authorizer, auth::mode::read, keys);
  };
  // No queue sorts after this name. The caller wants only the feature level or the time, which
  // needn't wait for the index.
  auto page = listing.start_name == std::string(limits::name_bytes_max + 1, '\xff')
                ? result<kv::queue_list_reply>{kv::queue_list_reply{}}
                : dispatcher_->list_queues(listing.start_name, dispatcher_view(), may_read);
  if (!page)
    return node_.refuse(token, page.error());
  dispatcher_->add_oldest_claims(*page, listing.oldest_claims_max, node_.wall_ms());
  page->feature_level = node_.state().nodes().feature_level();
  page->cluster_ms = node_.is_wall_time_confirmed() ? node_.wall_ms() : 0;
  node_.respond(token, kv::store_reply{std::move(*page)});
}

bool queue_service::dispatch() {
  if (!ensure_dispatcher())
    return false;
  bool has_proposed = false;
  // The dispatcher's entries ignore the memory limit, because jobs must be able to complete and
  // free memory when the store is full.
  dispatcher_->step(dispatcher_view(), [&](kv::dispatch changes) -> result<log_index> {
    if (auto refusal = node_.check_disk_space(); refusal.code != errc::none)
      return refusal;
    const auto grant = changes.completed_jobs_lease;
    const auto position = node_.propose(kv::make_job_dispatch_entry(std::move(changes)));
    if (!position)
      return position.error();
    if (grant.lease)
      unapplied_grants_.emplace_back(position->index, grant);
    has_proposed = true;
    return position->index;
  });
  reply_to_polls();
  return has_proposed;
}

bool queue_service::has_work() const noexcept {
  return dispatcher_ != nullptr && dispatcher_->has_work(node_.store());
}

void queue_service::on_applied(const raft::log_position& entry) {
  if (dispatcher_ == nullptr || entry.entry_term != node_.elected_in())
    return;
  if (!unapplied_grants_.empty() && unapplied_grants_.front().first == entry.index) {
    const auto& grant = unapplied_grants_.front().second;
    leases_.start_ttl(grant.lease, grant.ttl_ms);
    unapplied_grants_.erase(unapplied_grants_.begin());
  }
  dispatcher_->update_index(dispatcher_view());
}

void queue_service::reply_to_polls() {
  for (auto& poll : dispatcher_->take_replies())
    if (poll.reply)
      node_.respond(poll.token, kv::store_reply{std::move(*poll.reply)});
    else
      node_.refuse(poll.token, poll.reply.error());
}

void queue_service::refuse_polls() {
  if (dispatcher_ == nullptr)
    return;
  dispatcher_->fail_open_polls(make_error(errc::no_leader));
  reply_to_polls();
}

void queue_service::on_deposed() {
  refuse_polls();
  dispatcher_.reset();
  unapplied_grants_.clear();
}

void queue_service::add_counters(std::vector<counter>& out) const {
  if (dispatcher_ == nullptr)
    return;
  if (const auto dropped = dispatcher_->dropped_result_count(); dropped != 0)
    append_counter(out, base::metric::queue_results_dropped_total, dropped);
  const auto page = dispatcher_->list_queues({}, dispatcher_view(),
                                             [](const auto&) { return true; });
  if (!page || page->queues.empty())
    return;
  append_counter(out, base::metric::queue_index_build_ms, dispatcher_->index_build_ms());
  append_counter(out, base::metric::queue_index_bytes, dispatcher_->index_memory_bytes());
  for (const auto& queue : page->queues)
    add_queue_counters(out, queue);
}

} // namespace quorate::driver
