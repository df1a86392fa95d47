// Simulated etcd watch clients. They create and cancel watches, request progress, and sometimes
// stop reading for a while.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/base/random.hpp"
#include "service/etcd/rpc/watches/pure/watch_multiplexer.hpp"
#include "tests/sim/clients/clients.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/watches/stream_checks.hpp"
#include "tests/sim/watches/stream_host.hpp"

#include <cstdint>

namespace quorate::sim {

class etcd_watch_client {
public:
  etcd_watch_client(world& sim_world, base::random rng, const workload& shared);

  void begin();
  /// Stops sending requests, but keeps reading.
  void quiesce() {
    quiescing_ = true;
  }
  /// Returns whether all expected responses have arrived and the stream is idle, apart from
  /// periodic progress.
  bool is_up_to_date() const;
  void close() {
    host_.close();
  }

private:
  void schedule_random_request();
  etcd::watch_request random_request();
  etcd::watch_create_request random_create_request();
  void schedule_response_read();
  void read();

  world& world_;
  base::random rng_;
  const workload& workload_;
  const etcd::stream_settings settings_;
  stream_checks checks_;
  stream_host host_;
  bool read_scheduled_ = false;
  bool quiescing_ = false;
};

} // namespace quorate::sim
