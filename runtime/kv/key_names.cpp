#include "runtime/kv/key_names.hpp"

#include "runtime/base/text/hex.hpp"
#include "runtime/base/text/percent.hpp"

namespace quorate::kv {

namespace {

bool is_plain_in_key(char character) {
  return character != '%' && character != '/';
}

} // namespace

bool is_plain_name(std::string_view name) noexcept {
  return name.find('%') == std::string_view::npos && name.find('/') == std::string_view::npos;
}

std::string escape_name(std::string_view name) {
  return is_plain_name(name) ? std::string{name} : base::percent_encoded(name, is_plain_in_key);
}

std::optional<std::string> unescape_name(std::string_view part) {
  if (part.empty())
    return std::nullopt;
  return is_plain_name(part) ? std::string{part}
                             : base::strictly_percent_decoded(part, is_plain_in_key);
}

std::string message_id(revision clock, std::uint64_t writer, std::uint64_t sequence) {
  return base::fixed_hex(clock.value, 16) + base::fixed_hex(writer, 16)
         + base::fixed_hex(sequence, 16);
}

} // namespace quorate::kv
