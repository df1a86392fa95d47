#include "runtime/durable/database/folder_page.hpp"

#include "runtime/durable/edits.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable {

folder_lister store_lister(client_side::page_reader read, set_keys keys) {
  return [read = std::move(read),
          keys = std::move(keys)](const folder_query& listed) -> result<folder_page> {
    auto query = txns::key_value_query(range_of(keys, listed.kind, listed.entity));
    query.keys.from = std::max(query.keys.from, listed.cursor);
    query.limit = listed.limit;
    auto found = read({std::move(query)});
    if (!found)
      return found.error();
    auto& records = found->range.records;
    auto next = found->range.has_more && !records.empty() ? records.back().key + '\0' : "";
    return folder_page{std::move(records), std::move(next)};
  };
}

} // namespace quorate::durable
