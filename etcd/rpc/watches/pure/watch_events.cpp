// Turns watch events into responses, with backpressure from the client.
#include "etcd/rpc/watches/pure/watch_multiplexer.hpp"
#include "runtime/base/mutants.hpp"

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
    if (out.empty() || out.back().bytes + size > bytes)
      out.push_back({whole.kind, whole.id, whole.resume_revision, {}, {}, true});
    out.back().bytes += size;
    out.back().events.push_back(std::move(event));
  }
  out.back().is_fragment = false;
  return out;
}

} // namespace

void watch_multiplexer::on_batch(const watch_source& source,
                                 result<std::vector<watch_update>> batch) {
  auto* found = find(source);
  if (found == nullptr || !found->is_open)
    return;
  found->awaits_batch = false;
  if (batch) {
    found->updates = std::move(*batch);
    forward(*found);
  } else {
    send({response_kind::canceled, source.id, {}, batch.error()});
    erase(*found);
  }
  advance_progress_query();
}

/// Sends the watch's updates, unless the queue is full or a progress query holds them back.
void watch_multiplexer::forward(entry& watcher) {
  auto& updates = watcher.updates;
  const auto first = std::find_if(updates.begin(), updates.end(),
                                  [](const watch_update& x) { return !x.events.empty(); });
  if (first != updates.end() && is_full())
    return pause(watcher, first->at);
  auto next = updates.begin();
  for (; next != updates.end() && !is_held(next->at); ++next)
    add_events(watcher, std::move(*next));
  updates.erase(updates.begin(), next);
  if (!watcher.is_partial || mutated(mutant::stream_cuts_a_revision))
    send_pending(watcher);
  if (!updates.empty()) {
    watcher.sent_up_to = std::max(*watcher.sent_up_to, query_->target);
    held_.insert(watcher.request.id);
  }
  note_progress(watcher);
  if (updates.empty())
    acknowledge(watcher);
}

/// Adds events to the pending response. A revision is never split; a batch is combined up to the
/// size limit.
void watch_multiplexer::add_events(entry& watcher, watch_update update) {
  if (!update.events.empty()) {
    std::size_t bytes = 0;
    for (const auto& each : update.events)
      bytes += size_upper_bound(each);
    const bool begins = !std::exchange(watcher.is_partial, !update.complete);
    if (begins
        && (watcher.is_partial || watcher.pending_bytes + bytes > settings_.response_bytes_max))
      send_pending(watcher);
    watcher.pending_bytes += bytes;
    std::move(update.events.begin(), update.events.end(), std::back_inserter(watcher.pending));
  }
  watcher.sent_up_to = std::max(*watcher.sent_up_to,
                                revision{update.at.value - (update.complete ? 0 : 1)});
}

void watch_multiplexer::send_pending(entry& watcher) {
  if (watcher.pending.empty())
    return;
  watcher.had_events = true;
  watch_response next{response_kind::events, watcher.request.id,
                      watcher.pending.back().now.modified};
  next.events = std::exchange(watcher.pending, {});
  next.bytes = std::exchange(watcher.pending_bytes, 0);
  if (!watcher.request.allows_fragments || next.bytes <= settings_.fragment_bytes)
    return send(std::move(next));
  for (auto& each : split_into_fragments(std::move(next), settings_.fragment_bytes))
    send(std::move(each));
}

/// Requests the next batch after all of the watch's updates have been queued.
void watch_multiplexer::acknowledge(entry& watcher) {
  watcher.awaits_batch = true;
  if (query_ && !has_reached(watcher, query_->target))
    actions_.emplace_back(request_progress{source_of(watcher), query_->target});
  actions_.emplace_back(acknowledge_batch{source_of(watcher)});
}

// -- backpressure ---------------------------------------------------------------------------------

bool watch_multiplexer::is_full() const noexcept {
  return queued_bytes_ > settings_.queued_bytes_max;
}

/// Pauses the watch at `next`, the revision of its first unsent event. It resumes there and not
/// after its last sent event, because the history in between may have been compacted.
void watch_multiplexer::pause(entry& watcher, revision next) {
  if (mutated(mutant::stream_resumes_behind_a_gap))
    ++next.value;
  if (!mutated(mutant::stream_resumes_at_its_last_event))
    watcher.sent_up_to = revision{next.value - 1};
  watcher.updates.clear();
  watcher.pending = std::vector<key_event>{}; // Also frees the capacity.
  watcher.pending_bytes = 0;
  watcher.is_partial = false;
  close(watcher);
  paused_.insert(watcher.request.id);
  note_progress(watcher);
}

void watch_multiplexer::on_taken(std::size_t bytes) {
  queued_bytes_ -= bytes;
  if (queued_bytes_ <= settings_.queued_bytes_max / 2)
    for (const auto id : std::exchange(paused_, {}))
      open(entries_.at(id));
}

} // namespace quorate::etcd
