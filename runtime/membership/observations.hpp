// The leader's observations of node liveness and progress. A new leader starts with none.
#pragma once

#include "messages/controller.hpp"
#include "runtime/membership/nodes_config.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace quorate::membership {

/// Returns whether a replica with this condition responds, but doesn't keep up with its leader.
constexpr bool is_behind(replica_condition condition) noexcept {
  return condition == replica_condition::slow_disk || condition == replica_condition::lagging;
}

struct node_observation {
  bool has_made_contact = false; ///< The node has sent a message during this leadership.
  /// The node sent a shutdown notice and hasn't returned, so it is not live.
  bool has_shut_down = false;
  std::uint64_t last_contact_ms = 0;
  std::uint64_t liveness_window_ms = 0; ///< The node counts as live for this long after its last
                                        ///< contact.
  /// The time since which the node has been continuously live, with no gap in contact longer than
  /// `liveness_window_ms`.
  std::uint64_t healthy_since_ms = 0;
  bool caught_up = false;
  std::uint64_t caught_up_since_ms = 0;
  log_index match_index{};
  /// The highest number of snapshot bytes that the node has acknowledged since its match index last
  /// advanced.
  std::uint64_t acknowledged_snapshot_bytes = 0;
  /// When the match index or `acknowledged_snapshot_bytes` last increased; initially the time of
  /// first contact.
  std::uint64_t last_progress_ms = 0;
  /// The latest config version that the node knows. Reported only by outsiders.
  config_version known_config_version{};
  /// Whether the node wants to join, according to its own view. Informational only.
  bool wants_join = true;
  bool needs_manual_promotion = false;
  bool has_full_disk = false; ///< The node can store no entries.
  replica_condition condition = replica_condition::ready;
  std::uint64_t behind_since_ms = 0; ///< Valid while the condition is `slow_disk` or `lagging`.
};

/// Thread safety: not thread-safe. Complexity: O(log nodes) per call; memory O(observed nodes).
class observations {
public:
  /// Clears all observations at the start of a leadership.
  void reset(node_id leader, std::uint64_t now_ms, std::uint64_t live_window_ms,
             std::uint64_t log_time_ms = 0);
  void advance_clock(std::uint64_t now_ms);
  /// Advances the log time to at least `log_time_ms`.
  void advance_log_time(std::uint64_t log_time_ms);
  void record_report(const nodes_seen& report);
  void remove_node(node_id id);
  /// Records that the node has just registered, so that its absence is measured from now.
  void record_registration(node_id id);
  /// Restarts the measurement of a node's progress after its role has changed.
  void reset_progress(node_id id);

