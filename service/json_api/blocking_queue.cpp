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
  const auto queued = std::make_shared<const request>(std::move(next));
  const auto now_ms = queue_clock_ms();
  platform::task_pool::task task; // Destroyed after the lock is released.
  {
    const platform::mutex_lock lock{mutex_};
    const auto [entry, is_new] = lanes_.try_emplace(lane);
    auto& [forecast, unfinished] = entry->second;
    if (is_new)
      forecast.on_busy(now_ms);
    task = [this, entry, queued, now_ms] { serve(entry, *queued, now_ms); };
    if (forecast.admits(unfinished++, {count_of_ms(queued->timeout)}, now_ms)
        && threads_.try_run(lane, task))
      return;
    release(entry);
  }
  queued->refuse();
}

void blocking_queue::serve(lane_iterator lane, const request& next, std::uint64_t queued_ms) {
  const auto started_ms = queue_clock_ms();
  const auto wait_ms = started_ms - queued_ms;
  auto& forecast = lane->second.forecast;
  platform::mutex_lock lock{mutex_};
  if (next.left_after().count() != 0
      || wait_ms > forecast.wait_limit_ms({count_of_ms(next.timeout)}, started_ms)) {
    forecast.on_waited(wait_ms, started_ms);
    release(lane);
    lock.unlock();
    return next.refuse();
  }
  lock.unlock();
  next.run();
  lock.lock();
  const auto now_ms = queue_clock_ms();
  forecast.on_handled(wait_ms, count_of_ms(next.left_after()), now_ms);
  forecast.on_reply(now_ms - started_ms, now_ms);
  release(lane);
}

void blocking_queue::release(lane_iterator lane) {
  if (--lane->second.unfinished == 0)
    lanes_.erase(lane);
}

} // namespace quorate::service
