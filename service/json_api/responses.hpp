// The error responses of all JSON APIs (docs/http.md).
//
// Thread safety: functions without shared state.
#pragma once

#include <quorate/result.hpp>
#include <quorate/service/http_types.hpp>

#include <cstdint>
#include <string>

namespace quorate::service {

/// Whether the repetition of a request whose outcome is unknown needs an idempotency key.
enum class repetition : std::uint8_t { is_safe, needs_key };

/// Returns the status for an error of the store: 400, 403, 409, 413 or 503.
int http_status_of(const error& failure);

/// Returns the response for an error of the store, or of a call that didn't reach its handler.
web::response failure_response(const error& failure, repetition rule = repetition::is_safe);
/// Returns the response for the error that an entity's handler has returned: 400, 404, 409 or 500.
web::response handler_error_response(const error& failure);
/// Returns the error that a caller gets for the error of a service's hook.
error to_denial(const error& reason);
/// Returns the response for the error of a service's hook: 400, 401, 403, 404 or 503.
web::response hook_denial_response(const error& reason);
/// Returns the response for the error of a service's operation, whose earlier steps may have taken
/// effect.
web::response operation_error_response(const error& failure);
/// Returns status 500, with the error's message.
web::response internal_error_response(const error& failure);
/// Returns the response for a failed authorization: 401, 403 or 503.
web::response denial_response(const error& failure);
/// Returns the response for an error of HTTP itself. From status 500 on, the request may have taken
/// effect, because the server may also refuse a response.
web::response protocol_error_response(int status, const std::string& message,
                                      repetition rule = repetition::is_safe);
/// Returns status 503 for a request that had no effect.
web::response unavailable_response(const error& cause);

inline constexpr std::string_view event_stream_type = "text/event-stream";

/// Returns the head of server-sent events, with their first text as its body.
web::response event_stream_head(std::string first_event = {});
/// Returns the server-sent event that ends a stream with an error response's body.
std::string failure_event(const web::response& failure);

} // namespace quorate::service
