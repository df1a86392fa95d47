// What a leader knows of the nodes, with ages. It belongs to one leadership: a new leader starts
// from ignorance.
#pragma once

#include "messages/controller.hpp"
#include "runtime/membership/nodes_config.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

namespace quorate::membership {

struct observation {
  bool contacted = false;     ///< It has sent something since this leadership began.
  bool has_shut_down = false; ///< It said goodbye and isn't back: not live, however recent that is.
  std::uint64_t last_contact_ms = 0;
  std::uint64_t window_ms = 0; ///< Silence until which it counts as live, by what it was told.
  std::uint64_t healthy_since_ms = 0; ///< The begin of contact without a gap longer than the
                                      ///< window.
  bool caught_up = false;
  std::uint64_t caught_up_since_ms = 0;
  log_index match{};
  std::uint64_t snapshot_bytes = 0; ///< The most that it had of an image since `match` rose.
  std::uint64_t progressed_ms = 0;  ///< When either last rose, or it was first heard of.
  config_version known_version{};   ///< The version of an outsider's view.
  bool wants_join = true; ///< Whether the node wants to join, by its own view. Nothing is decided
                          ///< by it.
  bool awaits_promotion = false;
};

/// Thread safety: none. Complexity: O(log nodes) each, memory O(nodes heard of).
class observations {
public:
  /// Forgets everything: leadership begins.
  void reset(node_id leader, std::uint64_t now_ms, std::uint64_t live_window_ms,
             std::uint64_t log_time_ms = 0);
  void advance(std::uint64_t now_ms);
  /// Log time is `log_time_ms` now, at least.
  void advance_log_time(std::uint64_t log_time_ms);
  void add(const nodes_seen& report);
  void remove(node_id id);
  /// Notes that the node has registered just now: it can't have sent a heartbeat yet, so that is no
  /// silence.
  void record_registration(node_id id);
  /// Notes that its role has changed: progress and catching up are counted from now.
  void reset_progress(node_id id);

  std::uint64_t now_ms() const noexcept {
    return now_ms_;
  }
  node_id leader() const noexcept {
    return leader_;
  }
  /// Log time as this leader would stamp it now.
  std::uint64_t log_time_ms() const noexcept {
    return log_time_began_ms_ + leadership_age_ms() + log_time_ahead_ms_;
  }
  /// For how long this leadership has lasted.
  std::uint64_t leadership_age_ms() const noexcept {
    return now_ms_ - began_ms_;
  }
  /// Silence after which a node no longer counts as live.
  std::uint64_t live_window_ms() const noexcept {
    return live_window_ms_;
  }
  const observation* find(node_id id) const;
  /// Heard of within its window; the leader itself always is. The window is the controller's own,
  /// and for outsiders that were told to send their heartbeats more seldom, three of those.
  /// Whoever said goodbye isn't, until it is back.
  bool live(node_id id) const;
  /// Not heard of within its window. A goodbye is a word like any other: whoever restarts is given
  /// as much time as whoever fell silent.
  bool is_unresponsive(node_id id) const;
  /// Heard of within the controller's own window, however seldom it sends heartbeats.
  bool has_recent_contact(node_id id) const;
  /// Nobody has spoken under the id for as long as any live node would have: three heartbeats of
  /// those that send them most seldom, in this leadership.
  bool is_presumed_dead(node_id id) const;
  /// How long nobody has spoken under the id since it was registered, as far as this leadership
  /// knows; 0 if it is live.
  std::uint64_t absent_ms(node_id id) const;
  /// How long it has been silent, as far as this leadership knows.
  std::uint64_t since_contact_ms(node_id id) const;
  /// How long it has been healthy without a gap; 0 if it isn't live.
  std::uint64_t healthy_ms(node_id id) const;
  /// A live learner or voter whose log is as good as the leader's.
  bool caught_up(node_id id) const;
  std::uint64_t caught_up_ms(node_id id) const;
  /// Whether the node was added as a learner, so that only an operator may promote it.
  bool awaits_promotion(node_id id) const;
  /// How many entries it lacks, as far as was heard: of all, if nothing was.
  std::uint64_t entries_behind(node_id id) const;
  /// Since when a learner hasn't made progress although it isn't caught up.
  std::uint64_t stuck_ms(node_id id) const;

private:
  observation& touch(node_id id, std::uint64_t contact_ms, std::uint64_t window_ms);

  node_id leader_{};
  std::uint64_t began_ms_ = 0;
  std::uint64_t log_time_began_ms_ = 0;
  std::uint64_t log_time_ahead_ms_ = 0; ///< How much further log time has come since then than this
                                        ///< process's own time, because it stood still.
  std::uint64_t now_ms_ = 0;
  std::uint64_t live_window_ms_ = 0;
  std::uint64_t heartbeat_ms_ = 0; ///< The heartbeat interval that this leader wants of outsiders.
  log_index last_index_{};         ///< The last index of the leader's own log.
  std::map<node_id, observation> nodes_;
  std::map<node_id, std::uint64_t> registered_ms_; ///< When those nodes appeared that have sent
                                                   ///< nothing since then.
};

// -- what config and observations say together ----------------------------------------------------

/// How many of these voters are live; whoever has lost its disk isn't. O(voters).
std::size_t count_live(const std::set<node_id>& voters, const nodes_config& config,
                       const observations& seen);

/// How many more members the policy may replace at the moment. The window moves on also while
/// nothing is logged.
std::uint32_t budget_left(const nodes_config& config, const observations& seen);

/// How long an outsider has to be silent until the policy removes it: twelve times the silence
/// after which a member is replaced, which is an hour by default, or an hour where none is
/// replaced. What is merely cut off is back by then, as a rule; else it joins again by itself.
std::uint64_t outsider_expiry_ms(const membership_policy& policy);

/// Log time, as far as config and leader know it.
std::uint64_t log_time_ms(const nodes_config& config, const observations& seen);

/// For how long of log time automation is paused yet; 0: it isn't.
std::uint64_t paused_ms(const nodes_config& config, const observations& seen);

/// Those who vote or learn and haven't been heard of in this leadership, as long as they may be
/// live all the same: none once a live window has passed since it began. O(members + learners).
std::vector<node_id> uncontacted_replicas(const nodes_config& config, const observations& seen);

} // namespace quorate::membership
