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
struct asked_at {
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
  void answered(const process& p, const asked_at& asked, const kv::store_reply& said, micros now);
  /// How long it may live by all that was answered: a retried grant gives its full time again, too.
  /// Zero: nothing was.
  micros promised_until(lease_id id) const;

private:
  /// One life of a process in one term.
  struct reign {
    std::uint64_t life = 0;
    quorate::term in{};
    std::uint64_t awake_ms = 0; ///< When it was established.
    log_index looked_at{};      ///< Its own log, up to there.
  };
  /// A leader has decided that leases are over.
  struct decision {
    std::size_t by = 0;
    reign of;
    std::uint64_t awake_ms = 0;
    micros at = 0;
    std::uint64_t unsure_ms = 0; ///< By how much its clock may be ahead of the time that passed.
    std::uint64_t rate_ppm = 0;
  };
  /// It lives on for so long since.
  struct promise {
    std::size_t by = 0;
    reign of;
    asked_at asked;
    std::uint64_t left_ms = 0;
  };

  reign& reign_of(const process& p);
  void follow(const process& p, micros now);
  void decided(const process& p, const reign& r, const raft::entry& x, micros now);
  void committed(const process& p, const raft::entry& x, micros now);
  void promised(lease_id id, const promise& given);
  void check_end(lease_id id, const decision& d) const;
  static void require_kept(lease_id id, const promise& given, const decision& d);

  const ledger& log_;
  coverage& situations_;
  std::vector<reign> reigns_; ///< By process.
  std::map<std::pair<log_index, quorate::term>, decision> decisions_;
  std::map<lease_id, std::uint64_t> ttls_ms_;
  std::map<lease_id, promise> promises_; ///< The one that lasts longest.
  std::map<lease_id, micros> until_;     ///< Counted from answers, not from questions.
  std::map<lease_id, decision> ended_;   ///< By their time.
  log_index seen_{};
};

} // namespace quorate::sim
