#include "service/json_api/json_call.hpp"

#include <quorate/internal/trace.hpp>
#include <quorate/trace.hpp>

#include <utility>

namespace quorate::service {

json_route json_route::at(std::string path) {
  auto label = path.substr(path.rfind('/') + 1);
  return {std::move(path), {}, {}, std::move(label)};
}

json_route json_route::of_entities(std::string set, std::string message) {
  auto prefix = '/' + set + '/';
  auto suffix = '/' + message;
  return {std::move(prefix), std::move(suffix), std::move(set), std::move(message)};
}

json_route json_route::document(std::string path, std::string content_type, std::string content) {
  auto out = at(std::move(path));
  out.accepts = method::get;
  out.handle = [response = web::response{200, std::move(content_type), std::move(content)}](
                 const json_call_ptr& call) { call->respond(response); };
  return out;
}

json_route json_route::openapi(std::string text) {
  return document("/openapi.json", "application/json", std::move(text));
}

bool json_api::is_event_source(const web::request& request) const {
  return has_streams && request.method == "GET"
         && request.field("Accept").find(event_stream_type) != std::string_view::npos;
}

void json_api::add_headers(const web::request& request, web::response& response) const {
  if (origins != origin_rule::ingress)
    response.fields.emplace_back("Cache-Control", "no-store");
  else if (serving != nullptr)
    gate->pass([&] { add_cors_headers(serving->ingress, request, response); });
}

void json_api::record(const served_request& served, const json_route* route) const {
  gate->pass([&] {
    if (serving == nullptr)
      return;
    static const json_route none;
    const auto& labels = route != nullptr ? *route : none;
    serving->requests.add(name, labels.set, labels.message, served.status, served.duration);
    if (serving->has_access_log && log != nullptr)
      log->served(served);
  });
}

json_call::json_call(std::shared_ptr<const json_api> api, web::exchange_ptr exchange)
  : api_(std::move(api)),
    exchange_(std::move(exchange)),
    traceparent_(parse_traceparent(request().field("traceparent"))) {
  if (!traceparent_.empty())
    tracestate_ = parse_tracestate(request().joined_field("tracestate"));
  else if (api_->serving != nullptr && api_->serving->has_access_log)
    traceparent_ = make_traceparent();
}

json_call::~json_call() {
  if (has_responded_)
    return;
  if (is_streaming_) // The client has left, or the port stops.
    end_stream({});
  else
    respond_as_event(protocol_error_response(500, "The request was abandoned.", api_->retry_rule));
}

std::chrono::milliseconds json_call::time_left() const {
  const auto chosen = api_->chosen_timeout != nullptr ? api_->chosen_timeout(request())
                                                      : std::chrono::milliseconds{};
  return (chosen.count() > 0 ? chosen : api_->request_timeout)
         - std::chrono::floor<std::chrono::milliseconds>(age());
}

void json_call::on_caller_left(std::function<void(std::chrono::milliseconds)> callback) const {
  exchange_->on_disconnect_at(
    [start = start_, callback = std::move(callback)](std::chrono::steady_clock::time_point closed) {
      constexpr std::chrono::milliseconds caller_timeout_min{200};
      if (const auto age = std::chrono::floor<std::chrono::milliseconds>(closed - start);
          age >= caller_timeout_min)
        callback(age);
    });
}

void json_call::respond_with(result<std::string> body) {
  respond(body ? web::response{200, "application/json", std::move(*body)}
               : failure_response(body.error(), api_->retry_rule));
}

void json_call::respond(web::response response) {
  if (response.status >= 503)
    return respond_as_event(std::move(response));
  record(response);
  is_streaming_ ? end_stream({}) : send_whole(std::move(response));
}

void json_call::respond_as_event(web::response failure) {
  record(failure);
  if (is_streaming_)
    return end_stream(failure_event(failure));
  send_whole(api_->is_event_source(request()) ? event_stream_head(failure_event(failure))
                                              : std::move(failure));
}

void json_call::send_whole(web::response response) {
  has_responded_ = true;
  complete_head(response);
  exchange_->respond(std::move(response));
}

void json_call::begin_stream() {
  // A comment keeps proxies and polyfills from closing an idle stream.
  constexpr web::heartbeat comment{":\n\n", std::chrono::seconds{15}};
  auto head = event_stream_head();
  record(head);
  is_streaming_ = true;
  complete_head(head);
  exchange_->begin_stream(std::move(head), comment);
}

void json_call::end_stream(std::string last) {
  has_responded_ = true;
  exchange_->send_chunk(std::move(last), {});
  exchange_->end_stream();
}

void json_call::complete_head(web::response& response) const {
  if (!traceparent_.empty())
    response.fields.emplace_back("traceresponse", traceparent_);
  api_->add_headers(request(), response);
}

/// The age of a stream isn't a latency, so its failure has no duration.
void json_call::record(const web::response& response) const {
  const auto& http = request();
  const auto took = is_streaming_ ? std::chrono::microseconds{}
                                  : std::chrono::duration_cast<std::chrono::microseconds>(age());
  api_->record({api_->name, http.method, http.path, response.status, took, response.body.size(),
                caller, http.client_host, http.field("X-Forwarded-For"), traceparent_},
               route.get());
}

} // namespace quorate::service
