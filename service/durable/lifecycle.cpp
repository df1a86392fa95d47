#include "service/durable/lifecycle.hpp"

#include "platform/signal_blocker.hpp"
#include "service/durable/client_state.hpp"
#include "service/durable/shutdown.hpp"
#include "service/service_main.hpp"

#include <algorithm>
#include <system_error>
#include <utility>

namespace quorate::service {

namespace {

/// A hand-off abandons a hung handler after 5 s, and then the node needs a moment.
constexpr std::chrono::milliseconds node_stop_time{8'000};

error abandoned_work_error() {
  return make_error(errc::deadline_exceeded,
                    "A job, handler or request hasn't finished in time, and was abandoned.");
}

} // namespace

result<void> running_service::lifecycle::start(const start_options& options,
                                               std::set<std::string> sets, service_main serve) {
  settings_.node = options.node;
  settings_.process = options.process;
  node_process config;
  config.node = options.node;
  config.process = options.process;
  config.version = "embedded";
  config.main_reports_ready = true;
  config.actor_system = options.actor_system;
  if (options.on_log)
    config.on_log = [this, on_log = options.on_log](log_level severity, std::string_view line) {
      const std::lock_guard guard{log_mutex_};
      if (!is_closed_)
        on_log(severity, line);
    };
  config.main_function = [this, sets = std::move(sets), serve = std::move(serve)](
                           quorate::node& started, node_service& services) {
    node_ = &started;
    client_ = std::make_shared<service_client::state>(started.client(), sets);
    return run_main(services, serve);
  };
  try {
    const platform::signal_blocker held;
    thread_ = std::thread{[this, alive = shared_from_this(), config = std::move(config)]() mutable {
      // The handlers are destroyed before the stop is reported.
      const auto outcome = run(std::exchange(config, {}), shutdown_);
      record_failure(outcome.failure);
      update([this] { has_stopped_ = true; });
    }};
  } catch (const std::system_error& thrown) {
    return make_error(errc::overloaded,
                      std::string{"The service's thread can't start: "} + thrown.what());
  }
  std::unique_lock lock{mutex_};
  changed_.wait(lock, [this] { return has_started_ || has_stopped_; });
  if (has_started_)
    return {};
  thread_.join();
  return failure_;
}

/// After a failure the node keeps running, because it may be needed for the quorum.
result<void> running_service::lifecycle::run_main(node_service& services,
                                                  const service_main& serve) {
  services_ = &services;
  update([this] { has_started_ = true; });
  auto served = run_service_main(*node_, services, shutdown_, settings_,
                                 [&](application& app) { return serve(app, client_); });
  if (!served) {
    services.log().failed("start", served.error());
    record_failure(served.error());
  }
  shutdown_.wait();
  is_retiring_ = true;
  const std::lock_guard guard{services_mutex_};
  services_ = nullptr;
  return served;
}

void running_service::lifecycle::record_failure(const error& cause) {
  const std::lock_guard guard{mutex_};
  if (failure_.code == errc::none)
    failure_ = cause;
}

result<void> running_service::lifecycle::check_viable() {
  with_services([this](node_service&) {
    if (const auto status = node_->status())
      record_failure(status->halted);
  });
  const std::lock_guard guard{mutex_};
  return failure_.code == errc::none && drained_at_ ? make_error(errc::shutting_down) : failure_;
}

void running_service::lifecycle::begin_drain() {
  update([this] {
    if (!drained_at_)
      drained_at_ = clock::now() + shutdown_.announce({"drain"});
  });
  client_->waits->close();
}

result<void> running_service::lifecycle::stop(std::chrono::milliseconds timeout) {
  timeout = bounded_timeout(timeout);
  const auto now = clock::now();
  begin_drain();
  watchdog_.run_after(timeout - std::min(timeout / 2, node_stop_time), [this] { abandon_work(); });
  const auto is_done = [this] { return has_stopped_; };
  std::unique_lock lock{mutex_};
  is_stop_called_ = true;
  changed_.wait_until(lock, std::min(*drained_at_, now + timeout / 4), is_done);
  shutdown_.request({"drain"});
  if (!changed_.wait_until(lock, now + timeout, is_done))
    return make_error(errc::deadline_exceeded,
                      "The service hasn't stopped in time. A job or handler may still be running.");
  return failure_;
}

/// Stops the node under the remaining work, so that other processes take over.
void running_service::lifecycle::abandon_work() {
  with_services([this](node_service& services) {
    record_failure(abandoned_work_error());
    services.log().failed("shutdown", abandoned_work_error());
    if (const auto stopped = node_->stop(std::chrono::milliseconds{0}); !stopped)
      services.log().failed("shutdown", stopped.error());
  });
}

bool running_service::lifecycle::has_stopped() const {
  const std::lock_guard guard{mutex_};
  return has_stopped_;
}

void running_service::lifecycle::close() {
  if (!is_stop_called_)
    static_cast<void>(stop(default_stop_timeout)); // The log has the error.
  {
    const std::lock_guard guard{log_mutex_};
    is_closed_ = true;
  }
  has_stopped() ? thread_.join() : thread_.detach();
}

} // namespace quorate::service
