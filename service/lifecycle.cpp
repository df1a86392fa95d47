#include "service/lifecycle.hpp"

#include "platform/bounded_read.hpp"
#include "platform/file_limit.hpp"
#include "platform/sockets.hpp"
#include "service/config_check.hpp"
#include "service/queues/queue_server.hpp"
#include "service/serving_state.hpp"

#include <quorate/certificates.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <memory>
#include <optional>
#include <ranges>
#include <utility>

namespace quorate::service {

namespace {

constexpr std::chrono::seconds start_retry_interval{1};

error with_retry_note(const error& failure) {
  return make_error(failure.code, failure.message + " Retrying every second.");
}

log_options log_options_of(const lifecycle_settings& config) {
  const auto& from = config.process;
  log_options out;
  out.on_line = config.on_log;
  if (from.log_format == "json")
    out.format = log_format::json_lines;
  if (from.log_level == "warning")
    out.level = log_level::warn;
  else if (from.log_level == "error")
    out.level = log_level::err;
  return out;
}

service_options make_service_options(const lifecycle_settings& config) {
  service_options out;
  if (config.process.http != "off")
    out.monitor.http = config.process.http;
  else
    out.monitor.http.clear();
  out.monitor.waits_for_address = config.owns_process;
  out.monitor.serving = std::make_shared<serving_state>();
  out.reports_ready = true;
  out.monitor.serving->ingress = {config.process.allowed_origins, config.process.allowed_hosts};
  out.monitor.serving->has_access_log = config.process.access_log;
  out.monitor.metrics_without_auth = config.process.metrics_without_auth;
  out.monitor.dashboard_data = config.process.dashboard_data;
  if (config.process.console != "off")
    out.monitor.console = config.process.console;
  out.monitor.serving->history = {config.process.call_history_bytes, config.process.call_payloads,
                                  config.process.call_log};
  out.log = log_options_of(config);
  out.facts.version = QUORATE_VERSION;
  out.facts.cluster_name = config.node.cluster_name;
  out.facts.data_dir = config.node.data_dir;
  out.parked = config.node.parked;
  out.is_worker = config.node.role == "worker";
  return out;
}

/// Returns whether a startup error may go away by itself. That is the case if the listen address
/// isn't assigned to an interface yet, or if the certificate isn't valid yet, for example because
/// the clock hasn't been set.
bool is_transient_start_error(const error& failure, const node_options& options) {
  if (failure.code == errc::address_unusable)
    return !platform::is_local_address(options.listen_address());
  if (failure.code != errc::tls_unusable)
    return false;
  constexpr std::size_t certificate_bytes_max = std::size_t{1} << 20;
  const auto& path = options.peer_tls.wanted() ? options.peer_tls.certificate_file
                                               : options.tls.certificate_file;
  const auto pem = platform::read_file_bounded(path, certificate_bytes_max);
  if (!pem)
    return false;
  const auto facts = describe_certificate(*pem);
  return facts && facts->not_before_s > static_cast<std::int64_t>(std::time(nullptr));
}

/// Accepts an address that the machine lacks now, because the machine may still get it.
result<void> check_later_port(const port_settings& port, const node_options& node) {
  if (auto secure = check_port_security(port, node); !secure)
    return secure;
  if (port.address != "off" && platform::is_local_address(port.address))
    if (const auto bound = platform::bind_to(port.address); !bound)
      return make_error(bound.error().code, port.option + ": " + bound.error().message);
  return {};
}

} // namespace

lifecycle::lifecycle(lifecycle_settings settings) : settings_(std::move(settings)) {
  // nop
}

lifecycle::~lifecycle() {
  destroy_parts();
}

// -- starting -------------------------------------------------------------------------------------

result<bool> lifecycle::start() {
  if (const auto secure = check_dashboard_security(settings_.process, settings_.node); !secure)
    return secure.error();
  if (const auto differ = check_ports_differ(
        {settings_.node, settings_.process, settings_.later_ports});
      !differ)
    return differ.error();
  for (const auto& port : settings_.later_ports)
    if (const auto usable = check_later_port(port, settings_.node); !usable)
      return usable.error();
  if (settings_.owns_process)
    platform::raise_file_limit();
  auto started = start_node();
  if (!started)
    return false;
  if (!*started)
    return started->error();
  {
    const std::lock_guard guard{parts_mutex_};
    node_.emplace(std::move(**started));
  }
  auto serving = start_services();
  if (serving)
    serving = start_queue_server();
  if (serving)
    return true;
  destroy_parts();
  return serving.error();
}

/// Retries after transient errors. Returns nullopt if a stop is requested.
std::optional<result<node>> lifecycle::start_node() {
  std::optional<service_log> log;
  for (;;) {
    auto wanted = settings_.node;
    if (settings_.process.etcd != "off"
        && admits_clients_as_peers(wanted, settings_.process.etcd_tls_files.ca_file))
      wanted.peer_tls.admits_clients = true;
    if (!wanted.on_notice) // The service log already reports these events.
      wanted.on_notice = [](const notice&) {};
    auto started = settings_.actor_system != nullptr
                     ? node::start(std::move(wanted), *settings_.actor_system)
                     : node::start(std::move(wanted));
    if (started || !settings_.owns_process
        || !is_transient_start_error(started.error(), settings_.node))
      return started;
    if (!log) {
      auto options = log_options_of(settings_);
      options.waits_before = std::chrono::milliseconds{0};
      auto made = service_log::make(std::move(options));
      if (!made)
        return result<quorate::node>{made.error()};
      log.emplace(std::move(*made));
    }
    node_diagnostics now;
    now.waits_for = with_retry_note(started.error());
    log->looked(now);
    if (wait_for_stop_request(start_retry_interval)) {
      log->stopping(wait_for_stop_request().name);
      return std::nullopt;
    }
  }
}

result<void> lifecycle::start_services() {
  auto options = make_service_options(settings_);
  if (settings_.process.exit_on_halt)
    options.monitor.on_halt = [this](const error& cause) { request_stop({"halted", cause.code}); };
  auto started = node_service::start(node(), std::move(options));
  if (!started)
    return started.error();
  const std::lock_guard guard{parts_mutex_};
  services_.emplace(std::move(*started));
  return {};
}

result<void> lifecycle::start_queue_server() {
  const auto port = queue_port_of(settings_.process);
  if (port.address == "off")
    return {};
  if (auto secure = check_port_security(port, settings_.node); !secure)
    return secure;
  const auto options = make_port_options("queue_http", port, settings_.node, node(), services());
  return add_server("queue_http", port.address, [&]() -> result<server_stopper> {
    auto started = queue_server::start(options, node().client());
    if (!started)
      return started.error();
    services().log().serves_queues((options.server.tls.wanted() ? "https://" : "http://")
                                   + started->address());
    auto server = std::make_shared<queue_server>(std::move(*started));
    return server_stopper{[this, server = std::move(server)]() mutable {
      server->stop();
      // Without a quorum, the server's threads are stuck until the node stops.
      if (!services().serving().lacks_quorum())
        server.reset();
    }};
  });
}

result<void> lifecycle::add_server(const char* name, const std::string& address,
                                   const std::function<result<server_stopper>()>& start_once) {
  for (bool is_logged = false;; is_logged = true) {
    auto started = start_once();
    if (started) {
      servers_.push_back(std::move(*started));
      return {};
    }
    if (!settings_.owns_process || started.error().code != errc::address_unusable
        || platform::is_local_address(address))
      return started.error();
    if (!is_logged)
      services().log().failed(name, with_retry_note(started.error()));
    if (wait_for_stop_request(start_retry_interval))
      return {};
  }
}

bool lifecycle::wait_until_joined() {
  for (;;) {
    const auto next_attempt = clock::now() + start_retry_interval;
    if (node().wait_until_joined(start_retry_interval))
      return true;
    // On a halted node, each attempt fails immediately.
    if (wait_for_stop_request(
          std::chrono::ceil<std::chrono::milliseconds>(next_attempt - clock::now())))
      return false;
  }
}

// -- the stop request -----------------------------------------------------------------------------

lifecycle::clock::time_point lifecycle::drain(const std::string& reason) {
  auto end = clock::now();
  with_services([&](node_service& running) {
    if (running.serving().begin_stop())
      running.log().stopping(reason);
    if (reason != "SIGINT" && running.serving().needs_shutdown_delay())
      end += settings_.process.shutdown_delay;
  });
  const platform::mutex_lock lock{mutex_};
  drained_at_ = drained_at_.value_or(end);
  return *drained_at_;
}

bool lifecycle::is_draining() const {
  const platform::mutex_lock lock{mutex_};
  return drained_at_.has_value();
}

void lifecycle::request_stop(stop_reason reason) {
  const platform::mutex_lock lock{mutex_};
  if (stop_reason_)
    return;
  stop_reason_ = std::move(reason);
  if (on_stop_request_)
    on_stop_request_();
  changed_.notify_all();
}

stop_reason lifecycle::wait_for_stop_request() {
  platform::mutex_lock lock{mutex_};
  while (!stop_reason_)
    changed_.wait(lock);
  has_reaction_ = true;
  changed_.notify_all();
  return *stop_reason_;
}

bool lifecycle::wait_for_stop_request(std::chrono::milliseconds timeout) {
  platform::mutex_lock lock{mutex_};
  if (!changed_.wait_for(lock, timeout,
                         [this]() QUORATE_REQUIRES(mutex_) { return stop_reason_.has_value(); }))
    return false;
  has_reaction_ = true;
  changed_.notify_all();
  return true;
}

void lifecycle::on_stop_request(std::function<void()> notify) {
  const platform::mutex_lock lock{mutex_};
  on_stop_request_ = std::move(notify);
  if (on_stop_request_ && stop_reason_)
    on_stop_request_();
}

void lifecycle::expect_reaction() {
  const platform::mutex_lock lock{mutex_};
  if (!std::exchange(has_reaction_, true))
    changed_.notify_all();
}

// -- stopping -------------------------------------------------------------------------------------

void lifecycle::exit_without_reaction(std::chrono::milliseconds timeout,
                                      int (*exit_code_of)(errc)) {
  const auto reacts_within = [this](std::chrono::milliseconds time) {
    platform::mutex_lock lock{mutex_};
    return changed_.wait_for(lock, time,
                             [this]() QUORATE_REQUIRES(mutex_) { return has_reaction_; });
  };
  if (reacts_within(timeout))
    return;
  const std::shared_lock guard{parts_mutex_}; // An owner that wakes up now can't destroy the node.
  if (reacts_within({}))
    return;
  result<void> stopped;
  // This log's destructor writes its lines, whereas nobody destroys the services' log.
  if (auto log = service_log::make(log_options_of(settings_))) {
    if (!services_ || services_->serving().begin_stop())
      log->stopping(wait_for_stop_request().name);
    if (node_)
      stopped = node_->stop();
    log->stopped(stopped);
  }
  std::_Exit(stopped ? EXIT_SUCCESS : exit_code_of(stopped.error().code));
}

result<void> lifecycle::stop() {
  if (!is_draining())
    request_stop({"done"});
  const auto reason = wait_for_stop_request();
  drain(reason.name);
  retire();
  for (const auto& stop_server : servers_ | std::views::reverse)
    stop_server();
  services().sample_now();
  auto stopped = node().stop();
  services().log().stopped(stopped);
  destroy_parts();
  if (reason.halt_error_code != errc::none)
    return make_error(reason.halt_error_code);
  return stopped;
}

void lifecycle::retire() {
  expect_reaction();
  is_retiring_ = true;
  const std::lock_guard guard{parts_mutex_};
}

void lifecycle::destroy_parts() {
  retire();
  while (!servers_.empty())
    servers_.pop_back();
  services_.reset();
  node_.reset();
}

} // namespace quorate::service
