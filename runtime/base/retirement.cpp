#include "runtime/base/retirement.hpp"

#include "quorate/internal/errors.hpp"

#include <algorithm>

namespace quorate::base {

namespace {

constexpr std::string_view retired_suffix_start = " (";
constexpr std::string_view retired_suffix_end = ": never votes again)";

} // namespace

std::string name_of_retired_storage(std::string_view name, errc reason) {
  std::string out{name};
  out += retired_suffix_start;
  out += to_string(reason);
  out += retired_suffix_end;
  return out;
}

parsed_marker_name parse_marker_name(std::string_view stored) {
  parsed_marker_name plain{std::string{stored}, errc::none};
  if (stored.size() < retired_suffix_end.size()
      || stored.substr(stored.size() - retired_suffix_end.size()) != retired_suffix_end)
    return plain;
  const auto content = stored.substr(0, stored.size() - retired_suffix_end.size());
  const auto offset = content.rfind(retired_suffix_start);
  if (offset == std::string_view::npos)
    return plain;
  const auto reason = content.substr(offset + retired_suffix_start.size());
  const auto& codes = all_errcs();
  const auto code = std::find_if(codes.begin(), codes.end(),
                                 [&](errc each) { return to_string(each) == reason; });
  if (code == codes.end() || *code == errc::none)
    return plain;
  return {std::string{content.substr(0, offset)}, *code};
}

} // namespace quorate::base
