// An operator's access to both systems of a set in SQL, without its hosts. The procedures of
// administration.hpp build on it.
//
// Thread safety: all methods are constant, and block in the functions of `endpoints`.
#pragma once

#include "runtime/client/blocking_retry.hpp"
#include "runtime/client/store_request.hpp"
#include "runtime/durable/database/entity_database.hpp"
#include "runtime/durable/database/folder_page.hpp"
#include "runtime/durable/edits.hpp"
#include "runtime/durable/effects.hpp"
#include "runtime/durable/sql/journal.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace quorate::durable {

/// The journal of an attached set starts at this offset. A lower position belongs to a copy that
/// isn't complete.
inline constexpr std::uint64_t attached_offset = std::uint64_t{1} << 32;

std::set<std::uint32_t> all_sql_shards();

/// Returns the error for a set of the releases 0.5.0 to 0.7.0, which names the command.
error unconverted_error(const std::string& set);

/// The keys that describe a set, at one revision.
struct stored_set {
  set_editor editor;
  std::vector<kv::record> records;
  revision read_at{};
  std::map<std::uint32_t, sql::position> ends{}; ///< Omits the shards without a journal.

  /// Returns the latest change of a key in the range.
  revision last_change(const kv::key_range& keys) const;
};

class set_access {
public:
  struct endpoints {
    std::function<store_response(const sharding::request&)> store;
    entity_database& database;
    std::function<void(sql::apply_request&)> add_json;
    fingerprint cluster{}; ///< The store's cluster.
    client_side::blocking_clock clock;
    std::function<std::uint64_t()> wall_ms;
  };

  struct item_snapshot {
    sql::item_reply items;
    /// For each shard, a revision of the store at which it had exactly those items.
    std::map<std::uint32_t, revision> moments;
  };

  set_access(const std::string& name, endpoints with)
    : set(name),
      keys(name),
      journal(keys),
      io(std::move(with)) {
    // nop
  }

  // -- items

  /// Reflects all changes that the store had committed before the call, and applies them if needed.
  /// Fails if the two systems don't match.
  result<item_snapshot> read(const sql::read_request& request) const;
  /// Like `read`. Accepts any query.
  result<folder_page> list(const folder_query& query) const;

  // -- the database

  /// Fails if any shard fails.
  result<sql::item_reply> execute(sql::item_request request) const;
  /// Also fails if a position has moved.
  result<void> apply(sql::apply_request request) const;
  /// Applies the records that the shards lack, whose positions must belong to `cluster`. Returns
  /// the shards that don't match their journal, and the causes.
  result<std::map<std::uint32_t, std::string>> catch_up(const std::set<std::uint32_t>& shards,
                                                        const fingerprint& cluster) const;
  /// Waits until all replication slots have the positions, whose loss no journal could repair.
  result<void> await_slots(const std::map<std::uint32_t, sql::stored_position>& expected) const;
  /// Checks that this cluster may take the set's data from another cluster, which has used it
  /// `idle_ms` ago.
  result<void> check_takeover(std::uint64_t idle_ms, bool is_copy) const;

  // -- the store

  result<std::vector<kv::record>> read_records(const std::vector<kv::txn_step>& queries) const;
  result<kv::range_reply> read_range(kv::range_query query) const;
  /// Reads the editor, the members, the commit markers, the first key of each folder of items, the
  /// ends of the journals, the layouts, and the keys of an unfinished or former attachment.
  result<stored_set> read_store() const;
  /// Like `read_store`, but waits for up to `timeout_ms` until the set has no host.
  result<stored_set> read_without_hosts(std::uint64_t timeout_ms) const;
  /// Returns the conditions that no host has committed since `before`, and no shard has an owner.
  std::vector<kv::comparison> has_stayed_idle(const stored_set& before) const;
  /// Returns the transaction's revision. Errors: `precondition_failed` if a condition fails.
  result<revision> write(kv::txn transaction) const;
  /// Deletes any number of keys, while the control record has the revision `control`.
  result<void> erase(kv::key_range range, revision control) const;
  /// Deletes the items and the former keys that a set in SQL has in the store. Makes a concurrent
  /// detachment fail.
  result<void> erase_leftovers() const;
  instant now() const {
    return {io.clock.now_ms(), io.wall_ms()};
  }

  const std::string set;
  const set_keys keys;
  const sql::journal_keys journal;
  const endpoints io;

private:
  result<stored_set> read_ends(const std::set<std::uint32_t>& shards,
                               std::vector<kv::txn_step> queries) const;
  result<std::map<std::uint32_t, revision>> find_moments(const stored_set& before,
                                                         const std::set<std::uint32_t>& shards,
                                                         const sql::item_reply& reply) const;
};

} // namespace quorate::durable
