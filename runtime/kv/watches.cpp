#include "runtime/kv/watches.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/records.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace quorate::kv {

namespace {

/// Converts a history event into a watch event. Omits a previous value that is older than the
/// oldest readable revision.
watch_event make_watch_event(const store& source, event_number number, bool previous) {
  const auto& event = source.events().event_at(number);
  const auto& has = source.events().content_after(number);
  watch_event out;
  out.erased = event.is_deletion;
  if (event.is_deletion) {
    out.current.key = event.key->first;
    out.current.mod_revision = event.rev;
  } else {
    out.current = record_of(event.key->first, has);
  }
  if (previous && event.previous_content && event.rev > source.oldest_retained_revision())
    out.previous = record_of(event.key->first, event.previous_content);
  return out;
}

std::size_t size_of(const watch_event& x) {
  return size_of(x.current) + (x.previous ? size_of(*x.previous) : 0);
}

} // namespace

// -- watch lifecycle ------------------------------------------------------------------------------

void watches::start(watcher_id subscriber, watch_begin requested, const store& source) {
  QUORATE_CHECK(requested.start_revision, "watch", requested.id.value);
  scan(source);
  const auto id = requested.id;
  auto& owner = find_or_add_watcher(subscriber);
  if (!check_id_unused(owner, id))
    return;
  if (watch_count_ >= limits::watches_max)
    return refuse(subscriber, id,
                  make_error(errc::overloaded, "The node has reached its limit of watches."));
  if (requested.start_revision < source.oldest_watchable_revision())
    return refuse(subscriber, id, make_error(errc::compacted), source.oldest_watchable_revision());
  auto& watched = owner.active_watches[id];
  watched.owner = &owner;
  watched.spec = std::move(requested);
  ++watch_count_;
  index_.add(watched.spec.keys, watched);
  send_update(watched, watch_begun{id, watched.spec.start_revision});
  if (watched.spec.start_revision > source.current_revision())
    return;
  mark_lagging(watched, {watched.spec.start_revision, 0});
  schedule_catch_up(watched);
}

watches::watcher& watches::find_or_add_watcher(watcher_id subscriber) {
  auto& out = watchers_.try_emplace(subscriber).first->second;
  out.id = subscriber;
  return out;
}

/// If the id is in use, sends the watcher an error and returns false.
bool watches::check_id_unused(watcher& owner, watch_id id) {
  if (owner.active_watches.count(id) == 0 && owner.pending_watches.count(id) == 0)
    return true;
  refuse(owner.id, id, make_error(errc::invalid_argument, "A watch with this id already exists."));
  return false;
}

void watches::refuse(watcher_id subscriber, watch_id id, const error& reason, revision at) {
  outgoing_updates_.push_back({subscriber, watch_ended{id, reason, at}});
}

watches::watch* watches::find(watcher_id subscriber, watch_id id) {
  const auto owner = watchers_.find(subscriber);
  if (owner == watchers_.end())
    return nullptr;
  const auto found = owner->second.active_watches.find(id);
  return found != owner->second.active_watches.end() ? &found->second : nullptr;
}

void watches::acknowledge_batch(watcher_id subscriber, watch_id id) {
  auto* watched = find(subscriber, id);
  if (watched == nullptr || !watched->awaits_ack)
    return;
  auto& owner = *watched->owner;
  watched->awaits_ack = false;
  owner.bytes_in_flight -= std::exchange(watched->batch_bytes, 0);
  if (watched->is_lagging)
    schedule_catch_up(*watched);
  else
    try_report_progress(*watched);
  resume_throttled_watches(owner);
}

void watches::resume_throttled_watches(watcher& owner) {
  for (const auto other : std::exchange(owner.throttled_watches, {}))
    catch_up_queue_.emplace_back(owner.id, other);
}

void watches::cancel(watcher_id subscriber, watch_id id) {
  if (auto* x = find(subscriber, id))
    return remove(*x);
  const auto owner = watchers_.find(subscriber);
  if (owner != watchers_.end() && !mutated(mutant::watch_ends_only_once_begun))
    owner->second.pending_watches.erase(id);
}

void watches::request_progress(watcher_id subscriber, watch_id id, revision reached) {
  auto* x = find(subscriber, id);
  if (x == nullptr)
    return defer_progress_request(subscriber, id, reached);
  x->progress_target_revision = std::max(x->progress_target_revision, reached);
  if (!try_report_progress(*x) && x->progress_target_revision > scanned_revision_)
    watches_awaiting_progress_.emplace_back(subscriber, id);
}

