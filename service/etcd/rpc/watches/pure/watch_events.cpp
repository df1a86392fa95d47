// Turns watch events into responses, with backpressure from the client.
#include "runtime/base/mutants.hpp"
#include "service/etcd/rpc/watches/pure/watch_multiplexer.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::etcd {

namespace {

std::size_t size_upper_bound(const key_event& event) {
  constexpr std::size_t numbers_bytes = 64;
  const auto watcher = [](const key_value& x) {
    return numbers_bytes + x.key.size() + x.value.size();
  };
  return watcher(event.now) + (event.before ? watcher(*event.before) : 0);
}

/// Splits a response into fragments of at most `bytes`, each with at least one event.
std::vector<watch_response> split_into_fragments(watch_response whole, std::size_t bytes) {
  std::vector<watch_response> out;
  for (auto& event : whole.events) {
    const auto size = size_upper_bound(event);
    if (out.empty() || out.back().estimated_bytes + size > bytes)
      out.push_back({whole.kind, whole.id, whole.resume_revision, {}, {}, true});
    out.back().estimated_bytes += size;
    out.back().events.push_back(std::move(event));
  }
  out.back().is_fragment = false;
  return out;
}

} // namespace

void watch_multiplexer::on_batch(const store_watch_ref& source,
                                 result<std::vector<watch_update>> batch) {
  auto* found = find(source);
  if (found == nullptr || !found->is_open)
    return;
  found->awaits_batch = false;
  if (batch) {
    found->held_updates = std::move(*batch);
    forward_updates(*found);
  } else {
    send({response_kind::canceled, source.id, {}, batch.error()});
    erase(*found);
  }
  advance_progress_query();
}

/// Sends the watch's updates, unless the queue is full or a progress query holds them back.
void watch_multiplexer::forward_updates(watch_state& watcher) {
  auto& updates = watcher.held_updates;
  const auto first = std::find_if(updates.begin(), updates.end(),
                                  [](const watch_update& x) { return !x.events.empty(); });
  if (first != updates.end() && (is_response_queue_full() || is_throttled_))
    return pause(watcher, first->at);
  auto next = updates.begin();
  for (; next != updates.end() && !is_revision_held_back(next->at); ++next)
    add_events(watcher, std::move(*next));
  updates.erase(updates.begin(), next);
  if (!watcher.has_partial_revision || mutated(mutant::stream_cuts_a_revision))
    send_pending_events(watcher);
  if (!updates.empty()) {
    watcher.sent_revision = std::max(*watcher.sent_revision, progress_query_->target);
    held_back_watch_ids_.insert(watcher.request.id);
  }
  on_watch_advanced(watcher);
  if (updates.empty())
    request_next_batch(watcher);
}

/// Adds an update's events to the pending response. Several revisions share a response up to the
/// size limit, but one revision is never split.
void watch_multiplexer::add_events(watch_state& watcher, watch_update update) {
  if (!update.events.empty()) {
    std::size_t bytes = 0;
    for (const auto& each : update.events)
      bytes += size_upper_bound(each);
    const bool begins = !std::exchange(watcher.has_partial_revision, !update.complete);
    if (begins
        && (watcher.has_partial_revision
            || watcher.pending_bytes + bytes > settings_.response_bytes_max))
      send_pending_events(watcher);
    watcher.pending_bytes += bytes;
    pending_bytes_ += bytes;
    std::move(update.events.begin(), update.events.end(),
              std::back_inserter(watcher.pending_events));
  }
  watcher.sent_revision = std::max(*watcher.sent_revision,
                                   revision{update.at.value - (update.complete ? 0 : 1)});
}

void watch_multiplexer::send_pending_events(watch_state& watcher) {
  if (watcher.pending_events.empty())
    return;
  watcher.sent_events_in_interval = true;
  watch_response next{response_kind::events, watcher.request.id,
                      watcher.pending_events.back().now.modified};
  next.events = std::exchange(watcher.pending_events, {});
  next.estimated_bytes = std::exchange(watcher.pending_bytes, 0);
  pending_bytes_ -= next.estimated_bytes;
  if (!watcher.request.allows_fragments || next.estimated_bytes <= settings_.fragment_bytes_max)
    return send(std::move(next));
  for (auto& each : split_into_fragments(std::move(next), settings_.fragment_bytes_max))
    send(std::move(each));
}

/// Requests the next batch after all of the watch's updates have been queued.
void watch_multiplexer::request_next_batch(watch_state& watcher) {
  watcher.awaits_batch = true;
  if (progress_query_ && !has_reached_revision(watcher, progress_query_->target))
    actions_.emplace_back(request_progress{store_watch_of(watcher), progress_query_->target});
  actions_.emplace_back(acknowledge_batch{store_watch_of(watcher)});
}

// -- backpressure ---------------------------------------------------------------------------------

bool watch_multiplexer::is_response_queue_full() const noexcept {
  return queued_bytes_ > settings_.queued_bytes_max;
}

/// Pauses the watch at `next`, the revision of its first unsent event. The watch later resumes at
/// `next` instead of right after its last sent event, because the history in between may have been
/// compacted.
void watch_multiplexer::pause(watch_state& watcher, revision next) {
  if (mutated(mutant::stream_resumes_behind_a_gap))
    ++next.value;
  if (!mutated(mutant::stream_resumes_at_its_last_event))
    watcher.sent_revision = revision{next.value - 1};
  watcher.held_updates.clear();
  watcher.pending_events = std::vector<key_event>{}; // Also frees the capacity.
  pending_bytes_ -= std::exchange(watcher.pending_bytes, 0);
  watcher.has_partial_revision = false;
  close_store_watch(watcher);
  paused_watch_ids_.insert(watcher.request.id);
  on_watch_advanced(watcher);
}

void watch_multiplexer::on_response_taken(std::size_t bytes) {
  queued_bytes_ -= bytes;
  resume_paused_watches();
}

void watch_multiplexer::set_throttled(bool is_throttled) {
  if (std::exchange(is_throttled_, is_throttled))
    resume_paused_watches();
}

void watch_multiplexer::resume_paused_watches() {
  if (!is_throttled_ && queued_bytes_ <= settings_.queued_bytes_max / 2)
    for (const auto id : std::exchange(paused_watch_ids_, {}))
      open_store_watch(watches_by_id_.at(id));
}

} // namespace quorate::etcd
