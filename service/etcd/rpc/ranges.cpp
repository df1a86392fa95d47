#include "service/etcd/rpc/ranges.hpp"

#include "service/etcd/rpc/texts.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <utility>

namespace quorate::etcd {

namespace {

bool has_revision_filter(const pb::RangeRequest& x) {
  return x.min_mod_revision() != 0 || x.max_mod_revision() != 0 || x.min_create_revision() != 0
         || x.max_create_revision() != 0;
}

/// Returns whether the endpoint sorts the result. The store sorts limited ranges; unlimited ranges
/// arrive in pages and are sorted here. Also preserves an etcd quirk: with sort order NONE, only
/// the first limit + 1 keys are sorted.
bool needs_local_sort(const pb::RangeRequest& x) {
  if (x.sort_target() == pb::RangeRequest::KEY || x.count_only())
    return false;
  return x.limit() <= 0 || (x.sort_order() == pb::RangeRequest::NONE && !has_revision_filter(x));
}

sort_by to_store_sort_field(pb::RangeRequest::SortTarget x) {
  switch (x) {
  case pb::RangeRequest::VERSION:
    return sort_by::version;
  case pb::RangeRequest::CREATE:
    return sort_by::created;
  case pb::RangeRequest::MOD:
    return sort_by::modified;
  case pb::RangeRequest::VALUE:
    return sort_by::value;
  default:
    return sort_by::key;
  }
}

bool sorts_before(sort_by order, const key_value& a, const key_value& b) {
  switch (order) {
  case sort_by::version:
    return a.version < b.version;
  case sort_by::created:
    return a.created < b.created;
  case sort_by::modified:
    return a.modified < b.modified;
  case sort_by::value:
    return a.value < b.value;
  case sort_by::key:
    break;
  }
  return a.key < b.key;
}

/// Converts a revision bound. Revisions begin at 1, so a negative bound becomes zero, which means
/// no bound.
revision to_revision_bound(std::int64_t bound) {
  return revision{static_cast<std::uint64_t>(std::max<std::int64_t>(bound, 0))};
}

void sort_and_limit(const pb::RangeRequest& request, range_result& found) {
  const auto order = to_store_sort_field(request.sort_target());
  const bool descends = request.sort_order() == pb::RangeRequest::DESCEND;
  std::stable_sort(found.entries.begin(), found.entries.end(),
                   [&](const key_value& a, const key_value& b) {
                     return descends ? sorts_before(order, b, a) : sorts_before(order, a, b);
                   });
  const auto limit = static_cast<std::uint64_t>(std::max<std::int64_t>(request.limit(), 0));
  found.more = limit != 0 && found.entries.size() > limit;
  if (found.more)
    found.entries.resize(limit);
}

} // namespace

key_range to_key_range(const std::string& key, const std::string& end) {
  if (end.empty())
    return only(key);
  if (end.size() == 1 && end.front() == '\0')
    return {key, {}};
  return {key, end};
}

outcome validate_request(const pb::RangeRequest& request) {
  if (request.key().empty())
    return error_outcome(status_code::invalid_argument, texts::key_not_provided);
  if (!pb::RangeRequest::SortOrder_IsValid(request.sort_order())
      || !pb::RangeRequest::SortTarget_IsValid(request.sort_target()))
    return error_outcome(status_code::invalid_argument, texts::invalid_sort_option);
  return {};
}

range_request to_store_request(const pb::RangeRequest& request) {
  range_request out;
  out.keys = to_key_range(request.key(), request.range_end());
  auto& options = out.how;
  options.at = to_revision_bound(request.revision());
  options.limit = static_cast<std::uint64_t>(std::max<std::int64_t>(request.limit(), 0));
  options.count_only = request.count_only();
  options.keys_only = request.keys_only();
  options.level = request.serializable() ? read_level::local : read_level::linearizable;
  if (needs_local_sort(request)) {
    options.limit += options.limit != 0 ? 1 : 0;
    options.keys_only = request.keys_only() && request.sort_target() != pb::RangeRequest::VALUE;
  } else {
    options.order = to_store_sort_field(request.sort_target());
    options.descending = request.sort_order() == pb::RangeRequest::DESCEND;
  }
  options.created_min = to_revision_bound(request.min_create_revision());
  options.created_max = to_revision_bound(request.max_create_revision());
  options.modified_min = to_revision_bound(request.min_mod_revision());
  options.modified_max = to_revision_bound(request.max_mod_revision());
  // No key has a negative revision, so the result must be empty.
  if (request.max_create_revision() < 0 || request.max_mod_revision() < 0)
    options.created_min = revision{std::numeric_limits<std::uint64_t>::max()};
  // No separate count is needed if all keys are returned.
  options.counted = !request.range_end().empty()
                    && (options.limit != 0 || has_revision_filter(request));
  return out;
}

void fill_proto(pb::RangeResponse& response, const pb::RangeRequest& request, range_result found) {
  if (needs_local_sort(request))
    sort_and_limit(request, found);
  response.set_more(found.more);
  response.set_count(static_cast<std::int64_t>(found.count));
  auto& entries = *response.mutable_kvs();
  entries.Reserve(static_cast<int>(found.entries.size()));
  for (auto& each : found.entries) {
    if (request.keys_only())
      each.value.clear();
    fill_proto(*entries.Add(), std::move(each));
  }
}

void fill_proto(mvccpb::KeyValue& message, key_value from) {
  message.set_key(std::move(from.key));
  message.set_value(std::move(from.value));
  message.set_create_revision(static_cast<std::int64_t>(from.created.value));
  message.set_mod_revision(static_cast<std::int64_t>(from.modified.value));
  message.set_version(static_cast<std::int64_t>(from.version));
  message.set_lease(static_cast<std::int64_t>(from.lease.value));
}

} // namespace quorate::etcd
