#include "service/etcd/rpc/rpc_context.hpp"

#include "service/etcd/rpc/member_status.hpp"
#include "service/etcd/rpc/range_memory.hpp"
#include "service/etcd/rpc/texts.hpp"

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

outcome leader_check_outcome(leader_gate::state known) {
  return known == leader_gate::state::has_leader
           ? outcome{}
           : error_outcome(status_code::unavailable, texts::no_leader);
}

} // namespace

rpc_context::rpc_context(cluster source)
  : headers(source.current_term),
    backend_(std::move(source)),
    started_at_(std::chrono::steady_clock::now()) {
  refresh_status();
}

void rpc_context::refresh_status() {
  range_bytes_max = largest_range_bytes(range_memory_percent);
  const auto now = std::chrono::steady_clock::now();
  const auto status = backend_.status();
  if (status) {
    headers.update(*status);
    is_out_of_space = etcd::is_out_of_space(*status);
  }
  has_leader = status && knows_of_leader(*status);
  if (status)
    alarms->refresh(backend_.clients.front(), *status, has_leader);
  if (status && status->leader && status->current_term != last_leader_term_) {
    last_leader_term_ = status->current_term;
    ++leader_changes;
  }
  update_leader_gate(now);
  const bool is_spare = headers.member_id() != 0 && now - started_at_ > join_time_max;
  const bool is_settled = has_leader && (headers.has_ids_and_term() || is_spare);
  timer_thread.run_after(is_settled ? status_poll_interval : startup_poll_interval,
                         [this] { refresh_status(); });
}

void rpc_context::update_leader_gate(std::chrono::steady_clock::time_point now) {
  std::unique_lock lock{mutex_};
  const auto released = leader_gate_.observe(has_leader, now);
  const auto known = leader_gate_.current();
  lock.unlock();
  const auto decision = leader_check_outcome(known);
  for (const auto& next : released)
    next(decision);
  if (known == leader_gate::state::closing_streams)
    close_streams(decision, false);
}

void rpc_context::await_leader(leader_gate::waiter next) {
  std::unique_lock lock{mutex_};
  if (leader_gate_.try_hold(next))
    return;
  const auto known = leader_gate_.current();
  lock.unlock();
  next(leader_check_outcome(known));
}

void rpc_context::fail_waiting_rpcs() {
  std::unique_lock lock{mutex_};
  const auto released = leader_gate_.release_all();
  lock.unlock();
  for (const auto& next : released)
    next(error_outcome(status_code::unavailable, texts::server_stopped));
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
