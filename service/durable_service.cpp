#include "service/durable_service.hpp"

#include "service/config_check.hpp"
#include "service/durable/entity_server.hpp"
#include "service/durable/shutdown.hpp"

#include <quorate/error_kind.hpp>
#include <quorate/option_list.hpp>

#include <algorithm>
#include <chrono>
#include <deque>
#include <memory>
#include <thread>

namespace quorate::service {

namespace {

bool may_join_later(errc code) {
  const auto kind = kind_of(code);
  return kind == error_kind::unreachable || kind == error_kind::outcome_unknown
         || code == errc::deadline_exceeded || code == errc::overloaded;
}

/// A process may leave a set at any time, for example because it can't reach the other hosts.
void report_readiness_until_shutdown(application& app, const std::deque<durable_entities>& sets) {
  constexpr std::chrono::milliseconds interval{100};
  for (bool was_ready = true; !app.shutdown_requested(); std::this_thread::sleep_for(interval)) {
    result<void> joined;
    for (auto set = sets.begin(); joined && set != sets.end(); ++set)
      joined = set->sharding().check_joined();
    app.set_ready(joined.has_value());
    if (std::exchange(was_ready, joined.has_value()) && !joined)
      app.log().failed("join", joined.error());
  }
}

/// Appends what `start` returns, and retries while the cluster is unavailable. Returns false if
/// shutdown is requested first.
template <class Started, class Start>
result<bool> start_part(application& app, std::deque<Started>& parts, const Start& start) {
  for (; !app.shutdown_requested(); std::this_thread::sleep_for(std::chrono::seconds{1})) {
    auto started = start();
    if (started) {
      parts.push_back(std::move(*started));
      return true;
    }
    if (!may_join_later(started.error().code))
      return started.error();
    app.log().failed(
      "join", make_error(started.error().code, started.error().message + " Retrying in a second."));
  }
  return false;
}

port_settings api_port_of(const std::map<std::string, std::string>& values) {
  const auto path = [&values](const char* name) {
    return values.at(name) == "off" ? std::string{} : values.at(name);
  };
  return {"--api", values.at("api"), {path("api-ca"), path("api-cert"), path("api-key")}};
}

} // namespace

int durable_service::run(int argc, const char* const* argv) const {
  std::vector<application_option> options{
    {"api", "127.0.0.1:8080", "The address of the entities' HTTP API, or off."},
    {"api-cert", "off",
     "PEM file with the API's own certificate, from any CA, instead of the node's."},
    {"api-key", "off", "PEM file with the private key of api-cert."},
    {"api-ca", "off",
     "PEM file with the CA certificates that verify the API's clients, whose common name is their user name; needs api-cert."}};
  if (open_database_) {
    options.push_back({database_option_, "off", "The URL of the entities' database, or off."});
    options.push_back({"evict-after", "auto",
                       "The idle time after which a state is only in the database, or auto for "
                       "each set's own time."});
  }
  for (const auto& [declared, set] : options_)
    options.push_back(declared);
  auto configured = *this;
  application_hooks hooks;
  hooks.reports_ready = true;
  hooks.check_config = [&](process_config& config, const auto& values) {
    config.service_ports.push_back(api_port_of(values));
    return configured.apply_options(values);
  };
  const auto service_main = [&](application& app) {
    std::map<std::string, std::string> values;
    for (const auto& each : options)
      values[each.name] = app.option(each.name);
    const auto port = api_port_of(values);
    const auto applied = configured.apply_options(values);
    return applied ? configured.serve(app, port.address, port.own_tls) : applied;
  };
  return run_application(argc, argv, options, service_main, {}, hooks);
}

result<void> durable_service::apply_options(const std::map<std::string, std::string>& values) {
  for (const auto& [declared, set] : options_)
    if (const auto accepted = set(values.at(declared.name)); !accepted)
      return make_error(errc::invalid_argument,
                        "--" + declared.name + ": " + accepted.error().message);
  auto applied = apply_database_options(values);
  options_.clear();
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
  const auto& idle_time = values.at("evict-after");
  for (auto& set : sets_) {
    const auto evict_after = idle_time != "auto" ? parse_duration(idle_time)
                                                 : set.options.evict_after;
    if (!evict_after)
      return make_error(errc::invalid_argument, "--evict-after: " + evict_after.error().message);
    set.options.database = *database;
    set.options.evict_after = *evict_after;
  }
  return {};
}

result<void> durable_service::serve(application& app, const std::string& address,
                                    const tls_options& own_tls) const {
  app.set_ready(false);
  const port_settings port{"--api", address, own_tls};
  if (auto secure = check_port_security(port, app.settings()); !secure)
    return secure;
  if (open_database_ || !options_.empty())
    app.log().setting("durable_service",
                      "serve ignores `database` and `option`; call run instead.");
  std::deque<durable_entities> sets;
  std::vector<const durable_entities*> served;
  auto patience = sets_.empty() ? shards_options{}.patience : std::chrono::milliseconds{};
  for (const auto& set : sets_) {
    patience = std::max(patience, set.options.shards.patience);
    const auto joined = start_part(app, sets, [&] { return set.join(app.client(), set.options); });
    if (!joined || !*joined)
      return joined ? result<void>{} : joined.error();
    served.push_back(&sets.back());
  }
  std::deque<queue_workers> workers;
  for (const auto& start : workers_)
    if (const auto started = start_part(app, workers, [&] { return start(app.client()); });
        !started || !*started)
      return started ? result<void>{} : started.error();
  std::unique_ptr<entity_server> server;
  if (address != "off") {
    const auto options = make_port_options("entity_http", port, app.settings(), app.node(),
                                           app.services());
    auto started = entity_server::start(options, app.client(), served, authorizer_, pages_);
    if (!started)
      return started.error();
    server = std::move(*started);
    app.log().serves_entities((options.server.tls.wanted() ? "https://" : "http://")
                              + server->address());
  }
  report_readiness_until_shutdown(app, sets);
  stop_service_parts(app, patience, {std::move(sets), std::move(workers), std::move(server)});
  return {};
}

} // namespace quorate::service
