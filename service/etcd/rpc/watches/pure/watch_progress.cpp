// Progress notifications. A reconnecting client resumes after the last reported revision, so that
// revision must never skip an unsent event, precede a sent event, or precede the watch's start.
#include "runtime/base/mutants.hpp"
#include "service/etcd/rpc/watches/pure/watch_multiplexer.hpp"

#include <algorithm>
#include <utility>

namespace quorate::etcd {

/// Returns whether the watch's `created` response and all its events up to `at` have been queued.
bool watch_multiplexer::has_reached_revision(const watch_state& x, revision at) {
  return (x.is_create_response_sent || mutated(mutant::stream_reports_before_created))
         && x.sent_revision >= at;
}

/// Returns whether the watch starts later than the revision after `at`. As in etcd, such a watch
/// reports no progress until the store reaches its start.
bool watch_multiplexer::starts_after_revision(const watch_state& x, revision at) {
  return x.request.options.from.value > at.value + 1;
}

void watch_multiplexer::on_newest_revision(revision_query_purpose purpose, revision newest) {
  if (purpose == revision_query_purpose::periodic_notification) {
    notify_idle_watches(newest);
  } else if (newest) {
    progress_query_ = progress_query{};
    set_progress_target(newest);
  } else {
    // The query failed. Send nothing; the client will repeat its request.
    finish_progress_query(false);
  }
  advance_progress_query();
}

/// Sends a due progress notification, and updates the pending progress query. Call whenever the
/// watch's position may have advanced.
void watch_multiplexer::on_watch_advanced(watch_state& watcher) {
  if (watcher.notify_at_revision && has_reached_revision(watcher, watcher.notify_at_revision)) {
    watcher.notify_at_revision = revision{};
    send({response_kind::progress, watcher.request.id, watcher.sent_revision});
  }
  if (progress_query_ && has_reached_revision(watcher, progress_query_->target))
    progress_query_->lagging_watch_ids.erase(watcher.request.id);
}

// -- progress requests ----------------------------------------------------------------------------

/// Starts a progress query; all events committed so far must precede its response. Requests that
/// arrive meanwhile are coalesced into one further response.
void watch_multiplexer::start_progress_query() {
  if (std::exchange(progress_requested_, true)) {
    progress_requested_again_ = true;
    return;
  }
  progress_request_sequence_ = last_sequence_;
  actions_.emplace_back(query_newest_revision{revision_query_purpose::client_progress_request});
}

void watch_multiplexer::set_progress_target(revision target) {
  progress_query_->target = target;
  for (const auto& [id, each] : watches_by_id_)
    if (!has_reached_revision(each, target)) {
      progress_query_->lagging_watch_ids.insert(id);
      if (each.awaits_batch)
        actions_.emplace_back(request_progress{store_watch_of(each), target});
    }
}

/// Adds a new watch to the pending query, whose response covers all watches.
void watch_multiplexer::add_to_progress_query(watch_state& watcher) {
  if (progress_query_ && !mutated(mutant::stream_progress_overlooks_newcomer))
    progress_query_->lagging_watch_ids.insert(watcher.request.id);
}

/// Completes the progress query once all watches have reached its target revision. If a watch has
/// already sent a later revision, raises the target to that revision and briefly holds back newer
/// events; otherwise the watches might never converge. Runs after each input.
void watch_multiplexer::advance_progress_query() {
  while (progress_query_ && progress_query_->lagging_watch_ids.empty()) {
    if (highest_sent_revision_ > progress_query_->target
        && !mutated(mutant::stream_progress_steps_back))
      set_progress_target(highest_sent_revision_);
    if (progress_query_->lagging_watch_ids.empty()) {
      send_progress_response();
    } else if (progress_query_->hold_id == 0) {
      progress_query_->hold_id = ++last_sequence_;
      actions_.emplace_back(
        start_timer{settings_.event_hold_timeout, event_hold_timer{progress_query_->hold_id}});
    }
    release_held_updates();
  }
}

/// Sends the progress response, unless a watch starts after the target revision. If all such
/// watches were created after the query began, repeats the query, because the store may have
/// reached their start since.
void watch_multiplexer::send_progress_response() {
  std::optional<std::uint64_t> oldest;
  for (const auto& [id, each] : watches_by_id_)
    if (starts_after_revision(each, progress_query_->target))
      oldest = std::min(oldest.value_or(each.create_sequence), each.create_sequence);
  if (!oldest)
    send({response_kind::progress, no_watch_id, progress_query_->target});
  finish_progress_query(oldest > progress_request_sequence_);
}

void watch_multiplexer::finish_progress_query(bool again) {
  progress_query_.reset();
  progress_requested_ = false;
  if (std::exchange(progress_requested_again_, false) || again)
    start_progress_query();
}

bool watch_multiplexer::is_revision_held_back(revision at) const noexcept {
  return progress_query_ && progress_query_->hold_id != 0 && at > progress_query_->target;
}

/// Releases held events, so that one slow watch does not block the others.
void watch_multiplexer::on_event_hold_timeout(std::uint64_t number) {
  if (!progress_query_ || progress_query_->hold_id != number)
    return;
  progress_query_->hold_id = 0;
  release_held_updates();
  advance_progress_query();
}

void watch_multiplexer::release_held_updates() {
  for (const auto id : std::exchange(held_back_watch_ids_, {}))
    forward_updates(watches_by_id_.at(id));
}

// -- periodic progress notifications --------------------------------------------------------------

void watch_multiplexer::schedule_progress_notify() {
  if (!std::exchange(is_notify_timer_running_, true))
    actions_.emplace_back(start_timer{settings_.progress_notify_interval, progress_notify_timer{}});
}

/// Notifies the watches that requested periodic progress and had no events in this interval.
void watch_multiplexer::notify_idle_watches(revision newest) {
  is_notify_timer_running_ = false;
  // Checked once before the loop; otherwise the first notifications could fill the queue and starve
  // later watches.
  const bool skips = !newest || is_response_queue_full();
  for (auto& [id, watcher] : watches_by_id_) {
    if (!watcher.request.wants_progress_notify)
      continue;
    schedule_progress_notify();
    if (std::exchange(watcher.sent_events_in_interval, false) || skips
        || (starts_after_revision(watcher, newest) && !mutated(mutant::stream_reports_the_future)))
      continue;
    watcher.notify_at_revision = newest;
    if (watcher.awaits_batch && !has_reached_revision(watcher, newest))
      actions_.emplace_back(request_progress{store_watch_of(watcher), newest});
    on_watch_advanced(watcher);
  }
}

} // namespace quorate::etcd
