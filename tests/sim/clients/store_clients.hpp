// Clients that run range reads, transactions and compactions.
//
// Thread safety: not thread-safe.
#pragma once

#include "tests/sim/clients/change_client.hpp"

namespace quorate::sim {

class store_client final : public change_client {
public:
  store_client(world& in, base::random rng, workload& shared) : change_client(in, rng, shared) {
    // nop
  }

  void begin();
  /// Lets the current operation finish, and starts no more.
  void stop() {
    stopped_ = true;
  }

private:
  void start_next_operation();
  void schedule_next_operation();
  void write();
  void delete_bulk_keys();
  void compact();
  void read_next_page(kv::range_request request, const kv::range_reply& found);
  void read(kv::store_request request);
  void check_read_reply(const kv::store_request& request, const driver::reply_body& reply,
                        revision at_least, kv::consistency level);
};

} // namespace quorate::sim
