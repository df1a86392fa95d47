// A client that gives up on calls of procedures as soon as it has sent them, and whose next call
// overtakes them. So a leader runs what its session will refuse, and others build on that.
//
// Thread safety: none.
#pragma once

#include "tests/sim/clients/caller.hpp"
#include "tests/sim/clients/clients.hpp"

#include <cstdint>

namespace quorate::sim {

class hasty_caller final : public caller {
public:
  hasty_caller(world& in, base::random rng, workload& shared) : caller(in, rng), shared_(shared) {
    // nop
  }

  void begin();
  void stop() {
    stopped_ = true;
  }

private:
  void open_session();
  void send_reordered_calls();

  workload& shared_;
  kv::session_id session_{};
  std::uint64_t sequence_ = 0;
};

} // namespace quorate::sim
