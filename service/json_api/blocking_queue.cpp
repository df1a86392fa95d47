#include "service/json_api/blocking_queue.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace quorate::service {

namespace {

std::uint64_t count_of_ms(std::chrono::steady_clock::duration time) {
  return static_cast<std::uint64_t>(
    std::max<std::int64_t>(std::chrono::floor<std::chrono::milliseconds>(time).count(), 0));
}

std::uint64_t queue_clock_ms() {
  return count_of_ms(std::chrono::steady_clock::now().time_since_epoch());
}

} // namespace

void blocking_queue::submit(const std::string& lane, request next) {
  const auto now_ms = queue_clock_ms();
  const calls::call_allowance allowed{count_of_ms(next.timeout)};
  const auto queued = std::make_shared<queued_request>(std::move(next), now_ms);
  platform::mutex_lock lock{mutex_};
  const auto [entry, is_new] = lanes_.try_emplace(lane);
  auto& [forecast, unfinished] = entry->second;
  if (is_new)
    forecast.on_busy(now_ms);
  const bool may_wait = ++unfinished_ > unqueued_max_;
  platform::task_pool::task task = [this, entry, queued] { serve(entry, *queued); };
  if (!forecast.admits(unfinished++, allowed, now_ms) || !threads_.try_run(lane, task)) {
    release(entry);
    lock.unlock();
    return queued->content.refuse();
  }
  lock.unlock();
  if (may_wait)
    timer_.run_after(queued->content.timeout, [weak = std::weak_ptr{queued}] {
      if (const auto late = weak.lock(); late != nullptr && !late->is_taken.exchange(true))
        late->content.refuse();
    });
}

void blocking_queue::serve(lane_iterator lane, queued_request& queued) {
  const auto& next = queued.content;
  const auto started_ms = queue_clock_ms();
  const auto wait_ms = started_ms - queued.queued_ms;
  const bool is_refused = queued.is_taken.exchange(true);
  auto& forecast = lane->second.forecast;
  platform::mutex_lock lock{mutex_};
  if (is_refused || next.left_after().count() != 0
      || wait_ms > forecast.wait_limit_ms({count_of_ms(next.timeout)}, started_ms)) {
    forecast.on_waited(wait_ms, started_ms);
    release(lane);
    lock.unlock();
    if (!is_refused)
      next.refuse();
    return;
  }
  if (next.on_overdue) {
    running_.push_back(&queued);
    watch_running();
  }
  lock.unlock();
  next.run();
  lock.lock();
  std::erase(running_, &queued);
  const auto now_ms = queue_clock_ms();
  forecast.on_handled(wait_ms, count_of_ms(next.left_after()), now_ms);
  forecast.on_reply(now_ms - started_ms, now_ms);
  release(lane);
}

void blocking_queue::release(lane_iterator lane) {
  --unfinished_;
  if (--lane->second.unfinished == 0)
    lanes_.erase(lane);
}

/// One timer serves all requests, because a timer can't be cancelled.
void blocking_queue::watch_running() {
  constexpr std::chrono::milliseconds interval{100};
  if (!running_.empty() && !std::exchange(is_watching_, true))
    timer_.run_after(interval, [this] { report_overdue(); });
}

void blocking_queue::report_overdue() {
  std::vector<std::function<void()>> reports;
  platform::mutex_lock lock{mutex_};
  std::erase_if(running_, [&reports, now_ms = queue_clock_ms()](queued_request* each) {
    const bool is_overdue = now_ms - each->queued_ms >= count_of_ms(each->content.timeout);
    if (is_overdue)
      reports.push_back(std::move(each->content.on_overdue));
    return is_overdue;
  });
  is_watching_ = false;
  watch_running();
  lock.unlock();
  for (const auto& report : reports)
    report();
}

} // namespace quorate::service
