#include "service/durable_service.hpp"

#include "service/entities/entity_server.hpp"

#include <quorate/error_kind.hpp>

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
  return run_application(
    argc, argv, {{"api", "127.0.0.1:8080", "The address of the entities' HTTP API, or off."}},
    [this](application& app) { return serve(app, app.option("api")); });
}

result<void> durable_service::serve(application& app, const std::string& address) const {
  if (auto secure = check_port_security("The entities' HTTP API", address, app.settings()); !secure)
    return secure;
  std::deque<durable_entities> sets;
  std::vector<const durable_entities*> served;
  while (sets.size() < joins_.size()) {
    if (app.shutdown_requested())
      return {};
    if (auto joined = joins_[sets.size()](app.client())) {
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
