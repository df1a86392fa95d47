// Indexes, which list the entities of a set by a key that is computed from their states.
//
//   constexpr quorate::entity_index<std::pair<std::string, quorate::timestamp>> by_customer{
//     orders, "by_customer"};
//
//   behavior.index(by_customer, [](const order& x) { return std::pair{x.customer, x.placed}; });
//   auto page = service.list(by_customer.where("ada"));
//
// docs/indexes.md has the guarantees and the limits.
#pragma once

#include <quorate/durable/names.hpp>
#include <quorate/durable/row_key.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace quorate {

/// Selects a page of an index.
struct page_options {
  std::string cursor{};    ///< The preceding page's `next`; empty for the first page.
  std::size_t limit = 100; ///< From 1 to 1,000.
  bool is_descending = false;
  std::chrono::milliseconds timeout{}; ///< Zero: the client's request timeout.
  /// Doesn't wait for the updates that are on their way to the index.
  bool allows_stale = false;
};

/// Entities in the order of their index keys, and then of their own keys.
template <class Key>
struct index_page {
  std::vector<std::string> entities{};
  std::vector<Key> keys{}; ///< The index key of each entity.
  std::string next{};      ///< The cursor of the next page; empty for the last page.
};

namespace detail {

/// A range of encoded keys. An empty `to` is the index's end.
struct index_bounds {
  std::string_view set{};
  std::string_view index{};
  std::string key_layout{};
  std::string from{};
  std::string to{};
};

struct index_entries {
  std::vector<std::pair<std::string, std::string>> entries{}; ///< Encoded keys, and entities.
  std::string next{};
};

template <class Key>
result<index_page<Key>> read_index_page(result<index_entries> found) {
  if (!found)
    return found.error();
  index_page<Key> out{{}, {}, std::move(found->next)};
  for (auto& [encoded, entity] : found->entries) {
    std::string_view rest = encoded;
    Key key{};
    if (!read_row_key(rest, key))
      return make_error(errc::malformed, "The index has a key that doesn't fit this key type.");
    out.keys.push_back(std::move(key));
    out.entities.push_back(std::move(entity));
  }
  return out;
}

} // namespace detail

/// The part of an index that `list` returns.
template <class Key>
struct index_range {
  detail::index_bounds bounds{};
};

/// The name of a set's index. `Key` is like the key of a `table`. Several entities may have one
/// key.
template <class Key>
struct entity_index {
  template <class State, class... Messages>
  constexpr entity_index(const entity_set<State, Messages...>& indexed,
                         std::string_view index_name) noexcept
    : set(indexed.name),
      name(index_name) {
    // nop
  }

  index_range<Key> all() const {
    return range_of({}, {});
  }
  /// Selects one key or, if `Key` is a pair or tuple, the keys that start with these parts.
  template <class... Parts>
  index_range<Key> where(const Parts&... parts) const {
    auto from = encode_parts(std::index_sequence_for<Parts...>{}, parts...);
    auto to = from + '\xFF'; // Only the zero byte within a longer string precedes this byte.
    return range_of(std::move(from), std::move(to));
  }
  /// Selects the keys from `from` on that are lower than `to`.
  index_range<Key> between(const Key& from, const Key& to) const {
    return range_of(encode(from), encode(to));
  }

  std::string_view set;
  std::string_view name;

private:
  template <class Part>
  static std::string encode(const Part& part) {
    std::string out;
    detail::write_row_key(part, out);
    return out;
  }

  template <std::size_t... Positions, class... Parts>
  static std::string encode_parts(std::index_sequence<Positions...>, const Parts&... parts) {
    using all_parts = std::conditional_t<fields::is_tuple<Key>::value, Key, std::tuple<Key>>;
    static_assert(sizeof...(Parts) >= 1 && sizeof...(Parts) <= std::tuple_size_v<all_parts>,
                  "quorate: `where` takes the first parts of the index's key, one by one.");
    return (encode<std::tuple_element_t<Positions, all_parts>>(parts) + ...);
  }

  index_range<Key> range_of(std::string from, std::string to) const {
    return {{set, name, detail::row_key_layout<Key>(), std::move(from), std::move(to)}};
  }
};

} // namespace quorate
