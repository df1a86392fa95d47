// How a stream says how far its watches have come. A client that loses its stream goes on behind
// the revision that it was told last. So that revision is never ahead of an event that is yet to be
// sent, nor behind one that was sent, nor before the watch's beginning.
#include "etcd/rpc/watches/pure/watch_multiplexer.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <utility>

namespace quorate::etcd {

/// Whether the client knows of the watch, and has all its events up to there.
bool watch_multiplexer::has_reached(const entry& x, revision at) {
  return (x.is_announced || mutated(mutant::stream_reports_before_created)) && x.sent_up_to >= at;
}

/// As with etcd, a watch from a revision to come has no progress until the store is there.
bool watch_multiplexer::begins_beyond(const entry& x, revision at) {
  return x.wanted.how.from.value > at.value + 1;
}

void watch_multiplexer::on_newest_revision(progress_purpose purpose, revision newest) {
  if (purpose == progress_purpose::reports) {
    report_progress(newest);
  } else if (newest) {
    query_ = progress_query{};
    aim_at(newest);
  } else {
    end_progress_query(false); // The client repeats its request.
  }
  settle_progress();
}

/// To be called when the watch may have come further.
void watch_multiplexer::note_progress(entry& of) {
  if (of.report_due_at && has_reached(of, of.report_due_at)) {
    of.report_due_at = revision{};
    send({response_kind::progress, of.wanted.id, of.sent_up_to});
  }
  if (query_ && has_reached(of, query_->at))
    query_->behind.erase(of.wanted.id);
}

// -- of all watches, when the client asks ---------------------------------------------------------

/// All events that are committed by now have to be sent before the response. A client that asks
/// again before it has the response gets one more response for all those requests.
void watch_multiplexer::query_progress() {
  if (std::exchange(progress_asked_, true)) {
    progress_asked_again_ = true;
    return;
  }
  asked_behind_ = numbers_;
  actions_.emplace_back(ask_newest_revision{progress_purpose::request});
}

void watch_multiplexer::aim_at(revision at) {
  query_->at = at;
  for (const auto& [id, each] : entries_)
    if (!has_reached(each, at)) {
      query_->behind.insert(id);
      if (each.awaits_batch)
        actions_.emplace_back(request_progress{source_of(each), at});
    }
}

/// The response is for all watches, also for one that begins after the request.
void watch_multiplexer::await_progress(entry& of) {
  if (query_ && !mutated(mutant::stream_progress_overlooks_newcomer))
    query_->behind.insert(of.wanted.id);
}

/// The last step of whatever happens. While some watches have caught up, others may have sent later
/// events. Then all have to come to the latest of those, and for a moment none goes beyond it: else
/// they might never meet.
void watch_multiplexer::settle_progress() {
  while (query_ && query_->behind.empty()) {
    if (told_ > query_->at && !mutated(mutant::stream_progress_steps_back))
      aim_at(told_);
    if (query_->behind.empty()) {
      answer_progress_query();
    } else if (query_->hold == 0) {
      query_->hold = ++numbers_;
      actions_.emplace_back(start_timer{settings_.hold_max, hold_over{query_->hold}});
    }
    release_held();
  }
}

/// Not if a watch begins later. If that one is younger than the question, the store may be there.
void watch_multiplexer::answer_progress_query() {
  std::optional<std::uint64_t> oldest;
  for (const auto& [id, each] : entries_)
    if (begins_beyond(each, query_->at))
      oldest = std::min(oldest.value_or(each.number), each.number);
  if (!oldest)
    send({response_kind::progress, no_watch, query_->at});
  end_progress_query(oldest > asked_behind_);
}

void watch_multiplexer::end_progress_query(bool again) {
  query_.reset();
  progress_asked_ = false;
  if (std::exchange(progress_asked_again_, false) || again)
    query_progress();
}

bool watch_multiplexer::is_held(revision at) const noexcept {
  return query_ && query_->hold != 0 && at > query_->at;
}

/// One watch takes long, and the others don't wait for it.
void watch_multiplexer::end_hold(std::uint64_t number) {
  if (!query_ || query_->hold != number)
    return;
  query_->hold = 0;
  release_held();
  settle_progress();
}

void watch_multiplexer::release_held() {
  for (const auto id : std::exchange(held_, {}))
    forward(entries_.at(id));
}

// -- of each watch, regularly ---------------------------------------------------------------------

void watch_multiplexer::schedule_reports() {
  if (!std::exchange(reports_scheduled_, true))
    actions_.emplace_back(start_timer{settings_.report_interval, reports_due{}});
}

/// For watches whose clients have asked for reports, and that had no events since the last one.
void watch_multiplexer::report_progress(revision newest) {
  reports_scheduled_ = false;
  const bool skips = !newest || is_full(); // For all, or the last ones would never have a turn.
  for (auto& [id, each] : entries_) {
    if (!each.wanted.reports_progress)
      continue;
    schedule_reports();
    if (std::exchange(each.had_events, false) || skips
        || (begins_beyond(each, newest) && !mutated(mutant::stream_reports_the_future)))
      continue;
    each.report_due_at = newest;
    if (each.awaits_batch && !has_reached(each, newest))
      actions_.emplace_back(request_progress{source_of(each), newest});
    note_progress(each);
  }
}

} // namespace quorate::etcd
