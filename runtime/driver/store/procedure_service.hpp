// Procedure calls: the leader runs the procedure and replicates its writes
// (docs/internals/adr/0029).
//
// Thread safety: none; owned by the driver.
#pragma once

#include "runtime/driver/store/auth_service.hpp"
#include "runtime/driver/store/leader_reminder.hpp"
#include "runtime/driver/store/proposer.hpp"
#include "runtime/driver/store/store_context.hpp"
#include "runtime/procedures/backlog.hpp"
#include "runtime/procedures/catalog.hpp"
#include "runtime/procedures/unapplied_writes.hpp"

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace quorate::driver {

class procedure_service {
public:
  procedure_service(store_context node, const auth_service& auth, proposer& proposals);

  const procedures::catalog& catalog() const noexcept {
    return catalog_;
  }

  // -- calls --------------------------------------------------------------------------------------

  void submit(request_token token, kv::procedure_request request, const principal& caller);

  /// Completes a procedure call whose log entry was applied. A null `reply` means that the
  /// procedure's result was outdated, so the call must run again.
  void finish_call(request_token token, log_index entry, kv::procedure_reply* reply);

  /// Returns true if the write was queued behind waiting calls, or refused because the backlog is
  /// full. Otherwise the caller may propose the write.
  bool hold_back(request_token token, const kv::write_id& id, const shared_bytes& command,
                 const principal& caller);

  bool has_calls_due() const noexcept;

  /// Runs the calls that are due, and then proposes the writes that they held back. Call it once
  /// per event-loop iteration. Returns whether any call was due.
  bool resume_calls();

  // -- events -------------------------------------------------------------------------------------

  void on_elected();

  /// Fails the whole backlog. None of these requests is in a log.
  void on_deposed();

  /// Discards the tracked writes that are applied. Requires leadership.
  void discard_applied_writes();

  /// Periodically sends this node's procedure names to the leader, which uses them in errors.
  void announce_procedures();

  void receive(procedure_list& list);
  void receive(const faulty_call& report);

private:
  /// The procedure names that another replica last reported.
  struct peer_list {
    std::vector<std::string> names;
    std::uint64_t received_ms = 0;
  };

  struct leader_state {
    procedures::unapplied_writes unapplied;
    procedures::backlog backlog;
    /// Proposed calls in log order. They are kept because they may have to run again.
    std::deque<std::pair<log_index, procedures::waiting_call>> proposed;
    std::size_t proposed_bytes = 0; ///< Total input size of `proposed`.
    std::map<node_id, peer_list> peer_lists;
  };

  void schedule(procedures::waiting_call call);
  void record_start(procedures::waiting_call call);
  void track_unapplied_entries();
  void run(procedures::waiting_call call);
  void propose(procedures::waiting_call call, const kv::txn& writes, kv::procedure_output output);
  void postpone(procedures::waiting_call call, log_index until);
  void refuse(const procedures::waiting_call& call, error reason);
  std::vector<node_mail> make_fault_reports(const kv::procedure_request& call, bool crashed) const;
  error unknown_procedure_error(const std::string& name) const;

  store_context node_;
  const auth_service& auth_;
  proposer& proposer_;
  procedures::catalog catalog_;
  leader_resend_timer announcement_;
  std::unique_ptr<leader_state> leader_; ///< Null unless the node is the leader.
};

} // namespace quorate::driver
