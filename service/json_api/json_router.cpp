#include "service/json_api/json_router.hpp"

#include "web/ascii.hpp"

#include <algorithm>
#include <exception>
#include <optional>
#include <tuple>
#include <utility>

namespace quorate::service {

namespace {

/// A request that has waited this long for a thread is refused.
constexpr std::chrono::seconds thread_wait_max{10};
/// How long a stream relies on a decision of the service's authorizer.
constexpr std::chrono::seconds authorization_age_max{30};

bool matches_route(const json_route& route, std::string_view path) {
  if (route.set.empty())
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
  if (is_post && !web::starts_with_ignoring_case(request.field("Content-Type"), "application/json"))
    return protocol_error_response(415, "Send Content-Type: application/json.");
  if (is_post && request.body.rfind("\x1F\x8B", 0) == 0)
    return protocol_error_response(400, "The body is compressed with gzip, which isn't supported.");
  return std::nullopt;
}

/// For a path without a route, assumes that the names of the set and the message have no slash.
entity_request to_entity_request(const json_call& call) {
  const auto& request = call.request();
  entity_request out{call.route->set,
                     call.key,
                     {},
                     request.fields,
                     request.from.has_valid_certificate ? std::string_view{request.from.name} : "",
                     request.query};
  const std::string_view path = request.path;
  const auto set_end = path.find('/', 1);
  const auto key_end = path.rfind('/');
  if (!call.route->set.empty()) {
    out.message = std::string_view{call.route->suffix}.substr(1);
  } else if (set_end < key_end && key_end != path.npos) {
    out.set = path.substr(1, set_end - 1);
    out.key = path.substr(set_end + 1, key_end - set_end - 1);
    out.message = path.substr(key_end + 1);
  }
  return out;
}

} // namespace

std::string_view entity_request::header(std::string_view name) const noexcept {
  return web::find_header(headers, name);
}

json_router::json_router(json_api api, const client& store, platform::task_pool::limits threads,
                         entity_authorizer authorizer)
  : api_(std::make_shared<const json_api>(std::move(api))),
    ingress_(api_->serving != nullptr ? api_->serving->ingress : ingress_rules{}),
    authorizer_(std::move(authorizer)),
    access_(store, api_->gate),
    threads_(threads) {
  // nop
}

void json_router::stop() {
  api_->gate->close();
  threads_.stop();
}

// -- the table ------------------------------------------------------------------------------------

void json_router::add(json_route route) {
  if (api_->serving != nullptr && !route.prefix.empty())
    for (const int status : {200, 500, 503})
      api_->serving->requests.declare(api_->name, route.set, route.message, status);
  const std::lock_guard guard{mutex_};
  const auto next = std::find_if(routes_.begin(), routes_.end(), [&](const route_ptr& x) {
    return precedence_of(*x) <= precedence_of(route);
  });
  if (next == routes_.end() || precedence_of(**next) != precedence_of(route))
    routes_.insert(next, std::make_shared<const json_route>(std::move(route)));
}

json_router::route_ptr json_router::find_route(std::string_view path) const {
  const std::lock_guard guard{mutex_};
  const auto found = std::find_if(routes_.begin(), routes_.end(),
                                  [path](const route_ptr& x) { return matches_route(*x, path); });
  return found != routes_.end() ? *found : nullptr;
}

// -- requests -------------------------------------------------------------------------------------

void json_router::accept(const web::exchange_ptr& exchange) {
  api_->gate->pass([&] {
    const auto& request = exchange->request();
    const auto call = std::make_shared<json_call>(api_, exchange);
    if (!api_->is_same_origin_only) {
      if (auto response = check_ingress(ingress_, request))
        return call->respond(std::move(*response));
    } else if (const auto site = request.field("Sec-Fetch-Site");
               !site.empty() && site != "same-origin") {
      return call->respond(protocol_error_response(403, "Requests of other sites are refused."));
    }
    if (auto route = find_route(request.path))
      return dispatch(call, std::move(route));
    call->respond(protocol_error_response(404, "There is no endpoint at this path."));
  });
}

void json_router::redirect(const json_call_ptr& call, json_route route) {
  dispatch(call, std::make_shared<const json_route>(std::move(route)));
}

void json_router::dispatch(const json_call_ptr& call, route_ptr route) {
  const auto& request = call->request();
  call->route = std::move(route);
  const auto& [prefix, suffix, set] = std::tie(call->route->prefix, call->route->suffix,
                                               call->route->set);
  if (auto refusal = check_method(*call->route, request))
    return call->respond(std::move(*refusal));
  if (!set.empty())
    call->key = request.path.substr(prefix.size(),
                                    request.path.size() - prefix.size() - suffix.size());
  authorize(call, [this, call] { run_handler(call); });
}

void json_router::authorize(const json_call_ptr& call, std::function<void()> then) {
  if (call->authorized_at
      && std::chrono::steady_clock::now() < *call->authorized_at + authorization_age_max)
    return then();
  if (authorizer_)
    return run_blocking(call, [this, call, then = std::move(then)] { ask_authorizer(call, then); });
  access_.authorize(
    call->exchange(), call->route->set,
    [this, call, then = std::move(then)](result<principal> user) {
      if (!user)
        return call->respond(denial_response(user.error()));
      call->user = std::move(*user);
      if (api_->is_same_origin_only && call->user.by != proof::password
          && !is_trusted_host(ingress_, call->request()))
        return call->respond(protocol_error_response(
          403,
          "Without auth, open this page by the node's IP address, as localhost, or by a name in --allowed-hosts."));
      then();
    });
}

void json_router::ask_authorizer(const json_call_ptr& call, const std::function<void()>& then) {
  const auto admitted = authorizer_(to_entity_request(*call));
  if (admitted) {
    call->authorized_at = std::chrono::steady_clock::now();
    return then();
  }
  const auto& reason = admitted.error();
  auto denial = denial_response(
    reason.code == errc::refused ? error{errc::permission_denied, reason.message} : reason);
  // The service has its own scheme, so browsers must not ask for a password.
  if (denial.status == 401)
    denial.fields = {{"WWW-Authenticate", "Bearer"}};
  call->respond(std::move(denial));
}

void json_router::run_handler(const json_call_ptr& call) {
  using execution = json_route::execution;
  const auto route = call->route;
  if (route->runs == execution::blocking
      || (route->runs == execution::parsing
          && call->request().body.size() > web::unbudgeted_body_bytes_max))
    return run_blocking(call, [route, call] { route->handle(call); });
  route->handle(call);
}

void json_router::run_blocking(const json_call_ptr& call, std::function<void()> task) {
  const auto refuse = [call] {
    call->respond(unavailable_response(
      make_error(errc::overloaded, "Too many requests are in progress at this node.")));
  };
  auto guarded = [this, refuse, task = std::move(task),
                  deadline = std::chrono::steady_clock::now() + thread_wait_max] {
    try {
      api_->gate->pass([&] { std::chrono::steady_clock::now() > deadline ? refuse() : task(); });
    } catch (const std::exception& thrown) { // The abandoned call gets status 500.
      if (api_->log != nullptr)
        api_->log->failed(api_->name, make_error(errc::handler_failed, thrown.what()));
    }
  };
  if (!threads_.run(call->route->prefix + call->route->message, std::move(guarded)))
    refuse();
}

web::response json_router::refuse(int status, const std::string& message) const {
  if (api_->serving != nullptr)
    api_->serving->requests.add(api_->name, {}, {}, status, {});
  return protocol_error_response(status, message, api_->retry_rule);
}

} // namespace quorate::service
