// The items of one set in memory, which behave like those in PostgreSQL, for tests and simulations.
// A copy is a dump, or a replica.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/durable/sql/item_database.hpp"

#include <cstdint>
#include <map>

namespace quorate::durable::sql {

class memory_items {
public:
  /// Behaves like a server without replication slots. `now_ms` is the database's Unix time.
  item_reply execute(const item_request& request, std::uint64_t now_ms);

  std::map<std::uint32_t, stored_position> positions;
  std::map<item_key, item_write> items; ///< Their `due_ms` includes their `delay_ms`.
  std::optional<std::uint64_t> used_ms;
  bool is_copy = true; ///< Items in memory serve only tests.

private:
  item_reply run(const read_request& request, std::uint64_t now_ms) const;
  item_reply run(const check_request& request, std::uint64_t now_ms);
  item_reply run(const apply_request& request, std::uint64_t now_ms);
  item_reply run(const bind_request& request, std::uint64_t now_ms);
  item_reply run(const summary_request& request, std::uint64_t now_ms) const;
  item_page list(const list_query& query, std::uint64_t now_ms) const;
  row_page read_rows(const row_query& query) const;
  due_page list_due(std::uint32_t shard, const due_query& query) const;
};

} // namespace quorate::durable::sql
