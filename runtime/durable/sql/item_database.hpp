// The requests to the database that holds the *items* of a set in SQL: its states, reminders, rows
// and stored replies (ADR 64). An implementation stores and compares, and decides nothing.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "messages/txn.hpp"

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace quorate::durable::sql {

/// The shard count of every set in SQL, except in tests.
inline constexpr std::uint32_t set_shard_count = 64;

enum class item_kind : std::uint8_t { state = 1, reminders, row, reply };
inline constexpr std::array item_kinds{item_kind::state, item_kind::reminders, item_kind::row,
                                       item_kind::reply};

struct item_key {
  item_kind kind = item_kind::state;
  std::string entity{};
  std::string name{}; ///< A row's table and key, or a reply's idempotency key.

  auto operator<=>(const item_key&) const = default;
};

/// Rows of one entity, by `item_key::name`.
struct row_range {
  std::string entity{};
  kv::key_range names{};
};

/// A place in a shard's journal. The shard's items are the result of all records up to that place.
struct position {
  std::uint64_t offset = 0;   ///< The memory that those records have used in the store.
  std::uint64_t checksum = 0; ///< Covers all of those records.

  bool operator==(const position&) const = default;
};

struct stored_position {
  position reached{};
  fingerprint cluster{};

  bool operator==(const stored_position&) const = default;
};

template <class Content>
struct in_shard {
  std::uint32_t shard = 0;
  Content content{};
};

// -- requests -------------------------------------------------------------------------------------

/// A page ends with the item that reaches this size.
inline constexpr std::size_t page_bytes = std::size_t{1} << 20;

struct row_query {
  std::string entity{};
  std::string first_name{};
  std::uint64_t limit = 0;
  std::uint64_t bytes_target = page_bytes;
};

/// Lists the items of one kind, of the entity `entity` or of all entities that start with it. The
/// order is the database's own, and a page may include other entities that have a long key.
struct list_query {
  item_kind kind = item_kind::state;
  std::string entity{};
  std::optional<std::uint32_t> shard{}; ///< Set if `entity` is a whole key.
  std::optional<item_key> after{};
  std::uint64_t limit = 0;
};

/// Lists the entities with a reminder that is due by `until_ms`, the earliest first.
struct due_query {
  std::uint64_t until_ms = 0;
  std::uint64_t limit = 0;
  std::string cursor{}; ///< Empty for the first page.
};

/// Reads the positions of `shards` and then the other parts. `keys` and `rows` share a snapshot.
struct read_request {
  std::set<std::uint32_t> shards{};
  std::vector<in_shard<item_key>> keys{};
  std::vector<in_shard<row_query>> rows{};
  std::vector<in_shard<due_query>> due{};
  std::optional<list_query> listing{};
};

/// Reads the positions of `shards`, and then the state of the replication. Fails while another
/// source than the journal writes to the table.
struct check_request {
  std::set<std::uint32_t> shards{};
  /// Also deletes up to this many expired replies of each shard.
  std::uint64_t expired_replies_max = 0;
  bool records_use = false; ///< See `item_summary::idle_ms`.
};

inline constexpr std::uint64_t no_time = std::numeric_limits<std::uint64_t>::max();

struct item_write {
  std::uint32_t shard = 0;
  item_key key{};
  shared_bytes value{}; ///< Empty: the item is deleted.
  revision committed{};
  /// The item is due at `due_ms`, but at most `delay_ms` after the write, by the database's clock.
  std::uint64_t due_ms = no_time;
  std::uint64_t delay_ms = no_time;
  // The host sets the remaining members, for the views. Each may stay empty.
  std::string type{};
  std::string json{};
  std::string table{};
  std::string row_key_json{};
};

struct position_move {
  position from{};
  position to{};
};

/// The recorded layouts, by `item_write::type`.
using layout_map = std::map<std::string, std::string>;

/// The part of its shards that an `apply_request` first deletes.
enum class clearing : std::uint8_t { nothing, items, items_and_positions };

/// Moves all positions, deletes the `erased` rows, and then performs the `writes`, in one durable
/// transaction. Changes nothing unless it finds exactly the preceding positions.
struct apply_request {
  fingerprint cluster{};
  std::map<std::uint32_t, position_move> moves{};
  std::vector<in_shard<row_range>> erased{};
  std::vector<item_write> writes{}; ///< They have distinct keys.
  std::shared_ptr<const layout_map> layouts{};
  std::optional<fingerprint> former_cluster{}; ///< If set, the preceding positions have it.
  clearing clears = clearing::nothing;
};

/// Creates the table or renews its views, and gives the position `origin` to each of the `shards`
/// that has no position.
struct bind_request {
  std::set<std::uint32_t> shards{};
  stored_position origin{};
};

/// Returns an `item_summary`.
struct summary_request {
  bool counts_items = false; ///< Reads all items of the set.
};

using item_request = std::variant<read_request, check_request, apply_request, bind_request,
                                  summary_request>;

// -- replies --------------------------------------------------------------------------------------

struct row_page {
  std::vector<std::pair<std::string, shared_bytes>> rows{}; ///< Names and values.
  bool has_more = false;                                    ///< May be set for the last page.
};

struct listed_item {
  item_key key{};
  shared_bytes value{};
  std::uint64_t delay_ms = 0; ///< The time until a reply expires.
};

struct item_page {
  std::vector<listed_item> items{};
  bool has_more = false; ///< May be set for the last page.
};

struct due_entity {
  std::uint64_t due_ms = 0;
  std::string key{};
};

struct due_page {
  std::vector<due_entity> entities{};
  std::string cursor{}; ///< Continues after the last entity.
};

/// The physical replication slot that has received the least.
struct slowest_slot {
  std::string name{};
  std::uint64_t log_position = 0;
};

struct replication_state {
  std::uint64_t server = 0;       ///< Changes with a failover. Log positions are per server.
  std::uint64_t log_position = 0; ///< The log up to here contains the positions of the reply.
  std::optional<slowest_slot> slot{};

  /// Returns whether all slots have received the positions of an earlier reply.
  bool has_replicated(const replication_state& earlier) const noexcept {
    return earlier.server == server && (!slot || slot->log_position >= earlier.log_position);
  }
};

struct item_total {
  std::uint64_t count = 0;
  std::uint64_t bytes = 0; ///< The size of the values.

  void add(const shared_bytes& value) noexcept {
    ++count;
    bytes += value.size();
  }
  bool operator==(const item_total&) const = default;
};
/// Omits the kinds without items.
using item_totals = std::map<item_kind, item_total>;

struct item_summary {
  bool has_items = false;
  item_totals totals{};
  std::uint64_t idle_ms = no_time; ///< The time since a host has recorded its use of the set.
  bool is_copy = false;            ///< The database's owner has declared it a copy for tests.
  std::string missing_privilege{}; ///< A privilege that the role lacks for an attachment.
};

struct item_reply {
  std::map<std::uint32_t, stored_position> positions{}; ///< Omits the shards without a position.
  // For each part of a `read_request`:
  std::vector<shared_bytes> values{}; ///< Empty for an absent item.
  std::vector<row_page> rows{};
  std::vector<due_page> due{};
  item_page listing{};

  std::map<std::uint32_t, replication_state> replication{}; ///< That of each shard's server.
  bool has_expired_replies = false; ///< A shard has reached `expired_replies_max`.

  std::set<std::uint32_t> applied{}; ///< The shards whose changes have been committed.
  /// By entity: why an index, a constraint or a trigger has refused JSON, which was then omitted.
  std::map<std::string, std::string> refusals{};

  item_summary summary{};

  /// In a distributed database, each server has its own transaction and snapshot. These are the
  /// shards whose server has failed, and the errors. Their parts of the reply are empty.
  std::map<std::uint32_t, error> failures{};
};

} // namespace quorate::durable::sql
