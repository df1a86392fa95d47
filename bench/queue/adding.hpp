// Helpers that fill a queue for the benchmarks.
#pragma once

#include "quorate/queue.hpp"

#include <cstddef>
#include <stdexcept>
#include <string>
#include <utility>

namespace quorate::bench {

template <class T>
T require_ok(result<T> x) {
  if (!x)
    throw std::runtime_error{to_string(x.error())};
  return std::move(x).value();
}

/// Adds `count` jobs concurrently and waits for completion. Job names start with `name`. Throws
/// `std::runtime_error` on failure.
void add_jobs(queue& target, const std::string& name, std::size_t count, std::size_t in_flight_max);

/// Like `add_jobs`, but with `queue::add_batch`. `in_flight_max` counts batches.
void add_job_batches(queue& target, const std::string& name, std::size_t count,
                     std::size_t batch_size, std::size_t in_flight_max);
/// Adds `count` daily schedules. Throws `std::runtime_error` on failure.
void add_daily_schedules(queue& target, std::size_t count);

} // namespace quorate::bench
