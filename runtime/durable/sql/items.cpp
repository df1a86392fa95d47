#include "runtime/durable/sql/items.hpp"

#include "runtime/base/debug_check.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable::sql {

namespace {

constexpr folder folder_of(item_kind kind) noexcept {
  return item_folders[static_cast<std::size_t>(kind) - 1];
}

std::optional<item_kind> kind_of_key(const set_keys& keys, std::string_view store_key) {
  for (const auto kind : item_kinds)
    if (keys.is_in(folder_of(kind), store_key))
      return kind;
  return std::nullopt;
}

void add_erasure(const set_keys& keys, const kv::key_range& range, item_key first,
                 item_changes& out) {
  if (kv::is_single_key(range))
    return out.writes.push_back({std::move(first)});
  QUORATE_CHECK(first.kind == item_kind::row, "key", range.from);
  const auto prefix = keys.rows(first.entity);
  out.erased.push_back(
    {std::move(first.entity),
     {std::move(first.name), range.to.starts_with(prefix) ? range.to.substr(prefix.size()) : ""}});
}

} // namespace

bool is_item(const set_keys& keys, std::string_view store_key) {
  return kind_of_key(keys, store_key).has_value();
}

std::optional<item_key> item_of(const set_keys& keys, std::string_view store_key) {
  const auto kind = kind_of_key(keys, store_key);
  if (!kind)
    return std::nullopt;
  auto entity = keys.entity_of(folder_of(*kind), store_key);
  if (!entity)
    return std::nullopt;
  item_key out{*kind, std::move(*entity)};
  if (kind == item_kind::row)
    out.name = store_key.substr(std::min(store_key.size(), keys.rows(out.entity).size()));
  else if (kind == item_kind::reply)
    out.name = kv::unescape_name(id_in(store_key)).value_or("");
  return out;
}

std::string store_key_of(const set_keys& keys, const item_key& item) {
  if (item.kind == item_kind::row)
    return keys.rows(item.entity) + item.name;
  return item.kind == item_kind::reply ? keys.key(folder::reply, item.entity, item.name)
                                       : keys.key(folder_of(item.kind), item.entity);
}

std::map<std::uint32_t, item_changes> take_items(const set_keys& keys, std::uint32_t shard_count,
                                                 std::vector<kv::txn_step>& steps) {
  std::map<std::uint32_t, item_changes> out;
  std::erase_if(steps, [&](const kv::txn_step& step) {
    const auto* put = std::get_if<kv::put_step>(&step);
    const auto* erasure = std::get_if<kv::erase_step>(&step);
    auto item = put != nullptr       ? item_of(keys, put->key)
                : erasure != nullptr ? item_of(keys, erasure->keys.from)
                                     : std::nullopt;
    if (!item)
      return false;
    auto& changes = out[shard_of(item->entity, shard_count)];
    if (put != nullptr)
      changes.writes.push_back({std::move(*item), put->value});
    else
      add_erasure(keys, erasure->keys, std::move(*item), changes);
    return true;
  });
  return out;
}

bool has_items(folder kind) noexcept {
  return std::ranges::contains(item_folders, kind);
}

item_kind kind_of(folder kind) noexcept {
  return static_cast<item_kind>(std::ranges::find(item_folders, kind) - item_folders.begin() + 1);
}

bool in_range(const row_range& rows, const item_key& key) {
  return key.kind == item_kind::row && key.entity == rows.entity
         && kv::in_range(rows.names, key.name);
}

} // namespace quorate::durable::sql