/// Sends a batch if the requested progress is reached. Returns false if the request stays pending;
/// it is retried after an acknowledgement, after catch-up, and on new events.
bool watches::try_report_progress(watch& watched) {
  if (!watched.progress_target_revision)
    return true;
  if (watched.awaits_ack || watched.is_lagging || !watched.batch.empty()
      || watched.progress_target_revision > scanned_revision_)
    return false;
  send_batch(watched, std::max(revision{scanned_revision_.value + 1}, watched.spec.start_revision));
  return true;
}

void watches::remove(watch& watched) {
  index_.remove(watched.spec.keys, watched);
  watches_with_unsent_batch_.erase(
    std::remove(watches_with_unsent_batch_.begin(), watches_with_unsent_batch_.end(), &watched),
    watches_with_unsent_batch_.end());
  auto& owner = *watched.owner;
  owner.bytes_in_flight -= watched.batch_bytes;
  owner.lagging_watch_count -= watched.is_lagging ? 1 : 0;
  if (watched.batch_bytes != 0) // This batch will never be acknowledged.
    resume_throttled_watches(owner);
  --watch_count_;
  const auto id = watched.spec.id;
  owner.active_watches.erase(id);
}

void watches::remove_watcher(watcher_id subscriber) {
  const auto found = watchers_.find(subscriber);
  if (found == watchers_.end())
    return;
  while (!found->second.active_watches.empty())
    remove(found->second.active_watches.begin()->second);
  watchers_.erase(found);
}

void watches::cancel_all(const error& reason) {
  for (auto& [id, owner] : watchers_) {
    while (!owner.active_watches.empty())
      fail_watch(owner.active_watches.begin()->second, reason, {});
    for (const auto& [which, waiting] : std::exchange(owner.pending_watches, {}))
      refuse(id, which, reason);
  }
  // Otherwise `has_work` would stay true on a node without a log, which never calls `scan`.
  catch_up_queue_.clear();
  scan_cursor_ = 0;
  watches_awaiting_chunk_.clear();
  chunk_requests_.clear();
}

void watches::cancel_unauthorized(
  const std::function<result<void>(const watch_begin&)>& authorize) {
  for (auto& [id, owner] : watchers_)
    for (auto next = owner.active_watches.begin(); next != owner.active_watches.end();) {
      auto& watched = (next++)->second;
      if (const auto allowed = authorize(watched.spec); !allowed)
        fail_watch(watched, allowed.error(), {});
    }
}

void watches::send_update(const watch& watched, watch_notification update) {
  outgoing_updates_.push_back({watched.owner->id, std::move(update)});
}

void watches::fail_watch(watch& watched, const error& reason, revision at) {
  send_update(watched, watch_ended{watched.spec.id, reason, at});
  remove(watched);
}

std::vector<watcher_update> watches::take_updates() {
  return std::exchange(outgoing_updates_, {});
}

// -- new events -----------------------------------------------------------------------------------

/// Distributes new events to the up-to-date watches. Returns false if unread events remain.
bool watches::scan_new_events(const store& source) {
  // The store's revision restarts when a node drops its log.
  scanned_revision_ = std::min(scanned_revision_, source.current_revision());
  if (source.current_revision() == scanned_revision_)
    return true;
  const auto& events = source.events();
  const auto end = source.events_end_number();
  const revision unseen{scanned_revision_.value + 1};
  auto next = std::exchange(scan_cursor_, 0);
  if (next == 0) {
    next = events.first_at_or_after(unseen);
    // Events that aren't pinned may be freed before a later step could continue the scan.
    const bool complete = next != end && events.event_at(next).rev == unseen
                          && (source.is_event_pinned(next)
                              || (unseen >= source.oldest_event_revision()
                                  && end - next <= events_per_scan_));
    if (!complete) {
      mark_all_lagging(unseen);
      next = end;
    }
  }
  for (auto budget = events_per_scan_; watch_count_ > 0 && next != end; ++next, --budget) {
    if (budget == 0) {
      scan_cursor_ = next;
      return false;
    }
    dispatch_event(source, next);
  }
  scanned_revision_ = source.current_revision();
  return true;
}

