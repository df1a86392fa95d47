// Lets a process record which handler is crashing it, before the process dies.
#pragma once

#include "platform/crash_hook.hpp"

#include <semaphore.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <thread>

namespace quorate::api {

/// Has a thread, because a signal handler may neither lock nor allocate.
///
/// Thread safety: scopes may exist on any threads.
class crash_reporter {
public:
  /// A crashing process lives at most this much longer. The wait needs a bound, because the crashed
  /// thread may hold a lock that the report needs.
  static constexpr std::chrono::milliseconds timeout{2'000};

  crash_reporter();
  crash_reporter(const crash_reporter&) = delete;
  crash_reporter& operator=(const crash_reporter&) = delete;
  ~crash_reporter();

  /// If this scope's thread crashes, it waits while `report` runs on the reporter's thread.
  class scope {
  public:
    scope(crash_reporter& reporter, std::function<void()> report);
    scope(const scope&) = delete;
    scope& operator=(const scope&) = delete;
    /// Waits for `report`, which may still run if the service has handled the signal.
    ~scope();

  private:
    friend class crash_reporter;

    static void on_crash(void* context) noexcept;

    crash_reporter& reporter_;
    const std::function<void()> report_;
    const platform::crash_hook hook_;
  };

private:
  void run();

  sem_t wakeup_{};
  std::atomic<const scope*> crashed_{nullptr}; ///< Null again after its report.
  std::atomic<int> unreported_count_{0};
  std::unique_ptr<std::thread> thread_;
};

} // namespace quorate::api
