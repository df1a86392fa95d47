#include "runtime/driver/leader_search.hpp"

#include "runtime/base/backoff.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

/// Number of unanswered requests after which the node tries another address. This tolerates one
/// lost message.
constexpr std::uint32_t unanswered_requests_max = 2;

/// Number of heartbeat intervals after a leader's reply during which that leader is presumed alive.
constexpr std::uint64_t leader_liveness_heartbeats = 3;

} // namespace

leader_search::leader_search(const options& settings, base::random rng)
  : options_(settings),
    rng_(rng),
    backoff_ms_(settings.join_backoff_ms_min) {
  // nop
}

std::optional<std::string> leader_search::take_target_if_request_due(std::uint64_t now_ms,
                                                                     bool registered) {
  if (now_ms < next_request_ms_)
    return std::nullopt;
  if (const auto regular_ms = std::exchange(original_next_request_ms_, 0); regular_ms > now_ms) {
    next_request_ms_ = regular_ms;
  } else if (registered) {
    next_request_ms_ = now_ms + jittered(options_.heartbeat_ms);
  } else {
    next_request_ms_ = now_ms + jittered(backoff_ms_);
    backoff_ms_ = base::backoff{0, options_.join_backoff_ms_max}.next_delay_ms(backoff_ms_);
  }
  // A hint may name a leader that has just died, and a second heartbeat would delay the search.
  if (unanswered_requests_ >= (registered && is_target_hinted_ ? 1 : unanswered_requests_max))
    abandon_target();
  auto target = presumed_leader_.empty() ? next_target() : presumed_leader_;
  if (target.empty())
    return std::nullopt;
  ++unanswered_requests_;
  has_untried_introduction_ = false;
  last_request_ms_ = now_ms;
  last_target_ = target;
  return target;
}

void leader_search::request_now(std::uint64_t now_ms) {
  next_request_ms_ = std::min(next_request_ms_, now_ms);
}

void leader_search::on_leader_hint(const std::string& leader_address, std::uint64_t now_ms) {
  if (has_untried_introduction_)
    return;
  if (leader_address.empty() || leader_address == options_.address)
    return on_leader_unknown(now_ms);
  if (leader_address == presumed_leader_)
    // The hinted node is already the target but may not know yet that it leads, so don't retry
    // early.
    return;
  presumed_leader_ = leader_address;
  is_target_hinted_ = true;
  unanswered_requests_ = 0;
  leaderless_replies_ = 0;
  original_next_request_ms_ = 0;
  // Follow the hint quickly, but at most once per tick, in case two nodes point at each other.
  next_request_ms_ = std::min(next_request_ms_,
                              std::max(now_ms, last_request_ms_ + options_.tick_ms));
}

void leader_search::on_introduction(const std::string& leader_address, std::uint64_t now_ms) {
  abandon_target();
  on_leader_hint(leader_address, now_ms);
  has_untried_introduction_ = !presumed_leader_.empty();
}

void leader_search::on_reply(const std::string& from, std::uint64_t now_ms,
                             std::uint64_t heartbeat_ms) {
  presumed_leader_ = from;
  has_untried_introduction_ = false;
  is_target_hinted_ = false;
  unanswered_requests_ = 0;
  leaderless_replies_ = 0;
  original_next_request_ms_ = 0;
  backoff_ms_ = options_.join_backoff_ms_min;
  last_reply_ms_ = now_ms;
  leader_liveness_timeout_ms_ = leader_liveness_heartbeats
                                * std::max(options_.heartbeat_ms, heartbeat_ms);
  if (heartbeat_ms > options_.heartbeat_ms) // Spread out nodes that joined simultaneously.
    next_request_ms_ = std::max(next_request_ms_,
                                now_ms + heartbeat_ms / 2 + rng_.below(heartbeat_ms + 1));
}

void leader_search::on_registration_queued(const std::string& leader, std::uint64_t now_ms) {
  constexpr std::uint64_t backoff_factor_max = 16;
  const auto first_ms = options_.join_backoff_ms_max;
  const base::backoff backoff{first_ms, backoff_factor_max * first_ms};
  queued_registration_backoff_ms_ = backoff.next_delay_ms(queued_registration_backoff_ms_);
  on_reply(leader, now_ms, 0);
  next_request_ms_ = std::max(next_request_ms_, now_ms + jittered(queued_registration_backoff_ms_));
}

void leader_search::abandon_target() {
  presumed_leader_.clear();
  has_untried_introduction_ = false;
  unanswered_requests_ = 0;
}

void leader_search::on_peer_down(const std::string& address) {
  if (address == presumed_leader_)
    abandon_target();
}

void leader_search::on_leader_unknown(std::uint64_t now_ms) {
  if (has_untried_introduction_)
    return;
  abandon_target();
  if (++leaderless_replies_ >= options_.seeds.size() + member_addresses_.size()) {
    leaderless_replies_ = 0;
    return;
  }
  const auto next_ms = std::max(now_ms, last_request_ms_ + options_.tick_ms);
  if (next_ms >= next_request_ms_)
    return;
  original_next_request_ms_ = next_request_ms_;
  next_request_ms_ = next_ms;
}

void leader_search::on_cluster_view(const membership::view& newest) {
  member_addresses_.clear();
  for (const auto& row : newest.members)
    if (row.address != options_.address)
      member_addresses_.push_back(row.address);
}

/// Repeats the last target only if no other address is known. That target may be a dead leader,
/// which can be both a member and a seed, and each request to it costs a heartbeat interval.
std::string leader_search::next_target() {
  const auto& seeds = options_.seeds;
  const auto count = seeds.size() + member_addresses_.size();
  std::string fallback;
  for (std::size_t tried = 0; tried < count; ++tried) {
    const auto at = next_target_index_++ % count;
    const auto& target = at < member_addresses_.size() ? member_addresses_[at]
                                                       : seeds[at - member_addresses_.size()];
    if (target == options_.address)
      continue;
    if (target != last_target_)
      return target;
    fallback = target;
  }
  return fallback;
}

std::uint64_t leader_search::jittered(std::uint64_t ms) {
  return ms < 4 ? ms : ms - ms / 4 + rng_.below(ms / 2 + 1);
}

} // namespace quorate::driver