void watches::scan(const store& source) {
  if (!scan_new_events(source))
    return;
  for (auto* watched : std::exchange(watches_with_unsent_batch_, {}))
    send_batch(*watched, watched->is_lagging ? watched->resume_position.at_revision
                                             : revision{scanned_revision_.value + 1});
  for (const auto& [subscriber, id] : std::exchange(watches_awaiting_progress_, {}))
    if (auto* watched = find(subscriber, id);
        watched != nullptr && !try_report_progress(*watched)
        && watched->progress_target_revision > scanned_revision_)
      watches_awaiting_progress_.emplace_back(subscriber, id);
  auto budget = events_per_scan_;
  for (auto turns = catch_up_queue_.size(); turns > 0 && budget > 0; --turns) {
    const auto [subscriber, id] = catch_up_queue_.front();
    catch_up_queue_.pop_front();
    if (auto* watched = find(subscriber, id);
        watched != nullptr && watched->is_lagging && !watched->awaits_ack)
      catch_up(*watched, source, budget);
  }
}

bool watches::passes_event_filter(const watch& watched, revision at, bool erased) {
  return at >= watched.spec.start_revision
         && (erased ? watched.spec.include_deletions : watched.spec.include_puts);
}

void watches::dispatch_event(const store& source, event_number number) {
  const auto& event = source.events().event_at(number);
  // Build the watch event at most twice, without and with the previous value, so that all watches
  // share its bytes.
  std::array<const watch_event*, 2> made{};
  index_.for_each_matching_watch(event.key->first, [&](watch& watched) {
    if (watched.is_lagging || !passes_event_filter(watched, event.rev, event.is_deletion))
      return;
    if (watched.awaits_ack || is_send_limit_reached(watched)) {
      if (mutated(mutant::watch_misses_while_busy))
        return;
      mark_lagging(watched, position_of(source, number));
      if (!watched.awaits_ack && watched.batch.empty())
        watched.owner->throttled_watches.push_back(watched.spec.id);
      return;
    }
    if (watched.batch.empty())
      watches_with_unsent_batch_.push_back(&watched);
    auto& first = made[watched.spec.include_previous ? 1 : 0];
    if (first != nullptr)
      return add_event_to_batch(watched, *first);
    add_event_to_batch(watched, source, number);
    first = &watched.batch.back();
  });
}

void watches::add_event_to_batch(watch& watched, const store& at, event_number number) {
  add_event_to_batch(watched, make_watch_event(at, number, watched.spec.include_previous));
}

void watches::add_event_to_batch(watch& watched, watch_event next) {
  const auto bytes = size_of(next);
  watched.batch_bytes += bytes;
  watched.owner->bytes_in_flight += bytes;
  watched.last_batched_revision = next.current.mod_revision;
  watched.batch.push_back(std::move(next));
}

/// Returns true if the batch, or the watcher's total in flight, has reached its size limit.
bool watches::is_send_limit_reached(const watch& watched) {
  return watched.batch_bytes >= limits::range_page_bytes
         || watched.owner->bytes_in_flight >= limits::watcher_inflight_bytes_max;
}

history_position watches::position_of(const store& at, event_number number) {
  const auto in = at.events().event_at(number).rev;
  return {in,
          mutated(mutant::watch_repeats_a_batch) ? 0 : number - at.events().first_at_or_after(in)};
}

void watches::mark_lagging(watch& watched, history_position next) {
  watched.owner->lagging_watch_count += watched.is_lagging ? 0 : 1;
  watched.is_lagging = true;
  watched.resume_position = next;
}

void watches::send_batch(watch& watched, revision next) {
  watch_batch out;
  out.id = watched.spec.id;
  out.events = std::exchange(watched.batch, {});
  out.next_revision = next;
  out.is_revision_complete = watched.last_batched_revision != next;
  watched.awaits_ack = true;
  if (next > watched.progress_target_revision)
    watched.progress_target_revision = revision{};
  send_update(watched, std::move(out));
}

void watches::notify_progress() {
  for (auto& [id, owner] : watchers_) {
    const revision next{scanned_revision_.value + 1};
    if (owner.active_watches.empty() || owner.last_progress_revision == next)
      continue;
    owner.last_progress_revision = next;
    watch_mark out{next, {}};
    if (owner.lagging_watch_count > 0) // Avoid iterating over the watches when none is lagging.
      for (const auto& [own_id, watched] : owner.active_watches)
        if (watched.is_lagging && !mutated(mutant::watch_mark_runs_ahead))
          out.lagging_watches.push_back(own_id);
    outgoing_updates_.push_back({id, std::move(out)});
  }
}

} // namespace quorate::kv
