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
  watcher(world& in, base::random draw, const workload& shared)
    : world_(in),
      draw_(draw),
      second_thoughts_(draw.fork(1)),
      shared_(shared) {
    // nop
  }

  void begin();
  /// It goes on watching, but changes its mind no more.
  void calm_down() {
    calm_ = true;
  }
  /// Nothing is left that it has to see.
  bool is_up_to_date() const;

private:
  struct watch {
    kv::watch_begin what;
    expected_events events;
    revision next{};          ///< Where it goes on. None: it has never begun.
    std::size_t had = 0;      ///< Events of that revision that came already,
    std::size_t repeated = 0; ///< of which so many come again.
    revision at_least{};      ///< It begins behind this one.
    bool begun = false;       ///< On this connection.
    bool asked_twice = false; ///< At some time: then an answer may come twice.
  };

  void connect();
  void leave();
  void change_mind();
  void add_watch();
  void ask(watch& x);

  void hear(const kv::watch_notification& said);
  void on(const kv::watch_begun& said);
  void on(const kv::watch_batch& said);
  void on(const kv::watch_mark& said);
  void on(const kv::watch_ended& said);
  watch* find(kv::watch_id id);
  void later(micros about, std::function<void()> what);

  world& world_;
  base::random draw_;
  base::random second_thoughts_;
  const workload& shared_;
  kv::watcher_id connection_{};
  std::map<kv::watch_id, watch> all_;
  std::uint64_t last_id_ = 0;
  std::uint64_t connections_ = 0; ///< That it has begun.
  bool calm_ = false;
};

} // namespace quorate::sim
