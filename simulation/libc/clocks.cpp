// Clocks, sleeps and timer descriptors.
#include "simulation/libc/interpose.hpp"

#include <sys/time.h>
#include <sys/timerfd.h>
#include <unistd.h>

namespace quorate::simulated {

void link_clocks() {
  // nop
}

namespace {

/// CPU-time clocks count as monotonic, because real readings would differ in a replay.
nanos clock_offset(clockid_t clock) {
  const bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE
                       || clock == CLOCK_TAI;
  return is_wall ? os().wall_offset + os().current_host().wall_error : monotonic_start;
}

timespec read_clock(clockid_t clock) {
  // jemalloc reads the coarse clock at moments that depend on the state of the heap.
  if (clock != CLOCK_MONOTONIC_COARSE)
    os().threads.charge_call();
  return to_timespec(os().threads.now() + clock_offset(clock));
}

int sleep_with_remainder(nanos deadline, timespec* remaining) {
  const int outcome = sleep_until(deadline);
  if (outcome != 0 && remaining != nullptr)
    *remaining = to_timespec(std::max(deadline - os().threads.now(), 0ns));
  return outcome;
}

itimerspec setting_of(const timer_file& timer) {
  return {to_timespec(timer.interval()), to_timespec(timer.remaining())};
}

} // namespace

nanos to_duration(const timespec& time) {
  constexpr time_t limit = 3 * forever / 1s; // Still `forever` after subtracting a clock's offset.
  return std::chrono::seconds{std::clamp<time_t>(time.tv_sec, -1, limit)} + nanos{time.tv_nsec};
}

nanos to_duration(const timeval& time) {
  return to_duration(timespec{time.tv_sec, time.tv_usec * 1'000});
}

timeval to_timeval(nanos time) {
  return {time / 1s, time % 1s / 1us};
}

timespec to_timespec(nanos time) {
  return {time / 1s, (time % 1s).count()};
}

nanos deadline_at(clockid_t clock, const timespec* time) {
  return time == nullptr ? forever : to_duration(*time) - clock_offset(clock);
}

nanos deadline_after(const timespec* timeout) {
  return timeout == nullptr ? forever : os().threads.now() + to_duration(*timeout);
}

int sleep_until(nanos deadline) {
  while (os().threads.wait(&deadline, deadline))
    if (was_interrupted())
      return -EINTR;
  return 0;
}

} // namespace quorate::simulated

using namespace quorate::simulated;

QUORATE_INTERPOSE int clock_gettime(clockid_t clock, timespec* reading) noexcept {
  if (const system_call call{}) {
    *reading = read_clock(clock);
    return 0;
  }
  return QUORATE_REAL(clock_gettime)(clock, reading);
}

QUORATE_INTERPOSE int timespec_get(timespec* reading, int base) noexcept {
  if (const system_call call; call && base == TIME_UTC) {
    *reading = read_clock(CLOCK_REALTIME);
    return base;
  }
  return QUORATE_REAL(timespec_get)(reading, base);
}

QUORATE_INTERPOSE int gettimeofday(timeval* reading, void* zone) noexcept {
  if (const system_call call{}) {
    const auto now = read_clock(CLOCK_REALTIME);
    *reading = {now.tv_sec, now.tv_nsec / 1'000};
    return 0;
  }
  return QUORATE_REAL(gettimeofday)(reading, zone);
}

QUORATE_INTERPOSE time_t time(time_t* reading) noexcept {
  if (const system_call call{}) {
    const auto now = read_clock(CLOCK_REALTIME).tv_sec;
    if (reading != nullptr)
      *reading = now;
    return now;
  }
  return QUORATE_REAL(time)(reading);
}

QUORATE_INTERPOSE int nanosleep(const timespec* duration, timespec* remaining) {
  if (const system_call call{})
    return with_errno(sleep_with_remainder(deadline_after(duration), remaining));
  return QUORATE_REAL(nanosleep)(duration, remaining);
}

QUORATE_INTERPOSE int clock_nanosleep(clockid_t clock, int flags, const timespec* time,
                                      timespec* remaining) {
  if (const system_call call{})
    return (flags & TIMER_ABSTIME) != 0 ? -sleep_until(deadline_at(clock, time))
                                        : -sleep_with_remainder(deadline_after(time), remaining);
  return QUORATE_REAL(clock_nanosleep)(clock, flags, time, remaining);
}

QUORATE_INTERPOSE int usleep(useconds_t microseconds) {
  if (const system_call call{})
    return with_errno(sleep_until(os().threads.now() + microseconds * 1us));
  return QUORATE_REAL(usleep)(microseconds);
}

QUORATE_INTERPOSE unsigned sleep(unsigned seconds) {
  if (const system_call call{}) {
    timespec remaining{};
    sleep_with_remainder(os().threads.now() + seconds * 1s, &remaining);
    return remaining.tv_sec;
  }
  return QUORATE_REAL(sleep)(seconds);
}

QUORATE_INTERPOSE int pause() {
  if (const system_call call{})
    return with_errno(sleep_until(forever));
  return QUORATE_REAL(pause)();
}

QUORATE_INTERPOSE int timerfd_create(clockid_t clock, int flags) noexcept {
  if (const system_call call{})
    return os().files.open(std::make_shared<timer_file>(clock), (flags & TFD_NONBLOCK) != 0);
  return QUORATE_REAL(timerfd_create)(clock, flags);
}

QUORATE_INTERPOSE int timerfd_settime(int descriptor, int flags, const itimerspec* setting,
                                      itimerspec* previous) noexcept {
  if (const system_call call{}) {
    const auto timer = os().files.find<timer_file>(descriptor);
    if (timer == nullptr)
      return with_errno(-EBADF);
    if (previous != nullptr)
      *previous = setting_of(*timer);
    const auto* value = to_duration(setting->it_value) == 0ns ? nullptr : &setting->it_value;
    timer->set((flags & TFD_TIMER_ABSTIME) != 0 ? deadline_at(timer->clock, value)
                                                : deadline_after(value),
               to_duration(setting->it_interval));
    return 0;
  }
  return QUORATE_REAL(timerfd_settime)(descriptor, flags, setting, previous);
}

QUORATE_INTERPOSE int timerfd_gettime(int descriptor, itimerspec* setting) noexcept {
  if (const system_call call{}) {
    const auto timer = os().files.find<timer_file>(descriptor);
    if (timer == nullptr)
      return with_errno(-EBADF);
    *setting = setting_of(*timer);
    return 0;
  }
  return QUORATE_REAL(timerfd_gettime)(descriptor, setting);
}
