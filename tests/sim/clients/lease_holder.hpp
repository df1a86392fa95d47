// Clients that grant, renew, abandon and revoke leases, and attach keys to them.
//
// Thread safety: not thread-safe.
#pragma once

#include "tests/sim/clients/change_client.hpp"

#include <cstdint>

namespace quorate::sim {

class lease_holder final : public change_client {
public:
  lease_holder(world& in, base::random rng, workload& shared) : change_client(in, rng, shared) {
    // nop
  }

  void begin();
  /// Stops renewing the lease.
  void stop() {
    stopped_ = true;
  }

private:
  void run_next_action();
  void schedule_next_action();
  void grant();
  void attach_key();
  void revoke();
  void keep_alive();
  void on_keep_alive_reply(const kv::lease_reply& reply);
  void query_lease();

  lease_id lease_{}; ///< Zero if the client has no lease or has abandoned it.
  std::uint64_t ttl_ms_ = 0;
};

} // namespace quorate::sim
