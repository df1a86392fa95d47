// An operator's procedures for a set with a database. Each procedure is idempotent, and may run
// while hosts run. After an error, the operator repeats it.
//
// Thread safety: not thread-safe. The procedures do their I/O through the blocking functions of
// `endpoints`.
#pragma once

#include "quorate/durable/database.hpp"
#include "runtime/client/durable/database/entity_database.hpp"
#include "runtime/client/durable/edits.hpp"
#include "runtime/client/sharding/request.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::durable {

class database_administrator {
public:
  struct endpoints {
    std::function<sharding::store_response(const sharding::request&)> store;
    std::function<result<database_reply>(const database_request&)> database;
    fingerprint cluster{}; ///< The store's cluster.
  };

  /// A running host uses the database every five seconds.
  static constexpr std::uint64_t quiet_ms = 12'000;

  database_administrator(const std::string& set, endpoints io)
    : set_(set),
      keys_(set),
      io_(std::move(io)) {
    // nop
  }

  /// Returns an entity's state from the store or the database; empty if the entity has none.
  result<shared_bytes> read_state(const std::string& key) const;
  /// See `reconcile_durable_set` and `detach_durable_set`.
  result<reconcile_outcome> reconcile(const reconcile_options& allowed) const;
  result<void> detach() const;

private:
  struct snapshot {
    set_editor editor;
    export_marks marks;
    std::vector<kv::record> records;
  };
  /// Changes an attachment, and returns the further steps of that transaction.
  using transition = std::function<kv::txn_block(attachment&, const snapshot&)>;

  result<snapshot> read() const;
  result<snapshot> change(const attachment& expected, const transition& apply) const;
  result<void> write_while_unchanged(snapshot& current,
                                     const std::vector<kv::txn_block>& blocks) const;
  result<bind_request> plan_binding(const snapshot& current, const database_reply& found,
                                    const reconcile_options& allowed) const;
  result<void> copy_into_store(snapshot current) const;
  result<void> check_free_memory() const;
  result<void> delete_tombstones(snapshot current) const;

  const std::string set_;
  const set_keys keys_;
  const endpoints io_;
};

} // namespace quorate::durable
