#include "service/durable_service.hpp"

#include "service/entities/entity_server.hpp"

#include <quorate/error_kind.hpp>
#include <quorate/option_list.hpp>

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

} // namespace

int durable_service::run(int argc, const char* const* argv) const {
  std::vector<application_option> options{
    {"api", "127.0.0.1:8080", "The address of the entities' HTTP API, or off."}};
  if (open_database_) {
    options.push_back({database_option_, "off", "The URL of the entities' database, or off."});
    options.push_back({"evict-after", "auto",
                       "The idle time after which a state is only in the database, or auto for "
                       "each set's own time."});
  }
  return run_application(argc, argv, options, [this](application& app) {
    auto configured = *this;
    const auto applied = configured.apply_database_options(app);
    return applied ? configured.serve(app, app.option("api")) : applied;
  });
}

result<void> durable_service::apply_database_options(const application& app) {
  if (!open_database_ || app.option(database_option_) == "off")
    return {};
  const auto database = open_database_(app.option(database_option_));
  if (!database)
    return make_error(database.error().code,
                      "--" + database_option_ + ": " + database.error().message);
  const auto& idle_time = app.option("evict-after");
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

result<void> durable_service::serve(application& app, const std::string& address) const {
  if (auto secure = check_port_security("The entities' HTTP API", address, app.settings()); !secure)
    return secure;
  std::deque<durable_entities> sets;
  std::vector<const durable_entities*> served;
  while (sets.size() < sets_.size()) {
    if (app.shutdown_requested())
      return {};
    const auto& next = sets_[sets.size()];
    if (auto joined = next.join(app.client(), next.options)) {
      served.push_back(&sets.emplace_back(std::move(*joined)));
    } else if (may_join_later(joined.error().code)) {
      app.log().failed(
        "join", make_error(joined.error().code, joined.error().message + " Retrying in a second."));
      std::this_thread::sleep_for(std::chrono::seconds{1});
    } else {
      return joined.error();
    }
  }
  std::unique_ptr<entity_server> server;
  if (const auto& tls = app.settings().tls; address != "off") {
    auto started = entity_server::start(
      {address, tls, [&log = app.log()](const error& cause) { log.failed("entity_http", cause); },
       app.node().certificate_reporter("entity_http")},
      app.client(), served);
    if (!started)
      return started.error();
    server = std::move(*started);
    app.log().serves_entities((tls.wanted() ? "https://" : "http://") + server->address());
  }
  app.wait_for_shutdown();
  return {};
}

} // namespace quorate::service
