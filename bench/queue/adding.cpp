#include "bench/queue/adding.hpp"

#include <algorithm>
#include <condition_variable>
#include <functional>
#include <future>
#include <mutex>
#include <stdexcept>
#include <vector>

namespace quorate::bench {

namespace {

constexpr std::size_t value_bytes = 100;
/// Number of threads that add schedules. Threads are needed because `queue::schedule` blocks.
constexpr std::size_t producer_thread_count = 64;

/// Calls `add` for the numbers below `count`, and throws if a call fails.
void run_on_threads(std::size_t thread_count, std::size_t count,
                    const std::function<result<void>(std::size_t)>& add) {
  std::vector<std::future<void>> producers;
  producers.reserve(thread_count);
  for (std::size_t i = 0; i < std::min(thread_count, count); ++i)
    producers.push_back(std::async(std::launch::async, [&, i] {
      for (auto number = i; number < count; number += thread_count)
        if (const auto done = add(number); !done)
          throw std::runtime_error{"a write has failed: " + to_string(done.error())};
    }));
  for (auto& each : producers)
    each.get();
}

} // namespace

void add_jobs(queue& target, const std::string& name, std::size_t count,
              std::size_t in_flight_max) {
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

void add_job_batches(queue& target, const std::string& name, std::size_t count,
                     std::size_t batch_size, std::size_t in_flight_max) {
  const auto batch_count = (count + batch_size - 1) / batch_size;
  run_on_threads(in_flight_max, batch_count, [&](std::size_t number) -> result<void> {
    std::vector<new_job> batch;
    for (auto i = number * batch_size; i < count && batch.size() < batch_size; ++i)
      batch.push_back({name + std::to_string(i), std::string(value_bytes, 'x')});
    const auto added = target.add_batch(batch);
    return added ? result<void>{} : added.error();
  });
}

void add_daily_schedules(queue& target, std::size_t count) {
  run_on_threads(producer_thread_count, count, [&](std::size_t number) {
    return target.schedule("timer" + std::to_string(number), "every 24h", "x");
  });
}

} // namespace quorate::bench
