// Clients that read and write many keys at once, and compact what was.
//
// Thread safety: none.
#pragma once

#include "tests/sim/clients/changer.hpp"

namespace quorate::sim {

class store_client final : public changer {
public:
  store_client(world& in, base::random draw, workload& shared) : changer(in, draw, shared) {
    // nop
  }

  void begin();
  /// It finishes what it has begun, and begins nothing new.
  void stop() {
    stopped_ = true;
  }

private:
  void next();
  void pause();
  void write();
  void compact();
  void next_page(kv::range_request asked, const kv::range_reply& found);
  void read(kv::store_request asked);
  void hear(const kv::store_request& asked, const driver::reply_body& said, revision at_least,
            kv::consistency level);
};

} // namespace quorate::sim
