// Clients that use the watch protocol directly, and check that they miss no event across
// reconnects.
//
// Thread safety: not thread-safe.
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
      workload_(shared) {
    // nop
  }

  void begin();
  /// Keeps watching, but stops making random changes.
  void quiesce() {
    quiescing_ = true;
  }
  /// Returns whether all expected events have arrived.
  bool is_up_to_date() const;

private:
  struct watch {
    kv::watch_begin request;
    expected_events events;
    revision resume_revision{}; ///< The revision to resume at; zero if not yet known.
    /// Number of events of `resume_revision` that were already received.
    std::size_t received_event_count = 0;
    /// Number of already received events that will be delivered again after resuming.
    std::size_t expected_duplicate_count = 0;
    revision acked_revision_at_request{}; ///< The watch must start after this revision.
    bool has_started = false;     ///< True once the watch has started on the current connection.
    bool requested_twice = false; ///< A duplicate request was sent, so replies may repeat.
  };

  void connect();
  void disconnect();
  void schedule_random_action();
  void add_watch();
  void start_watch(watch& watched);

  void on_update(const kv::watch_notification& update);
  void handle_update(const kv::watch_begun& update);
  void handle_update(const kv::watch_batch& update);
  void handle_update(const kv::watch_mark& update);
  void handle_update(const kv::watch_ended& update);
  watch* find(kv::watch_id id);
  void run_later(micros about, std::function<void()> task);

  world& world_;
  base::random rng_;
  base::random retry_rng_;
  const workload& workload_;
  kv::watcher_id connection_{};
  std::map<kv::watch_id, watch> watches_;
  std::uint64_t last_watch_id_ = 0;
  std::uint64_t connection_attempt_count_ = 0; ///< Number of connection attempts so far.
  bool quiescing_ = false;
};

} // namespace quorate::sim
