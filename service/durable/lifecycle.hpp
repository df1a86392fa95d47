// Runs the lifecycle of `run_application` on a thread, driven by calls instead of signals.
#pragma once

#include "platform/task_thread.hpp"
#include "service/application_options.hpp"
#include "service/node_process.hpp"

#include <quorate/service/running_service.hpp>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <shared_mutex>
#include <string>
#include <thread>

namespace quorate::service {

/// The thread shares the ownership, because a hung handler may keep it beyond `close`.
///
/// Thread safety: as `running_service`.
class running_service::lifecycle : public std::enable_shared_from_this<lifecycle> {
public:
  using shared_client = std::shared_ptr<service_client::state>;
  using service_main = std::function<result<void>(application&, const shared_client&)>;

  /// Returns when the node and its monitoring have started. Call `close` later, unless this fails.
  result<void> start(const start_options& options, std::set<std::string> sets, service_main serve);
  void close();

  const shared_client& client() const noexcept {
    return client_;
  }
  quorate::node& node() const noexcept {
    return *node_;
  }
  /// Calls `use(node_service&)`, and keeps the node alive meanwhile, unless the node is stopping.
  template <class Use>
  void with_services(const Use& use) const {
    if (is_retiring_) // Otherwise overlapping probes could starve the exclusive lock.
      return;
    const std::shared_lock guard{services_mutex_};
    if (services_ != nullptr)
      use(*services_);
  }

  /// Returns the error that prevents readiness permanently, if any.
  result<void> check_viable();
  void begin_drain();
  result<void> stop(std::chrono::milliseconds timeout);
  bool has_stopped() const;

private:
  using clock = std::chrono::steady_clock;

  result<void> run_main(node_service& services, const service_main& serve);
  void record_failure(const error& cause);
  void abandon_work();
  template <class Change>
  void update(const Change& change) {
    const std::lock_guard guard{mutex_};
    change();
    changed_.notify_all();
  }

  // Constant after `start`:
  application_settings settings_;
  shared_client client_;
  quorate::node* node_ = nullptr;

  shutdown_request shutdown_{shutdown_request::source::calls};
  std::mutex log_mutex_; ///< Guards `is_closed_`, so that no log callback runs after `close`.
  bool is_closed_ = false;
  std::atomic<bool> is_retiring_{false};
  mutable std::shared_mutex services_mutex_;
  node_service* services_ = nullptr;

  mutable std::mutex mutex_; ///< Guards the members up to `failure_`.
  std::condition_variable changed_;
  bool has_started_ = false;
  bool is_stop_called_ = false;
  bool has_stopped_ = false;
  std::optional<clock::time_point> drained_at_; ///< The end of the shutdown delay.
  error failure_;                               ///< The first error.

  std::thread thread_;
  platform::task_thread watchdog_;
};

} // namespace quorate::service
