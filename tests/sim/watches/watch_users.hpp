// Users of the production client's watches (runtime/client/watch_client): what they are told,
// compared with the log.
//
// Thread safety: none.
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
  /// It goes on watching, but changes its mind no more.
  void quiesce() {
    quiescing_ = true;
  }
  /// Nothing is left that it has to be told.
  bool is_up_to_date() const;

private:
  struct watch {
    kv::watch_begin request;
    expected_events events;
    revision starts_after{};    ///< It begins behind this one, unless it says where.
    revision progress_target{}; ///< It wants to know when it has come so far.
    bool begun = false;
    bool served = true; ///< Unless it was told otherwise.
  };

  void add_watch(kv::watch_begin request);
  void schedule_random_action();

  void on(kv::watch_id id, const client_side::watch_started& update);
  void on(kv::watch_id id, const kv::watch_batch& update);
  void on(kv::watch_id id, const client_side::watch_progress& update);
  void on(kv::watch_id id, const client_side::watch_availability& update);
  void on(kv::watch_id id, const error& failure);

  world& world_;
  base::random rng_;
  const workload& shared_;
  watch_connections connections_;
  std::map<kv::watch_id, watch> watches_;
  std::uint64_t last_id_ = 0;
  bool quiescing_ = false;
};

} // namespace quorate::sim
