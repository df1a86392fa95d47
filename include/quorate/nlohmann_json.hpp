// Makes `nlohmann::json` and `nlohmann::ordered_json` storable (docs/types.md). Uses the service's
// own nlohmann_json, and passes only text to the library.
#pragma once

#include <nlohmann/json.hpp>
#include <quorate/codec.hpp>
#include <quorate/durable/schema.hpp>

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate {

/// Stores a document as its text, and refuses a document that the text would change.
template <class Json>
struct codec<Json,
             std::enable_if_t<std::disjunction_v<std::is_same<Json, nlohmann::json>,
                                                 std::is_same<Json, nlohmann::ordered_json>>>> {
  using stored = raw_json;
  static constexpr std::uint32_t version = 1;

  static std::string_view name() {
    return "json";
  }
  static result<stored> encode(const Json& document) {
    if (const auto valid = check(document); !valid)
      return valid.error();
    return stored{document.dump()}; // Throws unless all strings are UTF-8.
  }
  static result<Json> decode(const std::string& text) {
    auto document = Json::parse(text);
    if (const auto valid = check(document); !valid)
      return valid.error();
    return result<Json>(std::move(document));
  }

private:
  static result<void> check(const Json& document) {
    std::vector<std::pair<const Json*, std::size_t>> pending{{&document, 0}};
    while (!pending.empty()) {
      const auto [value, depth] = pending.back();
      pending.pop_back();
      if (depth > fields::depth_max)
        return error{errc::invalid_argument, "A JSON document is limited to 64 levels of nesting."};
      if (value->is_binary() || value->is_discarded()
          || (value->is_number_float() && !std::isfinite(value->template get<double>())))
        return error{errc::invalid_argument,
                     "JSON can't express an infinity, NaN, or a binary or discarded value."};
      if (value->is_structured())
        for (const auto& element : *value)
          pending.emplace_back(&element, depth + 1);
    }
    return {};
  }
};

} // namespace quorate
