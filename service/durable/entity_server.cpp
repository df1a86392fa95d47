#include "service/durable/entity_server.hpp"

#include "platform/signal_blocker.hpp"
#include "runtime/base/limits.hpp"
#include "service/durable/event_stream.hpp"
#include "service/durable/event_text.hpp"
#include "service/durable/openapi.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace quorate::service {

namespace {

constexpr std::size_t entity_connections_max = 16'384;
/// The server reserves an eighth of its connections for short requests.
constexpr std::size_t open_waits_max = entity_connections_max / 8 * 7;
/// Only the service's hooks and operations, unknown paths and refused requests need a thread.
constexpr platform::pool_settings entity_thread_limits{.name = "q.api",
                                                       .threads_max = 64,
                                                       .lane_threads_max = 32,
                                                       .waiting_max = entity_connections_max,
                                                       .lane_waiting_max = entity_connections_max,
                                                       .kept_threads = 0};

json_router::access_source access_source_of(const client& store, const access_hooks& hooks) {
  if (!hooks)
    return store;
  return json_router::access_hook{[hooks](const json_call& call) { return hooks.check(call); }};
}

web::response unknown_route_response() {
  return protocol_error_response(
    404, "A request is POST /SET/KEY/MESSAGE; GET /openapi.json lists the messages. A port "
         "serves only the sets that its service hosts or names.");
}

/// The outcome of `request_options::on_wait` for one HTTP request.
struct wait_state {
  std::shared_ptr<open_waits::slot> slot;
  bool is_refused = false;

  /// Returns the cause for which this port has ended the wait, or else `failure`.
  error explain(const error& failure) const {
    if (failure.code != errc::not_ready)
      return failure;
    if (is_refused)
      return too_many_waits_error();
    if (slot != nullptr && slot->has_client_left())
      return make_error(
        errc::not_ready,
        "The wait has ended, because the client has closed its side of the connection. Keep it open until the response.");
    return failure;
  }
};

/// Returns the response to a request that the entity's owner couldn't read. Blocks.
web::response explain_unreadable_request(const json_call& call, const durable_entities& set,
                                         const std::string& message, error failure) {
  const auto fault = set.diagnose_request(call.key, message, call.request().body, failure);
  if (!fault)
    return unavailable_response(fault.error());
  if (*fault == request_fault::rolling_upgrade) {
    failure
      .message += " Another host accepts the request, so it may succeed after the rolling upgrade.";
    return unavailable_response(failure);
  }
  if (*fault == request_fault::unknown_message)
    return unknown_route_response();
  return failure_response(failure, repetition::needs_key);
}

} // namespace

entity_server::entity_server(json_api api, const client& store, const port_reach& sets,
                             const access_hooks& hooks)
  : waits_(std::make_shared<open_waits>(
    open_waits_max, api.serving != nullptr ? &api.serving->open_waits : nullptr)),
    directory_(store, sets),
    router_(std::move(api), access_source_of(store, hooks), entity_thread_limits) {
  for (const auto* set : sets.hosted)
    for (const auto& each : set->exposed_messages())
      router_.add(route_to({set, true}, each.name, each.is_stream));
  json_route unknown;
  unknown.accepts = json_route::method::any;
  unknown.runs = json_route::execution::blocking;
  unknown.handle = [this](const json_call_ptr& call) { discover_route(call); };
  router_.add(std::move(unknown));
}

result<std::unique_ptr<entity_server>> entity_server::start(
  json_port_options port, const client& store, const port_reach& sets, const access_hooks& hooks,
  const std::map<std::string, web::response>& pages, const served_operations& operations) {
  const auto described = describe_operations(operations.all, pages | std::views::keys
                                                               | std::ranges::to<std::vector>());
  if (!described)
    return described.error();
  const platform::signal_blocker held;
  auto api = make_json_api("entities", repetition::needs_key, port);
  api.has_streams = true;
  api.chosen_timeout = [](const web::request& request) -> std::chrono::milliseconds {
    return read_preferences(request.joined_field("Prefer"))
      .timeout.value_or(std::chrono::seconds{0});
  };
  const auto log_failure = [log = api.log](const error& cause) {
    if (log != nullptr)
      log->failed("operation", cause);
  };
  auto out = std::make_unique<entity_server>(std::move(api), store, sets, hooks);
  out->router_.add(
    json_route::openapi(openapi_document(sets.hosted, *described, static_cast<bool>(hooks))));
  for (const auto& each : operations.all)
    out->router_.add(operation_route(each, *operations.service, log_failure));
  for (const auto& [path, page] : pages)
    out->router_.add(json_route::document(path, page.content_type, page.body));
  if (const auto listening = out->port_.listen(
        std::move(port), out->router_, entity_connections_max, limits::shard_call_bytes_max);
      !listening)
    return listening.error();
  return out;
}

