// A mutex and a lock with the annotations for Clang's `-Wthread-safety`, which libstdc++ lacks.
#pragma once

#include <mutex>

#if __has_attribute(guarded_by)
#define QUORATE_THREAD_ANNOTATION(...) __attribute__((__VA_ARGS__))
#else
#define QUORATE_THREAD_ANNOTATION(...)
#endif

#define QUORATE_GUARDED_BY(mutex) QUORATE_THREAD_ANNOTATION(guarded_by(mutex))
#define QUORATE_REQUIRES(mutex) QUORATE_THREAD_ANNOTATION(requires_capability(mutex))

namespace quorate::platform {

class QUORATE_THREAD_ANNOTATION(capability("mutex")) mutex : public std::mutex {};

/// Works with `std::condition_variable`.
class QUORATE_THREAD_ANNOTATION(scoped_lockable) mutex_lock : public std::unique_lock<std::mutex> {
public:
  explicit mutex_lock(platform::mutex& locked) QUORATE_THREAD_ANNOTATION(acquire_capability(locked))
    : unique_lock(locked) {
    // nop
  }
  mutex_lock(const mutex_lock&) = delete;
  mutex_lock& operator=(const mutex_lock&) = delete;
  ~mutex_lock() QUORATE_THREAD_ANNOTATION(release_capability()) = default;
};

} // namespace quorate::platform
