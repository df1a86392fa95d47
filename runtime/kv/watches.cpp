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
watch_event event_for_watch(const store& source, event_number number, bool previous) {
  const auto& event = source.events().event_at(number);
  const auto& has = source.events().content_after(number);
  watch_event out;
  out.erased = event.erased;
  if (event.erased) {
    out.current.key = event.key->first;
    out.current.modified = event.rev;
  } else {
    out.current = record_of(event.key->first, has);
  }
  if (previous && event.before && event.rev > source.retained_from())
    out.previous = record_of(event.key->first, event.before);
  return out;
}

std::size_t size_of(const watch_event& x) {
  return size_of(x.current) + (x.previous ? size_of(*x.previous) : 0);
}

} // namespace

// -- watch lifecycle ------------------------------------------------------------------------------

void watches::start(watcher_id watcher, watch_begin request, const store& source) {
  QUORATE_CHECK(request.from, "watch", request.id.value);
  scan(source);
  const auto id = request.id;
  auto& owner = find_or_add_watcher(watcher);
  if (!check_id_unused(owner, id))
    return;
  if (count_ >= limits::watches_max)
    return refuse(watcher, id,
                  make_error(errc::overloaded, "The node has reached its limit of watches."));
  if (request.from < source.events_retained_from())
    return refuse(watcher, id, make_error(errc::compacted), source.events_retained_from());
  auto& watched = owner.active[id];
  watched.owner = &owner;
  watched.spec = std::move(request);
  ++count_;
  index_.add(watched.spec.keys, watched);
  send_update(watched, watch_begun{id, watched.spec.from});
  if (watched.spec.from > source.current())
    return;
  mark_lagging(watched, {watched.spec.from, 0});
  schedule_catch_up(watched);
}

watches::watcher& watches::find_or_add_watcher(watcher_id watcher) {
  auto& out = watchers_.try_emplace(watcher).first->second;
  out.id = watcher;
  return out;
}

/// If the id is in use, sends the watcher an error and returns false.
bool watches::check_id_unused(watcher& owner, watch_id id) {
  if (owner.active.count(id) == 0 && owner.pending.count(id) == 0)
    return true;
  refuse(owner.id, id, make_error(errc::invalid_argument, "A watch with this id already exists."));
  return false;
}

void watches::refuse(watcher_id watcher, watch_id id, const error& reason, revision at) {
  updates_.push_back({watcher, watch_ended{id, reason, at}});
}

watches::watch* watches::find(watcher_id watcher, watch_id id) {
  const auto owner = watchers_.find(watcher);
  if (owner == watchers_.end())
    return nullptr;
  const auto found = owner->second.active.find(id);
  return found != owner->second.active.end() ? &found->second : nullptr;
}

void watches::acknowledge(watcher_id watcher, watch_id id) {
  auto* watched = find(watcher, id);
  if (watched == nullptr || !watched->awaits_ack)
    return;
  auto& owner = *watched->owner;
  watched->awaits_ack = false;
  owner.bytes_in_flight -= std::exchange(watched->batch_bytes, 0);
  if (watched->is_lagging)
    schedule_catch_up(*watched);
  else
    report_progress(*watched);
  release_throttled(owner);
}

void watches::release_throttled(watcher& owner) {
  for (const auto other : std::exchange(owner.throttled, {}))
    catch_up_queue_.emplace_back(owner.id, other);
}

void watches::cancel(watcher_id watcher, watch_id id) {
  if (auto* x = find(watcher, id))
    return remove(*x);
  const auto owner = watchers_.find(watcher);
  if (owner != watchers_.end() && !mutated(mutant::watch_ends_only_once_begun))
    owner->second.pending.erase(id);
}

void watches::request_progress(watcher_id watcher, watch_id id, revision reached) {
  auto* x = find(watcher, id);
  if (x == nullptr)
    return request_pending_progress(watcher, id, reached);
  x->requested_progress = std::max(x->requested_progress, reached);
  if (!report_progress(*x) && x->requested_progress > scanned_revision_)
    progress_waiters_.emplace_back(watcher, id);
}

