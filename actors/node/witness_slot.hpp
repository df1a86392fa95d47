// Passes the current `read_witness` of a process's node to the clients of that process. The node
// updates the slot before it sends a message or starts a write, so the slot never has a term that
// is older than one of the node's votes.
//
// Thread safety: thread-safe.
#pragma once

#include "messages/read_witness.hpp"

#include <mutex>

namespace quorate::actors {

class witness_slot {
public:
  void store(const raft::read_witness& witness) {
    const std::lock_guard lock{mutex_};
    witness_ = witness;
  }

  raft::read_witness load() const {
    const std::lock_guard lock{mutex_};
    return witness_;
  }

private:
  mutable std::mutex mutex_;
  raft::read_witness witness_;
};

} // namespace quorate::actors
