// Progress notifications. A reconnecting client resumes after the last reported revision, so that
// revision must never skip an unsent event, precede a sent event, or precede the watch's start.
#include "etcd/rpc/watches/pure/watch_multiplexer.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <utility>

namespace quorate::etcd {

/// Returns whether the watch's `created` response and all its events up to `at` have been queued.
bool watch_multiplexer::has_reached(const entry& x, revision at) {
  return (x.created_sent || mutated(mutant::stream_reports_before_created)) && x.sent_up_to >= at;
}

/// As in etcd, a watch on a future revision reports no progress until the store reaches it.
bool watch_multiplexer::starts_after(const entry& x, revision at) {
  return x.request.options.from.value > at.value + 1;
}

void watch_multiplexer::on_newest_revision(progress_purpose purpose, revision newest) {
  if (purpose == progress_purpose::reports) {
    report_progress(newest);
  } else if (newest) {
    query_ = progress_query{};
    set_progress_target(newest);
  } else {
    finish_progress_query(false); // The client repeats its request.
  }
  advance_progress_query();
}

/// Call whenever the watch's position may have advanced.
void watch_multiplexer::note_progress(entry& watcher) {
  if (watcher.report_due_at && has_reached(watcher, watcher.report_due_at)) {
    watcher.report_due_at = revision{};
    send({response_kind::progress, watcher.request.id, watcher.sent_up_to});
  }
  if (query_ && has_reached(watcher, query_->target))
    query_->lagging.erase(watcher.request.id);
}

// -- progress requests ----------------------------------------------------------------------------

/// Starts a progress query; all events committed so far must precede its response. Requests that
/// arrive meanwhile are coalesced into one further response.
void watch_multiplexer::query_progress() {
  if (std::exchange(progress_requested_, true)) {
    progress_requested_again_ = true;
    return;
  }
  progress_request_sequence_ = last_sequence_;
  actions_.emplace_back(query_newest_revision{progress_purpose::request});
}

void watch_multiplexer::set_progress_target(revision target) {
  query_->target = target;
  for (const auto& [id, each] : entries_)
    if (!has_reached(each, target)) {
      query_->lagging.insert(id);
      if (each.awaits_batch)
        actions_.emplace_back(request_progress{source_of(each), target});
    }
}

/// Adds a new watch to the pending query, whose response covers all watches.
void watch_multiplexer::await_progress(entry& watcher) {
  if (query_ && !mutated(mutant::stream_progress_overlooks_newcomer))
    query_->lagging.insert(watcher.request.id);
}

/// Runs after each input. If some watches sent later events while others caught up, raises the
/// target to the latest reported revision. Newer events are briefly held back, or the watches might
/// never converge.
void watch_multiplexer::advance_progress_query() {
  while (query_ && query_->lagging.empty()) {
    if (reported_revision_ > query_->target && !mutated(mutant::stream_progress_steps_back))
      set_progress_target(reported_revision_);
    if (query_->lagging.empty()) {
      send_progress_response();
    } else if (query_->hold_id == 0) {
      query_->hold_id = ++last_sequence_;
      actions_.emplace_back(start_timer{settings_.hold_timeout, hold_expired{query_->hold_id}});
    }
    release_held();
  }
}

/// Sends nothing if a watch starts after the target. If all such watches are newer than the query,
/// queries again, because the store may have reached their start.
void watch_multiplexer::send_progress_response() {
  std::optional<std::uint64_t> oldest;
  for (const auto& [id, each] : entries_)
    if (starts_after(each, query_->target))
      oldest = std::min(oldest.value_or(each.sequence), each.sequence);
  if (!oldest)
    send({response_kind::progress, no_watch, query_->target});
  finish_progress_query(oldest > progress_request_sequence_);
}

void watch_multiplexer::finish_progress_query(bool again) {
  query_.reset();
  progress_requested_ = false;
  if (std::exchange(progress_requested_again_, false) || again)
    query_progress();
}

bool watch_multiplexer::is_held(revision at) const noexcept {
  return query_ && query_->hold_id != 0 && at > query_->target;
}

/// Releases held events, so that one slow watch does not block the others.
void watch_multiplexer::on_hold_expired(std::uint64_t number) {
  if (!query_ || query_->hold_id != number)
    return;
  query_->hold_id = 0;
  release_held();
  advance_progress_query();
}

void watch_multiplexer::release_held() {
  for (const auto id : std::exchange(held_, {}))
    forward(entries_.at(id));
}

// -- periodic progress notifications --------------------------------------------------------------

void watch_multiplexer::schedule_reports() {
  if (!std::exchange(reports_scheduled_, true))
    actions_.emplace_back(start_timer{settings_.report_interval, reports_due{}});
}

/// Notifies the watches that requested periodic progress and had no events in this interval.
void watch_multiplexer::report_progress(revision newest) {
  reports_scheduled_ = false;
  const bool skips = !newest || is_full(); // Decided once, so that later watches don't starve.
  for (auto& [id, watcher] : entries_) {
    if (!watcher.request.reports_progress)
      continue;
    schedule_reports();
    if (std::exchange(watcher.had_events, false) || skips
        || (starts_after(watcher, newest) && !mutated(mutant::stream_reports_the_future)))
      continue;
    watcher.report_due_at = newest;
    if (watcher.awaits_batch && !has_reached(watcher, newest))
      actions_.emplace_back(request_progress{source_of(watcher), newest});
    note_progress(watcher);
  }
}

} // namespace quorate::etcd
