#include "runtime/driver/cluster_clock.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/base/wall_clocks.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

cluster_clock::cluster_clock(std::uint64_t tick_ms, std::uint64_t election_timeout_ms) noexcept
  : tick_gap_ms_max_(1'000 + 2 * tick_ms),
    reading_age_ms_max_(std::max(patience_ms, election_timeout_ms)) {
  // nop
}

void cluster_clock::tick(std::uint64_t steady_ms) {
  if (!has_ticked()) { // A probe may precede the first tick, but not by the machine's uptime.
    ticked_steady_ms_ = steady_ms;
    ticked_own_ms_ = own_ms_;
  }
  const auto steady_step_ms = steady_ms - std::exchange(ticked_steady_ms_, steady_ms);
  const auto previous_ms = std::exchange(ticked_own_ms_, own_ms_);
  const auto own_step_ms = own_ms_ - std::min(own_ms_, previous_ms);
  auto step_ms = steady_step_ms != 0 ? steady_step_ms : own_step_ms;
  if (std::max(steady_step_ms, base::clock_distance_ms(own_ms_, previous_ms)) > tick_gap_ms_max_) {
    // The process was paused, or one of its clocks has jumped, so the readings' ages are unknown.
    step_ms = std::min(steady_step_ms, own_step_ms);
    peers_.clear();
  }
  elapsed_ms_ += step_ms;
  if (cluster_ms_)
    *cluster_ms_ += step_ms;
  for (auto next = peers_.begin(); next != peers_.end();) {
    auto& peer = next->second;
    if (!peer.wall_ms || elapsed_ms_ - peer.read_at_ms > reading_age_ms_max_) {
      next = peers_.erase(next);
      continue;
    }
    *peer.wall_ms += step_ms;
    peer.is_probed = false;
    ++next;
  }
}

// -- messages -------------------------------------------------------------------------------------

raft::clock_reading cluster_clock::take_probe(node_id peer) {
  auto& known = peers_[peer];
  if ((known.wall_ms && elapsed_ms_ - known.read_at_ms < probe_interval_ms)
      || std::exchange(known.is_probed, true))
    return {};
  return {elapsed_ms_, own_ms_, is_confirmed_ ? *cluster_ms_ : 0};
}

void cluster_clock::on_probe(node_id leader, const raft::clock_reading& probe) {
  prober_ = leader;
  unanswered_probe_ = probe.probe;
  if (probe.cluster_ms != 0 && !is_confirmed_)
    cluster_ms_ = probe.cluster_ms;
}

raft::clock_reading cluster_clock::take_reply(node_id peer) {
  if (unanswered_probe_ == 0 || peer != prober_ || !has_ticked())
    return {};
  return {std::exchange(unanswered_probe_, 0), own_ms_, cluster_ms_.value_or(0)};
}

void cluster_clock::on_reply(node_id peer, const raft::clock_reading& reply) {
  if (reply.probe > elapsed_ms_ || elapsed_ms_ - reply.probe > round_trip_ms_max)
    return;
  auto& known = peers_[peer];
  known.wall_ms = reply.wall_ms;
  known.read_at_ms = elapsed_ms_;
  if (!cluster_ms_ && reply.cluster_ms != 0)
    cluster_ms_ = reply.cluster_ms;
}

// -- the median -----------------------------------------------------------------------------------

void cluster_clock::update(const raft::configuration& config, node_id self) {
  auto& own = peers_[self];
  own.wall_ms = own_ms_;
  own.read_at_ms = elapsed_ms_;
  std::vector<std::uint64_t> readings{own_ms_};
  std::size_t count = 1; // A leader counts even while it leaves the configuration.
  for (const auto& voter : config.voters) {
    if (voter.id == self)
      continue;
    ++count;
    if (const auto found = peers_.find(voter.id); found != peers_.end() && found->second.wall_ms)
      readings.push_back(*found->second.wall_ms);
  }
  std::sort(readings.begin(), readings.end());
  const auto chosen_ms = choose(readings, count / 2 + 1);
  is_confirmed_ = chosen_ms.has_value();
  if (!chosen_ms)
    return;
  cluster_ms_ = chosen_ms;
  undecided_since_ms_.reset();
  for (auto& [id, peer] : peers_)
    if (!peer.wall_ms || base::clocks_agree(*peer.wall_ms, *chosen_ms))
      peer.wrong_since_ms.reset();
    else if (!peer.wrong_since_ms)
      peer.wrong_since_ms = elapsed_ms_;
}

std::optional<std::uint64_t> cluster_clock::choose(const std::vector<std::uint64_t>& sorted,
                                                   std::size_t quorum) {
  if (sorted.size() < quorum)
    return std::nullopt;
  // Whatever the missing clocks show, the median of all clocks lies between these two.
  const auto first = sorted.size() - quorum;
  const auto last = quorum - 1;
  if (cluster_ms_) {
    auto closest_ms = sorted[first];
    for (auto i = first + 1; i <= last; ++i)
      if (base::clock_distance_ms(sorted[i], *cluster_ms_)
          < base::clock_distance_ms(closest_ms, *cluster_ms_))
        closest_ms = sorted[i];
    return closest_ms;
  }
  undecided_since_ms_ = undecided_since_ms_.value_or(elapsed_ms_);
  // The later clock would fire timers early, and the earlier clock would set them too early.
  if (sorted[last] - sorted[first] > arbitrary_choice_ms_max)
    return std::nullopt;
  if (!base::clocks_agree(sorted[first], sorted[last])
      && elapsed_ms_ - *undecided_since_ms_ < patience_ms)
    return std::nullopt;
  return sorted[(sorted.size() - 1) / 2];
}

void cluster_clock::on_deposed() {
  peers_.clear();
  undecided_since_ms_.reset();
  is_confirmed_ = false;
}

std::uint64_t cluster_clock::now_ms() const noexcept {
  if (mutated(mutant::durable_leader_trusts_own_clock))
    return own_ms_;
  return cluster_ms_ && !base::clocks_agree(own_ms_, *cluster_ms_) ? *cluster_ms_ : own_ms_;
}

std::map<node_id, std::uint64_t> cluster_clock::wrong_clocks() const {
  std::map<node_id, std::uint64_t> out;
  for (const auto& [id, peer] : peers_)
    if (is_confirmed_ && peer.wrong_since_ms && elapsed_ms_ - *peer.wrong_since_ms >= patience_ms)
      out.emplace(id, base::clock_distance_ms(*peer.wall_ms, *cluster_ms_));
  if (!is_disputed())
    return out;
  for (const auto& [id, peer] : peers_)
    for (const auto& [other_id, other] : peers_)
      if (peer.wall_ms && other.wall_ms && !base::clocks_agree(*peer.wall_ms, *other.wall_ms))
        out[id] = std::max(out[id], base::clock_distance_ms(*peer.wall_ms, *other.wall_ms));
  return out;
}

} // namespace quorate::driver
