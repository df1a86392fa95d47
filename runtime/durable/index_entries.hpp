// An index is a set of its own, whose entities are *partitions* with one entry for each indexed
// entity (ADR 66). An entity's key selects its partition. So an update needs no earlier state, may
// be repeated, and replaces the entry atomically.
//
// An *index key* is encoded like a row's key. An empty index key means that there is no entry.
//
// Thread safety: values, and functions without shared state.
#pragma once

#include "quorate/durable/index.hpp"
#include "quorate/durable/table.hpp"
#include "runtime/durable/records.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::durable {

inline constexpr std::uint32_t index_partition_count = 8;
inline constexpr std::size_t index_page_entries_max = 1'000;

/// An index key, and the key of its entity.
using index_entry = std::pair<std::string, std::string>;

/// A message from the indexed entity, and the row that records its index key.
struct index_update {
  std::string key{};
  QUORATE_SCHEMA("_quorate/index_update", 1, key)
};

/// Lists a partition's entries from `from`, and below `to` unless its index key is empty.
struct index_scan {
  using reply = std::vector<index_entry>;
  index_entry from{};
  index_entry to{};
  std::uint32_t limit = 0;
  bool is_descending = false;
  QUORATE_SCHEMA("_quorate/index_scan", 1, from, to, limit, is_descending)
};

/// Makes an entity send its current index keys. Every host handles this request.
struct index_refresh {
  using reply = std::string; ///< Empty if the entity has no state.
  QUORATE_SCHEMA("_quorate/index_refresh", 1)
};

/// Erases an entity for an operator, and runs the set's hooks. Every host handles this request.
struct erasure_request {
  QUORATE_SCHEMA("_quorate/erase", 1)
};

/// The progress of an index. A host without that index deletes the record when it joins, and so
/// does an operator who deletes data of the index.
struct index_status {
  std::string key_layout{};
  std::uint64_t epoch = 0; ///< The `attachment::epoch` of the indexed set.
  bool is_complete = false;

  bool operator==(const index_status&) const = default;
};

template <class Inspector>
inspected<Inspector, index_status> inspect(Inspector& f, index_status& x) {
  return f.object(x).fields(f.field("key_layout", x.key_layout), f.field("epoch", x.epoch),
                            f.field("is_complete", x.is_complete));
}

std::string index_set_name(std::string_view set, std::string_view index);
std::string index_partition_of(std::string_view entity);
/// Errors: `value_too_large`.
result<void> check_index_entry(const index_entry& entry);

/// Returns whether a change of an entity's state has to send an `index_update`.
bool needs_index_update(const std::string& old_key, const std::string& new_key);
/// Returns whether an update has to delete the entry that the entity's `previous` update has added.
bool replaces_entry(const std::optional<index_update>& previous);

/// Applies an update to the tables of a partition, which have the interface of a `table_writer`.
/// `keys` has an `index_update` for each entity.
template <class Entries, class Keys>
void update_index(Entries&& entries, Keys&& keys, const std::string& entity,
                  const index_update& update) {
  const auto previous = keys.get(entity);
  if (previous && previous->key == update.key)
    return;
  if (replaces_entry(previous))
    entries.erase({previous->key, entity});
  if (update.key.empty()) {
    keys.erase(entity);
    return;
  }
  keys.put(entity, update);
  entries.put({update.key, entity}, {});
}

/// Returns the request for each partition. A cursor never widens the range. Errors:
/// `invalid_argument`.
result<index_scan> plan_index_scan(const detail::index_bounds& range, const page_options& options);
/// Returns the page within the entries that all partitions have returned for `scan`.
detail::index_entries merge_index_entries(std::vector<index_entry> found, const index_scan& scan);

} // namespace quorate::durable
