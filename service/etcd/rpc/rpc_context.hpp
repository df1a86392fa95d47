// State shared by all RPCs of an endpoint: access to the cluster, and its cached status.
#pragma once

#include "platform/task_pool.hpp"
#include "service/etcd/rpc/alarms.hpp"
#include "service/etcd/rpc/auth/tokens.hpp"
#include "service/etcd/rpc/cluster.hpp"
#include "service/etcd/rpc/headers.hpp"
#include "service/etcd/rpc/leader_gate.hpp"
#include "service/etcd/rpc/lease_ids.hpp"
#include "service/etcd/rpc/member_list.hpp"
#include "service/etcd/rpc/outcome.hpp"
#include "service/etcd/rpc/watches/pure/event_budget.hpp"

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
class closable_stream {
public:
  virtual ~closable_stream() = default;
  virtual void close(const outcome& reason) = 0;
};

/// Thread safety: all methods may be called from any thread.
class rpc_context {
public:
  /// Backoff before a stream retries after a transient failure.
  static constexpr std::chrono::milliseconds retry_delay{100};
  /// Interval of the status poll that detects leader loss and alarms: a tenth of an election
  /// timeout.
  static constexpr std::chrono::milliseconds status_poll_interval{100};

  explicit rpc_context(cluster source);
  rpc_context(const rpc_context&) = delete;
  rpc_context& operator=(const rpc_context&) = delete;

  const cluster& backend() const noexcept {
    return backend_;
  }
  /// Returns a store client, chosen round-robin.
  client& next_client() noexcept {
    return backend_.clients[next_client_index_.fetch_add(1, std::memory_order_relaxed)
                            % backend_.clients.size()];
  }

  /// Registers a stream to be closed at shutdown or, with `needs_leader`, after a few seconds
  /// without a leader.
  void add_stream(const std::shared_ptr<closable_stream>& stream, bool needs_leader);

  /// Calls `next` once the node has a leader, or with `no leader` if an election takes too long.
  /// May call it before returning.
  void await_leader(leader_gate::waiter next);
  /// Fails the RPCs that wait for a leader, because the endpoint stops.
  void fail_waiting_rpcs();

  /// Closes all streams and waits for running tasks.
  void stop();

  etcd::headers headers;
  // Cached from the last poll of the node's status.
  std::atomic<bool> has_leader{false};
  std::atomic<bool> is_out_of_space{false};
  std::atomic<std::uint64_t> leader_changes{0};
  member_list members{backend_};
  const std::shared_ptr<etcd::alarms> alarms = std::make_shared<etcd::alarms>();
  etcd::lease_ids lease_ids;
  /// Cached from `largest_range_bytes`.
  std::atomic<std::uint64_t> range_bytes_max{0};
  std::mutex watch_budget_mutex;
  event_budget watch_budget{std::size_t{64} << 20};

private:
  struct tracked_stream {
    std::weak_ptr<closable_stream> stream;
    bool needs_leader = false;
  };

  void refresh_status();
  void update_leader_gate(std::chrono::steady_clock::time_point now);
  void close_streams(const outcome& reason, bool close_all);

  cluster backend_;
  std::atomic<std::size_t> next_client_index_{0};
  term last_leader_term_{}; ///< The latest term known to have had a leader; used by the poll only.
  std::mutex mutex_;        ///< Guards the members below.
  /// Open streams; may include streams that were already destroyed.
  std::vector<tracked_stream> streams_;
  /// When `streams_` reaches this size, destroyed streams are purged from it.
  std::size_t stream_purge_threshold_ = 64;
  bool stopped_ = false;
  const std::chrono::steady_clock::time_point started_at_;
  leader_gate leader_gate_{backend_.election_timeout};

public:
  platform::task_pool timer_thread{"q.etcd-timer"};       ///< Runs delayed tasks.
  platform::task_pool blocking_tasks{"q.etcd-requests"};  ///< Runs tasks that block on the cluster.
  platform::task_pool login_thread{"q.etcd-logins"};      ///< Checks passwords, which is slow on
                                                          ///< purpose.
  platform::task_pool snapshot_thread{"q.etcd-snapshot"}; ///< Streams snapshots at their clients'
                                                          ///< pace.
  std::atomic<std::size_t> queued_login_count{0};
  /// Access control that acts with the node's own privileges.
  const access_control auth{backend_.clients.front()};
  const std::shared_ptr<etcd::tokens> tokens = std::make_shared<etcd::tokens>(auth, backend_);
};

} // namespace quorate::etcd
