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
  stream_user(world& in, base::random draw, const workload& shared);

  void begin();
  /// It goes on reading, but asks for nothing more.
  void calm_down() {
    calm_ = true;
  }
  /// Nothing is left that it has to be told, and the stream does nothing but report.
  bool is_up_to_date() const;
  void close() {
    shell_.close();
  }

private:
  void change_mind();
  etcd::watch_request draw_request();
  etcd::watch_creation draw_creation();
  void read_soon();
  void read();

  world& world_;
  base::random draw_;
  const workload& shared_;
  const etcd::stream_settings settings_;
  stream_checks checks_;
  stream_shell shell_;
  bool reads_ = false; ///< It is about to.
  bool calm_ = false;
};

} // namespace quorate::sim
