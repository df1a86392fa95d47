// What all calls and streams of an endpoint share: the cluster, and what is known of it.
#pragma once

#include "etcd/rpc/alarms.hpp"
#include "etcd/rpc/auth/tokens.hpp"
#include "etcd/rpc/cluster.hpp"
#include "etcd/rpc/headers.hpp"
#include "etcd/rpc/lease_ids.hpp"
#include "etcd/rpc/member_list.hpp"
#include "etcd/rpc/outcome.hpp"
#include "platform/task_thread.hpp"

#include <quorate/access_control.hpp>
#include <quorate/client.hpp>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <memory>
#include <mutex>
#include <vector>

namespace quorate::etcd {

/// A stream that the endpoint may close.
class closable {
public:
  virtual ~closable() = default;
  virtual void close(const outcome& reason) = 0;
};

/// Thread safety: all methods may be called from any thread.
class rpc_context {
public:
  /// Until a stream repeats what the cluster couldn't do just now.
  static constexpr std::chrono::milliseconds retry_delay{100};
  /// How late it is known here that none leads, or that an alarm is raised: a tenth of an election
  /// timeout.
  static constexpr std::chrono::milliseconds refresh_interval{100};

  explicit rpc_context(cluster source);
  rpc_context(const rpc_context&) = delete;
  rpc_context& operator=(const rpc_context&) = delete;

  const cluster& backend() const noexcept {
    return backend_;
  }
  /// Calls are dealt out to the clients in turn.
  client& next_client() noexcept {
    return backend_
      .clients[next_.fetch_add(1, std::memory_order_relaxed) % backend_.clients.size()];
  }

  /// The stream is closed when this object stops, and with `needs_leader` also when there has been
  /// no leader for some seconds.
  void add_stream(const std::shared_ptr<closable>& stream, bool needs_leader);

  /// Closes all streams, and returns when no task runs any more.
  void stop();

  etcd::headers headers;
  // As of the last look at the node.
  std::atomic<bool> has_leader{false};
  std::atomic<bool> is_full{false};
  std::atomic<std::uint64_t> leader_changes{0};
  member_list members{backend_};
  const std::shared_ptr<etcd::alarms> alarms = std::make_shared<etcd::alarms>();
  etcd::lease_ids lease_ids;

private:
  struct open_stream {
    std::weak_ptr<closable> stream;
    bool needs_leader = false;
  };

  void refresh_status();
  void close_streams(const outcome& reason, bool close_all);

  cluster backend_;
  std::atomic<std::size_t> next_{0};
  std::mutex mutex_;                 ///< Of what follows.
  std::vector<open_stream> streams_; ///< With some that have gone, until there are too many.
  std::size_t cleanup_size_ = 64;    ///< With so many, those that have gone are removed.
  bool stopped_ = false;
  term last_leader_term_{}; ///< The last one that is known to have had a leader.
  const std::chrono::steady_clock::time_point started_;
  std::chrono::steady_clock::time_point leader_seen_at_; ///< When there was last known to be a
                                                         ///< leader.

public:
  platform::task_thread timers;         ///< Runs delayed tasks.
  platform::task_thread blocking_tasks; ///< Runs tasks that wait for answers.
  platform::task_thread logins;         ///< Checks passwords, which is slow on purpose.
  platform::task_thread snapshots;      ///< Makes them, as fast as their clients read.
  std::atomic<std::size_t> logins_waiting{0};
  const access_control auth{backend_.clients.front()}; ///< With the node's own.
  const std::shared_ptr<etcd::tokens> tokens = std::make_shared<etcd::tokens>(auth, backend_);
};

} // namespace quorate::etcd
