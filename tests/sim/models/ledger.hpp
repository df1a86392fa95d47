// The one history that the cluster may have: every committed entry, as the first node knew it,
// applied by a machine that never crashes. Whoever commits, applies, answers or reads is compared
// with it.
//
// Thread safety: none.
#pragma once

#include "messages/kv.hpp"
#include "messages/membership.hpp"
#include "messages/raft.hpp"
#include "runtime/machine/machine.hpp"
#include "tests/sim/checks/membership_checks.hpp"
#include "tests/sim/models/auth_model.hpp"
#include "tests/sim/models/store_model.hpp"
#include "tests/sim/runner/coverage.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::sim {

class ledger {
public:
  struct record {
    raft::entry entry;
    quorate::term committed_in{}; ///< The term of the leader that first knew.
    std::uint64_t state_hash = 0; ///< Of the machine that has applied it.
  };

  struct executed {
    log_index index{};
    kv::write_result result;
  };
  struct executed_change {
    kv::change_result result;
    bool wrote = false; ///< It took a revision.
  };

  explicit ledger(coverage& situations);

  // -- entries -----------------------------------------------------------------------------------------------------

  log_index last() const noexcept {
    return log_index{records_.size()};
  }
  const record& at(log_index index) const {
    return records_.at(index.value - 1);
  }
  /// A node takes `x` for committed.
  void commit(const raft::entry& x, quorate::term in);
  /// The newest entry that was committed in a term before `t`.
  raft::log_position newest_before(quorate::term t) const;

  /// The configuration in effect there.
  const raft::configuration& config_at(log_index index) const;

  const machine::machine& state() const noexcept {
    return machine_;
  }
  /// What the store has to hold.
  const store_model& store() const noexcept {
    return model_;
  }
  const membership_checks& membership() const noexcept {
    return membership_;
  }
  membership_checks& membership() noexcept {
    return membership_;
  }

  // -- what clients were told ---------------------------------------------------------------------------------------

  using write_key = std::pair<kv::session_id, std::uint64_t>;

  /// Null: no such write is committed.
  const executed* find(kv::session_id session, std::uint64_t sequence) const;
  const executed_change* find_change(kv::session_id session, std::uint64_t sequence) const;
  /// Also true after a trim, which may evict a session while the reply is on its way.
  bool opened(kv::session_id session) const {
    return sessions_.count(session) != 0 || trimmed_sessions_.count(session) != 0;
  }
  /// Writes that came too late for their session.
  std::uint64_t expired() const noexcept {
    return expired_;
  }
  /// A write is said never to happen: it never may from now on.
  void forbid(kv::session_id session, std::uint64_t sequence);
  /// How often exactly this was put.
  std::uint64_t times_put(const std::string& key, const std::string& value) const;
  /// This put was never sent: it never may happen from now on.
  void forbid_value(const std::string& key, const std::string& value);
  /// What `key` was when the store was at `store`.
  void require_read(const std::string& key, const kv::read_result& found) const;
  /// Likewise, of any number of keys. A transaction that only reads is one, too.
  void require_found(const kv::store_request& request, const kv::store_reply& reply) const;

  // -- calls of procedures, each known by its input -------------------------------------------------

  /// A node is asked so. Entries have only what came of it.
  void expect(const kv::procedure_request& call);
  /// Null: it hasn't taken effect.
  const kv::procedure_reply* find_call(const std::string& input) const;
  /// It is said never to happen.
  void forbid_call(const std::string& input);

  const auth_model& auth() const noexcept {
    return auth_;
  }
  const std::map<log_index, std::shared_ptr<const raft::configuration>>& configs() const noexcept {
    return configs_;
  }

private:
  void applied(const raft::entry& x, const machine::apply_outcome& what, revision before);
  void check_condition(const kv::write& asked, const kv::write_result& result,
                       revision before) const;
  void trimmed(const raft::entry& x, const kv::session_trim& trim);
  void check_session(const raft::entry& x, kv::session_id session, errc outcome);
  void changed(const raft::entry& entry, const kv::session_change& request,
               const kv::change_result& result, revision before);
  void called(const raft::entry& x, const kv::session_procedure& entry,
              const kv::procedure_reply* reply, revision before);
  void wrote(const raft::entry& x, const kv::session_write& asked, const kv::write_result& result,
             revision before);

  coverage& situations_;
  machine::machine machine_;
  membership_checks membership_;
  std::vector<record> records_; ///< Index 1 first.
  std::map<log_index, std::shared_ptr<const raft::configuration>> configs_;
  std::map<write_key, executed> writes_;
  std::map<write_key, executed_change> changes_;
  std::map<write_key, bool> forbidden_;
  std::map<write_key, std::string> inputs_;
  std::map<std::string, kv::procedure_reply> calls_; ///< By input.
  std::set<std::string> forbidden_calls_;
  std::map<kv::session_id, std::uint64_t> sessions_; ///< When each was active last, in log time.
  std::set<kv::session_id> trimmed_sessions_;
  std::uint64_t expired_ = 0;
  std::set<std::pair<std::string, std::string>> forbidden_values_;
  store_model model_;
  auth_model auth_;
  std::set<write_key> auth_changes_; ///< That were executed.
};

} // namespace quorate::sim
