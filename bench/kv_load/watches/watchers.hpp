// The watches of a run.
#pragma once

#include "quorate/client.hpp"
#include "quorate/watch.hpp"
#include "bench/kv_load/history.hpp"
#include "bench/kv_load/watches/heard.hpp"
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

/// One watch, which goes on by itself behind what was compacted.
///
/// Thread safety: `begin` and the questions may be asked by one thread while it hears; `heard` and
/// `lines` when the cluster has ended.
class watcher {
public:
  struct setup {
    workload_shape shape;
    const std::chrono::steady_clock::time_point& epoch; ///< Is set when the load begins.
    bool keeps_lines = false;
  };

  watcher(std::uint32_t number, std::uint32_t first_key, std::uint32_t keys, client cluster,
          const setup& config);
  watcher(const watcher&) = delete;
  watcher& operator=(const watcher&) = delete;

  void start();
  /// Whether it looks at all that is written from now on; or why it never will.
  result<bool> has_started();
  /// It has to come as far as this revision.
  void expect(revision until) noexcept {
    log_.until = until.value;
  }
  bool has_caught_up() const noexcept {
    return reached_ >= log_.until;
  }
  std::uint32_t first_key() const noexcept {
    return log_.from;
  }

  const bench::watch_log& log() const noexcept {
    return log_;
  }
  /// For a history; empty unless they are kept.
  std::vector<std::string> lines() const;

private:
  void open(revision from);
  void on_update(const result<watch_update>& update);
  void fail(const error& failure);
  std::int64_t ns_at(std::chrono::steady_clock::time_point x) const;

  const std::uint32_t number_;
  const setup& setup_;
  const key_range keys_;
  client cluster_;
  bench::watch_log log_;
  std::vector<std::string> lines_;
  watch_update partial_update_; ///< Of a large write, whose other events are still to come.
  std::chrono::steady_clock::time_point requested_at_;
  std::chrono::steady_clock::time_point started_at_;
  std::atomic<std::uint64_t> reached_{0}; ///< All up to that revision was heard.
  std::mutex mutex_;                      ///< Of what follows.
  std::optional<watch> watch_;
  error failure_;
};

/// Thread safety: all methods from one thread.
class watchers {
public:
  /// So many, of so many keys each; 0: of all.
  watchers(std::uint32_t count, std::uint32_t keys_each, const client& cluster,
           const watcher::setup& config);

  /// Returns when all have begun. Errors: what keeps one from that.
  result<void> start(std::chrono::milliseconds timeout);
  /// Writes the first key of each once more, in the name of that client, and waits until all have
  /// heard of it. They needn't.
  void finish(client cluster, std::uint32_t writer, std::chrono::milliseconds timeout);

  /// When the cluster has ended. `acknowledged` are those of the other clients.
  watch_counts check(std::vector<change> acknowledged, std::int64_t from_ns,
                     std::int64_t until_ns) const;
  /// What watches heard, and the writes of `finish`.
  void write_history_to(std::ostream& out) const;

private:
  bool write(client& cluster, std::uint32_t key);

  const watcher::setup setup_;
  std::deque<watcher> watchers_;
  client_history last_writes_;
  std::vector<change> last_changes_;
  std::uint32_t writer_ = 0;
  std::uint32_t values_ = 0;
};

} // namespace quorate::bench
