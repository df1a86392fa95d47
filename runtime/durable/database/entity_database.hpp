// The interface to the database that holds a copy of each state of a set, and the only copy of each
// evicted state (ADR 47). An implementation stores and compares, and decides nothing.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "runtime/base/shard_of.hpp"
#include "runtime/durable/sql/item_database.hpp"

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

/// The number of some rows, and the sum of their checksums. Both wrap around. The database computes
/// a row's checksum from its key, revision and state.
struct row_digest {
  std::uint64_t count = 0;
  std::uint32_t checksum = 0;

  friend row_digest operator+(row_digest a, row_digest b) noexcept {
    return {a.count + b.count, a.checksum + b.checksum};
  }
  friend row_digest operator-(row_digest a, row_digest b) noexcept {
    return {a.count - b.count, a.checksum - b.checksum};
  }
  friend bool operator==(row_digest a, row_digest b) noexcept {
    return a.count == b.count && a.checksum == b.checksum;
  }
};

/// A partition, and the random id of an exporter's session.
using mark_id = std::pair<std::uint32_t, std::uint64_t>;

/// A database that has reached a mark has that export, all earlier exports of that session and
/// partition, and all exports that those exports have required.
struct export_mark {
  std::uint64_t sequence = 0;
  /// The proof is a *witness*: a row in the states' own table. Release 0.5.0 writes no witnesses.
  bool has_witness = true;
  // The database ignores the remaining members.
  row_digest evicted{}; ///< A partition's marks add up to all states that were ever evicted from
                        ///< it.
  revision modified{};  ///< The revision of the mark's key.
};
using export_marks = std::map<mark_id, export_mark>;
using reached_sequences = std::map<mark_id, std::uint64_t>;

/// Names one history of a set. A rollback or an adoption gives the rows to another timeline.
struct timeline {
  fingerprint cluster{};
  std::uint64_t generation = 0; ///< See `attachment`.

  friend bool operator==(const timeline& a, const timeline& b) noexcept {
    return a.cluster == b.cluster && a.generation == b.generation;
  }
  friend bool operator!=(const timeline& a, const timeline& b) noexcept {
    return !(a == b);
  }
};

struct state_row {
  std::string key;
  shared_bytes state; ///< See row_value.hpp. Empty: a tombstone.
  revision modified{};
  // Only exports have the remaining members.
  /// The creation of the state's key. An older row has been evicted, so a backup may need that row.
  revision created{};
  std::string type{}; ///< The name and version of the state's type, such as `account/1`.
  std::string json{}; ///< Empty if the state has no JSON.
};

/// The database's record of the timeline that may read and write a set's rows.
struct set_binding {
  timeline owner{};
  std::uint64_t id = 0; ///< See `attachment`.
  /// The cluster to whose backup the rows were last rolled back, and that backup's revision.
  fingerprint former_cluster{};
  revision former_revision{};
  // The database maintains the remaining members.
  revision pruned_revision{}; ///< A rollback to an earlier revision would lack rows.
  revision newest_revision{}; ///< The highest revision of an exported row or a baseline.
  std::uint64_t idle_ms = 0;  ///< The time since the last export or binding.
};

/// Reads rows, and in the same snapshot the database's sequence numbers for `marks`. The reply has
/// no marks unless the rows belong to `owner`.
struct load_request {
  timeline owner{};
  export_marks marks{};
  std::vector<std::string> keys{};
  /// If set, reads a page of all rows instead of `keys`. The first page has an empty cursor.
  std::optional<std::string> cursor{};
};

/// Writes rows in one durable transaction. A partition is accepted if the set is bound to `owner`
/// and `id`, the database has reached the partition's `required` marks, and it has pruned nothing
/// after `read_at`. A partition without such marks must have no witness of another timeline.
/// Then each row replaces a row that isn't newer.
struct export_request {
  timeline owner{};
  std::uint64_t id = 0;
  std::uint64_t session = 0;
  std::uint64_t sequence = 0;
  revision read_at{}; ///< The store had `rows` at this revision.
  std::set<std::uint32_t> partitions{};
  /// The partitions in which the session's mark rises to `sequence`. The reply has these marks.
  std::set<std::uint32_t> marked{};
  export_marks required{};
  std::vector<state_row> rows{};
  std::vector<std::string> keys_to_verify{};
  /// If set, the export also deletes the superseded rows and the tombstones that are older.
  std::optional<std::uint64_t> retention_ms{};
  /// The input of `add_json`: recorded layouts, by `state_row::type`.
  std::map<std::string, std::string> layouts{};
};

/// Reads the set's binding, and whether the set has rows.
struct binding_query {};

