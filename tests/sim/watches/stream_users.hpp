// Clients of etcd with a stream of watches: they create and cancel watches, ask for their progress,
// and read quickly, slowly, or for a while not at all.
//
// Thread safety: none.
#pragma once

#include "etcd/rpc/watches/pure/watch_multiplexer.hpp"
#include "runtime/base/random.hpp"
#include "tests/sim/clients/clients.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/watches/stream_checks.hpp"
#include "tests/sim/watches/stream_shell.hpp"

#include <cstdint>

namespace quorate::sim {

class stream_user {
public:
  stream_user(world& sim_world, base::random rng, const workload& shared);

  void begin();
  /// It goes on reading, but asks for nothing more.
  void quiesce() {
    quiescing_ = true;
  }
  /// Nothing is left that it has to be told, and the stream does nothing but report.
  bool is_up_to_date() const;
  void close() {
    host_.close();
  }

private:
  void schedule_random_request();
  etcd::watch_request random_request();
  etcd::watch_creation random_creation();
  void read_soon();
  void read();

  world& world_;
  base::random rng_;
  const workload& shared_;
  const etcd::stream_settings settings_;
  stream_checks checks_;
  stream_host host_;
  bool read_scheduled_ = false; ///< It is about to.
  bool quiescing_ = false;
};

} // namespace quorate::sim
