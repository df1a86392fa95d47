// Clients that hold leases: they renew them, stop doing so, or revoke them, and hang keys on them.
//
// Thread safety: none.
#pragma once

#include "tests/sim/clients/changer.hpp"

#include <cstdint>

namespace quorate::sim {

class lease_holder final : public change_client {
public:
  lease_holder(world& in, base::random rng, workload& shared) : change_client(in, rng, shared) {
    // nop
  }

  void begin();
  /// It renews nothing any more.
  void stop() {
    stopped_ = true;
  }

private:
  void next_action();
  void schedule_next();
  void grant();
  void attach_key();
  void revoke();
  void keep_alive();
  void on_keep_alive_reply(const kv::lease_reply& reply);
  void query_lease();

  lease_id lease_{}; ///< None: it has none, or lets it end.
  std::uint64_t ttl_ms_ = 0;
};

} // namespace quorate::sim
