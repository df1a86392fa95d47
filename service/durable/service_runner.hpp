// Runs an embedded service on a thread, and limits the time of its stop.
#pragma once

#include "platform/mutex.hpp"
#include "platform/task_pool.hpp"
#include "service/durable/client_state.hpp"
#include "service/lifecycle.hpp"

#include <quorate/service/running_service.hpp>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <thread>

namespace quorate::service {

/// The thread shares the ownership, because a hung handler may keep it beyond `close`.
///
/// Thread safety: as `running_service`.
class running_service::runner : public std::enable_shared_from_this<runner> {
public:
  using shared_client = std::shared_ptr<connected_sets>;
  using service_main = std::function<result<void>(lifecycle&, const shared_client&)>;

  runner(const start_options& options, port_settings api);

  /// Returns when the node and its monitoring have started. Call `close` later, unless this fails.
  result<void> start(const std::set<std::string>& sets, service_main serve);
  void close();

  const shared_client& client() const noexcept {
    return client_;
  }
  lifecycle& process() noexcept {
    return process_;
  }

  /// Returns the error that prevents readiness permanently, if any.
  result<void> check_viable();
  /// Returns the end of the shutdown delay.
  lifecycle::clock::time_point begin_drain();
  result<void> stop(std::chrono::milliseconds timeout);
  bool has_stopped() const;

private:
  log_callback until_closed(log_callback on_log);
  void run(service_main serve);
  void record_failure(const error& cause);
  void abandon_work();

  platform::mutex log_mutex_; ///< Held by the log callback, so that none runs after `close`.
  bool is_closed_ QUORATE_GUARDED_BY(log_mutex_) = false;

  lifecycle process_;
  shared_client client_; ///< Constant after `start`.
  std::atomic<bool> is_stop_called_{false};

  mutable platform::mutex mutex_;
  std::condition_variable stopped_;
  bool has_stopped_ QUORATE_GUARDED_BY(mutex_) = false;
  error failure_ QUORATE_GUARDED_BY(mutex_); ///< The first error.

  std::thread thread_;
  platform::task_pool watchdog_{"q.watchdog"};
};

} // namespace quorate::service
