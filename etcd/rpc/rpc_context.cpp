#include "etcd/rpc/rpc_context.hpp"

#include "etcd/rpc/member_status.hpp"
#include "etcd/rpc/texts.hpp"

#include <algorithm>
#include <utility>

namespace quorate::etcd {

namespace {

using std::chrono::milliseconds;

/// The faster poll interval used until the node knows its id, term and leader.
constexpr milliseconds startup_poll_interval{50};
/// How long after startup a node without a Raft term is assumed to be joining, and is polled at the
/// faster interval. After that it counts as a spare, which may stay idle for months.
constexpr milliseconds join_time_max{10'000};
/// Time without a leader before streams that require one are closed; matches etcd.
constexpr milliseconds leaderless_timeout{3'000};

} // namespace

rpc_context::rpc_context(cluster source)
  : headers(source.current_term),
    backend_(std::move(source)),
    started_at_(std::chrono::steady_clock::now()),
    leader_seen_at_(started_at_) {
  refresh_status();
}

void rpc_context::refresh_status() {
  const auto now = std::chrono::steady_clock::now();
  const auto status = backend_.status();
  if (status) {
    headers.update(*status);
    is_out_of_space = etcd::is_out_of_space(*status);
  }
  has_leader = status && knows_of_leader(*status);
  if (status)
    alarms->refresh(backend_.clients.front(), *status, has_leader);
  bool leaderless = false;
  {
    const std::lock_guard guard{mutex_};
    if (has_leader || (status && !status->has_log))
      leader_seen_at_ = now;
    if (status && status->leader && status->current_term != last_leader_term_) {
      last_leader_term_ = status->current_term;
      ++leader_changes;
    }
    leaderless = now - leader_seen_at_ > leaderless_timeout;
  }
  if (leaderless)
    close_streams(error_outcome(status_code::unavailable, texts::no_leader), false);
  const bool is_spare = headers.member_id() != 0 && now - started_at_ > join_time_max;
  const bool is_settled = has_leader && (headers.has_ids_and_term() || is_spare);
  timer_thread.run_after(is_settled ? status_poll_interval : startup_poll_interval,
                         [this] { refresh_status(); });
}

void rpc_context::add_stream(const std::shared_ptr<closable_stream>& stream, bool needs_leader) {
  {
    const std::lock_guard guard{mutex_};
    if (!stopped_) {
      if (streams_.size() >= stream_purge_threshold_) {
        streams_.erase(std::remove_if(streams_.begin(), streams_.end(),
                                      [](const auto& each) { return each.stream.expired(); }),
                       streams_.end());
        stream_purge_threshold_ = 2 * streams_.size() + 64; // Keeps cleanup amortized O(1).
      }
      streams_.push_back({stream, needs_leader});
      return;
    }
  }
  stream->close(error_outcome(status_code::unavailable, texts::server_stopped));
}

void rpc_context::close_streams(const outcome& reason, bool close_all) {
  std::vector<std::shared_ptr<closable_stream>> closed; // Closed without the lock: streams may call
                                                        // back.
  {
    const std::lock_guard guard{mutex_};
    for (const auto& each : streams_)
      if (auto stream = each.stream.lock(); stream != nullptr && (close_all || each.needs_leader))
        closed.push_back(std::move(stream));
  }
  for (const auto& stream : closed)
    stream->close(reason);
}

void rpc_context::stop() {
  {
    const std::lock_guard guard{mutex_};
    stopped_ = true;
  }
  close_streams(error_outcome(status_code::unavailable, texts::server_stopped), true);
  timer_thread.stop();
  blocking_tasks.stop();
  login_thread.stop();
  snapshot_thread.stop();
}

} // namespace quorate::etcd
