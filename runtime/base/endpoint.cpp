#include "quorate/endpoint.hpp"

#include "quorate/internal/addresses.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <utility>
#include <vector>

namespace quorate {

namespace {

// DNS limits.
constexpr std::size_t host_bytes_max = 253;
constexpr std::size_t dns_label_bytes_max = 63;
/// Error messages truncate addresses to this length.
constexpr std::size_t quoted_address_bytes_max = 80;

using ipv4 = std::array<std::uint8_t, 4>;
using ipv6 = std::array<std::uint8_t, 16>;

// Avoids <cctype>, whose functions depend on the locale.
bool is_digit(char c) {
  return c >= '0' && c <= '9';
}

bool is_letter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

/// Parses a decimal number up to `max`. Rejects signs and leading zeros.
std::optional<std::uint32_t> parse_decimal(std::string_view text, std::uint32_t max) {
  constexpr std::size_t digits_max = 5; // Enough for a port, and too few to overflow.
  const auto leads_with_zero = text.size() > 1 && text[0] == '0';
  if (text.empty() || text.size() > digits_max || leads_with_zero
      || !std::all_of(text.begin(), text.end(), is_digit))
    return std::nullopt;
  std::uint32_t value = 0;
  for (const char c : text)
    value = value * 10 + static_cast<std::uint32_t>(c - '0');
  return value <= max ? std::optional{value} : std::nullopt;
}

std::vector<std::string_view> split(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (;;) {
    const auto end = text.find(separator);
    parts.push_back(text.substr(0, end));
    if (end == std::string_view::npos)
      return parts;
    text.remove_prefix(end + 1);
  }
}

template <class Address>
std::optional<Address> parse_ip_address(int family, std::string_view text) {
  Address out{};
  if (text.contains('\0') || ::inet_pton(family, std::string{text}.c_str(), out.data()) != 1)
    return std::nullopt;
  return out;
}

std::optional<ipv4> parse_ipv4(std::string_view text) {
  return parse_ip_address<ipv4>(AF_INET, text);
}

std::optional<ipv6> parse_ipv6(std::string_view text) {
  return parse_ip_address<ipv6>(AF_INET6, text);
}

bool is_dns_label(std::string_view text) {
  const auto allowed = [](char c) { return is_letter(c) || is_digit(c) || c == '-' || c == '_'; };
  return !text.empty() && text.size() <= dns_label_bytes_max && text.front() != '-'
         && text.back() != '-' && std::all_of(text.begin(), text.end(), allowed);
}

/// Returns true for a valid host name or IPv4 address. Text whose last label is numeric is accepted
/// only as an IPv4 address, because it would be ambiguous as a name.
bool is_valid_host(std::string_view text) {
  if (text.size() > host_bytes_max)
    return false;
  const auto labels = split(text, '.');
  const auto last = labels.back();
  if (!last.empty() && std::all_of(last.begin(), last.end(), is_digit))
    return parse_ipv4(text).has_value();
  return std::all_of(labels.begin(), labels.end(), is_dns_label);
}

/// Prepares text for an error message: truncates it and replaces unprintable characters with '?'.
std::string sanitize_for_message(std::string_view text) {
  std::string out{text.substr(0, quoted_address_bytes_max)};
  std::replace_if(
    out.begin(), out.end(), [](char c) { return c < ' ' || c > '~'; }, '?');
  return text.size() > quoted_address_bytes_max ? out + "..." : out;
}

error address_error(std::string_view text, const std::string& reason) {
  return make_error(errc::address_unusable, "'" + sanitize_for_message(text) + "' " + reason);
}

/// Parses the host part of an address. `text` is the full address, for error messages.
result<std::string> parse_host(std::string_view text, std::string_view host) {
  if (host.empty())
    return std::string{};
  if (host.front() == '[') {
    if (host.back() != ']')
      return address_error(text, "has a '[' that isn't closed right before the port.");
    const auto inner = host.substr(1, host.size() - 2);
    if (!parse_ipv6(inner))
      return address_error(text, "has no IPv6 address in its brackets.");
    return std::string{inner};
  }
  if (host.find(':') != std::string_view::npos)
    return address_error(text, "has more than one colon; an IPv6 address is written [::1]:7400.");
  if (!is_valid_host(host))
    return address_error(
      text, "has no valid host: expected a name, an IPv4 address, or an IPv6 address in "
            "brackets.");
  return std::string{host};
}

} // namespace

std::string without_url_scheme(std::string_view text) {
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (text.substr(0, scheme.size()) != scheme)
      continue;
    auto address = text.substr(scheme.size());
    if (!address.empty() && address.back() == '/')
      address.remove_suffix(1);
    // Keep a bare scheme unchanged, because callers treat an empty address as "not set".
    return std::string{address.empty() ? text : address};
  }
  return std::string{text};
}

result<endpoint> parse_endpoint(std::string_view text) {
  if (text.find('/') != std::string_view::npos)
    return address_error(text, "contains a '/'; an address is written host:port.");
  const auto colon = text.rfind(':');
  if (colon == std::string_view::npos || text.back() == ']')
    return address_error(text, "has no port; an address is written host:port.");
  auto host = parse_host(text, text.substr(0, colon));
  if (!host)
    return host.error();
  const auto port = parse_decimal(text.substr(colon + 1), UINT16_MAX);
  if (!port)
    return address_error(text, "has no port of 0 to 65535 after its last colon.");
  return endpoint{std::move(*host), static_cast<std::uint16_t>(*port)};
}

std::string to_string(const endpoint& x) {
  const auto port = ':' + std::to_string(x.port);
  return x.host.find(':') == std::string::npos ? x.host + port : '[' + x.host + ']' + port;
}

bool is_loopback(const endpoint& target) {
  if (const auto address = parse_ipv4(target.host))
    return (*address)[0] == 127;
  if (const auto address = parse_ipv6(target.host))
    return *address == ipv6{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1};
  constexpr std::string_view name{"localhost"};
  return std::equal(target.host.begin(), target.host.end(), name.begin(), name.end(),
                    [](char a, char b) { return (a >= 'A' && a <= 'Z' ? a - 'A' + 'a' : a) == b; });
}

bool is_every_address(const endpoint& target) {
  if (const auto address = parse_ipv4(target.host))
    return *address == ipv4{};
  if (const auto address = parse_ipv6(target.host))
    return *address == ipv6{};
  return target.host.empty();
}

} // namespace quorate
