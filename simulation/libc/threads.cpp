// Threads, locks, condition variables, semaphores and futexes. Locks keep their real state, and
// only the waiting is simulated.
#include "simulation/libc/interpose.hpp"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstdarg>

namespace quorate::simulated {

void link_threads() {
  // nop
}

thread& thread_of(pthread_t handle) {
  auto* found = os().threads.find([handle](const thread& x) { return x.handle == handle; });
  if (found == nullptr)
    os().unsupported("uses a thread that was started before the simulation");
  return *found;
}

namespace {

int join_until(pthread_t handle, void** returned, nanos deadline) {
  auto& target = thread_of(handle);
  while (deadline < forever && !target.is_finished)
    if (!os().threads.wait(&target, deadline))
      return ETIMEDOUT;
  auto* value = os().threads.join(target);
  if (returned != nullptr)
    *returned = value;
  return 0;
}

int count_lock(int outcome) {
  if (outcome == 0)
    ++os().threads.running().locks_held;
  return outcome;
}

int count_unlock(const void* lock, int outcome) {
  auto& held = os().threads.running().locks_held;
  if (outcome == 0 && held > 0)
    --held;
  os().threads.wake(lock);
  return outcome;
}

/// Waits for the release of a lock, or returns false at the deadline.
bool wait_for_lock(const void* lock, const thread_filter& is_holder, nanos deadline) {
  const auto* dead = os().threads.find(
    [&](const thread& x) { return !x.is_alive() && is_holder(x); });
  if (dead != nullptr && dead->is_killed)
    os().fail_shared_object("waits for a lock that process " + dead->owner->name
                            + " held when it died");
  if (deadline < forever)
    return os().threads.wait(lock, deadline);
  if (dead != nullptr || os().threads.find(is_holder) == nullptr)
    os().report_deadlock("A thread waits for a lock whose holder has exited.");
  os().threads.wait_for_threads(lock, is_holder);
  return true;
}

int lock_mutex(pthread_mutex_t* mutex, nanos deadline) {
  constexpr int type_bits = 3;
  const auto is_holder = [mutex](const thread& x) { return x.real_id == mutex->__data.__owner; };
  os().threads.preempt();
  for (;;) {
    if (const int outcome = ::pthread_mutex_trylock(mutex); outcome != EBUSY)
      return count_lock(outcome);
    if ((mutex->__data.__kind & type_bits) == PTHREAD_MUTEX_ERRORCHECK
        && is_holder(os().threads.running()))
      return EDEADLK;
    if (!wait_for_lock(mutex, is_holder, deadline))
      return ETIMEDOUT;
  }
}

/// A read-write lock doesn't record its readers.
int count_rwlock(const pthread_rwlock_t* lock, int outcome) {
  if (outcome == 0)
    os().threads.running().rwlocks_held.push_back(lock);
  return count_lock(outcome);
}

int lock_rwlock(pthread_rwlock_t* lock, int (*try_lock)(pthread_rwlock_t*), nanos deadline) {
  const auto is_holder = [lock](const thread& x) {
    return std::count(x.rwlocks_held.begin(), x.rwlocks_held.end(), lock) != 0;
  };
  os().threads.preempt();
  for (;;) {
    if (const int outcome = try_lock(lock); outcome != EBUSY)
      return count_rwlock(lock, outcome);
    if (lock->__data.__cur_writer == os().threads.running().real_id)
      return EDEADLK;
    if (!wait_for_lock(lock, is_holder, deadline))
      return ETIMEDOUT;
  }
}

/// A notification can fall between the caller's check and its wait, unless the notifier locks the
/// mutex first.
int wait_on_condition(pthread_cond_t* condition, pthread_mutex_t* mutex, nanos deadline) {
  os().threads.yield_sometimes();
  count_unlock(mutex, ::pthread_mutex_unlock(mutex));
  const auto spurious = os().threads.draw_spurious_wakeup();
  const bool is_woken = os().threads.wait(condition, std::min(deadline, spurious));
  lock_mutex(mutex, forever);
  return is_woken || spurious < deadline ? 0 : ETIMEDOUT;
}

/// A condition variable's clock is stored in a private field that moves between glibc versions. The
/// two clocks are decades apart, so the deadline identifies its clock.
clockid_t clock_of(const timespec& deadline) {
  return deadline.tv_sec > wall_start / 2s ? CLOCK_REALTIME : CLOCK_MONOTONIC;
}

int wait_on_semaphore(sem_t* semaphore, nanos deadline) {
  os().threads.preempt();
  while (::sem_trywait(semaphore) != 0) {
    if (!os().threads.wait(semaphore, deadline))
      return with_errno(-ETIMEDOUT);
    if (was_interrupted(deadline >= forever))
      return with_errno(-EINTR);
  }
  return 0;
}

long simulate_futex(const int* word, int operation, int value, const timespec* time) {
  const int command = operation & FUTEX_CMD_MASK;
  if (command == FUTEX_WAKE || command == FUTEX_WAKE_BITSET)
    return os().threads.wake(word, value);
  if (command != FUTEX_WAIT && command != FUTEX_WAIT_BITSET)
    os().unsupported("uses futex operation " + std::to_string(command));
  if (*word != value)
    return -EAGAIN;
  const auto clock = (operation & FUTEX_CLOCK_REALTIME) != 0 ? CLOCK_REALTIME : CLOCK_MONOTONIC;
  const auto deadline = command == FUTEX_WAIT ? deadline_after(time) : deadline_at(clock, time);
  return os().threads.wait(word, deadline) ? 0 : -ETIMEDOUT;
}

} // namespace
} // namespace quorate::simulated

