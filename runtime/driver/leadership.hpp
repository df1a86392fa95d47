// What a node has only while it leads, beside its core's own part (runtime/raft/roles.hpp). Created
// with each leadership, and destroyed at its end.
//
// Thread safety: none; owned by the driver. Complexity: O(log outsiders), except where it says
// otherwise.
#pragma once

#include "messages/controller.hpp"
#include "runtime/driver/lease_clock.hpp"
#include "runtime/driver/pending_requests.hpp"
#include "runtime/driver/procedure_calls.hpp"
#include "runtime/membership/nodes_config.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace quorate::driver {

class leadership {
public:
  /// This node was elected. `log_time_ms` is the newest stamp that it has applied.
  leadership(quorate::term elected_in, std::uint64_t log_time_ms, std::uint64_t now_ms);

  quorate::term elected_in() const noexcept {
    return elected_in_;
  }

  /// The leader has applied an entry of its own term, and so all that was committed before it: from
  /// now on, callers are served and the controller works.
  void establish(std::uint64_t log_time_ms, std::uint64_t now_ms);
  bool established() const noexcept {
    return established_;
  }

  /// The time that entries are stamped with. It goes on from the newest stamp that was `applied`,
  /// at the pace of this node's own clock.
  std::uint64_t log_time_ms(std::uint64_t applied_ms, std::uint64_t now_ms) const;

  // -- what hangs on leases, and what is done for the store ---------------------------------------

  lease_clock& leases() noexcept {
    return leases_;
  }
  const lease_clock& leases() const noexcept {
    return leases_;
  }
  procedure_calls& calls() noexcept {
    return *calls_;
  }
  const procedure_calls& calls() const noexcept {
    return *calls_;
  }
  /// Whether a tick has passed since the last time.
  bool housekeeping_due(std::uint64_t now_ms) noexcept {
    return std::exchange(housekeeping_ms_, now_ms) != now_ms;
  }
  bool compaction_due(std::uint64_t now_ms, std::uint64_t every_ms) noexcept {
    if (now_ms - compacted_ms_ < every_ms)
      return false;
    compacted_ms_ = now_ms;
    return true;
  }
  /// Somebody watches the store, at this member or another one, or is likely to soon.
  void record_watch_activity(std::uint64_t now_ms) noexcept {
    watched_ms_ = now_ms;
  }
  /// True while somebody watches, and for a minute after: clients may reconnect.
  bool is_watched(std::uint64_t now_ms) const noexcept {
    constexpr std::uint64_t reconnect_grace_ms = 60'000;
    return watched_ms_ && now_ms - *watched_ms_ < reconnect_grace_ms;
  }
  /// A keep-alive waits until a lease of it has ended.
  void defer_keep_alive(pending_keep_alive renewal) {
    deferred_keep_alives_.push_back(std::move(renewal));
  }
  std::vector<pending_keep_alive> take_deferred_keep_alives() {
    return std::exchange(deferred_keep_alives_, {});
  }

  // -- when the controller is told what the leader sees -------------------------------------------

  void tick() noexcept {
    early_reports_ = 0;
  }
  bool is_report_due(std::uint64_t now_ms, std::uint64_t every_ms) const noexcept {
    return now_ms - last_report_ms_ >= every_ms;
  }
  /// The controller is told now, also of these replicas, which have caught up.
  void record_report(std::set<node_id> caught_up, std::uint64_t now_ms) noexcept {
    last_report_ms_ = now_ms;
    caught_up_ = std::move(caught_up);
  }
  /// Whether it was told that this replica has caught up.
  bool was_caught_up(node_id id) const {
    return caught_up_.count(id) != 0;
  }
  /// A node may have become what the controller waits for.
  void request_early_report() noexcept {
    early_report_requested_ = true;
  }
  /// Whether an observation is due because of that, before the next regular one.
  bool take_early_report() noexcept;

  // -- outsiders: nodes without a place in consensus, which send heartbeats -----------------------

  void add_contact(const membership::outsider_seen& contact, std::uint64_t now_ms);
  void on_shutdown_notice(node_id id);
  /// It was removed.
  void remove_node(node_id id);
  /// Those that were heard since the last call.
  std::vector<membership::outsider_seen> take_contacts();

  /// Whether it is time to look for outsiders that are silent.
  bool take_hints_due(std::uint64_t now_ms, std::uint64_t every_ms);
  /// The next outsiders, in the order of their ids and around, that have said nothing for
  /// `silent_ms`. At most 16 of them, and 256 rows are looked at. Each comes again after as long as
  /// it has been silent, or ten times `silent_ms`.
  std::vector<const node_record*> next_silent_outsiders(const membership::nodes_config& nodes,
                                                        const raft::configuration& active,
                                                        std::uint64_t silent_ms,
                                                        std::uint64_t now_ms);

private:
  quorate::term elected_in_{};
  bool established_ = false;
  std::uint64_t since_ms_;    ///< When it was elected, then when it was established.
  std::uint64_t log_time_ms_; ///< The newest stamp that was applied at that time.

  lease_clock leases_;
  std::uint64_t housekeeping_ms_ = 0;
  std::uint64_t compacted_ms_ = 0;
  std::optional<std::uint64_t> watched_ms_; ///< When that was heard last.
  std::vector<pending_keep_alive> deferred_keep_alives_;
  /// Apart, because each node has room for a leadership, and few lead.
  std::unique_ptr<procedure_calls> calls_ = std::make_unique<procedure_calls>();

  std::uint64_t last_report_ms_ = 0;
  std::uint32_t early_reports_ = 0; ///< Since the last tick.
  bool early_report_requested_ = false;
  std::set<node_id> caught_up_; ///< At the last observation.

  std::map<node_id, membership::outsider_seen> contacts_; ///< Since the controller was last told.
  std::map<node_id, std::uint64_t> last_contact_ms_;      ///< When each was heard last.
  std::map<node_id, std::uint64_t> next_hint_ms_;         ///< When each silent one is called again.
  std::uint64_t last_hint_round_ms_ = 0;
  node_id last_scanned_{}; ///< The last outsider that was looked at.
};

} // namespace quorate::driver
