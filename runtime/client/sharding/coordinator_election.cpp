#include "runtime/client/sharding/coordinator_election.hpp"

#include "runtime/client/sharding/keys.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <utility>
#include <variant>

namespace quorate::sharding {

void coordinator_election::on_joined(revision joined) {
  if (joined == joined_)
    return;
  joined_ = joined;
  is_standby_ = false;
  state_ = joined ? state::unknown : state::not_member;
}

/// Reads the nearest older members. If most of them have weight 0, the set may get an extra
/// standby.
std::optional<request> coordinator_election::next_request(std::uint64_t now_ms) {
  if (state_ != state::unknown || in_flight_for_ || !backoff_.may_send(now_ms))
    return std::nullopt;
  in_flight_for_ = joined_;
  kv::range_request out;
  out.query.keys = kv::prefix_range(members_prefix_);
  out.query.sort_by = kv::ordering::created;
  out.query.descending = true;
  out.query.limit = can_own_shards_ ? 4 * watched_max : 1;
  out.query.created_max = revision{joined_.value - 1};
  return request{kv::store_request{std::move(out)}, never};
}

void coordinator_election::on_reply(store_response response, std::uint64_t now_ms) {
  const auto asked_for = std::exchange(in_flight_for_, revision{});
  const auto* reply = response ? std::get_if<kv::range_reply>(&*response) : nullptr;
  if (reply == nullptr)
    return backoff_.failed(now_ms);
  backoff_.succeeded();
  if (asked_for != joined_)
    return;
  if (reply->found.records.empty()) {
    state_ = state::elected;
    is_standby_ = false;
    return;
  }
  state_ = state::waiting;
  const revision from{reply->store_revision.value + 1};
  watched_.clear();
  for (const auto& older : reply->found.records)
    if (const auto value = read_member_value(older.value.view());
        value && value->weight > 0 && watched_.size() < watched_max)
      watched_.push_back({older.key, from, ++last_generation_});
  is_standby_ = can_own_shards_ && watched_.size() < watched_max;
  if (watched_.size() < watched_max)
    watched_ = {{reply->found.records.front().key, from, ++last_generation_}};
}

std::uint64_t coordinator_election::due_ms() const {
  return state_ == state::unknown && !in_flight_for_ ? backoff_.not_before_ms() : never;
}

kv::watch_begin coordinator_election::predecessor::watch_request() const {
  kv::watch_begin out;
  out.keys = kv::single_key(key);
  out.from = from;
  out.puts = false;
  return out;
}

void coordinator_election::on_watch_event(const client_side::watch_notification& event) {
  const auto* batch = std::get_if<kv::watch_batch>(&event);
  const bool has_left = batch != nullptr && !batch->events.empty();
  if (state_ == state::waiting && (has_left || std::holds_alternative<error>(event)))
    state_ = state::unknown;
}

} // namespace quorate::sharding
