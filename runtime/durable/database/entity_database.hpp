// The interface to the database of sets in SQL.
#pragma once

#include "quorate/result.hpp"
#include "runtime/durable/database/former_tables.hpp"
#include "runtime/durable/sql/item_database.hpp"

#include <string>
#include <vector>

namespace quorate {

/// All methods block for a bounded time. Errors: `database_unavailable`.
///
/// Thread safety: all methods may be called from any thread, concurrently.
class entity_database {
public:
  entity_database() = default;
  entity_database(const entity_database&) = delete;
  entity_database& operator=(const entity_database&) = delete;
  virtual ~entity_database() = default;

  /// All requests are idempotent, and a failed request may still take effect.
  virtual result<durable::sql::item_reply> execute(const std::string& set,
                                                   const durable::sql::item_request& request) = 0;
  /// Returns the sets that have a position or an item.
  virtual result<std::vector<std::string>> list_sets() = 0;
  /// The reply is empty if the database lacks those tables.
  virtual result<durable::former::reply> read_former_tables(const std::string& /*set*/,
                                                            const durable::former::request&) {
    return durable::former::reply{};
  }
};

} // namespace quorate
