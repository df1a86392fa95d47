#include "bench/queue/adding.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <vector>

namespace quorate::bench {

namespace {

constexpr std::size_t in_flight_max = 1'000;
constexpr std::size_t value_bytes = 100;
/// Number of threads that add schedules. Threads are needed because `queue::schedule` blocks.
constexpr std::size_t producer_thread_count = 64;

} // namespace

void add_jobs(queue& target, const std::string& name, std::size_t count) {
  std::mutex mutex;
  std::condition_variable changed;
  std::size_t in_flight = 0;
  error failure;
  const std::string value(value_bytes, 'x');
  for (std::size_t i = 0; i < count; ++i) {
    {
      std::unique_lock lock{mutex};
      changed.wait(lock, [&] { return in_flight < in_flight_max; });
      ++in_flight;
    }
    target.add(name + std::to_string(i), value, {}, [&](const result<bool>& x) {
      const std::lock_guard guard{mutex};
      --in_flight;
      if (!x)
        failure = x.error();
      changed.notify_all();
    });
  }
  std::unique_lock lock{mutex};
  changed.wait(lock, [&] { return in_flight == 0; });
  if (failure.code != errc::none)
    throw std::runtime_error{"a job can't be added: " + to_string(failure)};
}

void add_daily_schedules(queue& target, std::size_t count) {
  std::vector<std::thread> producers;
  std::mutex mutex;
  error failure;
  producers.reserve(producer_thread_count);
  for (std::size_t i = 0; i < std::min(producer_thread_count, count); ++i)
    producers.emplace_back([&, i] {
      for (auto number = i; number < count; number += producer_thread_count)
        if (const auto done = target.schedule("timer" + std::to_string(number), "every 24h", "x");
            !done) {
          const std::lock_guard guard{mutex};
          failure = done.error();
          return;
        }
    });
  for (auto& each : producers)
    each.join();
  if (failure.code != errc::none)
    throw std::runtime_error{"a schedule can't be added: " + to_string(failure)};
}

} // namespace quorate::bench
