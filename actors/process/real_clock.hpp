// The process's clocks, outside the runtime's simulators.
#pragma once

#include "actors/client/lease_signals.hpp"
#include "runtime/client/blocking_retry.hpp"
#include "runtime/client/corrected_clock.hpp"

#include <chrono>
#include <thread>

namespace quorate::api {

inline client_side::blocking_clock real_clock() {
  return {actors::boottime_ms, [](std::uint64_t delay_ms) {
            std::this_thread::sleep_for(std::chrono::milliseconds{delay_ms});
          }};
}

inline client_side::own_clocks read_own_clocks() {
  return {actors::boottime_ms(), actors::unix_time_ms()};
}

} // namespace quorate::api
