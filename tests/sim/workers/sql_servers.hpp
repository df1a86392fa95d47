// The database of a simulated set in SQL: a primary, and an asynchronous standby with a replication
// slot. A failover loses the changes that the standby lacks. A restore puts an old dump or an empty
// table in the primary's place, until the next failover.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/durable/sql/memory_items.hpp"

#include <cstdint>

namespace quorate::sim {

class sql_servers {
public:
  static constexpr durable::sql::stored_position origin{{0, 7}, {1, 1}};

  /// Both servers start with the `origin` of each shard.
  explicit sql_servers(std::uint32_t shard_count);

  durable::sql::item_reply execute(const durable::sql::item_request& request, std::uint64_t now_ms);

  /// Lets the standby catch up, unless the primary has been restored.
  void replicate();
  /// Returns whether changes were lost.
  bool fail_over();
  void dump() {
    dump_ = primary_;
  }
  void restore_dump();
  bool is_restored() const noexcept {
    return is_restored_;
  }

  const durable::sql::memory_items& primary() const noexcept {
    return primary_.tables;
  }
  const durable::sql::memory_items& standby() const noexcept {
    return standby_.tables;
  }

private:
  struct server {
    durable::sql::memory_items tables;
    std::uint64_t log_position = 1;
  };

  server primary_;
  server standby_;
  server dump_;
  std::uint64_t primary_id_ = 1;
  bool is_restored_ = false;
};

} // namespace quorate::sim
