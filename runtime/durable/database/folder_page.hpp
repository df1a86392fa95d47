// A listing of a set's folder. The items of a set in SQL appear as records of the store.
#pragma once

#include "messages/inspect.hpp"
#include "messages/txn.hpp"
#include "runtime/client/blocking_range.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/durable/sql/item_database.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace quorate::durable {

struct folder_query {
  folder kind = folder::state;
  std::string entity{};
  bool is_prefix = true;
  std::string cursor{}; ///< Empty for the first page.
  std::uint64_t limit = 1'000;
};

struct folder_page {
  std::vector<kv::record> records{}; ///< They have only keys and values, and aren't sorted.
  std::string next{};                ///< The cursor of the next page; empty after the last page.
  /// The records reflect at least these positions.
  std::vector<sql::in_shard<sql::position>> ends{};
};

using folder_lister = std::function<result<folder_page>(const folder_query&)>;

/// Returns the lister of a set whose folders are in the store. It lists one entity, or all.
folder_lister store_lister(client_side::page_reader read, set_keys keys);

/// Visits at least one page, which may be empty. Stops at the first error of `list` or `visit`.
inline result<void> for_each_page(const folder_lister& list, folder_query query,
                                  const std::function<result<void>(const folder_page&)>& visit) {
  do {
    const auto page = list(query);
    if (auto visited = page ? visit(*page) : page.error(); !visited)
      return visited;
    query.cursor = page->next;
  } while (!query.cursor.empty());
  return {};
}

template <class Inspector>
inspected<Inspector, folder_query> inspect(Inspector& f, folder_query& x) {
  return f.object(x).fields(f.field("kind", x.kind), f.field("entity", x.entity),
                            f.field("is_prefix", x.is_prefix), f.field("cursor", x.cursor),
                            f.field("limit", x.limit));
}

template <class Inspector>
inspected<Inspector, folder_page> inspect(Inspector& f, folder_page& x) {
  return f.object(x).fields(f.field("records", x.records), f.field("next", x.next),
                            f.field("ends", x.ends));
}

namespace sql {

template <class Inspector>
inspected<Inspector, in_shard<position>> inspect(Inspector& f, in_shard<position>& x) {
  return f.object(x).fields(f.field("shard", x.shard), f.field("offset", x.content.offset),
                            f.field("checksum", x.content.checksum));
}

} // namespace sql

} // namespace quorate::durable

template <>
struct quorate::base::enum_bounds<quorate::durable::folder>
  : contiguous_enum_range<durable::folder, durable::folder::state, durable::folder::rows> {};
