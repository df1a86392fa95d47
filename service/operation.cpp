#include "quorate/service/operation.hpp"

#include <quorate/internal/durable.hpp>

#include <algorithm>
#include <format>
#include <mutex>
#include <ranges>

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

std::chrono::milliseconds operation_call::timeout_or(std::chrono::milliseconds chosen,
                                                     std::chrono::milliseconds default_max) const {
  if (chosen.count() > 0 || !from_.time_left)
    return chosen;
  return std::clamp(from_.time_left(), std::chrono::milliseconds{1}, default_max);
}

/// A repeated call derives the same keys, also if it skips an entity or changes their order.
std::vector<result<std::string>> operation_call::send_to_all(std::string_view set,
                                                             const std::vector<std::string>& keys,
                                                             const detail::request_type& type,
                                                             const result<std::string>& message,
                                                             request_options options) {
  std::mutex mutex;
  std::vector<service_client::wait_control> waits; // A drain ends them.
  if (!options.on_wait)
    options.on_wait = [&](std::function<void()> stop_waiting) {
      const std::lock_guard guard{mutex};
      waits.emplace_back(service_.open_wait()).on_wait(std::move(stop_waiting));
    };
  const auto key = http_.header("Idempotency-Key");
  if (key.empty() || !options.idempotency_key.empty())
    return service_.send_to_all(set, keys, type, message, complete(options));
  const auto name = name_of_message(type.message);
  std::map<std::size_t, std::vector<std::size_t>> positions_by_ordinal;
  for (std::size_t position = 0; position < keys.size(); ++position)
    positions_by_ordinal[++request_counts_[{std::string{set}, keys[position], name}]].push_back(
      position);
  std::vector<result<std::string>> out(keys.size(), std::string{});
  for (const auto& [ordinal, positions] : positions_by_ordinal) {
    options.idempotency_key = std::format("{}{}/{}/{}/{}", derived_key_prefix, key, http_.message,
                                          name, ordinal);
    const auto receivers = positions
                           | std::views::transform([&keys](std::size_t x) { return keys[x]; })
                           | std::ranges::to<std::vector>();
    auto replies = service_.send_to_all(set, receivers, type, message, complete(options));
    for (auto&& [position, reply] : std::views::zip(positions, replies))
      out[position] = std::move(reply);
  }
  return out;
}

request_options operation_call::complete(request_options options) const {
  options.timeout = timeout_or(options.timeout, std::chrono::milliseconds::max());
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
