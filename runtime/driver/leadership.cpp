#include "runtime/driver/leadership.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/raft/configurations.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace quorate::driver {

namespace {

/// Maximum number of unscheduled reports to the controller per tick. Each report costs O(peers), so
/// a burst of joins falls back to the periodic reports.
constexpr std::uint32_t early_reports_per_tick_max = 4;

/// Maximum number of node records scanned in one search for unresponsive nodes. A large cluster
/// takes several rounds.
constexpr std::size_t nodes_scanned_per_round_max = 256;
/// Maximum leader hints sent per round.
constexpr std::size_t leader_hints_per_round_max = 16;
/// The maximum backoff between leader hints to an unresponsive node, as a multiple of the silence
/// threshold. The backoff exists because each hint opens a connection, which takes memory.
constexpr std::uint64_t hint_backoff_factor_max = 10;
/// With the default tick, the replies stay below `options::heartbeats_per_second_max`.
constexpr std::size_t introductions_per_tick_max = 64;

} // namespace

leadership::leadership(quorate::term elected_in, std::uint64_t log_time_ms, std::uint64_t now_ms)
  : elected_term_(elected_in),
    leader_since_ms_(now_ms),
    log_time_at_start_ms_(log_time_ms) {
  // nop
}

void leadership::establish(std::uint64_t log_time_ms, std::uint64_t now_ms) {
  established_ = true;
  leader_since_ms_ = now_ms;
  log_time_at_start_ms_ = log_time_ms;
  last_controller_report_ms_ = now_ms;
  last_leader_hint_round_ms_ = now_ms;
}

std::uint64_t leadership::log_time_ms(std::uint64_t applied_ms, std::uint64_t now_ms) const {
  return std::max(applied_ms, log_time_at_start_ms_ + (now_ms - leader_since_ms_));
}

bool leadership::consume_early_report_request() noexcept {
  if (!std::exchange(early_report_requested_, false)
      || early_reports_this_tick_ >= early_reports_per_tick_max)
    return false;
  ++early_reports_this_tick_;
  return true;
}

void leadership::record_outsider_heartbeat(const membership::outsider_seen& contact,
                                           std::uint64_t now_ms) {
  unreported_heartbeats_[contact.id] = contact;
  next_leader_hint_ms_.erase(contact.id);
  last_contact_ms_[contact.id] = now_ms;
}

void leadership::on_shutdown_notice(node_id id) {
  unreported_heartbeats_.erase(id);
}

void leadership::remove_node(node_id id) {
  unreported_heartbeats_.erase(id);
  last_contact_ms_.erase(id);
  next_leader_hint_ms_.erase(id);
}

std::vector<membership::outsider_seen> leadership::take_outsider_heartbeats() {
  std::vector<membership::outsider_seen> out;
  out.reserve(unreported_heartbeats_.size());
  for (const auto& [id, seen] : std::exchange(unreported_heartbeats_, {}))
    out.push_back(seen);
  return out;
}

bool leadership::start_leader_hint_round_if_due(std::uint64_t now_ms, std::uint64_t every_ms) {
  if (now_ms - last_leader_hint_round_ms_ < every_ms)
    return false;
  last_leader_hint_round_ms_ = now_ms;
  return true;
}

std::vector<const node_record*> leadership::next_silent_outsiders(
  const membership::nodes_config& nodes, const raft::configuration& active, std::uint64_t silent_ms,
  std::uint64_t now_ms) {
  const auto& rows = nodes.rows();
  std::vector<const node_record*> out;
  auto next = rows.upper_bound(last_scanned_node_);
  for (std::size_t i = 0; i < std::min(nodes_scanned_per_round_max, rows.size())
                          && out.size() < leader_hints_per_round_max;
       ++i, ++next) {
    if (next == rows.end())
      next = rows.begin();
    const auto& [id, row] = *next;
    last_scanned_node_ = id;
    const auto found = last_contact_ms_.find(id);
    const auto last_contact_ms = found != last_contact_ms_.end() ? found->second : leader_since_ms_;
    const auto silence_ms = now_ms - last_contact_ms;
    if (silence_ms < silent_ms || row.lost || raft::has_replica(active, {id, row.storage}))
      continue;
    auto& next_ms = next_leader_hint_ms_[id];
    if (now_ms < next_ms)
      continue;
    next_ms = now_ms + std::min(silence_ms, hint_backoff_factor_max * silent_ms);
    out.push_back(&row);
  }
  return out;
}

bool leadership::begin_introductions(std::uint64_t now_ms, std::uint64_t every_ms) noexcept {
  if (last_introduced_node_ || now_ms < next_introductions_ms_)
    return false;
  last_introduced_node_ = node_id{};
  next_introductions_ms_ = now_ms + every_ms;
  return true;
}

std::vector<const node_record*> leadership::next_unintroduced_outsiders(
  const membership::nodes_config& nodes) {
  std::vector<const node_record*> out;
  if (!last_introduced_node_ || mutated(mutant::new_leader_strands_outsiders))
    return out;
  auto next = nodes.rows().upper_bound(*last_introduced_node_);
  for (std::size_t i = 0; i < introductions_per_tick_max && next != nodes.rows().end();
       ++i, ++next) {
    last_introduced_node_ = next->first;
    if (nodes.role_of(next->first) == node_role::outsider
        && last_contact_ms_.count(next->first) == 0)
      out.push_back(&next->second);
  }
  if (next == nodes.rows().end())
    last_introduced_node_.reset();
  return out;
}

} // namespace quorate::driver
