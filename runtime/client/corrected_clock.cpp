#include "runtime/client/corrected_clock.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/base/wall_clocks.hpp"

#include <algorithm>

namespace quorate::client_side {

bool corrected_clock::start_request(own_clocks now) {
  const bool is_due = is_in_doubt_ || now_ms(now) != now.wall_ms
                      || now.steady_ms - sent_ms_ >= request_interval_ms;
  if (is_requesting_ || !is_due)
    return false;
  is_requesting_ = is_in_doubt_ = true;
  sent_ms_ = now.steady_ms;
  return true;
}

void corrected_clock::on_reply(const kv::queue_list_reply* reply, own_clocks now) {
  is_requesting_ = false;
  if (reply == nullptr)
    return;
  const auto told_ms = reply->cluster_ms;
  if (told_ms == 0) {
    if (reply->feature_level < base::cluster_time_feature_level)
      adopt(now.wall_ms, now); // The members can't compare their clocks yet.
    return;
  }
  const auto round_trip_ms = now.steady_ms - sent_ms_;
  const bool is_quick = round_trip_ms <= round_trip_ms_max;
  // A slow reply confirms no step of the wall clock, which could hide in the round trip.
  const auto slack_ms = is_quick || now_ms(now) == now.wall_ms ? round_trip_ms : 0;
  if (now.wall_ms + base::clock_tolerance_ms >= told_ms
      && now.wall_ms <= told_ms + slack_ms + base::clock_tolerance_ms)
    return adopt(now.wall_ms, now);
  if (!is_quick)
    return;
  if (adopted_ && base::clocks_agree(told_ms, adopted_->advanced_to(now)))
    return adopt(std::max(told_ms, adopted_->advanced_to(now)), now); // A reply is never ahead.
  if (!candidate_ || !base::clocks_agree(told_ms, candidate_->advanced_to(now)))
    candidate_ = fixed_point{now.steady_ms, told_ms};
  else if (now.steady_ms - candidate_->steady_ms >= confirmation_ms)
    adopt(std::max(told_ms, candidate_->advanced_to(now)), now);
}

void corrected_clock::adopt(std::uint64_t cluster_ms, own_clocks now) {
  adopted_ = fixed_point{now.steady_ms, cluster_ms};
  candidate_.reset();
  is_in_doubt_ = cluster_ms != now.wall_ms;
  error_ms_ = base::clocks_agree(cluster_ms, now.wall_ms)
                ? 0
                : base::clock_distance_ms(cluster_ms, now.wall_ms);
}

std::uint64_t corrected_clock::now_ms(own_clocks now) const noexcept {
  if (!adopted_ || mutated(mutant::durable_wrong_clock_trusted))
    return now.wall_ms;
  const auto cluster_ms = adopted_->advanced_to(now);
  return base::clocks_agree(cluster_ms, now.wall_ms) ? now.wall_ms : cluster_ms;
}

} // namespace quorate::client_side