/// The revisions of a state's key in the store.
struct resident_revisions {
  revision created{};
  revision modified{};
};

/// Reads all rows, and sums up the states that had been evicted at the revision `as_of`. Also reads
/// the binding, and the sequence numbers for `marks`, whichever timeline has written them.
struct audit_request {
  export_marks marks{};
  revision as_of{};
  std::map<std::string, resident_revisions> residents{};
  timeline next_owner{}; ///< See `database_reply::foreign_witnesses`.
};

/// The revision of all rows after an adoption. Every state in a store has a higher revision.
inline constexpr revision adopted_revision{1};

enum class row_change : std::uint8_t {
  none,
  roll_back, ///< Gives each evicted entity its row as of `bind_request::as_of`.
  adopt,     ///< Gives each row the `adopted_revision`, and deletes the superseded rows.
};

/// Replaces the binding if its owner is `expected`. With a zero `expected`, creates the tables, and
/// the binding if the set has none; only an adoption binds existing rows. Otherwise changes
/// nothing. Replies like a `binding_query`.
struct bind_request {
  timeline expected{};
  set_binding binding{};
  row_change change = row_change::none;
  revision as_of{};
  export_marks assumed{}; ///< The database counts as having reached these marks.
  std::map<std::uint32_t, row_digest> baselines{}; ///< By partition; valid from `as_of` on.
  /// The binding takes over the witnesses of other timelines. If this is set, they must be those
  /// that the audit has found, or nothing changes: the table may have been replaced meanwhile.
  std::optional<std::uint64_t> audited_witnesses{};
};

/// Lists a page of the rows with a reminder that is due by `until_ms`, the earliest first.
struct reminder_query {
  std::set<std::uint32_t> partitions{};
  std::uint64_t until_ms = 0;
  std::uint64_t limit = 0;
  std::string cursor{}; ///< Empty for the first page.
};

/// Creates the index for a `reminder_query`, unless the role may not. New tables have that index.
struct index_request {};

using database_request = std::variant<load_request, export_request, binding_query, audit_request,
                                      bind_request, reminder_query, index_request>;

struct listed_reminder {
  std::uint64_t due_ms = 0; ///< The earliest due time of the entity's reminders.
  std::string key;
};

struct row_version {
  revision modified{};
  std::uint32_t checksum = 0; ///< Zero for a tombstone.
};

/// An index, a constraint or a trigger of the database's user has refused a row.
struct row_refusal {
  bool is_stored = false; ///< The database has accepted the row without its JSON.
  std::string message{};
};

struct partition_audit {
  row_digest evicted{}; ///< Includes the superseded rows, also those that have been pruned.
  /// The accepted difference between the store's digest and `evicted`.
  row_digest baseline{};
  /// Empty if release 0.5.0, which keeps no digests, has used the partition since the baseline.
  std::optional<revision> audited_from{};
  revision pruned_revision{};
};

struct database_reply {
  std::vector<state_row> rows{};
  reached_sequences marks{};
  std::string cursor{}; ///< The cursor of the next page; empty after the last page.

  std::vector<listed_reminder> reminders{};
  bool has_reminder_index = false;

  std::set<std::uint32_t> accepted{};
  /// By key: the exported rows as they were sent, and the `keys_to_verify` as they are stored. An
  /// audit has the revisions of the rows up to `as_of` that are newer than their states in the
  /// store.
  std::map<std::string, row_version> versions{};
  /// By key. The empty key stands for a witness, or for the deletion of expired rows.
  std::map<std::string, row_refusal> refusals{};
  std::uint64_t wall_ms = 0;     ///< The database's Unix time, if it has verified keys.
  bool has_expired_rows = false; ///< The export has deleted only some of the expired rows.

  std::optional<set_binding> binding{};
  bool has_rows = false;
  bool is_copy = false; ///< The database's owner has declared it a copy for tests.

  std::map<std::uint32_t, partition_audit> audits{};
  std::uint64_t states = 0; ///< The audit's count of the rows in the view.
  std::uint64_t states_without_json = 0;
  std::uint64_t states_with_header = 0; ///< See `row_header`.
  std::uint64_t states_with_rows = 0;   ///< Likewise.
  /// A checksum of the witnesses that don't belong to the audit's `next_owner`, or to the owner in
  /// a `bind_request`. Zero if there are none.
  std::uint64_t foreign_witnesses = 0;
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
  /// effect. Errors: `database_unavailable`.
  virtual result<durable::database_reply> execute(const std::string& set,
                                                  const durable::database_request& request) = 0;
  /// Likewise for a set in SQL.
  virtual result<durable::sql::item_reply> execute(const std::string& set,
                                                   const durable::sql::item_request& request) = 0;
};

} // namespace quorate
