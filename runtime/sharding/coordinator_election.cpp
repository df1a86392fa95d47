#include "runtime/sharding/coordinator_election.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "runtime/sharding/keys.hpp"

#include <utility>
#include <variant>

namespace quorate::sharding {

void coordinator_election::set_join_revision(revision joined) {
  if (joined == join_revision_)
    return;
  join_revision_ = joined;
  is_standby_ = false;
  state_ = joined ? state::role_unknown : state::not_member;
}

/// Returns a query for the members that joined just before this one. The query has a limit, so if
/// most of them have weight 0, this member may become an additional standby.
std::optional<request> coordinator_election::next_request(std::uint64_t now_ms) {
  if (state_ != state::role_unknown || queried_join_revision_ || !backoff_.may_send(now_ms))
    return std::nullopt;
  queried_join_revision_ = join_revision_;
  kv::range_request out;
  out.query.keys = members_;
  out.query.sort_by = kv::sort_target::created;
  out.query.descending = true;
  out.query.limit = can_own_shards_ ? 4 * watched_predecessors_max : 1;
  out.query.max_create_revision = revision{join_revision_.value - 1};
  return request{kv::store_request{std::move(out)}, never};
}

void coordinator_election::on_reply(store_response response, std::uint64_t now_ms) {
  const auto asked_for = std::exchange(queried_join_revision_, revision{});
  const auto* reply = reply_in<kv::range_reply>(response);
  if (reply == nullptr)
    return backoff_.record_failure(now_ms);
  backoff_.record_success();
  if (asked_for != join_revision_)
    return;
  if (reply->range.records.empty()) {
    state_ = state::elected;
    is_standby_ = false;
    return;
  }
  state_ = state::watching_predecessors;
  const revision from{reply->store_revision.value + 1};
  watched_predecessors_.clear();
  for (const auto& older : reply->range.records)
    if (const auto value = parse_member_value(older.value.view());
        value && value->weight > 0 && watched_predecessors_.size() < watched_predecessors_max)
      watched_predecessors_.push_back({older.key, from, ++last_watch_generation_});
  is_standby_ = can_own_shards_ && watched_predecessors_.size() < watched_predecessors_max;
  if (watched_predecessors_.size() < watched_predecessors_max)
    watched_predecessors_ = {{reply->range.records.front().key, from, ++last_watch_generation_}};
}

std::uint64_t coordinator_election::due_ms() const {
  return state_ == state::role_unknown && !queried_join_revision_ ? backoff_.not_before_ms()
                                                                  : never;
}

kv::watch_begin coordinator_election::predecessor::watch_request() const {
  kv::watch_begin out;
  out.keys = kv::single_key(key);
  out.start_revision = watch_from_revision;
  out.include_puts = false;
  return out;
}

void coordinator_election::on_watch_event(const client_side::watch_notification& event) {
  const auto* batch = std::get_if<kv::watch_batch>(&event);
  const bool has_left = batch != nullptr && !batch->events.empty();
  if (state_ == state::watching_predecessors && (has_left || std::holds_alternative<error>(event)))
    state_ = state::role_unknown;
}

} // namespace quorate::sharding
