// The ledger's HTTP API. Each response is the account as JSON. A request with the header
// `Idempotency-Key` may be repeated safely.
//
//   GET  /accounts/KEY
//   POST /accounts/KEY/deposit   amount=N
//   POST /accounts/KEY/transfer  amount=N&name=RECEIVER
//   POST /accounts/KEY/reserve   amount=N&name=RESERVATION&expires_ms=N
//   POST /accounts/KEY/capture   name=RESERVATION
//   POST /accounts/KEY/release   name=RESERVATION
#pragma once

#include "examples/ledger/account.hpp"

#include <httplib.h>
#include <nlohmann/json.hpp>
#include <quorate/application.hpp>
#include <quorate/endpoint.hpp>

#include <atomic>
#include <charconv>
#include <thread>

namespace ledger {

/// Returns zero unless the parameter is a positive 32-bit number.
inline std::uint32_t number_in(const httplib::Request& request, const char* parameter) {
  const auto text = request.get_param_value(parameter);
  const auto* end = text.data() + text.size();
  std::uint32_t number = 0;
  return std::from_chars(text.data(), end, number).ptr == end ? number : 0;
}

inline quorate::result<account> submit(const quorate::durable_entities& accounts, action kind,
                                       const httplib::Request& request) {
  const order parsed{kind, number_in(request, "amount"), request.get_param_value("name"),
                     std::chrono::milliseconds{number_in(request, "expires_ms")}};
  const bool needs_amount = kind == action::deposit || kind == action::transfer
                            || kind == action::reserve;
  if ((needs_amount && parsed.amount == 0)
      || (kind == action::reserve && parsed.expires_in.count() == 0) || parsed.name.size() > 100)
    return make_error(
      quorate::errc::invalid_argument,
      "amount and expires_ms must be positive numbers, and name is limited to 100 bytes.");
  return accounts.request(request.matches[1], parsed,
                          {request.get_header_value("Idempotency-Key")});
}

inline httplib::Server::Handler route(const quorate::durable_entities& accounts, action kind) {
  return [&accounts, kind](const httplib::Request& request, httplib::Response& response) {
    const auto state = submit(accounts, kind, request);
    nlohmann::json body;
    if (state) {
      body = {{"entry", state->entry}, {"balance", state->balance}, {"reserved", state->reserved}};
    } else {
      const auto code = state.error().code;
      response.status = code == quorate::errc::precondition_failed ? 409
                        : code == quorate::errc::invalid_argument  ? 400
                                                                   : 503;
      body = {{"error", to_string(state.error())}};
    }
    response.set_content(body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + '\n',
                         "application/json");
  };
}

/// Serves the API until the process is asked to stop.
inline quorate::result<void> serve(quorate::service::application& app,
                                   const quorate::durable_entities& accounts) {
  const auto api = quorate::parse_endpoint(app.option("api"));
  if (!api)
    return api.error();
  httplib::Server server;
  const std::string path = "/accounts/([^/]{1,100})";
  server.Get(path, route(accounts, action::show));
  server.Post(path + "/deposit", route(accounts, action::deposit));
  server.Post(path + "/transfer", route(accounts, action::transfer));
  server.Post(path + "/reserve", route(accounts, action::reserve));
  server.Post(path + "/capture", route(accounts, action::capture));
  server.Post(path + "/release", route(accounts, action::release));
  if (!server.bind_to_port(api->host, api->port))
    return make_error(quorate::errc::address_unusable, to_string(*api) + " is in use.");
  std::atomic<bool> has_stopped{false};
  std::thread serving{[&] {
    server.listen_after_bind();
    has_stopped = true;
  }};
  while (!server.is_running() && !has_stopped) // Until then, `stop` would have no effect.
    std::this_thread::sleep_for(std::chrono::milliseconds{1});
  app.wait_for_shutdown();
  server.stop();
  serving.join();
  return {};
}

} // namespace ledger