/// Sends a batch if the requested progress is reached. Returns false if the request stays pending;
/// it is retried after an acknowledgement, after catch-up, and on new events.
bool watches::report_progress(watch& watched) {
  if (!watched.requested_progress)
    return true;
  if (watched.awaits_ack || watched.is_lagging || !watched.batch.empty()
      || watched.requested_progress > scanned_revision_)
    return false;
  send(watched, std::max(revision{scanned_revision_.value + 1}, watched.spec.from));
  return true;
}

void watches::remove(watch& watched) {
  index_.remove(watched.spec.keys, watched);
  unsent_.erase(std::remove(unsent_.begin(), unsent_.end(), &watched), unsent_.end());
  auto& owner = *watched.owner;
  owner.bytes_in_flight -= watched.batch_bytes;
  owner.lagging_count -= watched.is_lagging ? 1 : 0;
  if (watched.batch_bytes != 0) // This batch will never be acknowledged.
    release_throttled(owner);
  --count_;
  const auto id = watched.spec.id;
  owner.active.erase(id);
}

void watches::remove_watcher(watcher_id watcher) {
  const auto found = watchers_.find(watcher);
  if (found == watchers_.end())
    return;
  while (!found->second.active.empty())
    remove(found->second.active.begin()->second);
  watchers_.erase(found);
}

void watches::cancel_all(const error& reason) {
  for (auto& [id, owner] : watchers_) {
    while (!owner.active.empty())
      fail_watch(owner.active.begin()->second, reason, {});
    for (const auto& [which, waiting] : std::exchange(owner.pending, {}))
      refuse(id, which, reason);
  }
  catch_up_queue_.clear(); // A node without a log never scans, so `has_work` would stay true.
  scan_cursor_ = 0;
  chunk_waiters_.clear();
  chunk_requests_.clear();
}

void watches::cancel_unauthorized(
  const std::function<result<void>(const watch_begin&)>& authorize) {
  for (auto& [id, owner] : watchers_)
    for (auto next = owner.active.begin(); next != owner.active.end();) {
      auto& watched = (next++)->second;
      if (const auto allowed = authorize(watched.spec); !allowed)
        fail_watch(watched, allowed.error(), {});
    }
}

void watches::send_update(const watch& watched, watch_notification update) {
  updates_.push_back({watched.owner->id, std::move(update)});
}

void watches::fail_watch(watch& watched, const error& reason, revision at) {
  send_update(watched, watch_ended{watched.spec.id, reason, at});
  remove(watched);
}

std::vector<watcher_update> watches::take_updates() {
  return std::exchange(updates_, {});
}

// -- new events -----------------------------------------------------------------------------------

/// Returns false if unread events remain.
bool watches::scan_new(const store& source) {
  // The store's revision restarts when a node drops its log.
  scanned_revision_ = std::min(scanned_revision_, source.current());
  if (source.current() == scanned_revision_)
    return true;
  const auto& events = source.events();
  const auto end = source.events_end();
  const revision unseen{scanned_revision_.value + 1};
  auto next = std::exchange(scan_cursor_, 0);
  if (next == 0) {
    next = events.first_at_or_after(unseen);
    const bool complete = next != end && events.event_at(next).rev == unseen
                          && (unseen >= source.events_from() || source.is_event_pinned(next));
    if (!complete) {
      mark_all_lagging(unseen);
      next = end;
    }
  }
  for (auto budget = events_per_scan_; count_ > 0 && next != end; ++next, --budget) {
    if (budget == 0) {
      scan_cursor_ = next;
      return false;
    }
    dispatch(source, next);
  }
  scanned_revision_ = source.current();
  return true;
}

