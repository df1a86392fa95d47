// Splits the query of a URL into its parameters.
#pragma once

#include "runtime/base/text/percent.hpp"
#include "service/http/ascii.hpp"
#include "service/http/http1.hpp"

#include <quorate/durable/ports.hpp>

#include <algorithm>
#include <string>
#include <string_view>

namespace quorate::web {

using detail::query_parameters;

/// Returns the decoded names and values, in order. As in a form, `+` is a space.
inline query_parameters parse_query(std::string_view query) {
  std::string text{query};
  std::replace(text.begin(), text.end(), '+', ' ');
  query_parameters out;
  for (std::string_view rest = text; !rest.empty();) {
    auto parameter = take_until(rest, '&');
    if (const auto name = take_until(parameter, '='); !name.empty())
      out.emplace_back(base::percent_decoded(name), base::percent_decoded(parameter));
  }
  return out;
}

} // namespace quorate::web
