// A client that sends pairs of procedure calls in reverse sequence order, without waiting for
// replies. The leader thus runs calls that the session later refuses, while other calls depend on
// their writes.
//
// Thread safety: not thread-safe.
#pragma once

#include "tests/sim/clients/caller.hpp"
#include "tests/sim/clients/clients.hpp"

#include <cstdint>

namespace quorate::sim {

class hasty_caller final : public caller {
public:
  hasty_caller(world& in, base::random rng, workload& shared) : caller(in, rng), workload_(shared) {
    // nop
  }

  void begin();
  void stop() {
    stopped_ = true;
  }

private:
  void open_session();
  void send_reordered_calls();

  workload& workload_;
  kv::session_id session_{};
  std::uint64_t sequence_ = 0;
};

} // namespace quorate::sim
