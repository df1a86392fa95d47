// The driver's state for one term as the leader; the Raft core's part is in runtime/raft/roles.hpp.
// It is created at the election and destroyed when leadership ends.
//
// Thread safety: none; owned by the driver. Complexity: O(log outsiders), unless noted.
#pragma once

#include "messages/controller.hpp"
#include "runtime/driver/level_gate.hpp"
#include "runtime/membership/nodes_config.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace quorate::driver {

class leadership {
public:
  /// `log_time_ms` is the timestamp of the last applied entry.
  leadership(quorate::term elected_in, std::uint64_t log_time_ms, std::uint64_t now_ms);

  quorate::term elected_term() const noexcept {
    return elected_term_;
  }

  /// Marks the leadership as established. Called when the leader has applied an entry of its own
  /// term, which implies that all earlier committed entries are applied, and has passed the `gate`.
  /// From then on the leader serves requests and runs its controller.
  void establish(std::uint64_t log_time_ms, std::uint64_t now_ms);
  bool established() const noexcept {
    return established_;
  }
  level_gate& gate() noexcept {
    return gate_;
  }

  /// Returns the timestamp for new entries. It continues from the last applied timestamp at the
  /// rate of this node's clock.
  std::uint64_t log_time_ms(std::uint64_t applied_ms, std::uint64_t now_ms) const;

  // -- scheduling of reports to the controller ----------------------------------------------------

  void tick() noexcept {
    early_reports_this_tick_ = 0;
  }
  bool is_controller_report_due(std::uint64_t now_ms, std::uint64_t every_ms) const noexcept {
    return now_ms - last_controller_report_ms_ >= every_ms;
  }
  /// Records that a report was sent, and which replicas it showed as caught up.
  void record_controller_report(std::set<node_id> caught_up, std::uint64_t now_ms) noexcept {
    last_controller_report_ms_ = now_ms;
    caught_up_replicas_ = std::move(caught_up);
  }
  /// Returns whether the last report showed this replica as caught up.
  bool was_reported_caught_up(node_id id) const {
    return caught_up_replicas_.count(id) != 0;
  }
  /// Requests a report to the controller ahead of schedule, because a node may be ready for its
  /// next membership transition.
  void request_early_controller_report() noexcept {
    early_report_requested_ = true;
  }
  /// Returns whether to report to the controller ahead of schedule, and clears the request. Returns
  /// false if no report was requested or this tick's limit is reached.
  bool consume_early_report_request() noexcept;

  // -- outsiders: registered nodes that are not replicas and send heartbeats ----------------------

  void record_outsider_heartbeat(const membership::outsider_seen& contact, std::uint64_t now_ms);
  void on_shutdown_notice(node_id id);
  /// Discards all state about a node that was removed from the cluster.
  void remove_node(node_id id);
  /// Returns the outsiders that sent a heartbeat since the last call.
  std::vector<membership::outsider_seen> take_outsider_heartbeats();

  /// Returns whether it is time to send leader hints to unresponsive outsiders.
  bool start_leader_hint_round_if_due(std::uint64_t now_ms, std::uint64_t every_ms);
  /// Returns up to 16 nodes without a log that have sent no heartbeat for `silent_ms`. Each call
  /// scans up to 256 node records, in round-robin order. A node that stays silent is returned again
  /// with exponential backoff, capped at ten times `silent_ms`.
  std::vector<const node_record*> next_silent_outsiders(const membership::nodes_config& nodes,
                                                        const raft::configuration& active,
                                                        std::uint64_t silent_ms,
                                                        std::uint64_t now_ms);
  /// Starts a scan by `next_unintroduced_outsiders`. Returns false if a scan is in progress, or if
  /// the last scan started less than `every_ms` ago.
  bool begin_introductions(std::uint64_t now_ms, std::uint64_t every_ms) noexcept;
  /// Returns the outsiders among the next 64 node records that have never sent this leader a
  /// heartbeat.
  std::vector<const node_record*> next_unintroduced_outsiders(
    const membership::nodes_config& nodes);

private:
  quorate::term elected_term_{};
  bool established_ = false;
  level_gate gate_;
  /// Initially the time of the election; `establish` resets it to the current time.
  std::uint64_t leader_since_ms_;
  std::uint64_t log_time_at_start_ms_; ///< The log time at `leader_since_ms_`.

  std::uint64_t last_controller_report_ms_ = 0;
  /// Number of unscheduled reports to the controller since the last tick.
  std::uint32_t early_reports_this_tick_ = 0;
  bool early_report_requested_ = false;
  std::set<node_id> caught_up_replicas_; ///< Replicas that were caught up in the last report.

  std::map<node_id, membership::outsider_seen> unreported_heartbeats_; ///< Heartbeats since the
                                                                       ///< last report.
  std::map<node_id, std::uint64_t> last_contact_ms_;     ///< Time of each node's last heartbeat.
  std::map<node_id, std::uint64_t> next_leader_hint_ms_; ///< When each node's next hint is due.
  std::uint64_t last_leader_hint_round_ms_ = 0;
  node_id last_scanned_node_{}; ///< The round-robin cursor of `next_silent_outsiders`.
  std::optional<node_id> last_introduced_node_; ///< Has a value while a scan is in progress.
  std::uint64_t next_introductions_ms_ = 0;
};

} // namespace quorate::driver
