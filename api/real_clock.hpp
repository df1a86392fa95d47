// The clock of blocking retries outside the runtime's simulators.
#pragma once

#include "actors/lease_signals.hpp"
#include "runtime/client/blocking_retry.hpp"

#include <chrono>
#include <thread>

namespace quorate::api {

inline client_side::blocking_clock real_clock() {
  return {actors::boottime_ms, [](std::uint64_t delay_ms) {
            std::this_thread::sleep_for(std::chrono::milliseconds{delay_ms});
          }};
}

} // namespace quorate::api
