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
  watch_user(world& in, base::random draw, const workload& shared);

  void begin();
  /// It goes on watching, but changes its mind no more.
  void calm_down() {
    calm_ = true;
  }
  /// Nothing is left that it has to be told.
  bool is_up_to_date() const;

private:
  struct watch {
    kv::watch_begin what;
    expected_events events;
    revision at_least{}; ///< It begins behind this one, unless it says where.
    revision asked{};    ///< It wants to know when it has come so far.
    bool begun = false;
    bool served = true; ///< Unless it was told otherwise.
  };

  void add_watch(kv::watch_begin what);
  void change_mind();

  void on(kv::watch_id id, const client_side::watch_started& said);
  void on(kv::watch_id id, const kv::watch_batch& said);
  void on(kv::watch_id id, const client_side::watch_progress& said);
  void on(kv::watch_id id, const client_side::watch_availability& said);
  void on(kv::watch_id id, const error& said);

  world& world_;
  base::random draw_;
  const workload& shared_;
  watch_connections lines_;
  std::map<kv::watch_id, watch> all_;
  std::uint64_t last_id_ = 0;
  bool calm_ = false;
};

} // namespace quorate::sim