void watches::scan(const store& source) {
  if (!scan_new(source))
    return;
  for (auto* watched : std::exchange(unsent_, {}))
    send(*watched,
         watched->is_lagging ? watched->next.at_revision : revision{scanned_revision_.value + 1});
  for (const auto& [watcher, id] : std::exchange(progress_waiters_, {}))
    if (auto* watched = find(watcher, id); watched != nullptr && !report_progress(*watched)
                                           && watched->requested_progress > scanned_revision_)
      progress_waiters_.emplace_back(watcher, id);
  auto budget = events_per_scan_;
  for (auto turns = catch_up_queue_.size(); turns > 0 && budget > 0; --turns) {
    const auto [watcher, id] = catch_up_queue_.front();
    catch_up_queue_.pop_front();
    if (auto* watched = find(watcher, id);
        watched != nullptr && watched->is_lagging && !watched->awaits_ack)
      catch_up(*watched, source, budget);
  }
}

bool watches::matches_filter(const watch& watched, revision at, bool erased) {
  return at >= watched.spec.from && (erased ? watched.spec.erasures : watched.spec.puts);
}

void watches::dispatch(const store& source, event_number number) {
  const auto& event = source.events().event_at(number);
  // Caches the event without and with the previous value, so that all watches share its bytes.
  std::array<const watch_event*, 2> made{};
  index_.find(event.key->first, [&](watch& watched) {
    if (watched.is_lagging || !matches_filter(watched, event.rev, event.erased))
      return;
    if (watched.awaits_ack || is_full(watched)) {
      if (mutated(mutant::watch_misses_while_busy))
        return;
      mark_lagging(watched, position_of(source, number));
      if (!watched.awaits_ack && watched.batch.empty())
        watched.owner->throttled.push_back(watched.spec.id);
      return;
    }
    if (watched.batch.empty())
      unsent_.push_back(&watched);
    auto& first = made[watched.spec.previous ? 1 : 0];
    if (first != nullptr)
      return add(watched, *first);
    add(watched, source, number);
    first = &watched.batch.back();
  });
}

void watches::add(watch& watched, const store& at, event_number number) {
  add(watched, event_for_watch(at, number, watched.spec.previous));
}

void watches::add(watch& watched, watch_event next) {
  const auto bytes = size_of(next);
  watched.batch_bytes += bytes;
  watched.owner->bytes_in_flight += bytes;
  watched.last_revision = next.current.modified;
  watched.batch.push_back(std::move(next));
}

/// Returns true if the batch, or the watcher's total in flight, has reached its size limit.
bool watches::is_full(const watch& watched) {
  return watched.batch_bytes >= limits::range_page_bytes
         || watched.owner->bytes_in_flight >= limits::watcher_inflight_bytes_max;
}

history_position watches::position_of(const store& at, event_number number) {
  const auto in = at.events().event_at(number).rev;
  return {in,
          mutated(mutant::watch_repeats_a_batch) ? 0 : number - at.events().first_at_or_after(in)};
}

void watches::mark_lagging(watch& watched, history_position next) {
  watched.owner->lagging_count += watched.is_lagging ? 0 : 1;
  watched.is_lagging = true;
  watched.next = next;
}

void watches::send(watch& watched, revision next) {
  watch_batch out;
  out.id = watched.spec.id;
  out.events = std::exchange(watched.batch, {});
  out.next = next;
  out.is_complete = watched.last_revision != next;
  watched.awaits_ack = true;
  if (next > watched.requested_progress)
    watched.requested_progress = revision{};
  send_update(watched, std::move(out));
}

void watches::notify_progress() {
  for (auto& [id, owner] : watchers_) {
    const revision next{scanned_revision_.value + 1};
    if (owner.active.empty() || owner.notified_revision == next)
      continue;
    owner.notified_revision = next;
    watch_mark out{next, {}};
    if (owner.lagging_count > 0) // Skipping the loop keeps idle watches free of cost.
      for (const auto& [own_id, watched] : owner.active)
        if (watched.is_lagging && !mutated(mutant::watch_mark_runs_ahead))
          out.lagging.push_back(own_id);
    updates_.push_back({id, std::move(out)});
  }
}

} // namespace quorate::kv
