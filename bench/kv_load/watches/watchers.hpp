// The watches that kv_load keeps open while its workload runs.
#pragma once

#include "quorate/client.hpp"
#include "quorate/watch.hpp"
#include "bench/kv_load/history.hpp"
#include "bench/kv_load/watches/watch_log.hpp"
#include "bench/kv_load/workload.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

namespace quorate::bench {

/// A watch that resumes automatically after a compaction.
///
/// Thread safety: one thread may call `start` and the status accessors while events arrive. Call
/// `log` and `history_lines` only after the cluster has stopped.
class watcher {
public:
  struct setup {
    workload_shape shape;
    /// The origin of all recorded times; set when the load starts.
    const std::chrono::steady_clock::time_point& epoch;
    bool records_history = false;
  };

  watcher(std::uint32_t number, std::uint32_t first_key, std::uint32_t keys, client cluster,
          const setup& config);
  watcher(const watcher&) = delete;
  watcher& operator=(const watcher&) = delete;

  void start();
  /// Returns whether the watch is established, or the error that made it fail.
  result<bool> has_started();
  /// Sets the revision that the watch must reach.
  void set_target_revision(revision until) noexcept {
    log_.target_revision = until.value;
  }
  bool has_caught_up() const noexcept {
    return received_revision_ >= log_.target_revision;
  }
  std::uint32_t first_key() const noexcept {
    return log_.first_key;
  }

  const bench::watch_log& log() const noexcept {
    return log_;
  }
  /// Returns this watch's lines for the history file. Events are included only if `records_history`
  /// is set.
  std::vector<std::string> history_lines() const;

private:
  void open(revision from);
  void on_update(const result<watch_update>& update);
  void on_watch_error(const error& failure);
  std::int64_t ns_since_epoch(std::chrono::steady_clock::time_point x) const;

  const std::uint32_t watch_number_;
  const setup& setup_;
  const key_range keys_;
  client cluster_;
  bench::watch_log log_;
  std::vector<std::string> history_lines_;
  /// Accumulates the events of a large write that arrives in several updates.
  watch_update partial_update_;
  std::chrono::steady_clock::time_point requested_at_;
  std::chrono::steady_clock::time_point started_at_;
  std::atomic<std::uint64_t> received_revision_{0}; ///< All events up to this revision were
                                                    ///< received.
  std::mutex mutex_;                                ///< Guards the members below.
  std::optional<watch> watch_;
  error failure_;
};

/// Thread safety: all methods from one thread.
class watchers {
public:
  /// Creates `count` watchers of `keys_each` keys each; 0 means all keys.
  watchers(std::uint32_t count, std::uint32_t keys_each, const client& cluster,
           const watcher::setup& config);

  /// Starts all watches and waits until they are established. Returns the first error.
  result<void> start(std::chrono::milliseconds timeout);
  /// Writes a final marker value to each watch's first key, as client `writer`, and waits until the
  /// watches receive these writes. A timeout is not an error.
  void finish(client cluster, std::uint32_t writer, std::chrono::milliseconds timeout);

  /// Checks all watches after the cluster has stopped. `acknowledged` holds the other clients'
  /// writes.
  watch_counts check(std::vector<key_change> acknowledged, std::int64_t from_ns,
                     std::int64_t until_ns) const;
  /// Writes the received events and the writes made by `finish`.
  void write_history_to(std::ostream& out) const;

private:
  bool write_end_marker(client& cluster, std::uint32_t key);

  const watcher::setup setup_;
  std::deque<watcher> watchers_;
  client_history end_marker_history_;
  std::vector<key_change> end_marker_changes_;
  std::uint32_t writer_id_ = 0;
  std::uint32_t written_value_count_ = 0;
};

} // namespace quorate::bench
