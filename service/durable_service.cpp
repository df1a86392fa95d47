#include "quorate/service/durable_service.hpp"

#include "platform/termination_signals.hpp"
#include "service/config_check.hpp"
#include "service/durable/client_state.hpp"
#include "service/durable/entity_server.hpp"
#include "service/durable/service_runner.hpp"
#include "service/durable/shutdown.hpp"
#include "service/run_process.hpp"
#include "service/serving_state.hpp"

#include <quorate/error_kind.hpp>
#include <quorate/option_list.hpp>

#include <algorithm>
#include <chrono>
#include <deque>
#include <exception>
#include <memory>
#include <optional>

namespace quorate::service {

namespace {

bool may_join_later(errc code) {
  const auto kind = kind_of(code);
  return kind == error_kind::unreachable || kind == error_kind::outcome_unknown
         || code == errc::deadline_exceeded || code == errc::overloaded
         || code == errc::storage_full || code == errc::memory_full;
}

/// A process may leave a set at any time, for example because it can't reach the other hosts.
void report_readiness_until_shutdown(lifecycle& process, const std::deque<durable_entities>& sets) {
  constexpr std::chrono::milliseconds interval{100};
  for (bool was_ready = true; !process.wait_for_stop_request({});
       process.wait_for_stop_request(interval)) {
    result<void> joined;
    for (auto set = sets.begin(); joined && set != sets.end(); ++set)
      joined = set->sharding().check_joined();
    process.services().set_ready(joined.has_value());
    if (std::exchange(was_ready, joined.has_value()) && !joined
        && joined.error().code != errc::shutting_down)
      process.services().log().failed("join", joined.error());
  }
}

/// Retries `start` while the cluster is unavailable or full. Returns false if shutdown is requested
/// first.
template <class Start>
result<bool> retry_start(lifecycle& process, const Start& start) {
  for (; !process.wait_for_stop_request({});
       process.wait_for_stop_request(std::chrono::seconds{1})) {
    const result<void> started = start();
    if (started)
      return true;
    if (!may_join_later(started.error().code))
      return started.error();
    process.services().log().failed(
      "join", make_error(started.error().code, started.error().message + " Retrying in a second."));
  }
  return false;
}

/// Like `retry_start`, and appends what `start` returns.
template <class Started, class Start>
result<bool> start_part(lifecycle& process, std::deque<Started>& parts, const Start& start) {
  return retry_start(process, [&]() -> result<void> {
    auto started = start();
    if (!started)
      return started.error();
    parts.push_back(std::move(*started));
    return {};
  });
}

/// A setter may throw, as `std::stoi` does.
result<void> call_setter(const durable_service::option_handler& apply, const std::string& value,
                         durable_service& service) {
  try {
    return apply(value, service);
  } catch (const std::exception& thrown) {
    return make_error(errc::invalid_argument,
                      std::string{"The value isn't valid ("} + thrown.what() + ").");
  }
}

/// Without `named` sets, the port serves the `hosted` sets.
port_reach reach_of(const std::deque<durable_entities>& hosted,
                    std::optional<std::set<std::string>> named) {
  port_reach out;
  for (const auto& set : hosted)
    if (!named || named->erase(set.name()) != 0)
      out.hosted.push_back(&set);
  out.others = std::move(named).value_or(std::set<std::string>{});
  return out;
}

template <class Plain, class Hook>
Plain with_client(const Hook& hook, const service_client& service) {
  if (!hook)
    return nullptr;
  return [hook, service](const entity_request& request) { return hook(request, service); };
}

port_settings api_port_of(const std::map<std::string, std::string>& values) {
  const auto path = [&values](const char* name) {
    return values.at(name) == "off" ? std::string{} : values.at(name);
  };
  const bool is_default = values.at("api") == "auto";
  return {"--api",
          is_default ? "127.0.0.1:8080" : values.at("api"),
          {path("api-ca"), path("api-cert"), path("api-key")},
          is_default};
}

} // namespace

int durable_service::run(int argc, const char* const* argv) const {
  std::vector<application_option> options{
    {"api", "auto", "The address of the entities' HTTP API, or off; auto is 127.0.0.1:8080.",
     false},
    {"api-cert", "off",
     "PEM file with the API's own certificate, from any CA, instead of the node's.", false},
    {"api-key", "off", "PEM file with the private key of api-cert."},
    {"api-ca", "off",
     "PEM file with the CA certificates that verify the API's clients, whose common name is their user name; needs api-cert.",
     false}};
  if (open_database_)
    options.push_back({database_option_, "off", "The URL of the entities' database, or off."});
  for (const auto& [declared, set] : options_)
    options.push_back(declared);
  auto configured = *this;
  application_hooks hooks;
  hooks.check_config = [&](process_config&, const auto& values) {
    return configured.apply_options(values);
  };
  const auto service_main = [&](lifecycle& process, const application_settings& settings) {
    const auto& values = settings.custom_option_values;
    const auto applied = configured.apply_options(values);
    return applied ? configured.serve(process, api_port_of(values)) : applied;
  };
  const auto ports = [](const application_settings& settings) {
    return std::vector{api_port_of(settings.custom_option_values)};
  };
  return run_process(argc, argv, options, {service_main, ports}, {}, hooks);
}

result<void> durable_service::apply_options(const std::map<std::string, std::string>& values) {
  for (const auto& [declared, apply] : std::exchange(options_, {}))
    if (const auto accepted = call_setter(apply, values.at(declared.name), *this); !accepted)
      return make_error(errc::invalid_argument,
                        "--" + declared.name + ": " + accepted.error().message);
  auto applied = apply_database_options(values);
  open_database_ = nullptr;
  return applied;
}

result<void> durable_service::apply_database_options(
  const std::map<std::string, std::string>& values) {
  if (!open_database_ || values.at(database_option_) == "off")
    return {};
  const auto database = open_database_(values.at(database_option_));
  if (!database)
    return make_error(database.error().code,
                      "--" + database_option_ + ": " + database.error().message);
  for (auto& set : sets_)
    set.options.database = *database;
  return {};
}

result<queue_workers> durable_service::start_workers(const queue_worker& worker,
                                                     const service_client& service) {
  return detail::work_on_typed_jobs(service.client(), worker.queue, worker.concurrency,
                                    worker.handlers(service), worker.options);
}

result<void> durable_service::serve(lifecycle& process, const port_settings& port) const {
  // The jobs inherit this mask. `stop_on_signals` still receives the signals.
  std::optional<platform::termination_signals::unblocker> unblocked;
  if (!workers_.empty())
    unblocked.emplace(platform::termination_signals::handled_by_application());
  return serve_until_shutdown(
    process, port, std::make_shared<connected_sets>(process.node().client(), called_sets_),
    start_workers);
}

result<running_service> durable_service::start(const start_options& options) const {
  if (open_database_ || !options_.empty())
    return make_error(
      errc::invalid_argument,
      "durable_service::start reads no command line, so it excludes `option` and `database`. Set durable_options::database instead.");
  if (options.process.etcd != "off" || options.process.exit_on_halt)
    return make_error(
      errc::invalid_argument,
      "durable_service::start supports neither process_options::etcd nor exit_on_halt.");
  if (const auto valid = options.process.validate(); !valid)
    return valid.error();
  const port_settings port{"start_options::api", options.api, options.api_tls};
  // The jobs accept the same signals as this thread.
  const auto start_worker = [signals = platform::termination_signals::accepted_by_this_thread()](
                              const queue_worker& worker, const service_client& service) {
    const platform::termination_signals::unblocker unblocked{signals.accepted_by_main_thread()};
    return start_workers(worker, service);
  };
  auto runner = std::make_shared<running_service::runner>(options, port);
  const auto started = runner->start(
    called_sets_, [copy = *this, port, start_worker](lifecycle& process, const auto& callers) {
      return copy.serve_until_shutdown(process, port, callers, start_worker);
    });
  if (!started)
    return started.error();
  return running_service{std::move(runner)};
}

/// The hooks guard a set also in the processes that have no port.
durable_options durable_service::options_of(const hosted_set& set,
                                            const history_options& history_min) const {
  auto out = set.options;
  out.history = {std::max(out.history.bytes_max, history_min.bytes_max),
                 out.history.has_payloads || history_min.has_payloads,
                 out.history.is_logged || history_min.is_logged};
  if (out.accepted_ports == other_ports::automatic && (authenticator_ || authorizer_))
    out.accepted_ports = other_ports::none;
  return out;
}

result<void> durable_service::serve_until_shutdown(lifecycle& process, const port_settings& port,
                                                   const std::shared_ptr<connected_sets>& callers,
                                                   const worker_starter& start_worker) const {
  std::deque<durable_entities> sets;
  auto patience = sets_.empty() ? shards_options{}.patience : std::chrono::milliseconds{};
  for (const auto& set : sets_) {
    patience = std::max(patience, set.options.shards.patience);
    const auto options = options_of(set, process.services().serving().history);
    const auto joined = start_part(process, sets, [&] {
      return durable_entities::join_program(process.node().client(), set.name, set.program,
                                            options);
    });
    if (!joined || !*joined)
      return joined ? result<void>{} : joined.error();
  }
  if (const auto connected = retry_start(process, [&] { return callers->connect(); });
      !connected || !*connected)
    return connected ? result<void>{} : connected.error();
  const service_client service{callers};
  std::deque<queue_workers> workers;
  for (const auto& each : workers_)
    if (const auto started = start_part(process, workers,
                                        [&] { return start_worker(each, service); });
        !started || !*started)
      return started ? result<void>{} : started.error();
  std::unique_ptr<entity_server> server;
  if (port.address != "off") {
    const auto options = make_port_options("entity_http", port, process.settings().node,
                                           process.node(), process.services());
    auto started = entity_server::start(options, process.node().client(),
                                        reach_of(sets, served_sets_),
                                        {with_client<entity_authenticator>(authenticator_, service),
                                         with_client<entity_authorizer>(authorizer_, service)},
                                        pages_, {operations_, service});
    if (!started)
      return started.error();
    server = std::move(*started);
    process.services().log().serves_entities((options.server.tls.wanted() ? "https://" : "http://")
                                             + server->address());
  }
  report_readiness_until_shutdown(process, sets);
  callers->waits->close();
  stop_service_parts(process, patience, {std::move(sets), std::move(workers), std::move(server)});
  return {};
}

} // namespace quorate::service
