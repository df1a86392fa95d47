// A client whose keys, values and transactions are at their size limits, or a byte beyond.
//
// Thread safety: not thread-safe.
#pragma once

#include "tests/sim/clients/caller.hpp"
#include "tests/sim/clients/clients.hpp"

#include <cstdint>
#include <vector>

namespace quorate::sim {

/// Checks that each entry fits into one network frame as a Raft append, even with the longest
/// possible sender and recipient addresses.
void require_entries_fit_in_frame(const std::vector<raft::entry>& entries);

/// Returns a transaction request whose encoded size is exactly `bytes`, which must exceed 14 MiB.
/// Its puts are in a branch that is never taken, so the log grows but the store does not.
kv::change_request make_txn_request_of_size(kv::session_id session, std::uint64_t sequence,
                                            std::size_t bytes);

class limit_client final : public caller {
public:
  limit_client(world& in, base::random rng, workload&) : caller(in, rng) {
    // nop
  }

  void begin();
  void stop() {
    stopped_ = true;
  }

private:
  void send_request_near_limit(std::size_t leader);

  kv::session_id session_{};
  std::uint64_t sequence_ = 0;
};

} // namespace quorate::sim
