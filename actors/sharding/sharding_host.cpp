#include "actors/sharding/sharding_host.hpp"

#include "actors/durable/crash_reporter.hpp"
#include "actors/durable/shared_set.hpp"
#include "actors/process/facade.hpp"
#include "actors/sharding/calls/call_host.hpp"
#include "actors/sharding/participant_actor.hpp"

#include <algorithm>

namespace quorate::api {

void sharding_host::extend_hand_off(const shard_set_listener& set) {
  ++hand_off_extensions_;
  send_if_started(api::extend_hand_off{&set});
}

std::shared_ptr<crash_reporter> sharding_host::shared_crash_reporter() {
  const std::lock_guard guard{mutex_};
  auto out = crash_reporter_.lock();
  if (out == nullptr)
    crash_reporter_ = out = std::make_shared<crash_reporter>();
  return out;
}

std::shared_ptr<shared_set> sharding_host::shared_durable_set(
  const std::shared_ptr<client::state>& process, const std::string& name) {
  const std::lock_guard guard{mutex_};
  for (auto next = durable_sets_.begin(); next != durable_sets_.end();)
    next = next->second.expired() ? durable_sets_.erase(next) : std::next(next);
  auto out = durable_sets_[name].lock();
  if (out == nullptr)
    durable_sets_[name] = out = std::make_shared<shared_set>(process, name);
  return out;
}

/// The caller holds `counts_mutex_`.
std::uint64_t sharding_host::sum_job_counts(std::uint64_t job_counts::*count) const {
  std::uint64_t out = 0;
  for (const auto& [queue, counts] : job_counts_)
    out += counts.*count;
  return out;
}

/// The jobs finish first, because they may call this process's shards.
result<void> sharding_host::shut_down(std::chrono::milliseconds job_timeout) {
  send_if_started(drain_queue{});
  std::unique_lock lock{counts_mutex_};
  const auto orphaned_before = sum_job_counts(&job_counts::orphaned_total);
  const bool are_jobs_finished = job_counts_changed_.wait_for(
    lock, clamp_timeout(job_timeout),
    [this] { return sum_job_counts(&job_counts::unfinished) == 0; });
  lock.unlock();
  auto outcome = hand_off_and_leave(!are_jobs_finished);
  lock.lock();
  const auto abandoned = sum_job_counts(&job_counts::unfinished)
                         + sum_job_counts(&job_counts::orphaned_total) - orphaned_before;
  if (abandoned == 0)
    return outcome;
  return make_error(errc::deadline_exceeded,
                    "The node has stopped before the results of " + std::to_string(abandoned)
                      + " of its jobs were recorded, so those jobs may run again."
                      + (outcome ? "" : ' ' + outcome.error().message));
}

result<void> sharding_host::hand_off_and_leave(bool has_running_jobs) {
  reply_promise<void> on_handed_off;
  reply_promise<void> on_left;
  auto handed_off = on_handed_off.future();
  const auto left = on_left.future();
  if (!send_if_started(
        shut_down_participant{std::exchange(on_handed_off, {}), std::exchange(on_left, {})}))
    return {};
  const auto sets = call_host_->joined_sets();
  result<void> outcome;
  if (!within_callback()) { // Waiting inside a callback could deadlock the hand-off.
    std::uint64_t callback_timeout_ms = 0;
    for (const auto& each : sets)
      callback_timeout_ms = std::max(callback_timeout_ms, each->options().callback_timeout_ms);
    // Allow two callback timeouts, because a shard may still have to run both `on_begin` and
    // `on_end`.
    const auto timeout = clamp_timeout(std::chrono::milliseconds{2 * callback_timeout_ms})
                         + options_.request_timeout;
    outcome = await_hand_off(
                [&] { return handed_off.wait_for(timeout) == std::future_status::ready; })
                ? handed_off.get()
                : make_error(errc::deadline_exceeded, "The hand-off of the shards timed out.");
  }
  // A stuck callback or job may prevent the lease's revocation, so wait only long enough for the
  // shards to be released.
  left.wait_for(outcome && !has_running_jobs ? options_.request_timeout : std::chrono::seconds{1});
  for (const auto& each : sets)
    each->await_one_way_messages();
  return outcome;
}

bool sharding_host::accepts_work() {
  const std::lock_guard guard{mutex_};
  return !refuses_new_work_ && (actor_ || start_actor_);
}

void sharding_host::refuse_new_work() {
  {
    const std::lock_guard guard{mutex_};
    refuses_new_work_ = true;
  }
  call_host_->refuse_unsent_calls();
}

void sharding_host::close() {
  {
    const std::lock_guard guard{mutex_};
    start_actor_ = nullptr;
    actor_ = nullptr;
  }
  call_host_->close();
}

} // namespace quorate::api
