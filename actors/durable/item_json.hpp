// Converts the states and rows of a set in SQL to the JSON of its views.
#pragma once

#include "runtime/durable/sql/item_database.hpp"
#include "runtime/schema/layout_json.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace quorate::api {

/// Takes the JSON of the HTTP API. U+FFFD replaces U+0000, which databases refuse. Returns nothing
/// for more than 8 MiB.
inline std::string to_database_json(std::string json) {
  constexpr std::size_t bytes_max = std::size_t{8} << 20;
  if (json.size() > bytes_max)
    return {};
  constexpr std::string_view null_escape = "\\u0000";
  for (auto at = json.find('\\'); at != json.npos; at = json.find('\\', at + 2))
    if (json.compare(at, null_escape.size(), null_escape) == 0)
      json.replace(at, null_escape.size(), "\\ufffd");
  return json;
}

/// Thread safety: `add_to` may be called from any thread.
class item_json {
public:
  /// This takes long, so a host calls it outside the engine's lock.
  void add_to(durable::sql::apply_request& request);

private:
  const std::optional<durable::json_converter>& converter_of(const std::string& type);

  std::mutex mutex_; ///< Guards the members below.
  std::shared_ptr<const durable::sql::layout_map> layouts_;
  std::map<std::string, std::optional<durable::json_converter>> converters_; ///< By type.
};

} // namespace quorate::api
