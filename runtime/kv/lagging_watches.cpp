// Lagging watches. They catch up round-robin from the in-memory history, or from archive chunks for
// older events.
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/watches.hpp"

#include <algorithm>
#include <utility>

namespace quorate::kv {

namespace {

/// Converts an event from the on-disk history into a watch event.
watch_event archived_event_for_watch(const store& source, const archived_event& event,
                                     bool previous) {
  watch_event out;
  out.erased = !event.new_version;
  out.current = record_of(event.key, event.new_version);
  out.current.mod_revision = event.position.at_revision;
  if (previous && event.old_version
      && event.position.at_revision > source.oldest_retained_revision())
    out.previous = record_of(event.key, event.old_version);
  return out;
}

} // namespace

/// Called after a snapshot replaced the store: watches must read the skipped events from its
/// history.
void watches::mark_all_lagging(revision unseen) {
  for (auto& [id, holder] : watchers_)
    for (auto& [which, x] : holder.active_watches)
      if (!x.is_lagging) {
        mark_lagging(x, {std::max(unseen, x.spec.start_revision), 0});
        schedule_catch_up(x);
      }
}

void watches::schedule_catch_up(watch& watched) {
  if (!watched.awaits_ack)
    catch_up_queue_.emplace_back(watched.owner->id, watched.spec.id);
}

void watches::catch_up(watch& watched, const store& source, std::size_t& budget) {
  if (watched.awaits_archive_chunk)
    return;
  if (watched.resume_position.at_revision < source.oldest_watchable_revision())
    fail_watch(watched, make_error(errc::compacted), source.oldest_watchable_revision());
  else if (watched.resume_position.at_revision < source.oldest_event_revision())
    catch_up_from_archive(watched, source, budget);
  else
    catch_up_from_memory(watched, source, budget);
}

/// Suspends catch-up at event `next`, because the watch's batch is full or its watcher has too many
/// bytes in flight.
void watches::suspend_catch_up(watch& watched, history_position next) {
  watched.resume_position = next;
  if (watched.batch.empty())
    watched.owner->throttled_watches.push_back(watched.spec.id); // Too many bytes in flight.
  else
    send_batch(watched, next.at_revision);
}

/// Pauses this watch's catch-up so that other lagging watches can run. A batch that ends in the
/// middle of a revision isn't sent yet: the client would expect more events of that revision, and
/// there may be none.
void watches::yield_catch_up(watch& watched, history_position next) {
  watched.resume_position = next;
  if (watched.batch.empty() || watched.last_batched_revision == next.at_revision)
    schedule_catch_up(watched);
  else
    send_batch(watched, next.at_revision);
}

// -- from memory ----------------------------------------------------------------------------------

/// Returns the numbers of the events that may match the watch, starting at its resume position. For
/// a single-key watch, follows the links between that key's events instead of scanning the history.
std::vector<event_number> watches::find_events_for_catch_up(const watch& watched,
                                                            const store& source,
                                                            std::size_t count_max) {
  const auto& events = source.events();
  const auto first = events.first_at_or_after(watched.resume_position.at_revision)
                     + watched.resume_position.event_offset;
  const auto end = source.events_end_number();
  std::vector<event_number> out;
  if (is_single_key(watched.spec.keys)) {
    const auto* key = source.find_entry(watched.spec.keys.from);
    for (auto number = key != nullptr ? key->second.newest_event : 0;
         number >= first && events.contains(number); number = events.previous_event_of_key(number))
      if (number < end)
        out.push_back(number);
    std::reverse(out.begin(), out.end());
    return out;
  }
  for (auto number = first; number < end && out.size() < count_max; ++number)
    out.push_back(number);
  return out;
}

void watches::catch_up_from_memory(watch& watched, const store& source, std::size_t& budget) {
  watched.loaded_archive_chunk.reset();
  const auto& events = source.events();
  const auto numbers = find_events_for_catch_up(watched, source, budget);
  budget -= std::min(budget, numbers.size());
  for (const auto number : numbers) {
    const auto& event = events.event_at(number);
    if (!passes_event_filter(watched, event.rev, event.is_deletion)
        || !in_range(watched.spec.keys, event.key->first))
      continue;
    if (is_send_limit_reached(watched))
      return suspend_catch_up(watched, position_of(source, number));
    add_event_to_batch(watched, source, number);
  }
  if (!is_single_key(watched.spec.keys) && !numbers.empty()
      && numbers.back() + 1 != source.events_end_number())
    return yield_catch_up(watched, position_of(source, numbers.back() + 1));
  watched.is_lagging = false;
  --watched.owner->lagging_watch_count;
  if (watched.batch.empty())
    try_report_progress(watched);
  else
    send_batch(watched, revision{scanned_revision_.value + 1});
}

// -- from the archive -----------------------------------------------------------------------------

void watches::catch_up_from_archive(watch& watched, const store& source, std::size_t& budget) {
  const auto from = std::exchange(watched.loaded_archive_chunk, nullptr);
  if (from == nullptr) {
    watched.awaits_archive_chunk = true;
    watches_awaiting_chunk_.emplace(watched.resume_position,
                                    std::pair{watched.owner->id, watched.spec.id});
    return chunk_requests_.push_back(watched.resume_position);
  }
  const history_position memory{source.oldest_event_revision(), 0};
  for (auto archived = from->first_at_or_after(watched.resume_position),
            end = from->first_at_or_after(memory);
       archived < end; ++archived) {
    budget -= std::min<std::size_t>(budget, 1);
    if (!passes_event_filter(watched, archived->position.at_revision, !archived->new_version)
        || !in_range(watched.spec.keys, archived->key))
      continue;
    if (is_send_limit_reached(watched))
      return suspend_catch_up(watched, archived->position);
    add_event_to_batch(watched,
                       archived_event_for_watch(source, *archived, watched.spec.include_previous));
  }
  yield_catch_up(watched, std::min(from->descriptor().to, memory));
}

std::vector<history_position> watches::take_chunk_requests() {
  return std::exchange(chunk_requests_, {});
}

/// Removes and returns the watches that wait for an archived event in [from, to).
std::vector<watches::watch*> watches::take_watches_awaiting_chunk(const history_position& from,
                                                                  const history_position& to) {
  std::vector<watch*> out;
  for (auto next = watches_awaiting_chunk_.lower_bound(from);
       next != watches_awaiting_chunk_.end() && next->first < to;
       next = watches_awaiting_chunk_.erase(next)) {
    auto* watched = find(next->second.first, next->second.second);
    if (watched != nullptr && watched->resume_position == next->first
        && std::exchange(watched->awaits_archive_chunk, false))
      out.push_back(watched);
  }
  return out;
}

void watches::on_chunk_found(const std::shared_ptr<const chunk>& found) {
  for (auto* watched :
       take_watches_awaiting_chunk(found->descriptor().from, found->descriptor().to)) {
    watched->loaded_archive_chunk = found;
    schedule_catch_up(*watched);
  }
}

/// Fails the watches that wait for the missing chunk. The error carries the first revision of the
/// in-memory history, from which a watch can safely restart.
void watches::on_chunk_missing(const history_position& position, const store& at) {
  for (auto* watched :
       take_watches_awaiting_chunk(position, {position.at_revision, position.event_offset + 1}))
    fail_watch(*watched, make_error(errc::compacted), at.oldest_event_revision());
}

} // namespace quorate::kv
