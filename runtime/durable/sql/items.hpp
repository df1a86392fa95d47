// Converts between the items of a set in SQL and the store keys by which the engine knows them.
//
// Thread safety: values, and functions without shared state.
#pragma once

#include "runtime/durable/keys.hpp"
#include "runtime/durable/sql/item_database.hpp"

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::durable::sql {

/// The folders of the items, in the order of `item_kind`.
inline constexpr std::array item_folders{folder::state, folder::reminders, folder::rows,
                                         folder::reply};

bool is_item(const set_keys& keys, std::string_view store_key);
/// Returns nothing for a key that stays in the store, or that no entity has.
std::optional<item_key> item_of(const set_keys& keys, std::string_view store_key);
std::string store_key_of(const set_keys& keys, const item_key& item);

struct item_value {
  item_key key{};
  shared_bytes value{};           ///< Empty: the item is deleted.
  std::uint64_t retention_ms = 0; ///< That of a reply. Zero: the default.
};

/// The changes of one shard in one transaction. No write is among the erased rows.
struct item_changes {
  std::vector<row_range> erased{};
  std::vector<item_value> writes{};
};

/// Removes the steps that change items, and returns their changes by shard. A step may delete a
/// single item, or rows of one entity.
std::map<std::uint32_t, item_changes> take_items(const set_keys& keys, std::uint32_t shard_count,
                                                 std::vector<kv::txn_step>& steps);

/// Returns whether the keys of a folder are items.
bool has_items(folder kind) noexcept;
/// Requires `has_items`.
item_kind kind_of(folder kind) noexcept;

/// Returns whether `key` is a row of the range.
bool in_range(const row_range& rows, const item_key& key);

/// Erases the rows of a range from a map whose keys are `item_key`s.
template <class Map>
void erase_rows(Map& items, const row_range& rows) {
  for (auto next = items.lower_bound({item_kind::row, rows.entity, rows.names.from});
       next != items.end() && in_range(rows, next->first);)
    next = items.erase(next);
}

} // namespace quorate::durable::sql
