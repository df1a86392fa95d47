// Leases of the store, held to the word of those who answered for them.
//
// Thread safety: none. Errors: a broken promise is a `violation`.
#pragma once

#include "messages/store.hpp"
#include "tests/sim/cluster/events.hpp"
#include "tests/sim/cluster/process.hpp"
#include "tests/sim/models/ledger.hpp"
#include "tests/sim/runner/coverage.hpp"

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

namespace quorate::sim {

/// When a caller's question reached its node.
struct arrival_time {
  micros since = 0;
  std::uint64_t awake_ms = 0; ///< Of that node.
};

class lease_checks {
public:
  lease_checks(const ledger& log, coverage& situations) : log_(log), situations_(situations) {
    // nop
  }

  /// After every call of its driver, when the ledger knows what is committed.
  void observe(const process& p, micros now);
  /// What its node says of leases.
  void on_reply(const process& p, const arrival_time& arrival, const kv::store_reply& reply,
                micros now);
  /// How long it may live by all that was answered: a retried grant gives its full time again, too.
  /// Zero: nothing was.
  micros promised_until(lease_id id) const;

private:
  /// One life of a process in one term.
  struct tenure {
    std::uint64_t incarnation = 0;
    quorate::term leader_term{};
    std::uint64_t awake_ms = 0; ///< When it was established.
    log_index scanned_to{};     ///< Its own log, up to there.
  };
  /// A leader has decided that leases are over.
  struct expiry_decision {
    std::size_t leader = 0;
    tenure leadership;
    std::uint64_t awake_ms = 0;
    micros decided_at = 0;
    std::uint64_t clock_error_ms = 0; ///< By how much its clock may be ahead of the time that
                                      ///< passed.
    std::uint64_t rate_ppm = 0;
  };
  /// It lives on for so long since.
  struct promise {
    std::size_t leader = 0;
    tenure leadership;
    arrival_time arrival;
    std::uint64_t left_ms = 0;
  };

  tenure& tenure_of(const process& p);
  void scan_leader_log(const process& p, micros now);
  void record_decision(const process& p, const tenure& r, const raft::entry& entry, micros now);
  void on_committed(const process& p, const raft::entry& entry, micros now);
  void record_promise(lease_id id, const promise& given);
  void check_expiry(lease_id id, const expiry_decision& d) const;
  static void require_promise_kept(lease_id id, const promise& given, const expiry_decision& d);

  const ledger& log_;
  coverage& situations_;
  std::vector<tenure> tenures_; ///< By process.
  std::map<std::pair<log_index, quorate::term>, expiry_decision> decisions_;
  std::map<lease_id, std::uint64_t> ttls_ms_;
  std::map<lease_id, promise> promises_;        ///< The one that lasts longest.
  std::map<lease_id, micros> promised_until_;   ///< Counted from answers, not from questions.
  std::map<lease_id, expiry_decision> expired_; ///< By their time.
  log_index seen_{};
};

} // namespace quorate::sim
