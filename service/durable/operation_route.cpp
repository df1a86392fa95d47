#include "service/durable/operation_route.hpp"

#include "service/json_api/access_hooks.hpp"

#include <quorate/internal/durable.hpp>

#include <exception>
#include <set>
#include <utility>

namespace quorate::service {

namespace {

web::response serve_operation(const service_operation& operation, const service_client& service,
                              const json_call& call, const std::function<void(const error&)>& log) {
  const auto message = read_operation_json(operation.message, call.request().body);
  if (!message)
    return failure_response(message.error());
  const auto http = to_entity_request(call);
  operation_call current{
    http, service, {call.traceparent(), call.tracestate(), [&call] { return call.time_left(); }}};
  const auto reply = run_operation(operation, current, *message);
  const auto json = reply ? write_operation_json(*operation.reply, *reply) : reply.error();
  if (!json && json.error().code == errc::handler_failed)
    log(json.error());
  if (!json)
    return operation_error_response(json.error());
  web::response out{200, "application/json", *json + '\n'};
  for (const auto& cookie : *current.cookies())
    out.fields.emplace_back("Set-Cookie", cookie);
  return out;
}

} // namespace

result<std::vector<exposed_message>> describe_operations(
  const std::vector<service_operation>& operations, const std::vector<std::string>& pages) {
  std::set<std::string> paths{"/openapi.json", "/readyz"};
  paths.insert_range(pages);
  std::vector<exposed_message> out;
  for (const auto& each : operations) {
    auto described = describe_operation(*each.message.description, *each.reply);
    if (!described)
      return described.error();
    if (described->name.contains('/') || !paths.insert('/' + described->name).second)
      return make_error(errc::invalid_argument,
                        "The operation '" + described->name
                          + "' needs a name without a slash that no other operation or page has.");
    out.push_back(std::move(*described));
  }
  return out;
}

result<std::string> run_operation(const service_operation& operation, operation_call& call,
                                  std::string_view tagged) {
  try {
    auto reply = operation.run(call, tagged);
    if (!reply && reply.error().code == errc::none)
      return make_error(errc::handler_failed, reply.error().message);
    return call.cookies() ? std::move(reply) : call.cookies().error();
  } catch (const std::exception& thrown) {
    return make_error(errc::handler_failed, "The operation '" + std::string{call.http().message}
                                              + "' threw: " + thrown.what());
  }
}

json_route operation_route(const service_operation& operation, const service_client& service,
                           std::function<void(const error&)> log) {
  auto out = json_route::at('/' + name_of_message(*operation.message.description));
  out.set = operations_set;
  out.runs = json_route::execution::blocking;
  out.handle = [operation, service, log = std::move(log)](const json_call_ptr& call) {
    call->respond(serve_operation(operation, service, *call, log));
  };
  return out;
}

} // namespace quorate::service
