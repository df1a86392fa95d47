#include "actors/network/loop_timer.hpp"

#include "runtime/base/check.hpp"

#include <caf/io/middleman.hpp>
#include <sys/timerfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>

namespace quorate::network {

loop_timer* loop_timer::make(caf::actor_system& system, timer_owner& owner) {
  const auto file = ::timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);
  if (file < 0)
    return nullptr;
  auto& loop = system.middleman().backend();
  return new loop_timer(static_cast<caf::io::network::default_multiplexer&>(loop), file, owner);
}

loop_timer::loop_timer(caf::io::network::default_multiplexer& loop, int file, timer_owner& owner)
  : read_handler(loop, file, owner) {
  resume();
}

void loop_timer::ring_in(std::chrono::milliseconds delay) {
  constexpr std::chrono::nanoseconds at_once{1}; // Zero would mean never.
  const auto wanted = std::max<std::chrono::nanoseconds>(delay, at_once);
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(wanted);
  itimerspec when{};
  when.it_value.tv_sec = seconds.count();
  when.it_value.tv_nsec = (wanted - seconds).count();
  QUORATE_CHECK(::timerfd_settime(fd(), 0, &when, nullptr) == 0, "errno", errno);
}

void loop_timer::handle_event(operation op) {
  std::uint64_t times = 0;
  if (op == operation::read && owner() != nullptr
      && ::read(fd(), &times, sizeof times) == sizeof times)
    owner()->rang();
}

} // namespace quorate::network
