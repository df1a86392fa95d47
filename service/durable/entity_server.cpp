#include "service/durable/entity_server.hpp"

#include "platform/signal_blocker.hpp"
#include "service/durable/openapi.hpp"
#include "service/json.hpp"
#include "service/render.hpp"

#include <quorate/error_kind.hpp>

#include <algorithm>
#include <utility>

namespace quorate::service {

namespace {

/// The values of `error.retry`.
constexpr const char* retry_never = "never";
constexpr const char* retry_safe = "safe";
constexpr const char* retry_with_key = "with_key";

web::response entity_error_response(int status, const std::string& body, const char* retry) {
  auto extended = json::parse(body);
  extended["error"]["retry"] = retry;
  return {status, "application/json", written(extended)};
}

/// The server may also refuse a response, after its request has taken effect.
web::response entity_protocol_error(int status, const std::string& message) {
  return entity_error_response(status, error_json(status, message),
                               status < 500 ? retry_never : retry_with_key);
}

web::response entity_access_error(const error& failure) {
  auto denial = web::access_error_response(failure);
  auto out = entity_error_response(denial.status, error_json(failure),
                                   denial.status == 503 ? retry_safe : retry_never);
  out.fields = std::move(denial.fields);
  return out;
}

web::response response_to(result<json_reply> reply) {
  if (reply && reply->failure.code == errc::none)
    return {200, "application/json", std::move(reply->json) + '\n'};
  const auto& failure = reply ? reply->failure : reply.error();
  const auto code = failure.code;
  // A handler may return any code. Its error is stored under the idempotency key.
  if (reply)
    return entity_error_response(code == errc::handler_failed     ? 500
                                 : code == errc::invalid_argument ? 400
                                                                  : 409,
                                 error_json(failure), retry_never);
  if (kind_of(code) == error_kind::outcome_unknown)
    return entity_error_response(504, error_json(failure), retry_with_key);
  if (code == errc::response_lost || code == errc::response_too_large)
    return entity_error_response(500, error_json(failure), retry_never);
  // `malformed`: the entity's owner runs another release, as during a rolling upgrade.
  const auto status = code == errc::malformed ? 503 : http_status_of(failure);
  return entity_error_response(status, error_json(failure),
                               status == 503 ? retry_safe : retry_never);
}

} // namespace

entity_server::entity_server(const client& store, const std::vector<const durable_entities*>& sets)
  : openapi_document_(openapi_document(sets)),
    permits_(store) {
  for (const auto* set : sets)
    for (const auto& each : set->exposed_messages())
      routes_.push_back({set, each.name, '/' + set->name() + '/', '/' + each.name});
  // A set `a/b` takes precedence over the keys `b/...` of a set `a`.
  std::stable_sort(routes_.begin(), routes_.end(), [](const route& a, const route& b) {
    return std::pair{a.prefix.size(), a.suffix.size()}
           > std::pair{b.prefix.size(), b.suffix.size()};
  });
}

result<std::unique_ptr<entity_server>> entity_server::start(
  json_port_options port, const client& store, const std::vector<const durable_entities*>& sets) {
  const platform::signal_blocker held;
  auto out = std::make_unique<entity_server>(store, sets);
  port.server.make_error_response = entity_protocol_error;
  const auto listening = out->port_.listen(
    std::move(port), [self = out.get()](const web::exchange_ptr& x) { self->accept(x); });
  if (!listening)
    return listening.error();
  return out;
}

void entity_server::accept(const web::exchange_ptr& exchange) {
  const std::string_view path = exchange->request().path;
  const auto found = std::find_if(routes_.begin(), routes_.end(), [path](const route& x) {
    return path.size() > x.prefix.size() + x.suffix.size()
           && path.substr(0, x.prefix.size()) == x.prefix
           && path.substr(path.size() - x.suffix.size()) == x.suffix;
  });
  if (found == routes_.end())
    return permits_.authorize(exchange, {}, [this, exchange](const result<void>& admitted) {
      exchange->respond(admitted ? response_without_route(exchange->request())
                                 : entity_access_error(admitted.error()));
    });
  if (auto refusal = check_json_post(exchange->request(), entity_protocol_error))
    return exchange->respond(std::move(*refusal));
  permits_.authorize(
    exchange, found->set->name(), [exchange, &to = *found](const result<void>& permitted) {
      if (!permitted)
        return exchange->respond(entity_access_error(permitted.error()));
      const auto& request = exchange->request();
      to.set->request_json(
        request.path.substr(to.prefix.size(),
                            request.path.size() - to.prefix.size() - to.suffix.size()),
        to.message, request.body, {std::string{request.field("Idempotency-Key")}},
        [exchange](result<json_reply> reply) { exchange->respond(response_to(std::move(reply))); });
    });
}

web::response entity_server::response_without_route(const web::request& request) const {
  if (request.path == "/openapi.json" && (request.method == "GET" || request.method == "HEAD"))
    return {200, "application/json", openapi_document_};
  return entity_protocol_error(
    404, "A request is POST /SET/KEY/MESSAGE; GET /openapi.json lists the messages.");
}

} // namespace quorate::service
