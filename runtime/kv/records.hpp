// Builds, filters and orders the records of range replies.
#pragma once

#include "quorate/result.hpp"
#include "messages/txn.hpp"
#include "runtime/kv/history.hpp"

#include <cstddef>
#include <string>

namespace quorate::kv {

inline record record_of(const std::string& key, const key_version& x, bool with_value = true) {
  return {key,    with_value ? x.value.bytes() : shared_bytes{}, x.created, x.modified, x.version,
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

/// `Content` is any type with a key's revisions and version.
template <class Content>
bool passes_revision_filters(const range_query& query, const Content& item) {
  const auto within = [](revision at, revision min, revision max) {
    return at >= min && (!max || at <= max);
  };
  return within(item.created, query.created_min, query.created_max)
         && within(item.modified, query.modified_min, query.modified_max);
}

/// Returns true if `a` sorts before `b`. Doesn't support ordering by key.
template <class Content>
bool sorts_before(ordering order, const Content& a, const Content& b) {
  const auto number_of = [order](const Content& x) {
    return order == ordering::version ? x.version
                                      : (order == ordering::created ? x.created : x.modified).value;
  };
  return order == ordering::value ? a.value.view() < b.value.view() : number_of(a) < number_of(b);
}

inline error sorted_range_too_large_error() {
  return make_error(errc::answer_too_long,
                    "a range that isn't sorted by key must fit into one response: set a limit.");
}

} // namespace quorate::kv