using namespace quorate::simulated;

// -- threads --------------------------------------------------------------------------------------

QUORATE_INTERPOSE int pthread_create(pthread_t* handle, const pthread_attr_t* attributes,
                                     void* (*body)(void*), void* argument) noexcept {
  if (const system_call call{}) {
    const auto run = [body, argument] { return body(argument); };
    auto& created = os().threads.spawn(os().current_host(), run, attributes);
    created.blocked_signals = os().threads.running().blocked_signals;
    *handle = created.handle;
    os().threads.preempt();
    return 0;
  }
  return QUORATE_REAL(pthread_create)(handle, attributes, body, argument);
}

QUORATE_INTERPOSE int pthread_join(pthread_t handle, void** returned) {
  if (const system_call call; call && handle != pthread_self())
    return join_until(handle, returned, forever);
  return QUORATE_REAL(pthread_join)(handle, returned);
}

QUORATE_INTERPOSE int pthread_tryjoin_np(pthread_t handle, void** returned) noexcept {
  if (const system_call call{})
    return join_until(handle, returned, 0ns) == 0 ? 0 : EBUSY;
  return QUORATE_REAL(pthread_tryjoin_np)(handle, returned);
}

QUORATE_INTERPOSE int pthread_timedjoin_np(pthread_t handle, void** returned,
                                           const timespec* time) {
  if (const system_call call{})
    return join_until(handle, returned, deadline_at(CLOCK_REALTIME, time));
  return QUORATE_REAL(pthread_timedjoin_np)(handle, returned, time);
}

QUORATE_INTERPOSE int pthread_clockjoin_np(pthread_t handle, void** returned, clockid_t clock,
                                           const timespec* time) {
  if (const system_call call{})
    return join_until(handle, returned, deadline_at(clock, time));
  return QUORATE_REAL(pthread_clockjoin_np)(handle, returned, clock, time);
}

QUORATE_INTERPOSE int pthread_detach(pthread_t handle) noexcept {
  if (const system_call call{}) {
    thread_of(handle).is_detached = true;
    return 0;
  }
  return QUORATE_REAL(pthread_detach)(handle);
}

QUORATE_INTERPOSE int sched_yield() noexcept {
  if (const system_call call{}) {
    os().threads.sleep(0ns);
    return 0;
  }
  return QUORATE_REAL(sched_yield)();
}

// -- locks ----------------------------------------------------------------------------------------

QUORATE_INTERPOSE int pthread_mutex_lock(pthread_mutex_t* mutex) noexcept {
  if (const system_call call{})
    return lock_mutex(mutex, forever);
  return QUORATE_REAL(pthread_mutex_lock)(mutex);
}

QUORATE_INTERPOSE int pthread_mutex_timedlock(pthread_mutex_t* mutex,
                                              const timespec* time) noexcept {
  if (const system_call call{})
    return lock_mutex(mutex, deadline_at(CLOCK_REALTIME, time));
  return QUORATE_REAL(pthread_mutex_timedlock)(mutex, time);
}

