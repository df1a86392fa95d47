// Checks that no lease expires earlier than a leader promised.
//
// Thread safety: not thread-safe. Errors: a failed check throws `violation`.
#pragma once

#include "messages/store.hpp"
#include "tests/sim/cluster/events.hpp"
#include "tests/sim/cluster/process.hpp"
#include "tests/sim/models/ledger.hpp"
#include "tests/sim/runner/coverage.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace quorate::sim {

/// The time at which a request reached its node.
struct arrival_time {
  micros simulated_time = 0;
  std::uint64_t unpaused_time_ms = 0; ///< The node's running time, excluding pauses.
};

class lease_checks {
public:
  lease_checks(const ledger& log, coverage& situations) : log_(log), coverage_(situations) {
    // nop
  }

  /// Call after each driver step, once the ledger has recorded the committed entries.
  void observe(const process& p, micros now);
  /// Records the lease lifetimes promised in a node's reply.
  void on_reply(const process& p, const arrival_time& arrival, const kv::store_reply& reply,
                micros now);
  /// Returns the latest expiry that any reply promised, or zero. A retried grant also promises the
  /// full TTL.
  micros promised_expiry(lease_id id) const;

private:
  /// The leadership of one process incarnation in one term.
  struct leader_tenure {
    std::uint64_t incarnation = 0;
    quorate::term leader_term{};
    /// The node's running time, excluding pauses, when it became the leader.
    std::uint64_t unpaused_time_ms = 0;
    log_index last_scanned_index{}; ///< The last inspected index of the leader's log.
  };
  /// A leader's decision to expire leases.
  struct expiry_decision {
    std::size_t leader_index = 0;
    leader_tenure leadership;
    std::uint64_t unpaused_time_ms = 0;
    micros decided_at = 0;
    std::uint64_t clock_error_ms = 0; ///< How far the leader's clock may run ahead of elapsed time.
    std::uint64_t clock_rate_ppm = 0;
    std::uint64_t grace_ms = 0; ///< The time that the leader owes each lease after a pause.
  };
  /// A leader's promise that a lease lasts `left_ms` from the request's arrival.
  struct lease_ttl_promise {
    std::size_t leader_index = 0;
    leader_tenure leadership;
    arrival_time arrival;
    std::uint64_t left_ms = 0;
  };

  leader_tenure& tenure_of(const process& p);
  void scan_leader_log(const process& p, micros now);
  void record_expiry_decision(const process& p, const leader_tenure& r, const raft::entry& entry,
                              micros now);
  void on_committed(const process& p, const raft::entry& entry, micros now);
  void on_shortened(lease_id id, std::uint64_t ttl_ms);
  expiry_decision with_clocks_of_all_leaders(expiry_decision d) const;
  void record_promise(lease_id id, const lease_ttl_promise& given);
  void check_expiry(lease_id id, const expiry_decision& d) const;
  static void require_promise_kept(lease_id id, const lease_ttl_promise& given,
                                   const expiry_decision& d);

  const ledger& log_;
  coverage& coverage_;
  std::vector<leader_tenure> tenures_; ///< Indexed by process.
  std::map<std::pair<log_index, quorate::term>, expiry_decision> expiry_decisions_;
  std::map<lease_id, std::uint64_t> ttls_ms_;
  std::set<lease_id> checkpointed_leases_;
  std::map<std::size_t, std::uint64_t> clock_errors_ms_; ///< By leader, including former leaders.
  std::uint64_t fastest_clock_rate_ppm_ = 0;
  std::map<lease_id, lease_ttl_promise> promises_; ///< The longest-lasting promise for each lease.
  /// The latest promised expiry of each lease, counted from the time of the reply instead of the
  /// request.
  std::map<lease_id, micros> promised_expiries_;
  /// Leases that expired, as opposed to being revoked.
  std::map<lease_id, expiry_decision> expired_leases_;
  log_index last_checked_index_{};
};

} // namespace quorate::sim
