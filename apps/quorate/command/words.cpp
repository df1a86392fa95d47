#include "apps/quorate/command/words.hpp"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <optional>

namespace quorate::app {

namespace {

std::optional<std::uint64_t> digits(std::string_view text) {
  std::uint64_t number = 0;
  const auto* last = text.data() + text.size();
  const auto [end, why] = std::from_chars(text.data(), last, number);
  // from_chars takes a sign of signed types only, so what is read is digits.
  if (text.empty() || why != std::errc{} || end != last)
    return std::nullopt;
  return number;
}

/// Bytes of the character that begins here, or 0 if that is no UTF-8 (RFC 3629).
std::size_t character_bytes(std::string_view text) {
  const auto at = [&](std::size_t i) {
    return i < text.size() ? static_cast<unsigned char>(text[i]) : 0U;
  };
  const auto first = at(0);
  if (first < 0x80)
    return 1;
  const std::size_t size = first >= 0xF0 ? 4 : first >= 0xE0 ? 3 : 2;
  if (first < 0xC2 || first > 0xF4)
    return 0;
  for (std::size_t i = 1; i < size; ++i)
    if ((at(i) & 0xC0U) != 0x80U)
      return 0;
  const auto second = at(1);
  const bool overlong = (first == 0xE0 && second < 0xA0) || (first == 0xF0 && second < 0x90);
  const bool surrogate = first == 0xED && second >= 0xA0;
  const bool beyond = first == 0xF4 && second >= 0x90;
  return overlong || surrogate || beyond ? 0 : size;
}

} // namespace

result<std::uint64_t> parse_number(std::string_view text, std::uint64_t least, std::uint64_t most) {
  const auto number = digits(text);
  if (!number || *number < least || *number > most)
    return make_error(errc::invalid_argument, "expected a number from " + std::to_string(least)
                                                + " to " + std::to_string(most) + ", not '"
                                                + printable(text) + "'.");
  return *number;
}

result<op_id> parse_op_id(std::string_view text) {
  const auto half = [&](std::size_t from) -> std::optional<std::uint64_t> {
    std::uint64_t number = 0;
    const auto* first = text.data() + from;
    const auto [end, why] = std::from_chars(first, first + 16, number, 16);
    return why == std::errc{} && end == first + 16 ? std::optional{number} : std::nullopt;
  };
  op_id op;
  if (text.size() == 32)
    if (const auto high = half(0), low = half(16); high && low) {
      op.high = *high;
      op.low = *low;
    }
  if (!op)
    return make_error(errc::invalid_argument, "an op id has 32 hexadecimal digits, not all of them "
                                              "0; got '"
                                                + printable(text) + "'.");
  return op;
}

result<lease_id> parse_lease_id(std::string_view text) {
  std::uint64_t number = 0;
  const auto* last = text.data() + text.size();
  const auto [end, why] = std::from_chars(text.data(), last, number, 16);
  if (why != std::errc{} || end != last || number == 0)
    return make_error(errc::invalid_argument,
                      "a lease id has up to 16 hexadecimal digits, not all of "
                      "them 0; got '"
                        + printable(text) + "'.");
  return lease_id{number};
}

std::string lease_text(lease_id id) {
  static constexpr char digits[] = "0123456789abcdef";
  std::string text;
  for (int shift = 60; shift >= 0; shift -= 4)
    text += digits[(id.value >> static_cast<unsigned>(shift)) & 0xFU];
  return text;
}

node_id node_id_in(std::string_view text) {
  if (text.substr(0, 3) == "id:")
    text.remove_prefix(3);
  const auto number = digits(text);
  return number && *number <= UINT32_MAX ? node_id{static_cast<std::uint32_t>(*number)} : node_id{};
}

std::string printable(std::string_view text) {
  std::string safe;
  while (!text.empty()) {
    const auto first = static_cast<unsigned char>(text.front());
    const auto size = character_bytes(text);
    // C1 controls, which some terminals obey, are 0xC2 0x80 to 0xC2 0x9F.
    const bool control = first < 0x20 || first == 0x7F
                         || (first == 0xC2 && size == 2
                             && static_cast<unsigned char>(text[1]) < 0xA0);
    if (size == 0 || control)
      safe += '?';
    else
      safe += text.substr(0, size);
    text.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return safe;
}

bool is_utf8(std::string_view bytes) {
  while (!bytes.empty()) {
    const auto size = character_bytes(bytes);
    if (size == 0)
      return false;
    bytes.remove_prefix(size);
  }
  return true;
}

} // namespace quorate::app
