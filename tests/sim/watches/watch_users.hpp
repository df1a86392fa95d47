// Simulated users of the production `watch_client`, which check its updates against the log.
//
// Thread safety: not thread-safe.
#pragma once

#include "messages/watch.hpp"
#include "runtime/base/random.hpp"
#include "runtime/client/watch_client.hpp"
#include "tests/sim/clients/clients.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/watches/expected_events.hpp"
#include "tests/sim/watches/watch_connections.hpp"

#include <cstdint>
#include <map>

namespace quorate::sim {

class watch_user {
public:
  watch_user(world& in, base::random rng, const workload& shared);

  void begin();
  /// Keeps watching, but stops making random changes.
  void quiesce() {
    quiescing_ = true;
  }
  /// Returns whether all expected updates have arrived.
  bool is_up_to_date() const;

private:
  struct watch {
    kv::watch_begin request;
    expected_events events;
    /// Without an explicit start, the watch must start after this revision.
    revision acked_revision_at_request{};
    revision progress_target{}; ///< The revision for which progress was requested.
    bool has_started = false;
    bool is_available = true; ///< False while the watch is interrupted.
  };

  void add_watch(kv::watch_begin request);
  void schedule_random_action();

  void handle_update(kv::watch_id id, const client_side::watch_started& update);
  void handle_update(kv::watch_id id, const kv::watch_batch& update);
  void handle_update(kv::watch_id id, const client_side::watch_progress& update);
  void handle_update(kv::watch_id id, const client_side::watch_availability& update);
  void handle_update(kv::watch_id id, const error& failure);

  world& world_;
  base::random rng_;
  const workload& workload_;
  watch_connections connections_;
  std::map<kv::watch_id, watch> watches_;
  std::uint64_t last_watch_id_ = 0;
  bool quiescing_ = false;
};

} // namespace quorate::sim
