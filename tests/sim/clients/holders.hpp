// Clients that hold leases: they renew them, stop doing so, or revoke them, and hang keys on them.
//
// Thread safety: none.
#pragma once

#include "tests/sim/clients/changer.hpp"

#include <cstdint>

namespace quorate::sim {

class holder final : public changer {
public:
  holder(world& in, base::random draw, workload& shared) : changer(in, draw, shared) {
    // nop
  }

  void begin();
  /// It renews nothing any more.
  void stop() {
    stopped_ = true;
  }

private:
  void next();
  void go_on();
  void grant();
  void hang_a_key();
  void revoke();
  void keep_alive();
  void kept(const kv::lease_reply& said);
  void look();

  lease_id lease_{}; ///< None: it has none, or lets it end.
  std::uint64_t ttl_ms_ = 0;
};

} // namespace quorate::sim
