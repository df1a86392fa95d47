// Watches that are behind. They read the history in turns: from memory, and from chunks of the
// archive what has left it.
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/watches.hpp"

#include <algorithm>
#include <utility>

namespace quorate::kv {

namespace {

/// As `event_for_watch` makes it of one in memory.
watch_event archived_for_watch(const store& at, const archived_event& event, bool previous) {
  watch_event out;
  out.erased = !event.after;
  out.now = record_of(event.key, event.after);
  out.now.modified = event.position.at;
  if (previous && event.before && event.position.at > at.kept_from())
    out.before = record_of(event.key, event.before);
  return out;
}

} // namespace

/// A snapshot has replaced the store: what happened in between is only in its history.
void watches::turn_to_history(revision unseen) {
  for (auto& [id, holder] : watchers_)
    for (auto& [which, x] : holder.all)
      if (!x.late) {
        fall_behind(x, {std::max(unseen, x.what.from), 0});
        wait_for_turn(x);
      }
}

void watches::wait_for_turn(watch& watched) {
  if (!watched.busy)
    late_.emplace_back(watched.who->id, watched.what.id);
}

void watches::catch_up(watch& watched, const store& at, std::size_t& budget) {
  if (watched.wants_chunk)
    return;
  if (watched.next.at < at.events_kept_from())
    finish(watched, make_error(errc::compacted), at.events_kept_from());
  else if (watched.next.at < at.events_from())
    read_archive(watched, at, budget);
  else
    read_memory(watched, at, budget);
}

/// It wants the event at `next`, and has no room for it.
void watches::stop_full(watch& watched, history_position next) {
  watched.next = next;
  if (watched.batch.empty())
    watched.who->held_back.push_back(watched.what.id); // Its watcher has too much under way.
  else
    send(watched, next.at);
}

/// Its turn is over. A batch that ends within a revision promises more of it, so it waits until
/// that is known.
void watches::stop_for_now(watch& watched, history_position next) {
  watched.next = next;
  if (watched.batch.empty() || watched.last == next.at)
    wait_for_turn(watched);
  else
    send(watched, next.at);
}

// -- from memory ----------------------------------------------------------------------------------

/// Events from `next` on that it may want. Those of one key are found from the newest backwards.
std::vector<event_number> watches::candidates(const watch& watched, const store& at,
                                              std::size_t most) {
  const auto& events = at.events();
  const auto first = events.from(watched.next.at) + watched.next.skip;
  const auto end = at.events_end();
  std::vector<event_number> out;
  if (is_one_key(watched.what.keys)) {
    const auto* key = at.find_keyed(watched.what.keys.from);
    for (auto number = key != nullptr ? key->second.newest : 0;
         number >= first && events.has(number); number = events.previous(number))
      if (number < end)
        out.push_back(number);
    std::reverse(out.begin(), out.end());
    return out;
  }
  for (auto number = first; number < end && out.size() < most; ++number)
    out.push_back(number);
  return out;
}

void watches::read_memory(watch& watched, const store& at, std::size_t& budget) {
  watched.offered.reset();
  const auto& events = at.events();
  const auto all = candidates(watched, at, budget);
  budget -= std::min(budget, all.size());
  for (const auto number : all) {
    const auto& event = events.at(number);
    if (!wants(watched, event.at, event.erased) || !in(watched.what.keys, event.key->first))
      continue;
    if (is_full(watched))
      return stop_full(watched, position_of(at, number));
    add(watched, at, number);
  }
  if (!is_one_key(watched.what.keys) && !all.empty() && all.back() + 1 != at.events_end())
    return stop_for_now(watched, position_of(at, all.back() + 1));
  watched.late = false;
  --watched.who->late;
  if (watched.batch.empty())
    report_progress(watched);
  else
    send(watched, revision{scanned_.value + 1});
}

// -- from the archive -----------------------------------------------------------------------------

void watches::read_archive(watch& watched, const store& at, std::size_t& budget) {
  const auto from = std::exchange(watched.offered, nullptr);
  if (from == nullptr) {
    watched.wants_chunk = true;
    waiting_.emplace(watched.next, std::pair{watched.who->id, watched.what.id});
    return wanted_.push_back(watched.next);
  }
  const history_position memory{at.events_from(), 0};
  for (auto each = from->from(watched.next), end = from->from(memory); each < end; ++each) {
    budget -= std::min<std::size_t>(budget, 1);
    if (!wants(watched, each->position.at, !each->after) || !in(watched.what.keys, each->key))
      continue;
    if (is_full(watched))
      return stop_full(watched, each->position);
    add(watched, archived_for_watch(at, *each, watched.what.previous));
  }
  stop_for_now(watched, std::min(from->name().to, memory));
}

std::vector<history_position> watches::take_wanted() {
  return std::exchange(wanted_, {});
}

/// Those that wait for an event from `from` on, and before `to`.
std::vector<watches::watch*> watches::take_waiting(const history_position& from,
                                                   const history_position& to) {
  std::vector<watch*> out;
  for (auto next = waiting_.lower_bound(from); next != waiting_.end() && next->first < to;
       next = waiting_.erase(next)) {
    auto* watched = find(next->second.first, next->second.second);
    if (watched != nullptr && watched->next == next->first
        && std::exchange(watched->wants_chunk, false))
      out.push_back(watched);
  }
  return out;
}

void watches::offer(const std::shared_ptr<const chunk>& found) {
  for (auto* watched : take_waiting(found->name().from, found->name().to)) {
    watched->offered = found;
    wait_for_turn(*watched);
  }
}

/// The memory has all that there is for sure.
void watches::lack(const history_position& which, const store& at) {
  for (auto* watched : take_waiting(which, {which.at, which.skip + 1}))
    finish(*watched, make_error(errc::compacted), at.events_from());
}

} // namespace quorate::kv
