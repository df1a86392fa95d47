// Builds, filters and orders the records of range replies.
#pragma once

#include "quorate/result.hpp"
#include "messages/txn.hpp"
#include "runtime/kv/history.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <variant>

namespace quorate::kv {

inline record record_of(const std::string& key, const key_version& x, bool with_value = true) {
  return {key,
          with_value ? x.value.bytes() : shared_bytes{},
          x.create_revision,
          x.mod_revision,
          x.version,
          x.lease};
}

/// Estimates a record's size in a reply.
inline std::size_t record_bytes(std::size_t key, std::size_t value) {
  constexpr std::size_t numbers = 32;
  return key + value + numbers;
}
inline std::size_t size_of(const record& x) {
  return record_bytes(x.key.size(), x.value.size());
}

inline bool has_revision_filters(const range_query& query) {
  return query.min_create_revision || query.max_create_revision || query.min_mod_revision
         || query.max_mod_revision;
}

/// Returns true if `item` satisfies the query's bounds on the create and modification revisions.
template <class Content>
bool passes_revision_filters(const range_query& query, const Content& item) {
  const auto within = [](revision at, revision min, revision max) {
    return at >= min && (!max || at <= max);
  };
  return within(item.create_revision, query.min_create_revision, query.max_create_revision)
         && within(item.mod_revision, query.min_mod_revision, query.max_mod_revision);
}

/// Returns the number by which `order` sorts, unless it sorts by key or by value.
template <class Content>
std::uint64_t sort_number_of(sort_target order, const Content& x) {
  return order == sort_target::version
           ? x.version
           : (order == sort_target::created ? x.create_revision : x.mod_revision).value;
}

/// Returns true if `a` sorts before `b`. Doesn't support ordering by key.
template <class Content>
bool sorts_before(sort_target order, const Content& a, const Content& b) {
  return order == sort_target::value ? a.value.view() < b.value.view()
                                     : sort_number_of(order, a) < sort_number_of(order, b);
}

/// Removes all records, and keeps the branches taken and the counts.
inline void strip_records(txn_result& results) {
  for (auto& block : results.blocks)
    for (auto& step : block.steps) {
      if (auto* put = std::get_if<put_done>(&step))
        put->previous.reset();
      else if (auto* erased = std::get_if<erase_done>(&step))
        erased->previous.clear();
      else if (auto* found = std::get_if<range_result>(&step))
        found->records.clear();
    }
}

inline error txn_reply_too_large_error() {
  return make_error(errc::response_too_large,
                    "The transaction's response would exceed 8 MiB, so the transaction had no "
                    "effect. Set a limit on its ranges, or read them separately.");
}

inline error sorted_range_too_large_error() {
  return make_error(errc::response_too_large,
                    "a range that isn't sorted by key must fit into one response: set a limit.");
}

} // namespace quorate::kv
