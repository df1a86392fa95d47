// The data of a set to which a release from 0.5.0 to 0.7.0 has attached a database, and the
// decisions about its conversion. docs/internals/storage_format.md describes the keys and tables.
//
// Those releases have copied each state to a table, and have *evicted* idle states from the store.
// A *mark* in the store names the export on which an eviction relies, and adds up the evicted
// states.
//
// Thread safety: values, and functions without shared state.
#pragma once

#include "runtime/durable/keys.hpp"
#include "runtime/durable/records.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::durable::former {

/// The value of an erased entity's state key, until its eviction.
inline constexpr std::string_view tombstone{"\0\0erased", 8};

/// The number of some rows, and the sum of their checksums. Both wrap around.
struct row_digest {
  std::uint64_t count = 0;
  std::uint32_t checksum = 0;

  friend row_digest operator+(row_digest a, row_digest b) noexcept {
    return {a.count + b.count, a.checksum + b.checksum};
  }
  bool operator==(const row_digest&) const = default;
};

/// A partition, which is a shard of a set in SQL, and the random id of an exporter's session.
using mark_id = std::pair<std::uint32_t, std::uint64_t>;

struct export_mark {
  std::uint64_t sequence = 0;
  bool has_witness = true; ///< Release 0.5.0 has recorded its exports in another table.
  row_digest evicted{};
  revision modified{};
};
using export_marks = std::map<mark_id, export_mark>;

// -- the tables -----------------------------------------------------------------------------------

/// Reads the binding, and whether the set has rows.
struct binding_query {};

/// Sums up the states that had been evicted at the revision `as_of`, and looks for the `marks`.
struct audit_request {
  export_marks marks{};
  revision as_of{};
  std::map<std::string, revision> residents{}; ///< The creation of each state key in the store.
};

/// Reads a page of the entities, with their rows as of a revision.
struct page_request {
  revision as_of{};
  std::string cursor{}; ///< Empty for the first page.
};
inline constexpr std::uint64_t page_rows_max = 500;

using request = std::variant<binding_query, audit_request, page_request>;

/// The record of the history that the rows belong to.
struct set_binding {
  fingerprint cluster{};
  std::uint64_t generation = 0;
  std::uint64_t id = 0; ///< See `attachment`.
  /// The cluster to whose backup the rows were last rolled back, and that backup's revision.
  fingerprint former_cluster{};
  revision former_revision{};
  revision newest_revision{}; ///< The highest revision of an exported row.
  std::uint64_t idle_ms = 0;  ///< The time since the last export.
};

struct partition_audit {
  /// Includes the superseded and pruned rows, and the difference that an operator has accepted.
  row_digest evicted{};
  /// Empty if release 0.5.0, which keeps no digests, has used the partition since the last audit.
  std::optional<revision> audited_from{};
  revision pruned_revision{}; ///< The rows as of an earlier revision are incomplete.
};

struct state_row {
  std::string key;
  shared_bytes value; ///< See row_value.hpp. Empty if the entity had no row, or a tombstone.
};

struct reply {
  std::optional<set_binding> binding{};
  bool has_rows = false;

  std::map<mark_id, std::uint64_t> sequences{}; ///< How far each session's exports are there.
  std::map<std::uint32_t, partition_audit> audits{};

  std::vector<state_row> rows{};
  std::string cursor{}; ///< Empty after the last page.
};

// -- the store ------------------------------------------------------------------------------------

/// Returns the set's keys that only those releases have used.
std::vector<kv::key_range> key_ranges(const set_keys& keys);

struct store_facts {
  attachment attached{};
  fingerprint cluster{}; ///< The store's own cluster.
  bool has_items = false;
  revision read_at{};
  revision control{};       ///< The revision of the control record.
  revision newest_commit{}; ///< That of the newest commit marker.
  revision horizon{};       ///< No host has exported a newer state. Release 0.5.0 has none.
  export_marks marks{};
};

/// Adds the horizon and the marks among `records`.
void read_keys(const set_keys& keys, const std::vector<kv::record>& records, store_facts& out);

// -- decisions ------------------------------------------------------------------------------------

struct conversion_plan {
  std::set<std::uint32_t> partitions{}; ///< The conversion copies the rows of these partitions.
  revision as_of{};
  bool is_rollback = false; ///< The store has been restored, so newer rows are left out.
  bool needs_audit = false;
  std::string loss{}; ///< Describes what the conversion would lose, if anything.
};

/// Takes the reply to a `binding_query`.
conversion_plan plan_conversion(const store_facts& store, const reply& found);

/// Takes the reply to an `audit_request`, and describes the evicted states that the tables lack.
std::string describe_audit(const store_facts& store, const conversion_plan& plan,
                           const reply& found);

} // namespace quorate::durable::former
