// The sharding state machine of one process: its lease and name, and its membership in each shard
// set. Has no I/O: it emits requests, watches and user callbacks, and receives their results.
//
//   participant self{{"n1"}, rng};
//   self.join({"orders"});
//   auto todo = self.take_effects(now);
//
// Thread safety: not thread-safe. Complexity: O(sets) per event, plus the cost of the components.
#pragma once

#include "messages/watch.hpp"
#include "runtime/base/random.hpp"
#include "runtime/client/range_cache.hpp"
#include "runtime/client/store_request.hpp"
#include "runtime/client/watch_client.hpp"
#include "runtime/sharding/coordinator_election.hpp"
#include "runtime/sharding/failing_requests.hpp"
#include "runtime/sharding/host_monitor.hpp"
#include "runtime/sharding/known_owners.hpp"
#include "runtime/sharding/liveness_checks.hpp"
#include "runtime/sharding/process_entry.hpp"
#include "runtime/sharding/shard_coordinator.hpp"
#include "runtime/sharding/shard_owner.hpp"

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate::sharding {

/// Matches a reply to its request.
using request_id = strong<struct work_request_tag, std::uint64_t>;
/// Names a set of shards that this process has joined.
using shard_set_id = strong<struct shard_set_tag, std::uint64_t>;

/// The state of a set, as its user sees it.
struct shard_set_status {
  /// True if the join was accepted locally, so that calls to this name are routed to this set.
  bool is_registered = false;
  /// Why the process isn't a member, or `none` if it is. `unreachable_processes` until the cluster
  /// responds.
  error membership_error;
  std::vector<std::uint32_t> stuck_shards; ///< Shards whose callback has timed out or thrown.
  bool is_drained = false;
  bool has_other_layout = false; ///< True if `membership_error` is a layout mismatch.
  bool is_cut_off = false; ///< True if this host owns no shard, and can't reach the other hosts.
  /// True if the drain waits only for the store, which is unresponsive or full.
  bool is_drain_stalled = false;
};

class participant {
public:
  participant(process_entry_options options, base::random rng);

  // -- user requests ------------------------------------------------------------------------------

  /// Makes the process visible to `presence` with `value`, until `withdraw_announcement`. If there
  /// are several announcements, the one with the highest id provides the value.
  void announce(std::uint64_t id, std::string value);
  void withdraw_announcement(std::uint64_t id);
  /// Returns the outcome of `announce`, or nullopt while it is pending.
  std::optional<result<void>> announce_result(std::uint64_t now_ms) const;

  /// Joins a shard set. If the process has already joined a set of that name, the join is refused,
  /// unless that set is draining; then the join waits for the drain.
  shard_set_id join(const shard_options& options);
  /// Hands off the set's shards. The set keeps tracking the owners, so that calls still work.
  void drain(shard_set_id id, std::uint64_t now_ms);
  /// See `shard_owner::extend_hand_off`.
  void extend_hand_off(shard_set_id id, std::uint64_t now_ms);
  /// Drains the set, and then removes it.
  void close(shard_set_id id, std::uint64_t now_ms);
  /// Starts a graceful shutdown: drains all sets, and withdraws all announcements.
  void shut_down(std::uint64_t now_ms);
  /// Returns whether all shards were handed off gracefully after `shut_down`, or nullopt while
  /// shard callbacks are still running. Includes the sets that were drained or closed earlier,
  /// because `drain` and `close` have no result.
  std::optional<result<void>> hand_off_result() const;
  /// Records whether the process has queue workers, which need its lease even if it has no shard
  /// sets or announcements.
  void set_has_queue_workers(bool has) noexcept {
    has_queue_workers_ = has;
  }
  /// Records whether shard calls can reach the process at `address`.
  void set_reachable(shard_set_id id, const std::string& process, const std::string& address,
                     bool is_reachable);
  /// Reports an event of any outbound connection for shard calls. Only fenced sets need it.
  void on_connection_event(shard_set_id id, const std::string& address, connection_event event,
                           std::uint64_t now_ms);
  /// Records a request to a fenced set that has failed with an error that `failing_requests`
  /// counts.
  void on_request_failed(shard_set_id id, errc code, std::uint64_t now_ms);
  /// See `shard_owner::set_health_report`.
  void set_health_report(shard_set_id id, shard_key_kind kind,
                         const std::optional<std::string>& value);
  /// Starts tracking the owners of the set's shards.
  void subscribe_to_owners(shard_set_id id);
  /// Returns the set's owners, or null until `subscribe_to_owners` was called and they have been
  /// read.
  const known_owners* owners(shard_set_id id) const;
  /// Returns the shard count that matches `owners`. The set must exist.
  std::uint32_t shard_count(shard_set_id id) const {
    return shard_sets_.at(id).config.shard_count;
  }
  /// Reports that a callback from `effects::callbacks` has returned.
  void on_callback_returned(shard_set_id id, std::uint32_t number, bool failed,
                            std::uint64_t now_ms);

  const process_entry& own_process_entry() const noexcept {
    return process_entry_;
  }
  /// Returns the earliest expiry of the lease of the set's shards, or 0 without a lease.
  std::uint64_t lease_valid_until_ms(shard_set_id id) const;
  /// Returns whether all leases are revoked.
  bool has_left() const;
  /// Returns whether a shutdown waits only for the store, which is unresponsive or full.
  bool is_shutdown_stalled() const;
  /// Returns the set's `shard_owner`, or null if there is no such set.
  const shard_owner* find_shard_owner(shard_set_id id) const;

  // -- events from the cluster --------------------------------------------------------------------

  void on_reply(request_id id, store_response reply, std::uint64_t now_ms);
  void on_watch_event(kv::watch_id id, client_side::watch_notification event, std::uint64_t now_ms);

  // -- effects ------------------------------------------------------------------------------------

  struct user_callback {
    shard_set_id set{};
    shard_event event;
  };
  struct effects {
    std::vector<std::pair<request_id, request>> requests;
    /// Each request has a watch id that is unique within this participant.
    std::vector<kv::watch_begin> watches_to_open;
    std::vector<kv::watch_id> watches_to_cancel;
    std::vector<user_callback> callbacks;
    /// Shards whose owner changed. Even an empty list signals that the set's owners are known.
    std::vector<std::pair<shard_set_id, std::vector<std::uint32_t>>> owner_changes;
    /// The new status of each shard set whose status has changed.
    std::vector<std::pair<shard_set_id, shard_set_status>> changed_statuses;
    /// Addresses that no longer need probing, because their unreachable process has left the set.
    std::vector<std::pair<shard_set_id, std::string>> departed_addresses;
    /// Each connection, even if it is open already, must lead to `on_connection_event`.
    std::vector<std::pair<shard_set_id, host_endpoint>> connections_to_open;
  };
  /// Processes expired timers, and returns the pending effects.
  effects take_effects(std::uint64_t now_ms);
  /// Returns when `take_effects` is next due if no event arrives.
  std::uint64_t due_ms() const;

private:
  enum class component {
    process_registration,
    owner,
    election,
    coordinator,
    assignment_cache,
    coordinator_cache,
    owner_cache,
    host_registration,
    liveness
  };
  struct component_id {
    shard_set_id set{};
    component kind = component::process_registration;
  };
  struct component_watch {
    std::uint64_t generation = 0; ///< The component's watch generation; 0 if no watch is open.
    kv::watch_id id{};
  };

  enum class registration { pending, accepted, refused };

  /// The additional components of a fenced set.
  struct failover_parts {
    host_monitor monitor;
    liveness_checks checks;
    std::string member_key;
    failing_requests failures{};
  };

  /// The components and key caches of one joined shard set.
  struct shard_set {
    shard_set(const shard_options& options, const std::string& process);

    bool has_left() const {
      return owner.is_drained() && (!host_entry || host_entry->has_left());
    }

    shard_options config;
    shard_owner owner;
    client_side::range_cache assignment_cache;
    coordinator_election election;
    std::optional<shard_coordinator> coordinator;
    std::optional<client_side::range_cache> coordinator_cache;
    component_watch assignment_watch;
    std::array<component_watch, coordinator_election::watched_predecessors_max> election_watches;
    component_watch coordinator_watch;
    std::optional<known_owners> owners;
    std::optional<client_side::range_cache> owner_cache;
    component_watch owner_watch;
    retry_backoff read_backoff;
    registration registration_state = registration::pending;
    bool is_closed = false;
    bool is_in_shutdown = false;   ///< True if `hand_off_result` waits for this set.
    bool is_drain_refused = false; ///< True if a full store has refused the drain's last request.
    std::optional<shard_set_status> last_reported_status;
    std::map<std::string, std::string> unreachable_processes; ///< Maps addresses to process names.
    std::optional<failover_parts> failover;
    /// In a fenced host, this entry's lease replaces the process's lease.
    std::optional<process_entry> host_entry;
  };

  // -- defined in participant_sets.cpp
  void accept_or_refuse_join(shard_set& joining, std::uint64_t now_ms);
  void report_status(shard_set_id id, shard_set& set, effects& out, std::uint64_t now_ms) const;
  static void report_departed_processes(shard_set_id id, shard_set& set, effects& out);
  static error make_membership_error(const process_entry& entry, const error& failure);
  bool is_drain_stalled(const shard_set& set) const;
  void publish_announcement();
  bool needs_lease() const;

  // -- defined in participant_failover.cpp
  void add_failover_parts(shard_set_id id, shard_set& set);
  const process_entry& entry_of(const shard_set& set) const noexcept {
    return set.host_entry ? *set.host_entry : process_entry_;
  }
  name_registration_state name_state_of(const shard_set& set, std::uint64_t now_ms) const;
  void update_hosts(shard_set& set,
                    const std::vector<client_side::range_cache::change>& updates) const;
  void abandon_revoked_host_lease(shard_set& set, std::uint64_t now_ms);
  void collect_failover_effects(shard_set_id id, shard_set& set, effects& out,
                                std::uint64_t now_ms);

  shard_owner& owner_with_current_lease(shard_set& set, std::uint64_t now_ms);
  void collect_set_effects(shard_set_id id, shard_set& set, effects& out, std::uint64_t now_ms);
  void update_coordinator_role(shard_set_id id, shard_set& set);
  void request_cache_reads(shard_set_id id, shard_set& set, effects& out, std::uint64_t now_ms);
  template <class Part>
  void reconcile_watch(component_id source, component_watch& present, const Part* wanted,
                       effects& out);
  void send_request(component_id source, std::optional<request> next, effects& out);
  void on_cache_read_reply(shard_set_id id, shard_set& set, component kind, store_response reply,
                           std::uint64_t now_ms);
  void update_owners(shard_set_id id, shard_set& x,
                     const std::vector<client_side::range_cache::change>& updates);

  process_entry process_entry_;
  base::random rng_;
  std::map<shard_set_id, shard_set> shard_sets_;
  std::map<request_id, component_id> request_senders_;
  std::map<kv::watch_id, component_id> watch_subscribers_;
  std::vector<std::pair<shard_set_id, std::vector<std::uint32_t>>> owner_changes_;
  std::map<std::uint64_t, std::string> announcements_;
  std::string set_with_failed_hand_off_; ///< The name of the last such set, or empty.
  bool has_queue_workers_ = false;
  /// When the store counts as unresponsive, unless a request succeeds before. Zero once it does.
  std::uint64_t store_stalls_at_ms_ = never;
  std::uint64_t last_id_ = 0;
};

} // namespace quorate::sharding
