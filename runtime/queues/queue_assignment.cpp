// The part of `queue_dispatcher` that assigns ready jobs to the free slots of workers.
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/queues/queue_dispatcher.hpp"

#include <algorithm>
#include <utility>

namespace quorate::queues {

/// A worker with free slots, and the jobs assigned to it in the log entry that is being assembled.
struct queue_dispatcher::available_worker {
  const kv::poll_request* request = nullptr;
  std::size_t free_slots = 0;
  worker_load load;
  txn_builder batch;
  std::size_t assigned_job_count = 0;
  /// The total size of the assigned jobs' values. It is limited because they are all delivered in
  /// one reply.
  std::size_t value_bytes = 0;
  bool has_new_suspect = false;

  bool accepts(const stored_job& job) const noexcept {
    return load.accepts(job.details.crashes, request->policy,
                        std::size_t{request->held_claim_count} + request->free_slots);
  }
  bool has_room() const noexcept {
    return assigned_job_count < free_slots && value_bytes < limits::job_batch_bytes
           && load.accepts_jobs(request->policy);
  }
  /// Returns by how much the batch has grown.
  std::size_t assign(const queue_keys& keys, const stored_job& job) {
    const auto bytes_before = batch.estimated_bytes();
    batch.add(claim_job(keys, job.name, job.mod_revision, request->worker, request->lease));
    ++assigned_job_count;
    value_bytes += job.record.value.size();
    load.add(job.details.crashes);
    has_new_suspect = has_new_suspect || is_suspect(job.details.crashes)
                      || !load.accepts_jobs(request->policy);
    return batch.estimated_bytes() - bytes_before;
  }
};

std::size_t queue_dispatcher::startable_job_count() const noexcept {
  if (state_.is_paused())
    return 0;
  const auto limit = state_.concurrency_limit();
  const std::uint64_t running = state_.index().claim_count() + unapplied_claim_count_;
  return limit == 0
           ? limits::jobs_per_batch_max
           : std::min<std::uint64_t>(limit - std::min(limit, running), limits::jobs_per_batch_max);
}

worker_load queue_dispatcher::load_of(lease_id worker) const {
  return state_.attempts().load_of(worker, state_.index().claims_of(worker).size()
                                             + workers_.at(worker).unapplied_claims);
}

std::size_t queue_dispatcher::free_slots_of(const open_poll& poll) const {
  const auto& request = poll.request;
  if (!poll.are_results_processed || request.is_draining || request.free_slots == 0)
    return 0;
  const auto& worker = workers_.at(request.lease);
  if (worker.has_unapplied_suspect || !load_of(request.lease).accepts_jobs(request.policy))
    return 0;
  const auto taken = worker.unapplied_claims
                     + state_.index().count_claims_after(request.lease,
                                                         request.last_received_token);
  return request.free_slots - std::min<std::size_t>(request.free_slots, taken);
}

std::deque<queue_dispatcher::available_worker> queue_dispatcher::available_workers() const {
  std::deque<available_worker> out;
  auto next = open_polls_.upper_bound(last_assigned_worker_);
  for (std::size_t i = 0; i < open_polls_.size(); ++i, ++next) {
    if (next == open_polls_.end())
      next = open_polls_.begin();
    if (const auto slots = free_slots_of(next->second); slots != 0)
      out.push_back({&next->second.request, slots, load_of(next->first),
                     make_txn_unless_paused(state_.keys())});
    else if (mutated(mutant::busy_worker_blocks_queue)
             && next->second.request.held_claim_count != 0)
      return {};
  }
  return out;
}

/// Moves the worker for `job` to the front of `order`, or returns false if no worker may start the
/// job. In that case, a job that must run alone removes the least busy worker from `order`.
bool queue_dispatcher::select_worker(const stored_job& job, std::deque<available_worker*>& order,
                                     std::uint64_t now_ms) {
  // Prefer a different worker than the worker on which the job last failed.
  if (order.size() > 1 && order.front()->request->worker == job.details.worker)
    std::swap(order[0], order[1]);
  auto chosen = std::find_if(order.begin(), order.end(),
                             [&job](const auto* each) { return each->accepts(job); });
  if (chosen == order.end()) {
    chosen = std::min_element(order.begin(), order.end(), [](const auto* a, const auto* b) {
      return a->load.job_count < b->load.job_count;
    });
    if (withheld_worker_ || !must_run_alone(job.details.crashes, (*chosen)->request->policy))
      return false;
    isolation_wait_start_ms_ = isolation_wait_start_ms_.value_or(now_ms);
    if (now_ms - *isolation_wait_start_ms_ < isolation_wait_ms_max) {
      withheld_worker_ = (*chosen)->request->lease;
      order.erase(chosen);
      return false;
    }
  }
  if (must_run_alone(job.details.crashes, (*chosen)->request->policy))
    isolation_wait_start_ms_.reset();
  std::iter_swap(order.begin(), chosen);
  return true;
}

void queue_dispatcher::assign_ready_jobs(const leader_state& leader, base::random& rng,
                                         dispatch_entry& entry) {
  auto& index = state_.index();
  withheld_worker_ = {};
  bool tries_postponed_jobs = index.next_postponed_job() != nullptr;
  if (!tries_postponed_jobs)
    isolation_wait_start_ms_.reset();
  auto startable = startable_job_count();
  if (startable == 0 || (!tries_postponed_jobs && index.next_ready_job() == nullptr))
    return;
  auto available = available_workers();
  std::deque<available_worker*> order;
  for (auto& each : available)
    order.push_back(&each);
  txn_builder ended_jobs;
  std::size_t claim_bytes = 0;
  for (std::size_t i = 0; i < limits::jobs_per_batch_max && startable != 0 && !order.empty()
                          && entry.has_capacity(claim_bytes + ended_jobs.estimated_bytes());
       ++i) {
    const auto* name = tries_postponed_jobs ? index.next_postponed_job() : nullptr;
    if (name == nullptr)
      name = index.next_ready_job();
    if (name == nullptr)
      break;
    const auto job = state_.find_job(leader.store, *name);
    QUORATE_CHECK(job.has_value(), "job", *name);
    const auto& policy = order.front()->request->policy;
    if (job->asker && job->asker->has_cancelled) {
      ended_jobs.add(remove_cancelled_job(state_.keys(), job->name, job->mod_revision));
    } else if (job->details.crashes >= policy.crashes_max) {
      ended_jobs.add(dead_letter_poison_job(state_.make_write_context(leader, rng), *job, policy));
    } else if (select_worker(*job, order, leader.now_ms)) {
      auto* chosen = order.front();
      order.pop_front();
      claim_bytes += chosen->assign(state_.keys(), *job);
      last_assigned_worker_ = chosen->request->lease;
      --startable;
      if (chosen->has_room())
        order.push_back(chosen);
    } else {
      entry.add_work(order.size());
      index.postpone_job(*name);
      tries_postponed_jobs = false;
      continue;
    }
    index.set_job_reserved(current_reservation_.job_names.emplace_back(*name), true,
                           leader.wall_ms);
  }
  entry.add(std::move(ended_jobs));
  for (auto& assignee : available)
    if (assignee.assigned_job_count != 0)
      reserve_slots(assignee, entry);
}

void queue_dispatcher::reserve_slots(available_worker& assignee, dispatch_entry& entry) {
  const auto lease = assignee.request->lease;
  auto& worker = workers_.at(lease);
  worker.unapplied_claims += assignee.assigned_job_count;
  worker.has_unapplied_suspect = assignee.has_new_suspect;
  unapplied_claim_count_ += assignee.assigned_job_count;
  current_reservation_.claim_counts_by_worker.emplace_back(lease, assignee.assigned_job_count);
  entry.add(std::move(assignee.batch));
}

} // namespace quorate::queues
