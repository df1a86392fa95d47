// How these programs fill a queue.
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

/// Returns when so many jobs are there, some hundred of which were under way at a time. Their names
/// begin with `name`. Throws `std::runtime_error` if one can't be added.
void add_jobs(queue& target, const std::string& name, std::size_t count);
/// Likewise, schedules with a turn a day.
void add_timers(queue& target, std::size_t count);

} // namespace quorate::bench
