// Lagging watches. They catch up round-robin from the in-memory history, or from archive chunks for
// older events.
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/watches.hpp"

#include <algorithm>
#include <utility>

namespace quorate::kv {

namespace {

/// Like `event_for_watch`, for an archived event.
watch_event archived_event_for_watch(const store& source, const archived_event& event,
                                     bool previous) {
  watch_event out;
  out.erased = !event.after;
  out.current = record_of(event.key, event.after);
  out.current.modified = event.position.at_revision;
  if (previous && event.before && event.position.at_revision > source.retained_from())
    out.previous = record_of(event.key, event.before);
  return out;
}

} // namespace

/// Called after a snapshot replaced the store: watches must read the skipped events from its
/// history.
void watches::mark_all_lagging(revision unseen) {
  for (auto& [id, holder] : watchers_)
    for (auto& [which, x] : holder.active)
      if (!x.is_lagging) {
        mark_lagging(x, {std::max(unseen, x.spec.from), 0});
        schedule_catch_up(x);
      }
}

void watches::schedule_catch_up(watch& watched) {
  if (!watched.awaits_ack)
    catch_up_queue_.emplace_back(watched.owner->id, watched.spec.id);
}

void watches::catch_up(watch& watched, const store& source, std::size_t& budget) {
  if (watched.awaits_chunk)
    return;
  if (watched.next.at_revision < source.events_retained_from())
    fail_watch(watched, make_error(errc::compacted), source.events_retained_from());
  else if (watched.next.at_revision < source.events_from())
    read_archive(watched, source, budget);
  else
    read_memory(watched, source, budget);
}

/// Suspends catch-up because the event at `next` exceeds the batch or watcher limit.
void watches::suspend_when_full(watch& watched, history_position next) {
  watched.next = next;
  if (watched.batch.empty())
    watched.owner->throttled.push_back(watched.spec.id); // Too many bytes in flight.
  else
    send(watched, next.at_revision);
}

/// Yields to other lagging watches. A batch that ends within a revision promises more events of
/// that revision, so it is held until that is certain.
void watches::yield_catch_up(watch& watched, history_position next) {
  watched.next = next;
  if (watched.batch.empty() || watched.last_revision == next.at_revision)
    schedule_catch_up(watched);
  else
    send(watched, next.at_revision);
}

// -- from memory ----------------------------------------------------------------------------------

/// Returns the events from `watched.next` on that may match. A single-key watch follows its key's
/// event chain instead of scanning.
std::vector<event_number> watches::candidates(const watch& watched, const store& source,
                                              std::size_t count_max) {
  const auto& events = source.events();
  const auto first = events.first_at_or_after(watched.next.at_revision) + watched.next.skip;
  const auto end = source.events_end();
  std::vector<event_number> out;
  if (is_one_key(watched.spec.keys)) {
    const auto* key = source.find_entry(watched.spec.keys.from);
    for (auto number = key != nullptr ? key->second.newest_event : 0;
         number >= first && events.contains(number); number = events.previous(number))
      if (number < end)
        out.push_back(number);
    std::reverse(out.begin(), out.end());
    return out;
  }
  for (auto number = first; number < end && out.size() < count_max; ++number)
    out.push_back(number);
  return out;
}

void watches::read_memory(watch& watched, const store& source, std::size_t& budget) {
  watched.loaded_chunk.reset();
  const auto& events = source.events();
  const auto numbers = candidates(watched, source, budget);
  budget -= std::min(budget, numbers.size());
  for (const auto number : numbers) {
    const auto& event = events.event_at(number);
    if (!matches_filter(watched, event.rev, event.erased)
        || !in_range(watched.spec.keys, event.key->first))
      continue;
    if (is_full(watched))
      return suspend_when_full(watched, position_of(source, number));
    add(watched, source, number);
  }
  if (!is_one_key(watched.spec.keys) && !numbers.empty()
      && numbers.back() + 1 != source.events_end())
    return yield_catch_up(watched, position_of(source, numbers.back() + 1));
  watched.is_lagging = false;
  --watched.owner->lagging_count;
  if (watched.batch.empty())
    report_progress(watched);
  else
    send(watched, revision{scanned_revision_.value + 1});
}

// -- from the archive -----------------------------------------------------------------------------

void watches::read_archive(watch& watched, const store& source, std::size_t& budget) {
  const auto from = std::exchange(watched.loaded_chunk, nullptr);
  if (from == nullptr) {
    watched.awaits_chunk = true;
    chunk_waiters_.emplace(watched.next, std::pair{watched.owner->id, watched.spec.id});
    return chunk_requests_.push_back(watched.next);
  }
  const history_position memory{source.events_from(), 0};
  for (auto archived = from->first_at_or_after(watched.next), end = from->first_at_or_after(memory);
       archived < end; ++archived) {
    budget -= std::min<std::size_t>(budget, 1);
    if (!matches_filter(watched, archived->position.at_revision, !archived->after)
        || !in_range(watched.spec.keys, archived->key))
      continue;
    if (is_full(watched))
      return suspend_when_full(watched, archived->position);
    add(watched, archived_event_for_watch(source, *archived, watched.spec.previous));
  }
  yield_catch_up(watched, std::min(from->name().to, memory));
}

std::vector<history_position> watches::take_chunk_requests() {
  return std::exchange(chunk_requests_, {});
}

/// Removes and returns the watches that wait for an archived event in [from, to).
std::vector<watches::watch*> watches::take_chunk_waiters(const history_position& from,
                                                         const history_position& to) {
  std::vector<watch*> out;
  for (auto next = chunk_waiters_.lower_bound(from);
       next != chunk_waiters_.end() && next->first < to; next = chunk_waiters_.erase(next)) {
    auto* watched = find(next->second.first, next->second.second);
    if (watched != nullptr && watched->next == next->first
        && std::exchange(watched->awaits_chunk, false))
      out.push_back(watched);
  }
  return out;
}

void watches::on_chunk_found(const std::shared_ptr<const chunk>& found) {
  for (auto* watched : take_chunk_waiters(found->name().from, found->name().to)) {
    watched->loaded_chunk = found;
    schedule_catch_up(*watched);
  }
}

/// Fails the waiting watches, and reports the first revision in memory, which is certain to be
/// available.
void watches::on_chunk_missing(const history_position& position, const store& at) {
  for (auto* watched : take_chunk_waiters(position, {position.at_revision, position.skip + 1}))
    fail_watch(*watched, make_error(errc::compacted), at.events_from());
}

} // namespace quorate::kv
