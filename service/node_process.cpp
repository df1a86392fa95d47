#include "service/node_process.hpp"

#include "platform/file_limit.hpp"
#include "platform/sockets.hpp"
#include "service/queues/queue_server.hpp"

#include <quorate/certificates.hpp>
#include <quorate/endpoint.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <iterator>
#include <optional>
#include <utility>

namespace quorate::service {

namespace {

log_options log_options_of(const process_options& from) {
  log_options out;
  if (from.log_format == "json")
    out.format = log_format::json_lines;
  if (from.log_level == "warning")
    out.level = log_level::warn;
  else if (from.log_level == "error")
    out.level = log_level::err;
  return out;
}

service_options options_of_service(const node_process& with, process_end& end) {
  service_options out;
  if (with.process.http != "off")
    out.monitor.http = with.process.http;
  else
    out.monitor.http.clear();
  out.monitor.waits_for_address = true;
  out.monitor.metrics_without_auth = with.process.metrics_without_auth;
  if (with.process.exit_on_halt)
    out.monitor.on_halt = [&end](const error& why) { end.halted(why); };
  out.log = log_options_of(with.process);
  out.facts.version = with.version;
  out.facts.cluster_name = with.node.cluster_name;
  out.facts.data_dir = with.node.data_dir;
  out.parked = with.node.parked;
  return out;
}

/// The network comes up late, or the address moves with a service; or the clock isn't set yet, and
/// the certificate seems to be of the future.
bool comes_later(const error& what, const node_options& of) {
  if (what.code == errc::address_unusable)
    return !platform::is_local_address(of.listen_address());
  if (what.code != errc::tls_unusable)
    return false;
  std::ifstream file{of.tls.certificate_file};
  const auto facts = describe_certificate(
    std::string{std::istreambuf_iterator<char>{file}, std::istreambuf_iterator<char>{}});
  return facts && facts->not_before_s > static_cast<std::int64_t>(std::time(nullptr));
}

/// Ends the process in order if it is to end while the main thread waits for a name server: to know
/// where to listen, it asks the system, which may take half a minute.
class deputy {
public:
  /// Without a node, there is only a line to be written.
  deputy(process_end& end, const node_process& with, node* of) : end_(end) {
    end_.when_unnoticed([how = log_options_of(with.process), exit_code = with.exit_code,
                         of](const process_end::reason& why) {
      auto log = service_log::make(how);
      if (log)
        log->stopping(why.what);
      const auto ended = of != nullptr ? of->stop() : result<void>{};
      if (log)
        log->stopped(ended);
      if (ended)
        return EXIT_SUCCESS;
      return exit_code ? exit_code(ended.error().code) : EXIT_FAILURE;
    });
  }
  deputy(const deputy&) = delete;
  deputy& operator=(const deputy&) = delete;
  ~deputy() {
    end_.when_unnoticed({});
  }

private:
  process_end& end_;
};

/// Waits for what comes later. None: the process is to end.
std::optional<result<node>> start(const node_process& with, process_end& end) {
  const deputy ends{end, with, nullptr};
  std::optional<service_log> log;
  for (;;) {
    auto wanted = with.node;
    wanted.on_notice = [](const notice&) {}; // The log has it.
    auto started = node::start(std::move(wanted));
    if (started || !comes_later(started.error(), with.node))
      return started;
    if (!log) {
      auto options = log_options_of(with.process);
      options.waits_before = std::chrono::milliseconds{0};
      auto made = service_log::make(std::move(options));
      if (!made)
        return result<node>{made.error()};
      log.emplace(std::move(*made));
    }
    node_troubles now;
    now.waits_for = make_error(started.error().code,
                               started.error().message + " Retrying every second.");
    log->looked(now);
    if (const auto cause = end.wait_for(std::chrono::seconds{1})) {
      log->stopping(cause->what);
      return std::nullopt;
    }
  }
}

/// Starts a server, and waits for its address as the node does for its own. Null: the process is
/// to end.
template <class Start>
result<std::shared_ptr<void>> start_server(const char* name, const std::string& address,
                                           service_log& log, process_end& end, Start start_once) {
  for (bool told = false;; told = true) {
    result<std::shared_ptr<void>> made = start_once();
    if (made || made.error().code != errc::address_unusable || platform::is_local_address(address))
      return made;
    if (!told)
      log.failed(name,
                 make_error(made.error().code, made.error().message + " Retrying every second."));
    if (end.wait_for(std::chrono::seconds{1}))
      return std::shared_ptr<void>{};
  }
}

/// Null: the server isn't wanted, or the process is to end.
result<std::shared_ptr<void>> start_others(const node_process& with, node& of, node_service& beside,
                                           process_end& end) {
  if (!with.start_beside)
    return std::shared_ptr<void>{};
  return start_server("etcd", with.process.etcd, beside.log(), end,
                      [&] { return with.start_beside(of, beside); });
}

/// Null as for `start_others`.
result<std::shared_ptr<void>> start_queue_server(const node_process& with, node& of,
                                                 service_log& log, process_end& end) {
  const auto& address = with.process.queue_http;
  if (address == "off")
    return std::shared_ptr<void>{};
  if (const auto listen = parse_endpoint(address);
      listen && !is_loopback(*listen) && !with.node.tls_secret_file.empty() && !with.node.insecure)
    return make_error(errc::invalid_argument,
                      "--queue-http is '" + address
                        + "', and --tls-secret doesn't secure that port; use certificates, "
                          "or listen on 127.0.0.1, or add --insecure.");
  return start_server("queue_http", address, log, end, [&]() -> result<std::shared_ptr<void>> {
    auto started = queue_server::start(address, with.node.tls, of.client());
    if (!started)
      return started.error();
    log.serves_queues((with.node.tls.wanted() ? "https://" : "http://") + started->address());
    return std::shared_ptr<void>{std::make_shared<queue_server>(std::move(*started))};
  });
}

} // namespace

node_process_outcome run(const node_process& what, process_end& end) {
  using kind = node_process_outcome::kind;
  platform::raise_file_limit();
  auto found = start(what, end);
  if (!found)
    return {};
  if (!*found)
    return {kind::not_started, found->error()};
  auto& self = **found;
  std::optional<deputy> ends{std::in_place, end, what, &self};
  auto beside = node_service::start(self, options_of_service(what, end));
  if (!beside)
    return {kind::not_started, beside.error()};
  auto others = start_others(what, self, *beside, end);
  if (!others)
    return {kind::not_started, others.error()};
  auto queues = start_queue_server(what, self, beside->log(), end);
  if (!queues)
    return {kind::not_started, queues.error()};
  ends.reset();
  end.on_other_signal([&](const char* signal) { beside->log().signalled(signal); });
  process_end::reason cause{"done", errc::none};
  result<void> worked;
  if (what.work) {
    worked = what.work(self, *beside);
    cause = end.wait_for(std::chrono::milliseconds{0}).value_or(std::move(cause));
  } else {
    cause = end.wait();
  }
  end.on_other_signal({});
  beside->log().stopping(cause.what);
  queues->reset();
  others->reset();
  beside->sample_now();
  const auto ended = self.stop();
  beside->log().stopped(ended);
  if (!worked)
    return {kind::work_failed, worked.error()};
  if (cause.halted != errc::none)
    return {kind::halted, make_error(cause.halted)};
  return ended ? node_process_outcome{} : node_process_outcome{kind::not_stopped, ended.error()};
}

} // namespace quorate::service
