// Converts between the items of a set in SQL and the store keys by which the engine knows them.
//
// Thread safety: values, and functions without shared state.
#pragma once

#include "runtime/durable/keys.hpp"
#include "runtime/durable/sql/item_database.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::durable::sql {

bool is_item(const set_keys& keys, std::string_view store_key);
/// Returns nothing for a key that stays in the store.
std::optional<item_key> item_of(const set_keys& keys, std::string_view store_key);
std::string store_key_of(const set_keys& keys, const item_key& item);

struct item_value {
  item_key key{};
  shared_bytes value{}; ///< Empty: the item is deleted.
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

std::uint32_t shard_of(std::string_view entity, std::uint32_t shard_count) noexcept;

} // namespace quorate::durable::sql
