#include "service/json_api/json_router.hpp"

#include "service/http/ascii.hpp"
#include "service/http/host_check.hpp"

#include <algorithm>
#include <exception>
#include <optional>
#include <tuple>
#include <utility>

namespace quorate::service {

namespace {

constexpr std::chrono::seconds overload_report_interval{10};
/// How long a stream relies on a decision of the service's hooks.
constexpr std::chrono::seconds authorization_age_max{1};

web::response overload_response() {
  return unavailable_response(
    make_error(errc::overloaded, "Too many requests are in progress at this node."));
}

bool matches_route(const json_route& route, std::string_view path) {
  if (route.suffix.empty())
    return route.prefix.empty() || path == route.prefix;
  return path.size() > route.prefix.size() + route.suffix.size()
         && path.substr(0, route.prefix.size()) == route.prefix
         && path.substr(path.size() - route.suffix.size()) == route.suffix;
}

/// A set `a/b` takes precedence over the keys `b/...` of a set `a`.
auto precedence_of(const json_route& route) {
  return std::make_tuple(route.prefix.size(), route.suffix.size(), std::cref(route.prefix),
                         std::cref(route.suffix));
}

/// Also accepts the suffix `+json` (RFC 6839), but not within a parameter.
bool is_json_media_type(std::string_view header) {
  constexpr std::string_view suffix = "+json";
  const auto type = header.substr(0, header.find_first_of(";, \t"));
  return web::starts_with_ignoring_case(type, "application/json")
         || (web::starts_with_ignoring_case(type, "application/")
             && web::equals_ignoring_case(type.substr(type.size() - suffix.size()), suffix));
}

/// A page of another origin can't send a POST of JSON without a CORS preflight, which prevents
/// cross-site request forgery.
std::optional<web::response> check_method(const json_route& route, const web::request& request) {
  using method = json_route::method;
  const bool may_stream = route.accepts == method::post_or_stream;
  const bool is_post = route.accepts == method::post || may_stream;
  if (route.accepts == method::any || (may_stream && request.method == "GET"))
    return std::nullopt;
  if (is_post ? request.method != "POST" : request.method != "GET" && request.method != "HEAD") {
    auto out = protocol_error_response(405, may_stream ? "Only GET and POST are supported."
                                            : is_post  ? "Only POST is supported."
                                                       : "Only GET and HEAD are supported.");
    out.fields.emplace_back("Allow", may_stream ? "GET, POST" : is_post ? "POST" : "GET, HEAD");
    return out;
  }
  if (is_post && !is_json_media_type(request.field("Content-Type")))
    return protocol_error_response(415, "Send Content-Type: application/json.");
  if (is_post && request.body.rfind("\x1F\x8B", 0) == 0)
    return protocol_error_response(400, "The body is compressed with gzip, which isn't supported.");
  return std::nullopt;
}

/// Returns a step of a request that has had no effect yet. Its deadline and its caller count.
blocking_queue::request first_step(const json_call& call) {
  const auto left_after = std::make_shared<std::atomic<std::chrono::milliseconds>>();
  call.on_caller_left([left_after](std::chrono::milliseconds age) { *left_after = age; });
  return {call.time_left(), [left_after] { return left_after->load(); }, {}, {}, {}};
}

blocking_queue::request later_step(std::chrono::milliseconds timeout) {
  return {timeout, [] { return std::chrono::milliseconds{}; }, {}, {}, {}};
}

} // namespace

json_router::json_router(json_api api, access_source access, const platform::pool_settings& threads)
  : api_(std::make_shared<const json_api>(std::move(api))),
    ingress_(api_->serving != nullptr ? api_->serving->ingress : ingress_rules{}),
    threads_(threads),
    probe_threads_({.name = "q.probes",
                    .threads_max = platform::pool_settings::unlimited,
                    .lane_threads_max = 1}) {
  if (const auto* store = std::get_if<client>(&access))
    access_.emplace(*store, api_->gate);
  else
    hook_ = std::get<access_hook>(std::move(access));
}

void json_router::stop() {
  api_->gate->close();
  threads_.stop();
  probe_threads_.stop();
}

// -- the table ------------------------------------------------------------------------------------

void json_router::add(json_route route) {
  if (api_->serving != nullptr && !route.prefix.empty())
    for (const int status : {200, 500, 503})
      api_->serving->requests.declare(api_->name, route.set, route.message, status);
  const platform::mutex_lock guard{mutex_};
  const auto next = std::find_if(routes_.begin(), routes_.end(), [&](const route_ptr& x) {
    return precedence_of(*x) <= precedence_of(route);
  });
  if (next == routes_.end() || precedence_of(**next) != precedence_of(route))
    routes_.insert(next, std::make_shared<const json_route>(std::move(route)));
}

void json_router::add_probe(const std::string& path, std::function<web::response()> probe) {
  probes_.insert_or_assign(path, std::move(probe));
}

json_router::route_ptr json_router::find_route(std::string_view path) const {
  const platform::mutex_lock guard{mutex_};
  const auto found = std::find_if(routes_.begin(), routes_.end(),
                                  [path](const route_ptr& x) { return matches_route(*x, path); });
  return found != routes_.end() ? *found : nullptr;
}

// -- requests -------------------------------------------------------------------------------------

bool json_router::accept_probe(const web::exchange_ptr& exchange) {
  const auto& request = exchange->request();
  const auto found = probes_.find(request.path);
  if (found == probes_.end())
    return false;
  if (auto refusal = check_method({.accepts = json_route::method::get}, request)) {
    exchange->respond(std::move(*refusal));
    return true;
  }
  platform::task_pool::task answer = [&probe = found->second, exchange] {
    auto response = probe();
    response.fields.emplace_back("Cache-Control", "no-store");
    exchange->respond(std::move(response));
  };
  if (!probe_threads_.try_run(found->first, answer))
    exchange->respond(overload_response());
  return true;
}

std::optional<web::response> json_router::check_origin(const web::request& request) const {
  if (api_->origins == origin_rule::any)
    return std::nullopt;
  if (auto refusal = check_host_header(request))
    return refusal;
  if (api_->origins == origin_rule::ingress)
    return check_ingress(ingress_, request);
  if (const auto site = request.field("Sec-Fetch-Site"); !site.empty() && site != "same-origin")
    return protocol_error_response(403, "Requests of other sites are refused.");
  return std::nullopt;
}

void json_router::accept(const web::exchange_ptr& exchange) {
  api_->gate->pass([&] {
    const auto& request = exchange->request();
    const auto call = std::make_shared<json_call>(api_, exchange);
    if (auto response = check_origin(request))
      return call->respond(std::move(*response));
    if (auto route = find_route(request.path))
      return dispatch(call, std::move(route));
    call->respond(protocol_error_response(404, "There is no endpoint at this path."));
  });
}

void json_router::redirect(const json_call_ptr& call, json_route route) {
  if (route.set.find('/') != std::string::npos) // The hooks have seen another set and key.
    call->authorized_at.reset();
  dispatch(call, std::make_shared<const json_route>(std::move(route)));
}

void json_router::dispatch(const json_call_ptr& call, route_ptr route) {
  const auto& request = call->request();
  call->route = std::move(route);
  const auto& [prefix, suffix] = std::tie(call->route->prefix, call->route->suffix);
  if (auto refusal = check_method(*call->route, request))
    return call->respond(std::move(*refusal));
  if (!suffix.empty())
    call->key = request.path.substr(prefix.size(),
                                    request.path.size() - prefix.size() - suffix.size());
  authorize(call, [this, call] { run_handler(call); });
}

void json_router::authorize(const json_call_ptr& call, std::function<void()> then) {
  if (call->authorized_at
      && std::chrono::steady_clock::now() < *call->authorized_at + authorization_age_max)
    return then();
  if (!access_)
    return ask_hook(call, std::move(then));
  access_->authorize(
    call->exchange(), call->route->set,
    [this, call, then = std::move(then)](principal user, const result<void>& permitted) {
      call->has_credentials = user.by != proof::none && user.by != proof::invalid;
      call->caller = user.user;
      if (!permitted)
        return call->respond(denial_response(permitted.error()));
      call->user = std::move(user);
      if ((api_->origins == origin_rule::same_origin || call->request().is_at_local_port)
          && call->user.by != proof::password
          && web::has_foreign_host(call->request(), ingress_.allowed_hosts))
        return call->respond(protocol_error_response(403, web::foreign_host_message));
      then();
    });
}

void json_router::ask_hook(const json_call_ptr& call, std::function<void()> then) {
  // The hook's thread and the timeout compete for the call.
  const auto is_taken = std::make_shared<std::atomic<bool>>(false);
  auto step = call->authorized_at ? later_step(api_->request_timeout) : first_step(*call);
  step.on_overdue = [this, call, is_taken] {
    if (!is_taken->exchange(true))
      api_->gate->pass([&] {
        refuse_as_late(*call,
                       unavailable_response(make_error(
                         errc::overloaded, "The service's access check hasn't returned in time.")));
      });
  };
  submit(call, std::move(step), [this, call, is_taken, then = std::move(then)] {
    const auto asked_at = std::chrono::steady_clock::now();
    auto decision = call_hook(*call);
    if (is_taken->exchange(true))
      return;
    if (!decision)
      return call->respond_as_event(
        protocol_error_response(500, "The service's access check has failed."));
    call->caller = std::move(decision->caller);
    call->has_credentials = decision->has_credentials;
    if (decision->denial)
      return call->respond(std::move(*decision->denial));
    call->authorized_at = asked_at;
    then();
  });
}

/// Returns nothing if the hook throws.
std::optional<hook_decision> json_router::call_hook(const json_call& call) const {
  try {
    return hook_(call);
  } catch (const std::exception& thrown) {
    log_exception(thrown);
    return std::nullopt;
  }
}

void json_router::log_exception(const std::exception& thrown) const {
  if (api_->log != nullptr)
    api_->log->failed(api_->name, make_error(errc::handler_failed, thrown.what()));
}

void json_router::run_handler(const json_call_ptr& call) {
  using execution = json_route::execution;
  const auto route = call->route;
  if (route->runs == execution::blocking
      || (route->runs == execution::parsing
          && call->request().body.size() > web::unbudgeted_body_bytes_max))
    return submit(call, first_step(*call), [route, call] { route->handle(call); });
  route->handle(call);
}

// -- threads --------------------------------------------------------------------------------------

void json_router::run_blocking(const json_call_ptr& call, std::function<void()> task) {
  submit(call, later_step(api_->request_timeout), std::move(task));
}

void json_router::submit(const json_call_ptr& call, blocking_queue::request step,
                         std::function<void()> task) {
  step.run = [this, task = std::move(task)] {
    try {
      api_->gate->pass(task);
    } catch (const std::exception& thrown) { // The abandoned call gets status 500.
      log_exception(thrown);
    }
  };
  step.refuse = [this, call] {
    api_->gate->pass([&] { refuse_as_late(*call, overload_response()); });
  };
  threads_.submit(call->route->prefix + call->route->message, std::move(step));
}

void json_router::refuse_as_late(json_call& call, web::response refusal) {
  const auto now = std::chrono::steady_clock::now();
  if (auto due = next_overload_report_.load();
      api_->log != nullptr && now >= due
      && next_overload_report_.compare_exchange_strong(due, now + overload_report_interval))
    api_->log->failed(
      api_->name,
      make_error(errc::overloaded,
                 "Requests are refused, because they wait too long. A hook or the store is slow."));
  call.respond(std::move(refusal));
}

web::response json_router::refuse(int status, const std::string& message,
                                  const web::request& head) const {
  auto out = protocol_error_response(status, message, api_->retry_rule);
  api_->record({api_->name,
                head.method,
                head.path,
                status,
                {},
                out.body.size(),
                {},
                head.client_host,
                head.field("X-Forwarded-For"),
                {}},
               nullptr);
  if (status >= 503 && api_->is_event_source(head))
    out = event_stream_head(failure_event(out));
  api_->add_headers(head, out);
  return out;
}

} // namespace quorate::service
