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
