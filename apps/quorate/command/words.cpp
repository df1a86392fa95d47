#include "apps/quorate/command/words.hpp"

#include "quorate/option_list.hpp"
#include "runtime/base/text/hex.hpp"
#include "runtime/base/text/utf8.hpp"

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
  return base::fixed_hex(id.value, 16);
}

node_id node_id_in(std::string_view text) {
  if (text.substr(0, 3) == "id:")
    text.remove_prefix(3);
  const auto number = digits(text);
  return number && *number <= UINT32_MAX ? node_id{static_cast<std::uint32_t>(*number)} : node_id{};
}

std::string did_you_mean(const std::string& typed, const std::vector<std::string>& candidates) {
  const auto close = detail::nearest_option(typed, candidates);
  return close.empty() ? "" : " Did you mean '" + close + "'?";
}

std::string printable(std::string_view text) {
  std::string safe;
  while (!text.empty()) {
    const auto next = base::first_utf8_character(text);
    if (next.size == 0 || next.is_control())
      safe += '?';
    else
      safe += text.substr(0, next.size);
    text.remove_prefix(std::max<std::size_t>(next.size, 1));
  }
  return safe;
}

} // namespace quorate::app
