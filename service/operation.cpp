#include "quorate/service/operation.hpp"

#include <quorate/internal/durable.hpp>

#include <algorithm>

namespace quorate::service {

namespace {

/// RFC 6265, section 4.1.1.
bool has_only_cookie_bytes(std::string_view text, std::string_view separators) {
  return std::ranges::all_of(
    text, [separators](char x) { return x > ' ' && x < '\x7F' && !separators.contains(x); });
}

} // namespace

void operation_call::set_cookie(std::string_view name, std::string_view value,
                                const cookie_options& options) {
  constexpr std::size_t cookie_bytes_max = 4'096;
  if (name.empty() || name.size() + value.size() > cookie_bytes_max
      || !has_only_cookie_bytes(name, "()<>@,;:\\\"/[]?={}")
      || !has_only_cookie_bytes(value, "\",;\\"))
    cookies_ = make_error(
      errc::handler_failed,
      "A cookie's name or value has an invalid character, or both exceed 4,096 bytes. Encode the value, for example as base64.");
  if (!cookies_)
    return;
  auto& text = cookies_->emplace_back(name).append("=").append(value).append("; Path=/");
  if (options.max_age)
    text += "; Max-Age=" + std::to_string(std::max<std::int64_t>(options.max_age->count(), 0));
  text += options.is_secure ? "; Secure" : "";
  text += options.is_http_only ? "; HttpOnly" : "";
  text += options.is_same_site ? "; SameSite=Lax" : "; SameSite=None";
}

std::chrono::milliseconds operation_call::timeout_or(std::chrono::milliseconds chosen) const {
  if (chosen.count() > 0 || !from_.time_left)
    return chosen;
  return std::max(from_.time_left(), std::chrono::milliseconds{1});
}

/// A repeated call derives the same keys if it sends each type of message in the same order.
request_options operation_call::complete(request_options options,
                                         const detail::type_description& message) {
  const auto ordinal = ++request_counts_[message.tag];
  if (const auto key = http_.header("Idempotency-Key");
      options.idempotency_key.empty() && !key.empty())
    options.idempotency_key = std::string{key} + '/' + std::string{http_.message} + '/'
                              + name_of_message(message) + '/' + std::to_string(ordinal);
  options.timeout = timeout_or(options.timeout);
  if (options.caller.empty())
    options.caller = caller();
  options.port.source = detail::request_source::own_port; // An empty name is then anonymous.
  if (options.traceparent.empty()) {
    options.traceparent = from_.traceparent;
    options.tracestate = from_.tracestate;
  }
  return options;
}

} // namespace quorate::service
