#include "runtime/client/sharding/seniority.hpp"

#include "runtime/client/sharding/keys.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <utility>
#include <variant>

namespace quorate::sharding {

void seniority::on_joined(revision at) {
  if (at == joined_)
    return;
  joined_ = at;
  is_standby_ = false;
  state_ = at ? state::unknown : state::outside;
}

/// Reads the nearest older members. Where they are mostly observers, the set gets a spare standby.
std::optional<request> seniority::next_request(std::uint64_t now_ms) {
  if (state_ != state::unknown || asked_for_ || !pace_.allows(now_ms))
    return std::nullopt;
  asked_for_ = joined_;
  kv::range_request out;
  out.what.keys = kv::prefixed(members_);
  out.what.by = kv::ordering::created;
  out.what.descending = true;
  out.what.limit = can_own_shards_ ? 4 * watched_max : 1;
  out.what.created_max = revision{joined_.value - 1};
  return request{kv::store_request{std::move(out)}, never};
}

void seniority::answered(answer what, std::uint64_t now_ms) {
  const auto asked_for = std::exchange(asked_for_, revision{});
  const auto* reply = what ? std::get_if<kv::range_reply>(&*what) : nullptr;
  if (reply == nullptr)
    return pace_.failed(now_ms);
  pace_.succeeded();
  if (asked_for != joined_)
    return;
  if (reply->found.records.empty()) {
    state_ = state::first;
    is_standby_ = false;
    return;
  }
  state_ = state::waits;
  const revision from{reply->store.value + 1};
  watched_.clear();
  for (const auto& older : reply->found.records)
    if (const auto value = read_member_value(older.value.view());
        value && value->weight > 0 && watched_.size() < watched_max)
      watched_.push_back({older.key, from, ++watch_});
  is_standby_ = can_own_shards_ && watched_.size() < watched_max;
  if (watched_.size() < watched_max)
    watched_ = {{reply->found.records.front().key, from, ++watch_}};
}

std::uint64_t seniority::due_ms() const {
  return state_ == state::unknown && !asked_for_ ? pace_.not_before_ms() : never;
}

kv::watch_begin seniority::predecessor::watch_request() const {
  kv::watch_begin out;
  out.keys = kv::only(key);
  out.from = from;
  out.puts = false;
  return out;
}

void seniority::on_news(const client_side::watch_news& what) {
  const auto* batch = std::get_if<kv::watch_batch>(&what);
  const bool has_ended = batch != nullptr && !batch->events.empty();
  if (state_ == state::waits && (has_ended || std::holds_alternative<error>(what)))
    state_ = state::unknown;
}

} // namespace quorate::sharding
