#include "runtime/durable/sql/journal.hpp"

#include "messages/enum_bounds.hpp"
#include "messages/inspect.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/base/text/hex.hpp"
#include "runtime/durable/edits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <charconv>
#include <set>
#include <utility>

template <>
struct quorate::base::enum_bounds<quorate::durable::sql::item_kind>
  : contiguous_enum_range<durable::sql::item_kind, durable::sql::item_kind::state,
                          durable::sql::item_kind::reply> {};

namespace quorate::durable::sql {

template <class Inspector>
inspected<Inspector, row_range> inspect(Inspector& f, row_range& x) {
  return f.object(x).fields(f.field("entity", x.entity), f.field("names", x.names));
}

template <class Inspector>
inspected<Inspector, item_value> inspect(Inspector& f, item_value& x) {
  return f.object(x).fields(f.field("kind", x.key.kind), f.field("entity", x.key.entity),
                            f.field("name", x.key.name), f.field("value", x.value),
                            f.field("retention_ms", x.retention_ms));
}

template <class Inspector>
inspected<Inspector, item_changes> inspect(Inspector& f, item_changes& x) {
  return f.object(x).fields(f.field("erased", x.erased), f.field("writes", x.writes));
}

namespace {

constexpr std::size_t shard_digits = 4;
constexpr std::size_t number_digits = 16;
constexpr std::size_t part_bytes_max = std::size_t{1} << 20;

/// The first byte of a part. A later format needs other bytes.
constexpr char last_part_mark = 'J';
constexpr char inner_part_mark = 'j';

position position_after(const position& start, std::string_view part) {
  base::hasher hash;
  hash.add(start.checksum);
  hash.add(part);
  return {start.offset + part_overhead_bytes + part.size(), hash.value()};
}

/// Removes a number from the start of `text`.
bool take_hex(std::string_view& text, std::size_t digits, std::uint64_t& out) {
  const auto* const end = text.data() + std::min(digits, text.size());
  if (text.size() < digits || std::from_chars(text.data(), end, out, 16).ptr != end)
    return false;
  text.remove_prefix(digits);
  return true;
}

} // namespace

// -- keys -----------------------------------------------------------------------------------------

std::string journal_keys::key(std::uint32_t shard, const position& end) const {
  return prefix_ + base::fixed_hex(shard, shard_digits) + base::fixed_hex(end.offset, number_digits)
         + base::fixed_hex(end.checksum, number_digits);
}

kv::key_range journal_keys::all(std::uint32_t shard) const {
  return kv::prefix_range(prefix_ + base::fixed_hex(shard, shard_digits));
}

kv::key_range journal_keys::before(std::uint32_t shard, std::uint64_t offset) const {
  return {all(shard).from, key(shard, {offset})};
}

kv::key_range journal_keys::from(std::uint32_t shard, std::uint64_t offset) const {
  return {key(shard, {offset}), all(shard).to};
}

kv::range_query journal_keys::last_key(std::uint32_t shard) const {
  auto out = txns::first_key_query(all(shard));
  out.descending = true;
  return out;
}

kv::txn_step journal_keys::record_pruning(std::uint32_t shard, std::uint64_t wall_ms) const {
  return txns::put(pruning_prefix_ + std::to_string(shard), std::to_string(wall_ms));
}

std::optional<in_shard<position>> journal_keys::parse(std::string_view store_key) const {
  if (!store_key.starts_with(prefix_))
    return std::nullopt;
  store_key.remove_prefix(prefix_.size());
  std::uint64_t shard = 0;
  position end;
  if (!take_hex(store_key, shard_digits, shard) || !take_hex(store_key, number_digits, end.offset)
      || !take_hex(store_key, number_digits, end.checksum) || !store_key.empty())
    return std::nullopt;
  return in_shard<position>{static_cast<std::uint32_t>(shard), end};
}

// -- records --------------------------------------------------------------------------------------

position append_record(const journal_keys& keys, std::uint32_t shard, position end,
                       const item_changes& changes, std::vector<kv::txn_step>& steps) {
  const auto encoded = base::encode(changes);
  for (std::string_view rest = encoded; !rest.empty();) {
    const auto content = rest.substr(0, part_bytes_max);
    rest.remove_prefix(content.size());
    std::string part(1, rest.empty() ? last_part_mark : inner_part_mark);
    end = position_after(end, part.append(content));
    steps.push_back(txns::put(keys.key(shard, end), std::move(part)));
  }
  return end;
}

result<std::optional<item_changes>> journal_decoder::add(const position& end,
                                                         std::string_view value) {
  if (value.empty() || end != position_after(end_, value))
    return make_error(errc::key_absent);
  if (value.front() != last_part_mark && value.front() != inner_part_mark)
    return make_error(errc::malformed, "The record is in the format of a newer release.");
  end_ = end;
  partial_.append(value.substr(1));
  if (value.front() == inner_part_mark)
    return std::optional<item_changes>{};
  auto changes = base::decode<item_changes>(std::exchange(partial_, {}));
  if (!changes)
    return changes.error();
  return std::optional{std::move(*changes)};
}

kv::txn journaled(kv::txn edit, const set_keys& keys, std::uint32_t shard_count,
                  const std::map<std::uint32_t, position>& ends) {
  if (edit.blocks.empty())
    return edit;
  auto& root = edit.blocks.front();
  const journal_keys journal{keys};
  std::set<std::uint32_t> shards;
  std::erase_if(root.conditions, [&](const kv::comparison& condition) {
    const auto item = item_of(keys, condition.keys.from);
    if (item)
      shards.insert(shard_of(item->entity, shard_count));
    return item.has_value();
  });
  const auto items = take_items(keys, shard_count, root.then);
  if (!items.empty()) // A full store must not prevent a removal.
    root.then.push_back(txns::erase(keys.reserve_claim({})));
  for (const auto& [shard, changes] : items) {
    shards.insert(shard);
    append_record(journal, shard, ends.at(shard), changes, root.then);
  }
  // A journal always keeps its last key.
  for (const auto shard : shards)
    root.conditions.push_back(has_no_new_key(journal.from(shard, ends.at(shard).offset + 1), {}));
  return edit;
}

} // namespace quorate::durable::sql