  std::uint64_t now_ms() const noexcept {
    return now_ms_;
  }
  node_id leader() const noexcept {
    return leader_;
  }
  /// Returns the timestamp that this leader would put in a log entry now.
  std::uint64_t log_time_ms() const noexcept {
    return log_time_at_start_ms_ + leadership_age_ms() + log_time_offset_ms_;
  }
  /// Returns how long this leadership has lasted.
  std::uint64_t leadership_age_ms() const noexcept {
    return now_ms_ - leadership_start_ms_;
  }
  /// Returns how long a node counts as live after its last contact.
  std::uint64_t liveness_window_ms() const noexcept {
    return liveness_window_ms_;
  }
  /// See `nodes_seen`.
  std::uint64_t doubled_memory_percent() const noexcept {
    return doubled_memory_percent_;
  }
  const node_observation* find(node_id id) const;
  /// Returns whether the node's last contact is within its window: the controller's liveness
  /// window, or three heartbeat intervals for an outsider if that is longer. The leader is always
  /// live; a node that has shut down is not.
  bool is_live(node_id id) const;
  /// Returns whether the node is live, and its condition is `ready`.
  bool is_ready(node_id id) const;
  /// Returns how long a live node has reported a slow disk or a lag; nullopt if it reports neither.
  std::optional<std::uint64_t> behind_for_ms(node_id id) const;
  /// Returns whether the node has had no contact within its window. A shutdown notice counts as
  /// contact, so a restarting node gets the same grace period as a crashed node.
  bool is_unresponsive(node_id id) const;
  /// Returns whether the node has begun a graceful shutdown, and hasn't sent its shutdown notice.
  /// That remains true if the process is killed meanwhile.
  bool is_stopping(node_id id) const {
    return stopping_.count(id) != 0;
  }
  /// Returns whether the node has sent a shutdown notice, and hasn't returned.
  bool has_shut_down(node_id id) const;
  /// Returns whether the last contact is within the controller's window, regardless of the node's
  /// heartbeat interval.
  bool has_recent_contact(node_id id) const;
  /// Returns whether the node has been absent during this leadership for longer than any live node
  /// could be: three of the longest heartbeat intervals.
  bool is_presumed_dead(node_id id) const;
  /// Returns the time since the node's last contact or registration, as seen by this leadership; 0
  /// if the node is live.
  std::uint64_t absent_for_ms(node_id id) const;
  /// Returns the time since the node's last contact, or else since this leadership began.
  std::uint64_t ms_since_last_contact(node_id id) const;
  /// Returns how long the node has been continuously live; 0 if it isn't live.
  std::uint64_t healthy_for_ms(node_id id) const;
  /// Returns whether the node is ready and its log has caught up with the leader's.
  bool is_caught_up(node_id id) const;
  std::uint64_t caught_up_for_ms(node_id id) const;
  /// Returns whether the node was added manually as a learner, so that only an operator may promote
  /// it.
  bool needs_manual_promotion(node_id id) const;
  /// Returns how many entries the node is missing; all of them if it hasn't reported.
  std::uint64_t entries_behind(node_id id) const;
  /// Returns how long a lagging learner has made no progress; 0 if it is caught up.
  std::uint64_t stalled_for_ms(node_id id) const;

private:
  node_observation& record_contact(node_id id, std::uint64_t contact_ms, std::uint64_t window_ms);

  node_id leader_{};
  std::uint64_t leadership_start_ms_ = 0;
  std::uint64_t log_time_at_start_ms_ = 0;
  /// How far the log's timestamps are ahead of the local clock, as a result of pauses of this
  /// process.
  std::uint64_t log_time_offset_ms_ = 0;
  std::uint64_t now_ms_ = 0;
  std::uint64_t liveness_window_ms_ = 0;
  /// The heartbeat interval that this leader assigns to outsiders.
  std::uint64_t outsider_heartbeat_ms_ = 0;
  log_index last_index_{}; ///< The last index of the leader's own log.
  std::uint64_t doubled_memory_percent_ = 0;
  std::map<node_id, node_observation> nodes_;
  std::set<node_id> stopping_; ///< May include the leader.
  /// Registration times of the nodes that have sent no message since they registered.
  std::map<node_id, std::uint64_t> registration_times_ms_;
};

// -- queries that combine config and observations -------------------------------------------------

/// Counts the live voters, excluding any whose disk is lost. O(voters).
std::size_t count_live_voters(const std::set<node_id>& voters, const nodes_config& config,
                              const observations& observed);
/// Counts the live voters that are also ready. The other live voters store entries for the current
/// leader, but the cluster can't rely on them in an election.
std::size_t count_ready_voters(const std::set<node_id>& voters, const nodes_config& config,
                               const observations& observed);

/// Returns how many more members the policy may replace now. The eviction window advances even
/// while the log is idle.
std::uint32_t remaining_eviction_budget(const nodes_config& config, const observations& observed);

/// Returns how long an outsider may be absent before the policy removes it: twelve times
/// `replace_after_ms` (an hour by default), or an hour if replacement is off. A partitioned node is
/// usually back by then, and otherwise rejoins automatically.
std::uint64_t outsider_expiry_ms(const membership_policy& policy);

/// Returns the later of the config's and the leader's log time.
std::uint64_t log_time_ms(const nodes_config& config, const observations& observed);

/// Returns the remaining automation pause in log time; 0 if automation isn't paused.
std::uint64_t remaining_pause_ms(const nodes_config& config, const observations& observed);

/// Returns the members and learners that this leader has had no contact with yet, but that may
/// still be live. Empty after the leadership's first liveness window. O(members + learners).
std::vector<node_id> uncontacted_replicas(const nodes_config& config, const observations& observed);

} // namespace quorate::membership
