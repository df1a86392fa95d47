#include "runtime/kv/old_releases.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/records.hpp"
#include "runtime/kv/txn_rules.hpp"

#include <algorithm>
#include <variant>

namespace quorate::kv {

namespace {

/// Upper bounds for the keys that a sorted range may see.
struct range_extent {
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
  std::uint64_t largest_record_bytes = 0;

  void add(const range_query& query, std::size_t key_bytes, std::size_t value_bytes) {
    const std::uint64_t size = record_bytes(key_bytes, query.keys_only ? 0 : value_bytes);
    ++keys;
    bytes += size;
    largest_record_bytes = std::max(largest_record_bytes, size);
  }
};

/// `visited_keys` accumulates over all ranges of the transaction.
bool may_exceed_sort_limits(const store& source, const txn& transaction, const range_query& query,
                            std::uint64_t& visited_keys) {
  range_extent extent;
  any_step_matches(transaction, [&](const txn_step& step) {
    if (const auto* put = std::get_if<put_step>(&step);
        put != nullptr && in_range(query.keys, put->key))
      extent.add(query, put->key.size(), put->value.size());
    return false;
  });
  for (auto [next, end] = source.live_entries_in(query.keys); next != end; ++next) {
    if (++visited_keys > limits::keys_per_change_max)
      return true;
    extent.add(query, next->first.size(), next->second.current.value.size());
  }
  const auto returned_max = query.limit != 0 ? std::min(query.limit, extent.keys) : extent.keys;
  return extent.keys > limits::keys_per_change_max
         || std::min(extent.bytes, returned_max * extent.largest_record_bytes)
              > limits::txn_reply_bytes_max;
}

} // namespace

bool may_abort_old_releases(const store& source, const shared_bytes& command) {
  const auto decoded = read_change_request({command});
  const auto* transaction = decoded ? std::get_if<txn>(&decoded->content) : nullptr;
  std::uint64_t visited_keys = 0;
  return transaction != nullptr && any_step_matches(*transaction, [&](const txn_step& step) {
           const auto* query = std::get_if<range_query>(&step);
           return query != nullptr && query->sort_by != sort_target::key && !query->count_only
                  && !query->at_revision
                  && may_exceed_sort_limits(source, *transaction, *query, visited_keys);
         });
}

} // namespace quorate::kv
