#include "runtime/membership/observations.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>

namespace quorate::membership {

namespace {

/// The number of heartbeat intervals after which an outsider counts as unresponsive. Allows for one
/// lost heartbeat and 25 % jitter per interval.
constexpr std::uint64_t heartbeats_missed_max = 3;

} // namespace

void observations::reset(node_id leader, std::uint64_t now_ms, std::uint64_t live_window_ms,
                         std::uint64_t log_time_ms) {
  QUORATE_CHECK(leader);
  leader_ = leader;
  leadership_start_ms_ = now_ms;
  log_time_at_start_ms_ = log_time_ms;
  log_time_offset_ms_ = 0;
  now_ms_ = now_ms;
  liveness_window_ms_ = live_window_ms;
  outsider_heartbeat_ms_ = 0;
  last_index_ = log_index{};
  doubled_memory_percent_ = 0;
  nodes_.clear();
  stopping_.clear();
  registration_times_ms_.clear();
}

void observations::advance_clock(std::uint64_t now_ms) {
  now_ms_ = std::max(now_ms_, now_ms);
}

void observations::advance_log_time(std::uint64_t log_time_ms) {
  const auto known_ms = this->log_time_ms();
  log_time_offset_ms_ += log_time_ms > known_ms ? log_time_ms - known_ms : 0;
}

node_observation& observations::record_contact(node_id id, std::uint64_t contact_ms,
                                               std::uint64_t window_ms) {
  registration_times_ms_.erase(id);
  auto& node = nodes_[id];
  // The last contact may predate the controller's activation.
  const auto observed_ms = std::max(contact_ms, leadership_start_ms_);
  if (!node.has_made_contact || node.has_shut_down
      || contact_ms > node.last_contact_ms + node.liveness_window_ms)
    node.healthy_since_ms = observed_ms;
  node.has_shut_down = false;
  node.liveness_window_ms = window_ms;
  if (!node.has_made_contact)
    node.last_progress_ms = observed_ms;
  node.has_made_contact = true;
  node.last_contact_ms = std::max(node.last_contact_ms, contact_ms);
  return node;
}

void observations::record_report(const nodes_seen& report) {
  advance_clock(report.now_ms);
  last_index_ = std::max(last_index_, report.last);
  outsider_heartbeat_ms_ = report.heartbeat_ms;
  doubled_memory_percent_ = report.doubled_memory_percent.value_or(doubled_memory_percent_);
  stopping_ = {report.stopping.begin(), report.stopping.end()};
  for (const auto& replica : report.replicas) {
    if (replica.id == leader_)
      continue;
    // The replica restarted and its progress was reset, so it must catch up again.
    if (!replica.contacted) {
      if (auto found = nodes_.find(replica.id); found != nodes_.end())
        found->second.caught_up = false;
      continue;
    }
    const auto contact_ms = now_ms_ - std::min(now_ms_, replica.silent_ms);
    auto& node = record_contact(replica.id, contact_ms, liveness_window_ms_);
    if (replica.match > node.match_index)
      node.acknowledged_snapshot_bytes = 0;
    // Receiving a snapshot counts as progress, but restarting the transfer doesn't.
    if (replica.match > node.match_index
        || replica.snapshot_bytes > node.acknowledged_snapshot_bytes || replica.caught_up)
      node.last_progress_ms = now_ms_;
    node.acknowledged_snapshot_bytes = std::max(node.acknowledged_snapshot_bytes,
                                                replica.snapshot_bytes);
    node.match_index = std::max(node.match_index, replica.match);
    if (replica.caught_up && !node.caught_up)
      node.caught_up_since_ms = now_ms_;
    node.caught_up = replica.caught_up;
    if (is_behind(replica.condition) != is_behind(node.condition))
      node.behind_since_ms = now_ms_;
    node.condition = replica.condition;
    node.has_full_disk = replica.has_full_disk;
    node.needs_manual_promotion = replica.awaits_promotion;
  }
  for (const auto& outsider : report.outsiders) {
    auto& node = record_contact(
      outsider.id, now_ms_,
      std::max(liveness_window_ms_, heartbeats_missed_max * outsider.heartbeat_ms));
    node.known_config_version = outsider.known;
    node.wants_join = outsider.wants_join;
    node.has_full_disk = outsider.has_full_disk;
  }
  for (auto id : report.gone) {
    const auto* known = find(id);
    const auto& parting = report.parting;
    if (known != nullptr && known->has_shut_down
        && std::find(parting.begin(), parting.end(), id) == parting.end())
      continue;
    auto& node = record_contact(id, now_ms_,
                                known != nullptr ? known->liveness_window_ms : liveness_window_ms_);
    node.has_shut_down = true;
    node.caught_up = false;
  }
}

void observations::remove_node(node_id id) {
  nodes_.erase(id);
  registration_times_ms_.erase(id);
}

void observations::record_registration(node_id id) {
  registration_times_ms_[id] = now_ms_;
}

void observations::reset_progress(node_id id) {
  auto found = nodes_.find(id);
  if (found == nodes_.end())
    return;
  auto& node = found->second;
  node.caught_up = false;
  node.match_index = log_index{};
  node.acknowledged_snapshot_bytes = 0;
  node.last_progress_ms = now_ms_;
}

const node_observation* observations::find(node_id id) const {
  auto found = nodes_.find(id);
  return found != nodes_.end() ? &found->second : nullptr;
}

bool observations::is_live(node_id id) const {
  if (id == leader_)
    return true;
  const auto* node = find(id);
  return node != nullptr && !node->has_shut_down && !is_unresponsive(id);
}

bool observations::is_ready(node_id id) const {
  return id == leader_ || (is_live(id) && find(id)->condition == replica_condition::ready);
}

std::optional<std::uint64_t> observations::behind_for_ms(node_id id) const {
  const auto* node = find(id);
  if (node == nullptr || !is_behind(node->condition) || !is_live(id))
    return std::nullopt;
  return now_ms_ - node->behind_since_ms;
}

bool observations::is_unresponsive(node_id id) const {
  if (id == leader_)
    return false;
  const auto* node = find(id);
  return node == nullptr || !node->has_made_contact
         || now_ms_ > node->last_contact_ms + node->liveness_window_ms;
}

bool observations::has_shut_down(node_id id) const {
  const auto* node = find(id);
  return node != nullptr && node->has_shut_down;
}

bool observations::has_recent_contact(node_id id) const {
  return is_live(id) && ms_since_last_contact(id) <= liveness_window_ms_;
}

bool observations::is_presumed_dead(node_id id) const {
  const auto timeout_ms = std::max(liveness_window_ms_,
                                   heartbeats_missed_max * outsider_heartbeat_ms_);
  return !is_live(id) && absent_for_ms(id) >= timeout_ms;
}

std::uint64_t observations::absent_for_ms(node_id id) const {
  if (is_live(id))
    return 0;
  const auto appeared = registration_times_ms_.find(id);
  return appeared != registration_times_ms_.end() ? now_ms_ - appeared->second
                                                  : ms_since_last_contact(id);
}

std::uint64_t observations::ms_since_last_contact(node_id id) const {
  if (id == leader_)
    return 0;
  const auto* node = find(id);
  return now_ms_
         - (node != nullptr && node->has_made_contact ? node->last_contact_ms
                                                      : leadership_start_ms_);
}

std::uint64_t observations::healthy_for_ms(node_id id) const {
  if (id == leader_)
    return leadership_age_ms();
  return is_live(id) ? now_ms_ - find(id)->healthy_since_ms : 0;
}

bool observations::needs_manual_promotion(node_id id) const {
  const auto* node = find(id);
  return node != nullptr && node->needs_manual_promotion;
}

bool observations::is_caught_up(node_id id) const {
  if (id == leader_)
    return true;
  const auto* node = find(id);
  return node != nullptr && node->caught_up && is_ready(id);
}

std::uint64_t observations::caught_up_for_ms(node_id id) const {
  return is_caught_up(id) && id != leader_ ? now_ms_ - find(id)->caught_up_since_ms : 0;
}

std::uint64_t observations::entries_behind(node_id id) const {
  const auto* node = find(id);
  const auto match = node != nullptr ? node->match_index : log_index{};
  return last_index_ > match ? last_index_.value - match.value : 0;
}

std::uint64_t observations::stalled_for_ms(node_id id) const {
  if (is_caught_up(id))
    return 0;
  const auto* node = find(id);
  return now_ms_
         - (node != nullptr && node->has_made_contact ? node->last_progress_ms
                                                      : leadership_start_ms_);
}

// -- queries that combine config and observations -------------------------------------------------

std::size_t count_live_voters(const std::set<node_id>& voters, const nodes_config& config,
                              const observations& observed) {
  return static_cast<std::size_t>(std::count_if(voters.begin(), voters.end(), [&](node_id id) {
    const auto* row = config.find(id);
    return row != nullptr && row->lost ? mutated(mutant::lost_voter_counts_live)
                                       : observed.is_live(id);
  }));
}

std::size_t count_ready_voters(const std::set<node_id>& voters, const nodes_config& config,
                               const observations& observed) {
  auto ready = voters;
  for (const auto id : voters)
    if (observed.is_live(id) && !observed.is_ready(id))
      ready.erase(id);
  return count_live_voters(ready, config, observed);
}

std::uint32_t remaining_eviction_budget(const nodes_config& config, const observations& observed) {
  const auto& policy = config.policy();
  const auto now_ms = log_time_ms(config, observed);
  std::uint32_t spent = 0;
  for (auto at_ms : config.eviction_times_ms())
    spent += at_ms + policy.eviction_window_ms >= now_ms ? 1U : 0U;
  return spent < policy.eviction_budget ? policy.eviction_budget - spent : 0;
}

std::uint64_t outsider_expiry_ms(const membership_policy& policy) {
  constexpr std::uint64_t times = 12;
  constexpr std::uint64_t an_hour = 3'600'000;
  return policy.replace_after_ms != 0 ? times * policy.replace_after_ms : an_hour;
}

std::uint64_t log_time_ms(const nodes_config& config, const observations& observed) {
  return std::max(config.log_time_ms(), observed.log_time_ms());
}

std::uint64_t remaining_pause_ms(const nodes_config& config, const observations& observed) {
  const auto now_ms = log_time_ms(config, observed);
  const auto until_ms = config.pause().until_ms;
  return until_ms > now_ms ? until_ms - now_ms : 0;
}

std::vector<node_id> uncontacted_replicas(const nodes_config& config,
                                          const observations& observed) {
  std::vector<node_id> out;
  if (observed.leadership_age_ms() >= observed.liveness_window_ms())
    return out;
  for (const auto* ids : {&config.members(), &config.learners()})
    for (auto id : *ids)
      if (id != observed.leader() && observed.find(id) == nullptr)
        out.push_back(id);
  return out;
}

} // namespace quorate::membership
