// Connects a `watch_multiplexer` to the simulated cluster, as
// service/etcd/rpc/watches/watch_stream.cpp does to a real one. Each action gets a random delay, to
// mimic threads.
//
// Thread safety: not thread-safe.
#pragma once

#include "service/etcd/rpc/watches/pure/watch_multiplexer.hpp"
#include "tests/sim/clients/caller.hpp"
#include "tests/sim/watches/watch_connections.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <vector>

namespace quorate::sim {

/// Queries the store's newest revision, one query at a time.
class revision_reader final : public caller {
public:
  using caller::caller;

  /// Calls `then` with the revision, or with zero if all attempts fail.
  void query(int attempts, const std::function<void(revision)>& then);
};

class stream_host {
public:
  /// Calls `ready` when responses are queued, and `unanswered` when a progress request finds no
  /// leader.
  stream_host(world& sim_world, base::random rng, const etcd::stream_settings& with,
              std::function<void()> ready, std::function<void()> unanswered);

  void send_request(const etcd::watch_request& message);
  std::optional<etcd::watch_response> take_response();
  void break_connection();
  /// Cancels all watches, and ignores further events.
  void close();

  /// Returns whether nothing is queued or in flight, and exactly `watches` store watches are open.
  bool is_idle_with_watch_count(std::size_t watches) const;

private:
  struct store_watch {
    etcd::store_watch_ref source;
    bool has_started = false;
    bool is_batch_requested = false; ///< The multiplexer has requested the next batch.
    bool needs_acknowledgement = false;
    std::vector<watch_update> undelivered_updates{};
    error failure{};
    revision last_batch_start_revision{}; ///< The first event revision of the last batch with
                                          ///< events.
  };

  void process_event(const std::function<void()>& event);
  void run_soon(std::function<void()> task);

  void perform(const etcd::open_watch& action);
  void perform(const etcd::close_watch& action);
  void perform(const etcd::acknowledge_batch& action);
  void perform(const etcd::request_progress& action);
  void perform(const etcd::query_newest_revision& action);
  void perform(const etcd::start_timer& action);

  void on_update(kv::watch_id id, const client_side::watch_notification& update);
  void deliver_batch(kv::watch_id id);

  world& world_;
  base::random rng_;
  const etcd::stream_settings settings_;
  const std::function<void()> on_ready_;
  const std::function<void()> on_progress_failed_;
  watch_connections connections_;
  revision_reader progress_request_reader_;
  revision_reader progress_notify_reader_;
  etcd::watch_multiplexer multiplexer_;
  std::map<kv::watch_id, store_watch> store_watches_;
  /// For each paused watch, the first event revision of the batch that it dropped.
  std::map<std::int64_t, revision> paused_at_revision_;
  std::deque<etcd::watch_response> response_queue_;
  std::size_t queued_bytes_ = 0;
  /// Number of pending timers and revision queries, excluding those for periodic progress
  /// notifications.
  std::size_t pending_operation_count_ = 0;
  bool is_throttled_ = false;
  bool closed_ = false;
};

} // namespace quorate::sim
