// The pools for code that may call users' functions. They grow while their threads are blocked.
#pragma once

#include "platform/task_pool.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>

namespace quorate::api {

/// A pool that nobody shuts down. Its tasks keep it alive, and `exit` waits for them.
///
/// Thread safety: all methods may be called from any thread.
class transient_threads : public std::enable_shared_from_this<transient_threads> {
public:
  explicit transient_threads(const char* name, std::size_t eager_threads = 4);

  /// If the pool has no thread, and can't start one, runs `call` inline.
  void run(std::function<void()> call);
  void wait_until_idle(std::chrono::milliseconds timeout) {
    pool_.wait_until_idle(std::chrono::steady_clock::now() + timeout);
  }

private:
  class busy_period;

  platform::task_pool pool_;
  std::mutex mutex_; ///< Guards `busy_period_`.
  std::weak_ptr<busy_period> busy_period_;
};

/// Each kind has its own threads, so it never waits behind another kind.
enum class work_kind : std::uint8_t {
  callback, ///< The callbacks of watches, leases, locks and subscriptions.
  handler,  ///< The handlers and callbacks of shard sets, including those of durable entities.
  engine,   ///< The library's events that are too slow for the node's thread.
};

/// The threads of one actor system. They outlive the actor system, because callbacks can run after
/// its shutdown and may drop the last client.
///
/// Thread safety: all methods except `shut_down` may be called from any thread.
class user_threads {
public:
  /// With `runs_inline`, `run` executes tasks synchronously, for tests with virtual time.
  explicit user_threads(bool runs_inline);

  /// Runs `call` on another thread. During process exit, when user callbacks are skipped, runs it
  /// inline.
  void run(work_kind kind, std::function<void()> call);
  /// Waits for all earlier tasks and joins their threads. Idempotent.
  void shut_down();
  void wait_until_idle(std::chrono::milliseconds timeout);

private:
  const bool runs_inline_;
  std::array<platform::task_pool, 3> pools_;                    ///< By `work_kind`.
  const std::shared_ptr<transient_threads> post_shutdown_pool_; ///< For tasks after `shut_down`.
};

} // namespace quorate::api
