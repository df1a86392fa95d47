// Threads, locks, condition variables, semaphores and futexes. Locks keep their real state, and
// only the waiting is simulated.
#include "simulation/libc/interpose.hpp"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstdarg>
#include <set>

namespace quorate::simulated {

void link_threads() {
  // nop
}

namespace {

thread& thread_of(pthread_t handle) {
  auto* found = os().threads.find([handle](const thread& x) { return x.handle == handle; });
  if (found == nullptr)
    os().unsupported("uses a thread that was started before the simulation");
  return *found;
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

template <class Lock, class TryLock>
int acquire(Lock* lock, TryLock try_lock, nanos deadline) {
  os().threads.preempt();
  for (;;) {
    if (const int outcome = try_lock(lock); outcome != EBUSY)
      return count_lock(outcome);
    if (!os().threads.wait(lock, deadline))
      return ETIMEDOUT;
  }
}

/// Fails the seed if a crashed process holds the mutex, since nothing would ever release it.
int try_shared_mutex(pthread_mutex_t* mutex) {
  const int outcome = ::pthread_mutex_trylock(mutex);
  if (outcome != EBUSY)
    return outcome;
  if (const auto* holder = os().threads.find(
        [mutex](const thread& x) { return x.is_killed && x.real_id == mutex->__data.__owner; }))
    os().record.fail(failure_kind::unsupported,
                     "Process " + os().current_host().name + " waits for a mutex that process "
                       + holder->owner->name
                       + " held when it died. Simulated processes share static objects; create the "
                         "mutex in the service's main function.");
  return outcome;
}

int wait_on_condition(pthread_cond_t* condition, pthread_mutex_t* mutex, nanos deadline) {
  count_unlock(mutex, ::pthread_mutex_unlock(mutex));
  const bool is_woken = os().threads.wait(condition, deadline);
  acquire(mutex, try_shared_mutex, forever);
  return is_woken ? 0 : ETIMEDOUT;
}

/// A condition variable's clock is stored in a private field that moves between glibc versions. The
/// two clocks are decades apart, so the deadline identifies its clock.
clockid_t clock_of(const timespec& deadline) {
  return deadline.tv_sec > wall_start / 2s ? CLOCK_REALTIME : CLOCK_MONOTONIC;
}

int wait_on_semaphore(sem_t* semaphore, nanos deadline) {
  os().threads.preempt();
  while (::sem_trywait(semaphore) != 0)
    if (!os().threads.wait(semaphore, deadline))
      return with_errno(-ETIMEDOUT);
  return 0;
}

/// Admits one thread at a time to the real `pthread_once`, which would block in the real kernel.
class once_guard {
public:
  explicit once_guard(const pthread_once_t* once) : once_(once) {
    if (const system_call call{}) {
      while (!entered().insert(once_).second)
        os().threads.wait(once_);
      count_lock(0);
    }
  }
  once_guard(const once_guard&) = delete;
  once_guard& operator=(const once_guard&) = delete;
  ~once_guard() {
    if (const system_call call{}) {
      entered().erase(once_);
      count_unlock(once_, 0);
    }
  }

private:
  static std::set<const void*>& entered() {
    static std::set<const void*> flags;
    return flags;
  }

  const pthread_once_t* once_;
};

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
    *handle = os().threads.spawn(os().current_host(), run, attributes).handle;
    os().threads.preempt();
    return 0;
  }
  return QUORATE_REAL(pthread_create)(handle, attributes, body, argument);
}

QUORATE_INTERPOSE int pthread_join(pthread_t handle, void** returned) {
  if (const system_call call; call && handle != pthread_self()) {
    auto* value = os().threads.join(thread_of(handle));
    if (returned != nullptr)
      *returned = value;
    return 0;
  }
  return QUORATE_REAL(pthread_join)(handle, returned);
}

QUORATE_INTERPOSE int pthread_detach(pthread_t handle) noexcept {
  if (const system_call call{}) {
    thread_of(handle).is_detached = true;
    return 0;
  }
  return QUORATE_REAL(pthread_detach)(handle);
}

QUORATE_INTERPOSE int pthread_cancel(pthread_t handle) {
  if (const system_call call{})
    os().unsupported("calls pthread_cancel");
  return QUORATE_REAL(pthread_cancel)(handle);
}

QUORATE_INTERPOSE int pthread_barrier_wait(pthread_barrier_t* barrier) noexcept {
  if (const system_call call{})
    os().unsupported("calls pthread_barrier_wait");
  return QUORATE_REAL(pthread_barrier_wait)(barrier);
}

QUORATE_INTERPOSE int sched_yield() noexcept {
  if (const system_call call{}) {
    os().threads.sleep(0ns);
    return 0;
  }
  return QUORATE_REAL(sched_yield)();
}

QUORATE_INTERPOSE int pthread_once(pthread_once_t* once, void (*initialize)()) {
  const once_guard guard{once};
  return QUORATE_REAL(pthread_once)(once, initialize);
}

// -- locks ----------------------------------------------------------------------------------------

QUORATE_INTERPOSE int pthread_mutex_lock(pthread_mutex_t* mutex) noexcept {
  if (const system_call call{})
    return acquire(mutex, try_shared_mutex, forever);
  return QUORATE_REAL(pthread_mutex_lock)(mutex);
}

QUORATE_INTERPOSE int pthread_mutex_timedlock(pthread_mutex_t* mutex,
                                              const timespec* time) noexcept {
  if (const system_call call{})
    return acquire(mutex, try_shared_mutex, deadline_at(CLOCK_REALTIME, time));
  return QUORATE_REAL(pthread_mutex_timedlock)(mutex, time);
}

QUORATE_INTERPOSE int pthread_mutex_clocklock(pthread_mutex_t* mutex, clockid_t clock,
                                              const timespec* time) noexcept {
  if (const system_call call{})
    return acquire(mutex, try_shared_mutex, deadline_at(clock, time));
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
    return acquire(lock, pthread_rwlock_tryrdlock, forever);
  return QUORATE_REAL(pthread_rwlock_rdlock)(lock);
}

QUORATE_INTERPOSE int pthread_rwlock_wrlock(pthread_rwlock_t* lock) noexcept {
  if (const system_call call{})
    return acquire(lock, pthread_rwlock_trywrlock, forever);
  return QUORATE_REAL(pthread_rwlock_wrlock)(lock);
}

QUORATE_INTERPOSE int pthread_rwlock_timedrdlock(pthread_rwlock_t* lock,
                                                 const timespec* time) noexcept {
  if (const system_call call{})
    return acquire(lock, pthread_rwlock_tryrdlock, deadline_at(CLOCK_REALTIME, time));
  return QUORATE_REAL(pthread_rwlock_timedrdlock)(lock, time);
}

QUORATE_INTERPOSE int pthread_rwlock_timedwrlock(pthread_rwlock_t* lock,
                                                 const timespec* time) noexcept {
  if (const system_call call{})
    return acquire(lock, pthread_rwlock_trywrlock, deadline_at(CLOCK_REALTIME, time));
  return QUORATE_REAL(pthread_rwlock_timedwrlock)(lock, time);
}

QUORATE_INTERPOSE int pthread_rwlock_clockrdlock(pthread_rwlock_t* lock, clockid_t clock,
                                                 const timespec* time) noexcept {
  if (const system_call call{})
    return acquire(lock, pthread_rwlock_tryrdlock, deadline_at(clock, time));
  return QUORATE_REAL(pthread_rwlock_clockrdlock)(lock, clock, time);
}

QUORATE_INTERPOSE int pthread_rwlock_clockwrlock(pthread_rwlock_t* lock, clockid_t clock,
                                                 const timespec* time) noexcept {
  if (const system_call call{})
    return acquire(lock, pthread_rwlock_trywrlock, deadline_at(clock, time));
  return QUORATE_REAL(pthread_rwlock_clockwrlock)(lock, clock, time);
}

QUORATE_INTERPOSE int pthread_rwlock_unlock(pthread_rwlock_t* lock) noexcept {
  if (const system_call call{})
    return count_unlock(lock, QUORATE_REAL(pthread_rwlock_unlock)(lock));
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
    if (number == SYS_clone || number == SYS_connect || number == SYS_io_uring_setup)
      os().unsupported("makes the raw system call " + std::to_string(number));
  }
  return QUORATE_REAL(syscall)(number, args[0], args[1], args[2], args[3], args[4], args[5]);
}
