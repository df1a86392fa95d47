// Waits in real time for a condition that another thread or process makes true.
#pragma once

#include <chrono>
#include <thread>

namespace quorate {

/// Polls `holds` until it returns true. Returns false only if a check that started after `timeout`
/// has failed, so a stalled test process can't miss the condition. The default timeout allows for
/// heavily loaded machines.
template <class Condition>
bool wait_until(Condition holds, std::chrono::milliseconds timeout = std::chrono::minutes{1}) {
  using std::chrono::steady_clock;
  const auto expires_at = steady_clock::now() + timeout;
  for (;;) {
    const bool is_last_check = steady_clock::now() >= expires_at;
    if (holds())
      return true;
    if (is_last_check)
      return false;
    std::this_thread::sleep_for(std::chrono::milliseconds{5});
  }
}

} // namespace quorate
