#include "runtime/durable/sql/split_request.hpp"

#include <ranges>
#include <utility>

namespace quorate::durable::sql {

namespace {

using reply_map = std::map<std::uint32_t, result<item_reply>>;

std::uint32_t group_of_listing(const list_query& listing, const shard_grouping& group_of) {
  return listing.shard ? group_of(*listing.shard) : all_groups;
}

class request_splitter {
public:
  explicit request_splitter(const shard_grouping& group_of) noexcept : group_of_(group_of) {
    // nop
  }

  void operator()(const read_request& whole) {
    const read_request empty;
    for (const auto shard : whole.shards)
      part_of(shard, empty).shards.insert(shard);
    distribute(whole, empty, &read_request::keys);
    distribute(whole, empty, &read_request::rows);
    distribute(whole, empty, &read_request::due);
    if (whole.listing)
      part_in(group_of_listing(*whole.listing, group_of_), empty).listing = whole.listing;
  }
  void operator()(const check_request& whole) {
    for (const auto shard : whole.shards)
      part_of(shard, check_request{{}, whole.expired_replies_max}).shards.insert(shard);
    if (!whole.shards.empty())
      part_of(*whole.shards.begin(), whole).records_use = whole.records_use;
  }
  void operator()(const apply_request& whole) {
    const apply_request empty{
      .cluster = whole.cluster, .former_cluster = whole.former_cluster, .clears = whole.clears};
    for (const auto& move : whole.moves)
      part_of(move.first, empty).moves.insert(move);
    distribute(whole, empty, &apply_request::erased);
    distribute(whole, empty, &apply_request::writes);
  }
  void operator()(const bind_request& whole) {
    for (const auto shard : whole.shards)
      part_of(shard, bind_request{{}, whole.origin}).shards.insert(shard);
  }
  void operator()(const summary_request& whole) {
    parts.emplace(all_groups, whole);
  }

  std::map<std::uint32_t, item_request> parts;

private:
  template <class Request>
  Request& part_in(std::uint32_t group, const Request& empty) {
    return std::get<Request>(parts.try_emplace(group, empty).first->second);
  }
  template <class Request>
  Request& part_of(std::uint32_t shard, const Request& empty) {
    return part_in(group_of_(shard), empty);
  }
  template <class Request, class List>
  void distribute(const Request& whole, const Request& empty, List Request::*list) {
    for (const auto& each : whole.*list)
      (part_of(each.shard, empty).*list).push_back(each);
  }

  const shard_grouping& group_of_;
};

/// Returns the answers to `queries` in their order.
template <class Query, class Answer>
std::vector<Answer> collect_answers(const std::vector<in_shard<Query>>& queries,
                                    const shard_grouping& group_of, reply_map& replies,
                                    std::vector<Answer> item_reply::*list) {
  std::vector<Answer> out;
  std::map<std::uint32_t, std::size_t> taken; // By group.
  for (const auto& query : queries) {
    const auto group = group_of(query.shard);
    auto& reply = replies.at(group);
    const auto index = taken[group]++;
    out.push_back(reply && index < ((*reply).*list).size() ? std::move(((*reply).*list)[index])
                                                           : Answer{});
  }
  return out;
}

} // namespace

std::set<std::uint32_t> shards_of(const item_request& request) {
  return std::visit(
    []<class Request>(const Request& x) {
      if constexpr (std::is_same_v<Request, apply_request>)
        return std::ranges::to<std::set>(x.moves | std::views::keys);
      else if constexpr (std::is_same_v<Request, summary_request>)
        return std::set<std::uint32_t>{};
      else
        return x.shards;
    },
    request);
}

std::map<std::uint32_t, item_request> split_request(const item_request& whole,
                                                    const shard_grouping& group_of) {
  request_splitter splitter{group_of};
  std::visit(splitter, whole);
  return std::move(splitter.parts);
}

result<item_reply> join_replies(const item_request& whole, const shard_grouping& group_of,
                                reply_map replies) {
  item_reply out;
  if (const auto shared = replies.extract(all_groups)) {
    if (!shared.mapped())
      return shared.mapped().error();
    out = std::move(*shared.mapped());
  }
  for (const auto shard : shards_of(whole))
    if (const auto& reply = replies.at(group_of(shard)); !reply)
      out.failures.emplace(shard, reply.error());
  for (auto& reply : replies | std::views::values) {
    if (!reply)
      continue;
    out.positions.merge(reply->positions);
    out.replication.merge(reply->replication);
    out.has_expired_replies |= reply->has_expired_replies;
    out.applied.merge(reply->applied);
    out.refusals.merge(reply->refusals);
    out.failures.merge(reply->failures);
    if (!reply->listing.items.empty())
      out.listing = std::move(reply->listing);
  }
  if (const auto* read = std::get_if<read_request>(&whole)) {
    out.values = collect_answers(read->keys, group_of, replies, &item_reply::values);
    out.rows = collect_answers(read->rows, group_of, replies, &item_reply::rows);
    out.due = collect_answers(read->due, group_of, replies, &item_reply::due);
  }
  return out;
}

} // namespace quorate::durable::sql
