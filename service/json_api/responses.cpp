#include "service/json_api/responses.hpp"

#include "service/http/http_authorizer.hpp"
#include "service/json.hpp"
#include "service/render.hpp"

#include <quorate/error_kind.hpp>

#include <utility>

namespace quorate::service {

namespace {

/// The values of `error.retry`.
constexpr const char* retry_never = "never";
constexpr const char* retry_safe = "safe";
constexpr const char* retry_with_key = "with_key";

web::response make_json_error(int status, json details, const char* retry) {
  details["retry"] = retry;
  web::response out{status, "application/json",
                    written({{"schema", schema_name("error")}, {"error", std::move(details)}})};
  if (status == 503)
    out.fields.emplace_back("Retry-After", "1");
  return out;
}

/// For a request that had no effect.
web::response make_json_error(int status, const error& failure) {
  return make_json_error(status, error_object(failure), status == 503 ? retry_safe : retry_never);
}

} // namespace

int http_status_of(const error& failure) {
  const auto kind = kind_of(failure.code);
  return failure.code == errc::value_too_large       ? 413
         : failure.code == errc::precondition_failed ? 409
         : kind == error_kind::invalid_request       ? 400
         : kind == error_kind::unauthorised          ? 403
                                                     : 503;
}

web::response failure_response(const error& failure, repetition rule) {
  const auto code = failure.code;
  if (rule == repetition::needs_key) {
    if (kind_of(code) == error_kind::outcome_unknown)
      return make_json_error(504, error_object(failure), retry_with_key);
    // A status of 500 and above would count as an outage, and browsers repeat a request after 408.
    if (code == errc::not_ready)
      return make_json_error(412, error_object(failure), retry_safe);
    if (code == errc::response_lost || code == errc::response_too_large)
      return internal_error_response(failure);
    if (code == errc::malformed) // The entity's owner runs another release.
      return unavailable_response(failure);
  }
  return make_json_error(http_status_of(failure), failure);
}

/// A handler may return any code. Its error is stored under the idempotency key.
web::response handler_error_response(const error& failure) {
  if (failure.code == errc::handler_failed) // An exception's text may contain anything.
    return internal_error_response(make_error(
      errc::handler_failed, "The entity's handler has failed. The service's log has the cause."));
  if (failure.code == errc::response_lost)
    return internal_error_response(failure);
  return make_json_error(failure.code == errc::invalid_argument ? 400
                         : failure.code == errc::not_found      ? 404
                                                                : 409,
                         failure);
}

error to_denial(const error& reason) {
  return reason.code == errc::refused ? error{errc::permission_denied, reason.message} : reason;
}

web::response hook_denial_response(const error& reason) {
  if (reason.code == errc::not_found || reason.code == errc::invalid_argument)
    return handler_error_response(reason);
  auto out = denial_response(to_denial(reason));
  // The service has its own scheme, so browsers must not ask for a password.
  if (out.status == 401)
    out.fields = {{"WWW-Authenticate", "Bearer"}};
  return out;
}

web::response operation_error_response(const error& failure) {
  const auto code = failure.code;
  if (code == errc::handler_failed)
    return make_json_error(
      500,
      error_object(make_error(code, "The operation has failed. The service's log has the cause.")),
      retry_with_key);
  if (code == errc::refused || code == errc::not_found || code == errc::key_absent)
    return handler_error_response(failure);
  if (kind_of(code) == error_kind::unauthorised)
    return hook_denial_response(failure);
  if (code == errc::outcome_unknown) // Its text may name a derived key, which only we can use.
    return failure_response(
      make_error(code, "The operation may have taken effect, or may still take effect. Only a "
                       "repetition with the same Idempotency-Key is safe."),
      repetition::needs_key);
  auto out = failure_response(failure, repetition::needs_key);
  return out.status == 503 || out.status == 412
           ? make_json_error(503, error_object(failure), retry_with_key)
           : out;
}

web::response internal_error_response(const error& failure) {
  return make_json_error(500, failure);
}

web::response denial_response(const error& failure) {
  const auto plain = web::access_error_response(failure);
  auto out = make_json_error(plain.status, failure);
  out.fields.insert(out.fields.end(), plain.fields.begin(), plain.fields.end());
  return out;
}

web::response protocol_error_response(int status, const std::string& message, repetition rule) {
  return make_json_error(status, {{"code", error_code_of_status(status)}, {"message", message}},
                         status < 500                  ? retry_never
                         : rule == repetition::is_safe ? retry_safe
                                                       : retry_with_key);
}

web::response event_stream_head(std::string first_event) {
  return {200,
          std::string{event_stream_type},
          "retry: 500\n\n" + std::move(first_event),
          {{"Cache-Control", "no-store"}, {"X-Accel-Buffering", "no"}}};
}

std::string failure_event(const web::response& failure) {
  return "event: failure\ndata: " + failure.body + "\n\n";
}

web::response unavailable_response(const error& cause) {
  return make_json_error(503, cause);
}

} // namespace quorate::service
