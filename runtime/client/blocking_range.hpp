// Reads a key range page by page, through a blocking function.
//
// Thread safety: functions without shared state.
#pragma once

#include "quorate/result.hpp"
#include "messages/store.hpp"

#include <functional>
#include <utility>

namespace quorate::client_side {

using page_reader = std::function<result<kv::range_reply>(const kv::range_request&)>;
using page_visitor = std::function<result<void>(const kv::range_reply&)>;

/// Visits at least one page, which may be empty. The query's `limit` applies to each page. Stops at
/// the first error of `read` or `visit`.
inline result<void> for_each_page(const page_reader& read, kv::range_query query,
                                  const page_visitor& visit) {
  for (kv::range_request next{std::move(query)};;) {
    const auto page = read(next);
    if (!page)
      return page.error();
    const auto& records = page->range.records;
    if (auto visited = visit(*page); !visited || !page->range.has_more || records.empty())
      return visited;
    next.query.keys.from = records.back().key + '\0';
  }
}

} // namespace quorate::client_side
