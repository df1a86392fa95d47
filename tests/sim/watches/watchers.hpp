// Clients that watch keys on one connection after the other, and miss nothing.
//
// Thread safety: none.
#pragma once

#include "messages/watch.hpp"
#include "runtime/base/random.hpp"
#include "runtime/kv/watches.hpp"
#include "tests/sim/clients/clients.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/watches/expected_events.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>

namespace quorate::sim {

class watcher {
public:
  watcher(world& in, base::random rng, const workload& shared)
    : world_(in),
      rng_(rng),
      retry_rng_(rng.fork(1)),
      shared_(shared) {
    // nop
  }

  void begin();
  /// It goes on watching, but changes its mind no more.
  void quiesce() {
    quiescing_ = true;
  }
  /// Nothing is left that it has to see.
  bool is_up_to_date() const;

private:
  struct watch {
    kv::watch_begin request;
    expected_events events;
    revision next{};              ///< Where it goes on. None: it has never begun.
    std::size_t received = 0;     ///< Events of that revision that came already,
    std::size_t repeated = 0;     ///< of which so many come again.
    revision starts_after{};      ///< It begins behind this one.
    bool begun = false;           ///< On this connection.
    bool requested_twice = false; ///< At some time: then an answer may come twice.
  };

  void connect();
  void disconnect();
  void schedule_random_action();
  void add_watch();
  void start_watch(watch& watched);

  void on_update(const kv::watch_notification& update);
  void on(const kv::watch_begun& update);
  void on(const kv::watch_batch& update);
  void on(const kv::watch_mark& update);
  void on(const kv::watch_ended& update);
  watch* find(kv::watch_id id);
  void run_later(micros about, std::function<void()> task);

  world& world_;
  base::random rng_;
  base::random retry_rng_;
  const workload& shared_;
  kv::watcher_id connection_{};
  std::map<kv::watch_id, watch> watches_;
  std::uint64_t last_id_ = 0;
  std::uint64_t connections_ = 0; ///< That it has begun.
  bool quiescing_ = false;
};

} // namespace quorate::sim
