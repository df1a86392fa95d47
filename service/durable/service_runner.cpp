#include "service/durable/service_runner.hpp"

#include "platform/signal_blocker.hpp"
#include "platform/threads.hpp"
#include "service/durable/client_state.hpp"
#include "service/durable/shutdown.hpp"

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

running_service::runner::runner(const start_options& options, port_settings api)
  : process_({.node = options.node,
              .process = options.process,
              .owns_process = false,
              .on_log = until_closed(options.on_log),
              .actor_system = options.actor_system,
              .later_ports = {std::move(api)}}) {
  // nop
}

log_callback running_service::runner::until_closed(log_callback on_log) {
  if (!on_log)
    return {};
  return [this, on_log = std::move(on_log)](log_level severity, std::string_view line) {
    const platform::mutex_lock lock{log_mutex_};
    if (!is_closed_)
      on_log(severity, line);
  };
}

result<void> running_service::runner::start(const std::set<std::string>& sets, service_main serve) {
  const platform::signal_blocker held;
  if (const auto started = process_.start(); !started)
    return started.error();
  client_ = std::make_shared<connected_sets>(process_.node().client(), sets);
  try {
    thread_ = platform::start_thread(
      "q.service", [self = shared_from_this(), serve = std::move(serve)]() mutable {
        self->run(std::exchange(serve, nullptr));
      });
  } catch (const std::system_error& thrown) {
    return make_error(errc::overloaded,
                      std::string{"The service's thread can't start: "} + thrown.what());
  }
  return {};
}

/// After a failure the node keeps running, because it may be needed for the quorum.
void running_service::runner::run(service_main serve) {
  if (const auto served = process_.wait_until_joined() ? serve(process_, client_) : result<void>{};
      !served) {
    process_.services().log().failed("start", served.error());
    record_failure(served.error());
  }
  process_.wait_for_stop_request();
  if (const auto stopped = process_.stop(); !stopped)
    record_failure(stopped.error());
  serve = nullptr; // The handlers are destroyed before the stop is reported.
  const platform::mutex_lock lock{mutex_};
  has_stopped_ = true;
  stopped_.notify_all();
}

void running_service::runner::record_failure(const error& cause) {
  const platform::mutex_lock lock{mutex_};
  if (failure_.code == errc::none)
    failure_ = cause;
}

result<void> running_service::runner::check_viable() {
  process_.with_services([this](node_service&) {
    if (const auto status = process_.node().status())
      record_failure(status->halted);
  });
  const bool is_draining = process_.is_draining();
  const platform::mutex_lock lock{mutex_};
  return failure_.code == errc::none && is_draining ? make_error(errc::shutting_down) : failure_;
}

lifecycle::clock::time_point running_service::runner::begin_drain() {
  const auto drained_at = process_.drain("drain");
  client_->waits->close();
  return drained_at;
}

result<void> running_service::runner::stop(std::chrono::milliseconds timeout) {
  is_stop_called_ = true;
  timeout = bounded_timeout(timeout);
  const auto now = lifecycle::clock::now();
  const auto drained_at = begin_drain();
  watchdog_.run_after(timeout - std::min(timeout / 2, node_stop_time), [this] { abandon_work(); });
  const auto is_done = [this]() QUORATE_REQUIRES(mutex_) { return has_stopped_; };
  platform::mutex_lock lock{mutex_};
  stopped_.wait_until(lock, std::min(drained_at, now + timeout / 4), is_done);
  process_.request_stop({"drain"});
  if (!stopped_.wait_until(lock, now + timeout, is_done))
    return make_error(errc::deadline_exceeded,
                      "The service hasn't stopped in time. A job or handler may still be running.");
  return failure_;
}

/// Stops the node under the remaining work, so that other processes take over.
void running_service::runner::abandon_work() {
  process_.with_services([this](node_service& services) {
    record_failure(abandoned_work_error());
    services.log().failed("shutdown", abandoned_work_error());
    if (const auto stopped = process_.node().stop(std::chrono::milliseconds{0}); !stopped)
      services.log().failed("shutdown", stopped.error());
  });
}

bool running_service::runner::has_stopped() const {
  const platform::mutex_lock lock{mutex_};
  return has_stopped_;
}

void running_service::runner::close() {
  if (!is_stop_called_)
    static_cast<void>(stop(default_stop_timeout)); // The log has the error.
  {
    const platform::mutex_lock lock{log_mutex_};
    is_closed_ = true;
  }
  has_stopped() ? thread_.join() : thread_.detach();
}

} // namespace quorate::service