QUORATE_INTERPOSE int pthread_mutex_clocklock(pthread_mutex_t* mutex, clockid_t clock,
                                              const timespec* time) noexcept {
  if (const system_call call{})
    return lock_mutex(mutex, deadline_at(clock, time));
  return QUORATE_REAL(pthread_mutex_clocklock)(mutex, clock, time);
}

/// A successful attempt doesn't affect the schedule, because allocators such as jemalloc lock this
/// way at moments that depend on the state of the heap.
QUORATE_INTERPOSE int pthread_mutex_trylock(pthread_mutex_t* mutex) noexcept {
  if (const system_call call{}) {
    const int outcome = count_lock(QUORATE_REAL(pthread_mutex_trylock)(mutex));
    if (outcome != 0)
      os().threads.preempt();
    return outcome;
  }
  return QUORATE_REAL(pthread_mutex_trylock)(mutex);
}

QUORATE_INTERPOSE int pthread_mutex_unlock(pthread_mutex_t* mutex) noexcept {
  if (const system_call call{})
    return count_unlock(mutex, QUORATE_REAL(pthread_mutex_unlock)(mutex));
  return QUORATE_REAL(pthread_mutex_unlock)(mutex);
}

QUORATE_INTERPOSE int pthread_rwlock_rdlock(pthread_rwlock_t* lock) noexcept {
  if (const system_call call{})
    return lock_rwlock(lock, pthread_rwlock_tryrdlock, forever);
  return QUORATE_REAL(pthread_rwlock_rdlock)(lock);
}

QUORATE_INTERPOSE int pthread_rwlock_wrlock(pthread_rwlock_t* lock) noexcept {
  if (const system_call call{})
    return lock_rwlock(lock, pthread_rwlock_trywrlock, forever);
  return QUORATE_REAL(pthread_rwlock_wrlock)(lock);
}

QUORATE_INTERPOSE int pthread_rwlock_timedrdlock(pthread_rwlock_t* lock,
                                                 const timespec* time) noexcept {
  if (const system_call call{})
    return lock_rwlock(lock, pthread_rwlock_tryrdlock, deadline_at(CLOCK_REALTIME, time));
  return QUORATE_REAL(pthread_rwlock_timedrdlock)(lock, time);
}

QUORATE_INTERPOSE int pthread_rwlock_timedwrlock(pthread_rwlock_t* lock,
                                                 const timespec* time) noexcept {
  if (const system_call call{})
    return lock_rwlock(lock, pthread_rwlock_trywrlock, deadline_at(CLOCK_REALTIME, time));
  return QUORATE_REAL(pthread_rwlock_timedwrlock)(lock, time);
}

QUORATE_INTERPOSE int pthread_rwlock_clockrdlock(pthread_rwlock_t* lock, clockid_t clock,
                                                 const timespec* time) noexcept {
  if (const system_call call{})
    return lock_rwlock(lock, pthread_rwlock_tryrdlock, deadline_at(clock, time));
  return QUORATE_REAL(pthread_rwlock_clockrdlock)(lock, clock, time);
}

QUORATE_INTERPOSE int pthread_rwlock_clockwrlock(pthread_rwlock_t* lock, clockid_t clock,
                                                 const timespec* time) noexcept {
  if (const system_call call{})
    return lock_rwlock(lock, pthread_rwlock_trywrlock, deadline_at(clock, time));
  return QUORATE_REAL(pthread_rwlock_clockwrlock)(lock, clock, time);
}

QUORATE_INTERPOSE int pthread_rwlock_tryrdlock(pthread_rwlock_t* lock) noexcept {
  if (const system_call call{})
    return count_rwlock(lock, QUORATE_REAL(pthread_rwlock_tryrdlock)(lock));
  return QUORATE_REAL(pthread_rwlock_tryrdlock)(lock);
}

QUORATE_INTERPOSE int pthread_rwlock_trywrlock(pthread_rwlock_t* lock) noexcept {
  if (const system_call call{})
    return count_rwlock(lock, QUORATE_REAL(pthread_rwlock_trywrlock)(lock));
  return QUORATE_REAL(pthread_rwlock_trywrlock)(lock);
}

