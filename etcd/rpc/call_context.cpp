#include "etcd/rpc/call_context.hpp"

#include "etcd/rpc/node_figures.hpp"
#include "etcd/rpc/texts.hpp"

#include <algorithm>
#include <utility>

namespace quorate::etcd {

namespace {

using std::chrono::milliseconds;

/// Until the node has an id in the cluster, and knows its term and a leader.
constexpr milliseconds first_refresh_interval{50};
/// A node without a term is likely about to join; after that long it is a spare, maybe for months.
constexpr milliseconds joining_max{10'000};
/// As etcd's.
constexpr milliseconds leaderless_max{3'000};

} // namespace

call_context::call_context(cluster of)
  : headers(of.current_term),
    backend_(std::move(of)),
    started_(std::chrono::steady_clock::now()),
    last_led_(started_) {
  refresh_status();
}

void call_context::refresh_status() {
  const auto now = std::chrono::steady_clock::now();
  const auto status = backend_.status();
  if (status) {
    headers.update(*status);
    is_full = etcd::is_full(*status);
  }
  has_leader = status && knows_of_leader(*status);
  if (status)
    alarms->follow(backend_.clients.front(), *status, has_leader);
  bool leaderless = false;
  {
    const std::lock_guard guard{mutex_};
    if (has_leader || (status && !status->has_log))
      last_led_ = now;
    if (status && status->leader && status->current_term != led_term_) {
      led_term_ = status->current_term;
      ++leader_changes;
    }
    leaderless = now - last_led_ > leaderless_max;
  }
  if (leaderless)
    close_streams(refusal(status_code::unavailable, texts::no_leader), false);
  const bool is_spare = headers.member() != 0 && now - started_ > joining_max;
  const bool is_settled = has_leader && (headers.complete() || is_spare);
  timers.run_in(is_settled ? refresh_interval : first_refresh_interval,
                [this] { refresh_status(); });
}

void call_context::add_stream(const std::shared_ptr<closable>& stream, bool needs_leader) {
  {
    const std::lock_guard guard{mutex_};
    if (!stopped_) {
      if (streams_.size() >= cleanup_size_) {
        streams_.erase(std::remove_if(streams_.begin(), streams_.end(),
                                      [](const auto& each) { return each.stream.expired(); }),
                       streams_.end());
        cleanup_size_ = 2 * streams_.size() + 64; // So each is looked at a few times in all.
      }
      streams_.push_back({stream, needs_leader});
      return;
    }
  }
  stream->close(refusal(status_code::unavailable, texts::stopped));
}

void call_context::close_streams(const outcome& reason, bool all) {
  std::vector<std::shared_ptr<closable>> closed; // Outside of the lock: they may call back.
  {
    const std::lock_guard guard{mutex_};
    for (const auto& each : streams_)
      if (auto stream = each.stream.lock(); stream != nullptr && (all || each.needs_leader))
        closed.push_back(std::move(stream));
  }
  for (const auto& stream : closed)
    stream->close(reason);
}

void call_context::stop() {
  {
    const std::lock_guard guard{mutex_};
    stopped_ = true;
  }
  close_streams(refusal(status_code::unavailable, texts::stopped), true);
  timers.stop();
  blocking_tasks.stop();
  logins.stop();
  snapshots.stop();
}

} // namespace quorate::etcd
