// Watches of the store.
#include "runtime/base/mutants.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::driver {

namespace {

/// Interval between progress notifications. Without them, a reconnecting client would have to
/// resume from the last event on its keys.
constexpr std::uint64_t watch_progress_interval_ms = 10'000;
/// Election timeouts without a leader after which a replica cancels its watches.
constexpr std::uint64_t isolated_timeouts = 3;
/// Compacted events that are freed per tick, so that an idle store releases memory too.
constexpr std::size_t events_freed_per_tick = 2'000;

} // namespace

void driver::watch(kv::watcher_id watcher, kv::watch_request call) {
  if (const auto* taken = std::get_if<kv::watch_acknowledge>(&call))
    return watches_.acknowledge(watcher, taken->id);
  if (const auto* ended = std::get_if<kv::watch_end>(&call))
    return watches_.cancel(watcher, ended->id);
  if (const auto* wanted = std::get_if<kv::watch_request_progress>(&call))
    return watches_.request_progress(watcher, wanted->id, wanted->reached);
  auto& begun = std::get<kv::watch_begin>(call);
  const auto refuse = [&](const error& reason) { watches_.refuse(watcher, begun.id, reason); };
  if (!is_active())
    return refuse(make_error(errc::node_halted));
  if (replica_ == nullptr || !is_online()) // The node ignores leaders until it is online.
    return refuse(not_leader());
  if (!has_history())
    return refuse(without_history());
  if (!can_authorize_locally(begun.caller))
    return refuse(not_leader());
  if (kv::is_empty(begun.keys))
    return refuse(make_error(errc::invalid_argument, "The watched range is empty."));
  history_needed_ = true; // Even if the watch is paused before the next report to the leader.
  const auto& store = replica_->state.store();
  const revision next{store.current().value + 1};
  if (begun.from >= next && judge_watch(begun)) // If denied, this replica may be stale.
    return watches_.start(watcher, std::move(begun), store);
  // Get the leader's commit index first, so that a watch from "now" misses no write, and a watch
  // from the past sees any compaction.
  const bool wants_history = static_cast<bool>(begun.from);
  const auto awaited = watches_.add_pending(watcher, std::move(begun));
  if (!awaited)
    return;
  if (mutated(mutant::watch_begins_at_what_is_applied))
    return serve(*awaited);
  const auto read = replica_->reads.next_token();
  if (replica_->core.read_index(read))
    replica_->reads.add(read, *awaited);
  else if (wants_history)
    serve(*awaited);
  else
    watches_.refuse(*awaited, not_leader());
}

void driver::serve(const kv::pending_watch& content) {
  const auto* wanted = watches_.find_pending(content);
  if (const auto allowed = wanted != nullptr ? judge_watch(*wanted) : result<void>{}; !allowed)
    return watches_.refuse(content, allowed.error());
  watches_.start(content, replica_->state.store());
}

void driver::remove_watcher(kv::watcher_id id) {
  watches_.remove_watcher(id);
}

/// Scans new events and queues the resulting updates for the watchers.
void driver::notify_watchers() {
  if (has_history()) {
    watches_.scan(replica_->state.store());
    if (!watches_.is_scanning())
      replica_->state.pin_events(watches_.size() > 0);
  }
  auto updates = watches_.take_updates();
  std::move(updates.begin(), updates.end(), std::back_inserter(effects_.watch_updates));
}

/// Cancels all watches if the node has lost its leader, so that a partition doesn't look like "no
/// changes". Also sends progress notifications and frees compacted events.
void driver::end_isolated_watches() {
  const bool elected = replica_->core.current().role == raft::role_kind::leader;
  if (elected)
    led_ms_ = now_ms_;
  const auto silent_ms = now_ms_ - std::max(led_ms_, last_leader_contact_.received_ms);
  if (silent_ms > isolated_timeouts * election_timeout_ms()
      && !mutated(mutant::watch_survives_isolation))
    watches_.cancel_all(make_error(errc::no_leader, "This node hasn't heard from a leader for "
                                                      + std::to_string(silent_ms) + " ms."));
  if (now_ms_ - marked_ms_ >= watch_progress_interval_ms) {
    marked_ms_ = now_ms_;
    watches_.notify_progress();
  }
  replica_->state.free_compacted(events_freed_per_tick);
}

/// Returns whether a Raft message to that node must report that clients need history.
bool driver::reports_watches_to(node_id to) noexcept {
  if (leadership_)
    return leadership_->is_watched(now_ms_);
  return to == outsider_.view().leader && take_history_needed();
}

} // namespace quorate::driver