QUORATE_INTERPOSE int pthread_rwlock_unlock(pthread_rwlock_t* lock) noexcept {
  if (const system_call call{}) {
    auto& held = os().threads.running().rwlocks_held;
    if (const auto found = std::find(held.begin(), held.end(), lock); found != held.end())
      held.erase(found);
    return count_unlock(lock, QUORATE_REAL(pthread_rwlock_unlock)(lock));
  }
  return QUORATE_REAL(pthread_rwlock_unlock)(lock);
}

// -- condition variables --------------------------------------------------------------------------

QUORATE_INTERPOSE int pthread_cond_wait(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  if (const system_call call{})
    return wait_on_condition(condition, mutex, forever);
  return QUORATE_REAL(pthread_cond_wait)(condition, mutex);
}

QUORATE_INTERPOSE int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                             const timespec* time) {
  if (const system_call call{})
    return wait_on_condition(condition, mutex, deadline_at(clock_of(*time), time));
  return QUORATE_REAL(pthread_cond_timedwait)(condition, mutex, time);
}

QUORATE_INTERPOSE int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                                             clockid_t clock, const timespec* time) {
  if (const system_call call{})
    return wait_on_condition(condition, mutex, deadline_at(clock, time));
  return QUORATE_REAL(pthread_cond_clockwait)(condition, mutex, clock, time);
}

QUORATE_INTERPOSE int pthread_cond_signal(pthread_cond_t* condition) noexcept {
  if (const system_call call{}) {
    os().threads.wake(condition, 1);
    return 0;
  }
  return QUORATE_REAL(pthread_cond_signal)(condition);
}

QUORATE_INTERPOSE int pthread_cond_broadcast(pthread_cond_t* condition) noexcept {
  if (const system_call call{}) {
    os().threads.wake(condition);
    return 0;
  }
  return QUORATE_REAL(pthread_cond_broadcast)(condition);
}

// -- semaphores and futexes -----------------------------------------------------------------------

QUORATE_INTERPOSE int sem_wait(sem_t* semaphore) {
  if (const system_call call{})
    return wait_on_semaphore(semaphore, forever);
  return QUORATE_REAL(sem_wait)(semaphore);
}

QUORATE_INTERPOSE int sem_timedwait(sem_t* semaphore, const timespec* time) {
  if (const system_call call{})
    return wait_on_semaphore(semaphore, deadline_at(CLOCK_REALTIME, time));
  return QUORATE_REAL(sem_timedwait)(semaphore, time);
}

QUORATE_INTERPOSE int sem_clockwait(sem_t* semaphore, clockid_t clock, const timespec* time) {
  if (const system_call call{})
    return wait_on_semaphore(semaphore, deadline_at(clock, time));
  return QUORATE_REAL(sem_clockwait)(semaphore, clock, time);
}

QUORATE_INTERPOSE int sem_post(sem_t* semaphore) noexcept {
  if (const system_call call{})
    os().threads.wake(semaphore);
  return QUORATE_REAL(sem_post)(semaphore);
}

/// Futures, atomic waits and the guards of static objects use futexes through this function. Like
/// the real function, it reads six arguments however many were passed.
QUORATE_INTERPOSE long syscall(long number, ...) noexcept {
  std::array<long, 6> args{};
  va_list list;
  va_start(list, number);
  for (auto& argument : args)
    argument = va_arg(list, long);
  va_end(list);
  if (const system_call call{}) {
    if (number == SYS_futex)
      return with_errno(simulate_futex(reinterpret_cast<const int*>(args[0]),
                                       static_cast<int>(args[1]), static_cast<int>(args[2]),
                                       reinterpret_cast<const timespec*>(args[3])));
    if (number == SYS_getrandom) {
      fill_randomly(reinterpret_cast<void*>(args[0]), args[1]);
      return args[1];
    }
    if (number == SYS_getpid)
      return os().current_process().id;
    if (number == SYS_clone || number == SYS_connect || number == SYS_io_uring_setup)
      os().unsupported("makes the raw system call " + std::to_string(number));
  }
  return QUORATE_REAL(syscall)(number, args[0], args[1], args[2], args[3], args[4], args[5]);
}
