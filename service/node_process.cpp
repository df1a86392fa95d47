#include "service/node_process.hpp"

#include "platform/bounded_read.hpp"
#include "platform/file_limit.hpp"
#include "platform/sockets.hpp"
#include "service/json_api/json_port.hpp"
#include "service/queues/queue_server.hpp"
#include "service/serving_state.hpp"

#include <quorate/certificates.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <type_traits>
#include <utility>

namespace quorate::service {

namespace {

log_options log_options_of(const node_process& config) {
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

service_options make_service_options(const node_process& config, shutdown_request& shutdown) {
  service_options out;
  if (config.process.http != "off")
    out.monitor.http = config.process.http;
  else
    out.monitor.http.clear();
  out.monitor.waits_for_address = shutdown.owns_process();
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
  if (config.process.exit_on_halt)
    out.monitor.on_halt = [&shutdown](const error& cause) { shutdown.notify_halted(cause); };
  out.log = log_options_of(config);
  out.facts.version = config.version;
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

/// Shuts the process down gracefully if a signal arrives while the main thread is resolving a
/// listen address, which can block for half a minute.
class startup_signal_guard {
public:
  /// `self` is the node to stop on a signal. If it is null, the shutdown is only logged.
  startup_signal_guard(shutdown_request& shutdown, const node_process& config, node* self)
    : shutdown_(shutdown) {
    shutdown_.set_fallback_handler([log_config = log_options_of(config),
                                    exit_code = config.exit_code_for_error,
                                    self](const shutdown_request::reason& cause) {
      auto log = service_log::make(log_config);
      if (log)
        log->stopping(cause.name);
      const auto stopped = self != nullptr ? self->stop() : result<void>{};
      if (log)
        log->stopped(stopped);
      if (stopped)
        return EXIT_SUCCESS;
      return exit_code ? exit_code(stopped.error().code) : EXIT_FAILURE;
    });
  }
  startup_signal_guard(const startup_signal_guard&) = delete;
  startup_signal_guard& operator=(const startup_signal_guard&) = delete;
  ~startup_signal_guard() {
    shutdown_.set_fallback_handler({});
  }

private:
  shutdown_request& shutdown_;
};

/// Starts the node, and retries after transient errors. Returns nullopt if shutdown is requested.
std::optional<result<node>> start_node_with_retry(const node_process& config,
                                                  shutdown_request& shutdown) {
  const startup_signal_guard signal_guard{shutdown, config, nullptr};
  std::optional<service_log> log;
  for (;;) {
    auto wanted = config.node;
    if (config.process.etcd != "off"
        && admits_clients_as_peers(wanted, config.process.etcd_tls_files.ca_file))
      wanted.peer_tls.admits_clients = true;
    if (!wanted.on_notice) // The service log already reports these events.
      wanted.on_notice = [](const notice&) {};
    auto started = config.actor_system != nullptr
                     ? node::start(std::move(wanted), *config.actor_system)
                     : node::start(std::move(wanted));
    if (started || !shutdown.owns_process()
        || !is_transient_start_error(started.error(), config.node))
      return started;
    if (!log) {
      auto options = log_options_of(config);
      options.waits_before = std::chrono::milliseconds{0};
      auto made = service_log::make(std::move(options));
      if (!made)
        return result<node>{made.error()};
      log.emplace(std::move(*made));
    }
    node_diagnostics now;
    now.waits_for = make_error(started.error().code,
                               started.error().message + " Retrying every second.");
    log->looked(now);
    if (const auto cause = shutdown.wait_for(std::chrono::seconds{1})) {
      log->stopping(cause->name);
      return std::nullopt;
    }
  }
}

/// Starts a server, retrying until its listen address is assigned to a local interface. Returns
/// null if shutdown is requested.
template <class Start>
auto start_server(const char* name, const std::string& address, service_log& log,
                  shutdown_request& shutdown, Start start_once) -> decltype(start_once()) {
  for (bool is_logged = false;; is_logged = true) {
    auto made = start_once();
    if (made || !shutdown.owns_process() || made.error().code != errc::address_unusable
        || platform::is_local_address(address))
      return made;
    if (!is_logged)
      log.failed(name,
                 make_error(made.error().code, made.error().message + " Retrying every second."));
    if (shutdown.wait_for(std::chrono::seconds{1}))
      return std::decay_t<decltype(*made)>{};
  }
}

/// Returns null if there is no additional server, or if shutdown is requested.
result<std::shared_ptr<void>> start_optional_server(const node_process& config, node& self,
                                                    node_service& services,
                                                    shutdown_request& shutdown) {
  if (!config.start_extra_server)
    return std::shared_ptr<void>{};
  return start_server("etcd", config.process.etcd, services.log(), shutdown,
                      [&] { return config.start_extra_server(self, services); });
}

/// Returns null if the queue server is disabled, or if shutdown is requested.
result<std::unique_ptr<queue_server>> start_queue_server(const node_process& config, node& self,
                                                         node_service& services,
                                                         shutdown_request& shutdown) {
  const auto port = queue_port_of(config.process);
  if (port.address == "off")
    return std::unique_ptr<queue_server>{};
  if (const auto secure = check_port_security(port, config.node); !secure)
    return secure.error();
  const auto options = make_port_options("queue_http", port, config.node, self, services);
  auto& log = services.log();
  const auto start_once = [&]() -> result<std::unique_ptr<queue_server>> {
    auto started = queue_server::start(options, self.client());
    if (!started)
      return started.error();
    log.serves_queues((options.server.tls.wanted() ? "https://" : "http://") + started->address());
    return std::make_unique<queue_server>(std::move(*started));
  };
  return start_server("queue_http", port.address, log, shutdown, start_once);
}

/// Serves until the main function returns, or else until shutdown is requested. Returns the
/// function's result, and the reason to stop. The process is unready afterwards.
std::pair<result<void>, shutdown_request::reason> serve_until_shutdown(const node_process& config,
                                                                       node& self,
                                                                       node_service& services,
                                                                       shutdown_request& shutdown) {
  constexpr std::chrono::milliseconds no_delay{0};
  auto& serving = services.serving();
  const auto begin_stop = [&](const shutdown_request::reason& trigger) {
    if (serving.begin_stop())
      services.log().stopping(trigger.name);
  };
  shutdown.on_reload_signal([&](const char* signal) { services.log().signalled(signal); });
  shutdown.on_stop_signal([&](const shutdown_request::reason& trigger) {
    begin_stop(trigger);
    return trigger.name != "SIGINT" && serving.needs_shutdown_delay()
             ? config.process.shutdown_delay
             : no_delay;
  });
  serving.set_ready(!config.main_reports_ready);
  auto main_result = config.main_function ? config.main_function(self, services) : result<void>{};
  if (!config.main_function)
    shutdown.wait();
  shutdown.on_reload_signal({});
  shutdown.on_stop_signal({});
  // If the function has returned during the delay, the other ports serve for the rest of it.
  auto cause = serving.is_stopping()
                 ? shutdown.wait()
                 : shutdown.wait_for(no_delay).value_or(shutdown_request::reason{"done"});
  begin_stop(cause);
  return {std::move(main_result), std::move(cause)};
}

} // namespace

node_process_outcome run(const node_process& config, shutdown_request& shutdown) {
  using kind = node_process_outcome::kind;
  if (const auto secure = check_dashboard_security(config.process, config.node); !secure)
    return {kind::start_failed, secure.error()};
  if (shutdown.owns_process())
    platform::raise_file_limit();
  auto found = start_node_with_retry(config, shutdown);
  if (!found)
    return {};
  if (!*found)
    return {kind::start_failed, found->error()};
  auto& self = **found;
  std::optional<startup_signal_guard> signal_guard{std::in_place, shutdown, config, &self};
  auto services = node_service::start(self, make_service_options(config, shutdown));
  if (!services)
    return {kind::start_failed, services.error()};
  auto extra_server = start_optional_server(config, self, *services, shutdown);
  if (!extra_server)
    return {kind::start_failed, extra_server.error()};
  auto queues = start_queue_server(config, self, *services, shutdown);
  if (!queues)
    return {kind::start_failed, queues.error()};
  signal_guard.reset();
  const auto [main_result, cause] = serve_until_shutdown(config, self, *services, shutdown);
  if (*queues)
    (*queues)->stop();
  if (!services->serving().lacks_quorum()) // Otherwise its threads are stuck until the node stops.
    queues->reset();
  extra_server->reset();
  services->sample_now();
  const auto stopped = self.stop();
  services->log().stopped(stopped);
  if (!main_result)
    return {kind::main_failed, main_result.error()};
  if (cause.halt_error_code != errc::none)
    return {kind::halted, make_error(cause.halt_error_code)};
  return stopped ? node_process_outcome{}
                 : node_process_outcome{kind::stop_failed, stopped.error()};
}

} // namespace quorate::service
