#include "service/json_api/json_call.hpp"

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

json_call::json_call(std::shared_ptr<const json_api> api, web::exchange_ptr exchange)
  : api_(std::move(api)),
    exchange_(std::move(exchange)),
    traceparent_(parse_traceparent(request().field("traceparent"))) {
  if (traceparent_.empty() && api_->serving != nullptr && api_->serving->has_access_log)
    traceparent_ = make_traceparent();
}

json_call::~json_call() {
  if (!has_responded_)
    respond(protocol_error_response(500, "The request was abandoned.", api_->retry_rule));
}

void json_call::respond_with(result<std::string> body) {
  respond(body ? web::response{200, "application/json", std::move(*body)}
               : failure_response(body.error(), api_->retry_rule));
}

void json_call::respond(web::response response) {
  has_responded_ = true;
  if (is_streaming_)
    return exchange_->end_stream();
  complete_head(response);
  exchange_->respond(std::move(response));
}

void json_call::begin_stream(web::response head) {
  is_streaming_ = true;
  complete_head(head);
  exchange_->begin_stream(std::move(head));
}

/// Adds the common headers, counts the response, and writes the access log.
void json_call::complete_head(web::response& response) {
  if (!traceparent_.empty())
    response.fields.emplace_back("traceresponse", traceparent_);
  if (api_->is_same_origin_only)
    response.fields.emplace_back("Cache-Control", "no-store");
  api_->gate->pass([&] {
    auto* serving = api_->serving;
    if (serving == nullptr)
      return;
    const auto& http = request();
    if (!api_->is_same_origin_only)
      add_cors_headers(serving->ingress, http, response);
    static const json_route none;
    const auto& labels = route != nullptr ? *route : none;
    const auto took = std::chrono::duration_cast<std::chrono::microseconds>(age());
    serving->requests.add(api_->name, labels.set, labels.message, response.status, took);
    if (serving->has_access_log && api_->log != nullptr)
      api_->log->served({api_->name, http.method, http.path, response.status, took,
                         response.body.size(), user.user, http.client_host,
                         http.field("X-Forwarded-For"), traceparent_});
  });
}

} // namespace quorate::service
