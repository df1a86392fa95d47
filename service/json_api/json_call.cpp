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

json_route json_route::openapi(std::string document) {
  auto out = at("/openapi.json");
  out.accepts = method::get;
  out.handle = [text = std::move(document)](const json_call_ptr& call) {
    call->respond_with(text);
  };
  return out;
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
  exchange_->respond(std::move(response));
}

} // namespace quorate::service
