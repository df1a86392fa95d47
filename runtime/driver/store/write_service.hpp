// Admits clients' writes on the leader, and turns the outcomes of applied entries into replies.
//
// Thread safety: none; owned by the driver. All functions require a log.
#pragma once

#include "runtime/driver/store/auth_service.hpp"
#include "runtime/driver/store/procedure_service.hpp"
#include "runtime/driver/store/proposer.hpp"
#include "runtime/driver/store/store_context.hpp"

#include <optional>

namespace quorate::driver {

class write_service {
public:
  write_service(store_context node, auth_service& auth, proposer& proposals,
                procedure_service& procedures)
    : node_(node),
      auth_(auth),
      proposer_(proposals),
      procedures_(procedures) {}

  /// Deduplicates, authorizes and proposes a validated command. `id` is none for a command that
  /// opens a session. `decoded` is the decoded command, and is unused for a trusted caller.
  void submit(request_token token, const std::optional<kv::write_id>& id, shared_bytes command,
              const principal& caller, const kv::command& decoded);

  void submit_auth_change(request_token token, auth::session_change change,
                          const principal& caller);

  /// Replies to the request that waits for the applied entry, if any. May move from `outcome`.
  void on_applied(const raft::log_position& entry, machine::apply_outcome& outcome);

private:
  store_context node_;
  auth_service& auth_;
  proposer& proposer_;
  procedure_service& procedures_;
};

} // namespace quorate::driver