json_route entity_server::route_to(served_set set, const std::string& message, bool is_stream) {
  auto out = json_route::of_entities(set.entities->name(), message);
  if (is_stream)
    out.accepts = json_route::method::post_or_stream;
  out.handle = [this, set, message](const json_call_ptr& call) {
    if (call->request().method == "GET")
      event_stream::start(router_, set, *waits_, shared_reads_, call);
    else
      send(call, set, message);
  };
  return out;
}

void entity_server::send(const json_call_ptr& call, served_set set, const std::string& message) {
  const auto& request = call->request();
  const auto preferred = read_preferences(request.joined_field("Prefer"));
  const auto wait = std::make_shared<wait_state>();
  auto options = set.options_for(*call);
  options.idempotency_key = request.field("Idempotency-Key");
  options.timeout = call->time_left();
  if (options.timeout.count() <= 0)
    return call->respond(unavailable_response(
      make_error(errc::overloaded, "The request's access check has used up its timeout.")));
  options.allows_stale = preferred.allows_stale;
  options.on_start = [&call](std::function<void()> cancel) {
    call->on_caller_left([cancel = std::move(cancel)](std::chrono::milliseconds) { cancel(); });
  };
  options.on_wait = [waits = waits_, call, wait, preferred](std::function<void()> stop_waiting) {
    if (preferred.timeout == std::chrono::seconds{0})
      return stop_waiting();
    wait->slot = waits->open(*call->exchange());
    wait->is_refused = wait->slot == nullptr;
    if (wait->is_refused)
      return stop_waiting();
    call->exchange()->discard_request_body();
    wait->slot->on_wait(std::move(stop_waiting));
  };
  auto on_reply = [this, gate = router_.gate(), call, set, wait](result<json_reply> reply) {
    if (reply && reply->failure.code != errc::none)
      return call->respond(handler_error_response(reply->failure));
    if (reply)
      return call->respond_with(std::move(reply->json) + '\n');
    const auto failure = wait->explain(reply.error());
    if (failure.code == errc::malformed || failure.code == errc::invalid_argument)
      return gate->pass([&] { explain_failure(call, *set.entities, failure); });
    call->respond(failure_response(failure, repetition::needs_key));
  };
  set.entities->request_json(call->key, message, request.body, options, std::move(on_reply));
}

void entity_server::explain_failure(const json_call_ptr& call, const durable_entities& set,
                                    const error& failure) {
  router_.run_blocking(call, [call, &set, failure] {
    call->respond(explain_unreadable_request(*call, set, call->route->suffix.substr(1), failure));
  });
}

/// Serves a set or a message that only other processes have. Blocks.
void entity_server::discover_route(const json_call_ptr& call) {
  const auto& path = call->request().path;
  const auto key_end = path.rfind('/');
  const bool is_get = call->request().method == "GET";
  if ((call->request().method != "POST" && !is_get)
      || std::count(path.begin(), path.end(), '/') < 3)
    return call->respond(unknown_route_response());
  const auto set = directory_.find(std::string_view{path}.substr(0, key_end - 1));
  if (set && set->entities == nullptr)
    return call->respond(unknown_route_response());
  const auto message = path.substr(key_end + 1);
  const auto exposure = set ? set->entities->find_exposure(message) : set.error();
  if (!exposure)
    return call->respond(unavailable_response(exposure.error()));
  const bool is_stream = *exposure == message_exposure::stream;
  if (*exposure == message_exposure::none || (is_get && !is_stream))
    return call->respond(unknown_route_response());
  auto route = route_to(*set, message, is_stream);
  if (*exposure != message_exposure::unknown)
    router_.add(route);
  else
    route.message.clear(); // The name may be anything, so it mustn't become a label.
  router_.redirect(call, std::move(route));
}

} // namespace quorate::service
