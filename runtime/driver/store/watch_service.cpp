#include "runtime/driver/store/watch_service.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::driver {

namespace {

/// Interval between progress notifications. Without them, a reconnecting client would have to
/// resume from the last event on its keys.
constexpr std::uint64_t watch_progress_interval_ms = 10'000;

/// A replica cancels its watches after this many election timeouts without hearing from a leader.
constexpr std::uint64_t watch_cancel_election_timeouts = 3;

} // namespace

// -- requests -------------------------------------------------------------------------------------

void watch_service::handle(kv::watcher_id watcher, kv::watch_request&& request) {
  if (const auto* ack = std::get_if<kv::watch_acknowledge>(&request))
    return watches_.acknowledge_batch(watcher, ack->id);
  if (const auto* cancellation = std::get_if<kv::watch_end>(&request))
    return watches_.cancel(watcher, cancellation->id);
  if (const auto* progress = std::get_if<kv::watch_request_progress>(&request))
    return watches_.request_progress(watcher, progress->id, progress->target_revision);
  admit(watcher, std::get<kv::watch_begin>(std::move(request)));
}

void watch_service::admit(kv::watcher_id watcher, kv::watch_begin&& request) {
  if (!auth_.can_authorize_locally(request.caller))
    return refuse(watcher, request.id, node_.not_leader());
  if (kv::is_empty(request.keys))
    return refuse(watcher, request.id,
                  make_error(errc::invalid_argument, "The watched range is empty."));
  record_history_demand(); // The watch may be paused before the next report to the leader.
  const revision next{node_.store().current_revision().value + 1};
  if (request.start_revision >= next && authorize(request))
    return watches_.start(watcher, std::move(request), node_.store());
  // Get the leader's commit index first. Then a watch from "now" misses no write, a watch from the
  // past sees any compaction, and a denied watch sees a recently granted permission.
  const bool has_start_revision = static_cast<bool>(request.start_revision);
  const auto pending = watches_.add_pending(watcher, std::move(request));
  if (!pending)
    return;
  if (mutated(mutant::watch_begins_at_what_is_applied))
    return start(*pending);
  if (node_.local_replica().start_read(*pending))
    return;
  if (has_start_revision)
    start(*pending);
  else
    refuse(*pending, node_.not_leader());
}

void watch_service::start(const kv::pending_watch& pending) {
  const auto* request = watches_.find_pending(pending);
  if (const auto allowed = request != nullptr ? authorize(*request) : result<void>{}; !allowed)
    return refuse(pending, allowed.error());
  watches_.start(pending, node_.store());
}

result<void> watch_service::authorize(const kv::watch_begin& request) const {
  return node_.state().authorizer_for(request.caller).check_watch(request.keys);
}

void watch_service::cancel_unauthorized() {
  if (!mutated(mutant::watch_outlives_permission))
    watches_.cancel_unauthorized([this](const kv::watch_begin& watch) { return authorize(watch); });
}

// -- events ---------------------------------------------------------------------------------------

void watch_service::tick(std::uint64_t leaderless_ms) {
  if (leaderless_ms > watch_cancel_election_timeouts * node_.election_timeout_ms()
      && !mutated(mutant::watch_survives_isolation))
    cancel_all(make_error(errc::no_leader, "This node hasn't heard from a leader for "
                                             + std::to_string(leaderless_ms) + " ms."));
  if (node_.now_ms() - last_progress_ms_ >= watch_progress_interval_ms) {
    last_progress_ms_ = node_.now_ms();
    watches_.notify_progress();
  }
}

void watch_service::collect_updates(std::vector<kv::watcher_update>& out) {
  if (node_.has_log() && node_.store().has_history()) {
    watches_.scan(node_.store());
    if (!watches_.has_unscanned_events())
      node_.local_replica().state.pin_future_events(watches_.size() > 0);
  }
  auto updates = watches_.take_updates();
  std::move(updates.begin(), updates.end(), std::back_inserter(out));
}

void watch_service::finish_scan() {
  while (watches_.has_unscanned_events())
    watches_.scan(node_.store());
}

// -- history --------------------------------------------------------------------------------------

bool watch_service::take_history_demand() noexcept {
  return std::exchange(has_history_demand_, false) || watches_.size() > 0;
}

void watch_service::request_chunks(kv::chunk_search& search) {
  for (const auto& position : watches_.take_chunk_requests())
    search.fetch(position);
}

void watch_service::on_chunks(const kv::chunk_search::results& results) {
  for (const auto& chunk : results.found_chunks)
    watches_.on_chunk_found(chunk);
  for (const auto& position : results.missing_positions)
    watches_.on_chunk_missing(position, node_.store());
}

} // namespace quorate::driver
