#include "actors/node/procedure_watchdog.hpp"

#include "actors/network/direct_mail.hpp"
#include "platform/crash_hook.hpp"
#include "platform/threads.hpp"
#include "runtime/procedures/execution_context.hpp"

#include <poll.h>
#include <semaphore.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <ctime>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

namespace quorate::api {

namespace {

/// A procedure counts as stuck if it is still running three checks after it was first seen. That
/// takes at most half an election timeout, so the report arrives before a follower campaigns.
/// Counting checks instead of time avoids blaming the procedure when the whole process was paused.
constexpr int checks_per_election_timeout = 8;
constexpr int checks_until_stuck = 3;
/// Timeout for sending a fault report to the other replicas. If a replica is unreachable, a
/// crashing process takes this much longer to exit.
constexpr std::chrono::milliseconds fault_report_timeout{1'000};

class procedure_watchdog {
public:
  procedure_watchdog(std::shared_ptr<const network::network_settings> network,
                     std::chrono::milliseconds election_timeout)
    : network_settings_(std::move(network)),
      check_interval_(
        std::max(election_timeout / checks_per_election_timeout, std::chrono::milliseconds{1})) {
    sem_init(&wakeup_, 0, 0);
    thread_ = platform::start_thread("q.procedures", [this] { watchdog_loop(); });
  }
  procedure_watchdog(const procedure_watchdog&) = delete;
  procedure_watchdog& operator=(const procedure_watchdog&) = delete;
  ~procedure_watchdog() {
    is_stopping_ = true;
    sem_post(&wakeup_);
    thread_.join();
    sem_destroy(&wakeup_);
  }

  procedures::timed_result run(const procedures::function& function,
                               procedures::execution_context& context) {
    struct running_procedure_guard {
      procedure_watchdog& watchdog;
      ~running_procedure_guard() {
        watchdog.set_running_procedure(nullptr);
      }
    };
    set_running_procedure(&context);
    const running_procedure_guard until_return{*this};
    const platform::crash_hook hook{report_crash, this};
    return function(context);
  }

private:
  void set_running_procedure(const procedures::execution_context* context) {
    const std::lock_guard guard{mutex_};
    running_procedure_ = context;
    checks_during_run_ = 0;
  }

  /// Runs in a signal handler. The wait is bounded, because the crashed thread may hold a lock that
  /// the watchdog's thread needs, such as the allocator's.
  static void report_crash(void* context) noexcept {
    constexpr int step_ms = 2;
    auto& self = *static_cast<procedure_watchdog*>(context);
    self.has_crashed_ = true;
    sem_post(&self.wakeup_);
    for (int waited_ms = 0; self.has_crashed_ && waited_ms < 2 * fault_report_timeout.count();
         waited_ms += step_ms)
      poll(nullptr, 0, step_ms);
  }

  void watchdog_loop() {
    while (!is_stopping_) {
      wait_for_next_check();
      const bool crashed = has_crashed_;
      network::send_bypassing_actors(*network_settings_, check_for_fault(crashed),
                                     fault_report_timeout);
      if (crashed)
        has_crashed_ = false;
    }
  }

  void wait_for_next_check() {
    const auto until = std::chrono::steady_clock::now().time_since_epoch() + check_interval_;
    const auto seconds = std::chrono::floor<std::chrono::seconds>(until);
    const timespec deadline{seconds.count(), std::chrono::nanoseconds{until - seconds}.count()};
    sem_clockwait(&wakeup_, CLOCK_MONOTONIC, &deadline);
  }

  /// Returns the messages that report a crashed or stuck procedure, if there is one. Holding the
  /// lock keeps the node's thread from leaving `run`, so the data in the report can't change.
  std::vector<node_mail> check_for_fault(bool crashed) {
    const std::lock_guard guard{mutex_};
    if (running_procedure_ == nullptr || (!crashed && checks_during_run_++ != checks_until_stuck))
      return {};
    return running_procedure_->make_fault_reports(crashed);
  }

  const std::shared_ptr<const network::network_settings> network_settings_;
  const std::chrono::milliseconds check_interval_;
  sem_t wakeup_{};                       ///< A semaphore, because `sem_post` is async-signal-safe.
  std::atomic<bool> has_crashed_{false}; ///< Cleared once the report is sent.
  std::atomic<bool> is_stopping_{false};
  std::mutex mutex_; ///< Guards the next two members.
  const procedures::execution_context* running_procedure_ = nullptr;
  std::int64_t checks_during_run_ = 0;
  std::thread thread_;
};

} // namespace

std::shared_ptr<const procedures::table> wrap_with_watchdog(
  const std::shared_ptr<const procedures::table>& registered,
  std::shared_ptr<const network::network_settings> network,
  std::chrono::milliseconds election_timeout) {
  if (registered == nullptr)
    return nullptr;
  const auto watchdog = std::make_shared<procedure_watchdog>(std::move(network), election_timeout);
  auto out = std::make_shared<procedures::table>();
  for (const auto& entry : *registered)
    out->emplace(entry.first,
                 [watchdog, function = entry.second](procedures::execution_context& context) {
                   return watchdog->run(function, context);
                 });
  return out;
}

} // namespace quorate::api
