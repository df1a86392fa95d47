// The interface to the database that holds a copy of each state of a set, and the only copy of each
// evicted state (ADR 47). An implementation stores and compares, and decides nothing.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "runtime/base/shard_of.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::durable {

/// A partition is a range of hash positions, which doesn't depend on the shard count.
inline constexpr std::uint32_t partition_count = 64;

constexpr std::uint32_t partition_of(std::string_view key) noexcept {
  return sharding::shard_layout{partition_count, shard_hash::mixed}.shard_of(key);
}

/// A partition, and the random id of an exporter's session.
using mark_id = std::pair<std::uint32_t, std::uint64_t>;
/// Sequence numbers of exports. A database that has reached a mark has all earlier exports of that
/// session and partition, and all exports that those exports have required.
using export_marks = std::map<mark_id, std::uint64_t>;

struct state_row {
  std::string key;
  shared_bytes state; ///< Empty: a tombstone.
  revision modified{};
  // Only exports have the remaining members.
  /// The creation of the state's key. An older row has been evicted, so a backup may need that row.
  revision created{};
  std::string type{}; ///< The name and version of the state's type, such as `account/1`.
  std::string json{}; ///< Empty if the state has no JSON.
};

/// The database's record of the cluster that may read and write a set's rows.
struct set_binding {
  fingerprint cluster{};
  std::uint64_t generation = 0; ///< See `attachment`, also for `id`.
  std::uint64_t id = 0;
  /// The cluster to whose backup the rows were last rolled back, and that backup's revision.
  fingerprint former_cluster{};
  revision former_revision{};
  // The database maintains the remaining members.
  revision pruned_revision{}; ///< A rollback to an earlier revision would lack rows.
  std::uint64_t idle_ms = 0;  ///< The time since the last export or binding.
};

/// Reads rows, and in the same snapshot the database's sequence numbers for `marks`. The reply has
/// no marks unless the set is bound to `cluster`.
struct load_request {
  fingerprint cluster{};
  export_marks marks{};
  std::vector<std::string> keys{};
  /// If set, reads a page of all rows instead of `keys`. The first page has an empty cursor.
  std::optional<std::string> cursor{};
};

/// Writes rows in one durable transaction. A partition is accepted if the set is bound to `cluster`
/// and `id`, and the database has reached the partition's `required` marks. Then each row replaces
/// an older row, the session's mark rises to `sequence`, and expired superseded rows are deleted.
struct export_request {
  fingerprint cluster{};
  std::uint64_t id = 0;
  std::uint64_t session = 0;
  std::uint64_t sequence = 0;
  std::set<std::uint32_t> partitions{};
  export_marks required{};
  std::vector<state_row> rows{};
  std::uint64_t retention_ms = 0;
  /// The input of `add_json`: recorded layouts, by `state_row::type`.
  std::map<std::string, std::string> layouts{};
};

/// Reads the set's binding, and the database's sequence numbers for `marks`.
struct binding_query {
  export_marks marks{};
};

/// Replaces the binding if its cluster is `expected`. With a zero `expected`, creates the tables,
/// and the binding if the set has neither a binding nor rows. Replies like a `binding_query`.
struct bind_request {
  fingerprint expected{};
  set_binding binding{};
  std::optional<revision> rollback{}; ///< Gives each evicted entity its row as of this revision.
  export_marks assumed{};             ///< The database counts as having reached these marks.
};

using database_request = std::variant<load_request, export_request, binding_query, bind_request>;

struct database_reply {
  std::vector<state_row> rows{};
  export_marks marks{};
  std::string cursor{}; ///< Of the next page; empty after the last page.
  std::set<std::uint32_t> accepted{};
  bool has_expired_rows = false; ///< The export has deleted only some of the expired rows.
  std::optional<set_binding> binding{};
};

} // namespace quorate::durable

namespace quorate {

/// Thread safety: `execute` may be called from any thread, concurrently.
class entity_database {
public:
  entity_database() = default;
  entity_database(const entity_database&) = delete;
  entity_database& operator=(const entity_database&) = delete;
  virtual ~entity_database() = default;

  /// Blocks for a bounded time. All requests are idempotent, and a failed request may still take
  /// effect. Errors: `invalid_argument` if the database refuses the content of a row; otherwise
  /// `database_unavailable`.
  virtual result<durable::database_reply> execute(const std::string& set,
                                                  const durable::database_request& request) = 0;
};

} // namespace quorate
