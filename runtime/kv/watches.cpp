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

/// An event as its watch gets it. A previous value is left out if it is older than the oldest
/// readable revision.
watch_event event_for_watch(const store& at, event_number number, bool previous) {
  const auto& event = at.events().at(number);
  const auto& has = at.events().after(number);
  watch_event out;
  out.erased = event.erased;
  if (event.erased) {
    out.now.key = event.key->first;
    out.now.modified = event.at;
  } else {
    out.now = record_of(event.key->first, has);
  }
  if (previous && event.before && event.at > at.kept_from())
    out.before = record_of(event.key->first, event.before);
  return out;
}

std::size_t size_of(const watch_event& x) {
  return size_of(x.now) + (x.before ? size_of(*x.before) : 0);
}

} // namespace

// -- who watches ----------------------------------------------------------------------------------

void watches::begin(watcher_id watcher, watch_begin request, const store& at) {
  QUORATE_CHECK(request.from, "watch", request.id.value);
  scan(at);
  const auto id = request.id;
  auto& holder = holder_of(watcher);
  if (!is_free(holder, id))
    return;
  if (count_ >= limits::watches_max)
    return refuse(watcher, id,
                  make_error(errc::overloaded, "The node has reached its limit of watches."));
  if (request.from < at.events_kept_from())
    return refuse(watcher, id, make_error(errc::compacted), at.events_kept_from());
  auto& watched = holder.all[id];
  watched.who = &holder;
  watched.what = std::move(request);
  ++count_;
  index_.add(watched.what.keys, watched);
  send_news(watched, watch_begun{id, watched.what.from});
  if (watched.what.from > at.current())
    return;
  fall_behind(watched, {watched.what.from, 0});
  wait_for_turn(watched);
}

watches::watcher& watches::holder_of(watcher_id watcher) {
  auto& out = watchers_.try_emplace(watcher).first->second;
  out.id = watcher;
  return out;
}

/// False: the watcher was sent an error.
bool watches::is_free(watcher& holder, watch_id id) {
  if (holder.all.count(id) == 0 && holder.awaited.count(id) == 0)
    return true;
  refuse(holder.id, id, make_error(errc::invalid_argument, "A watch with this id already exists."));
  return false;
}

void watches::refuse(watcher_id watcher, watch_id id, const error& why, revision at) {
  news_.push_back({watcher, watch_ended{id, why, at}});
}

watches::watch* watches::find(watcher_id watcher, watch_id id) {
  const auto holder = watchers_.find(watcher);
  if (holder == watchers_.end())
    return nullptr;
  const auto found = holder->second.all.find(id);
  return found != holder->second.all.end() ? &found->second : nullptr;
}

void watches::acknowledge(watcher_id watcher, watch_id id) {
  auto* watched = find(watcher, id);
  if (watched == nullptr || !watched->busy)
    return;
  auto& holder = *watched->who;
  watched->busy = false;
  holder.bytes_under_way -= std::exchange(watched->batch_bytes, 0);
  if (watched->late)
    wait_for_turn(*watched);
  else
    report_progress(*watched);
  release_held_back(holder);
}

void watches::release_held_back(watcher& holder) {
  for (const auto other : std::exchange(holder.held_back, {}))
    late_.emplace_back(holder.id, other);
}

void watches::end(watcher_id watcher, watch_id id) {
  if (auto* x = find(watcher, id))
    return remove(*x);
  const auto holder = watchers_.find(watcher);
  if (holder != watchers_.end() && !mutated(mutant::watch_ends_only_once_begun))
    holder->second.awaited.erase(id);
}

void watches::request_progress(watcher_id watcher, watch_id id, revision reached) {
  auto* x = find(watcher, id);
  if (x == nullptr)
    return request_awaited_progress(watcher, id, reached);
  x->progress_wanted = std::max(x->progress_wanted, reached);
  if (!report_progress(*x) && x->progress_wanted > scanned_)
    progress_wanted_.emplace_back(watcher, id);
}

/// Sends a batch if progress was requested and reached. False: not reached yet. It is called again
/// when the last batch is acknowledged, when the watch has caught up, and with new events.
bool watches::report_progress(watch& watched) {
  if (!watched.progress_wanted)
    return true;
  if (watched.busy || watched.late || !watched.batch.empty() || watched.progress_wanted > scanned_)
    return false;
  send(watched, std::max(revision{scanned_.value + 1}, watched.what.from));
  return true;
}

void watches::remove(watch& watched) {
  index_.remove(watched.what.keys, watched);
  filled_.erase(std::remove(filled_.begin(), filled_.end(), &watched), filled_.end());
  auto& holder = *watched.who;
  holder.bytes_under_way -= watched.batch_bytes;
  holder.late -= watched.late ? 1 : 0;
  if (watched.batch_bytes != 0) // No acknowledgement will make that room.
    release_held_back(holder);
  --count_;
  const auto id = watched.what.id;
  holder.all.erase(id);
}

void watches::forget(watcher_id watcher) {
  const auto found = watchers_.find(watcher);
  if (found == watchers_.end())
    return;
  while (!found->second.all.empty())
    remove(found->second.all.begin()->second);
  watchers_.erase(found);
}

void watches::end_all(const error& why) {
  for (auto& [id, holder] : watchers_) {
    while (!holder.all.empty())
      finish(holder.all.begin()->second, why, {});
    for (const auto& [which, waiting] : std::exchange(holder.awaited, {}))
      refuse(id, which, why);
  }
  late_.clear(); // Without a log, nobody scans any more, and this would be work for ever.
  scanning_at_ = 0;
  waiting_.clear();
  wanted_.clear();
}

void watches::end_refused(const std::function<result<void>(const watch_begin&)>& judge) {
  for (auto& [id, holder] : watchers_)
    for (auto next = holder.all.begin(); next != holder.all.end();) {
      auto& watched = (next++)->second;
      if (const auto may = judge(watched.what); !may)
        finish(watched, may.error(), {});
    }
}

void watches::send_news(const watch& watched, watch_news what) {
  news_.push_back({watched.who->id, std::move(what)});
}

void watches::finish(watch& watched, const error& why, revision at) {
  send_news(watched, watch_ended{watched.what.id, why, at});
  remove(watched);
}

std::vector<watcher_news> watches::take_news() {
  return std::exchange(news_, {});
}

// -- what is new ----------------------------------------------------------------------------------

/// False: some are left.
bool watches::scan_new(const store& at) {
  // After a node has dropped its log, its store begins anew.
  scanned_ = std::min(scanned_, at.current());
  if (at.current() == scanned_)
    return true;
  const auto& events = at.events();
  const auto end = at.events_end();
  const revision unseen{scanned_.value + 1};
  auto next = std::exchange(scanning_at_, 0);
  if (next == 0) {
    next = events.from(unseen);
    const bool complete = next != end && events.at(next).at == unseen
                          && (unseen >= at.events_from() || at.holds_event(next));
    if (!complete) {
      turn_to_history(unseen);
      next = end;
    }
  }
  for (auto budget = events_per_scan_; count_ > 0 && next != end; ++next, --budget) {
    if (budget == 0) {
      scanning_at_ = next;
      return false;
    }
    dispatch(at, next);
  }
  scanned_ = at.current();
  return true;
}

void watches::scan(const store& at) {
  if (!scan_new(at))
    return;
  for (auto* watched : std::exchange(filled_, {}))
    send(*watched, watched->late ? watched->next.at : revision{scanned_.value + 1});
  for (const auto& [watcher, id] : std::exchange(progress_wanted_, {}))
    if (auto* watched = find(watcher, id);
        watched != nullptr && !report_progress(*watched) && watched->progress_wanted > scanned_)
      progress_wanted_.emplace_back(watcher, id);
  auto budget = events_per_scan_;
  for (auto turns = late_.size(); turns > 0 && budget > 0; --turns) {
    const auto [watcher, id] = late_.front();
    late_.pop_front();
    if (auto* watched = find(watcher, id); watched != nullptr && watched->late && !watched->busy)
      catch_up(*watched, at, budget);
  }
}

bool watches::wants(const watch& watched, revision at, bool erased) {
  return at >= watched.what.from && (erased ? watched.what.erasures : watched.what.puts);
}

void watches::dispatch(const store& at, event_number number) {
  const auto& event = at.events().at(number);
  // Without and with the previous value: the first watch's, whose values all others share.
  std::array<const watch_event*, 2> made{};
  index_.find(event.key->first, [&](watch& watched) {
    if (watched.late || !wants(watched, event.at, event.erased))
      return;
    if (watched.busy || is_full(watched)) {
      if (mutated(mutant::watch_misses_while_busy))
        return;
      fall_behind(watched, position_of(at, number));
      if (!watched.busy && watched.batch.empty())
        watched.who->held_back.push_back(watched.what.id);
      return;
    }
    if (watched.batch.empty())
      filled_.push_back(&watched);
    auto& first = made[watched.what.previous ? 1 : 0];
    if (first != nullptr)
      return add(watched, *first);
    add(watched, at, number);
    first = &watched.batch.back();
  });
}

void watches::add(watch& watched, const store& at, event_number which) {
  add(watched, event_for_watch(at, which, watched.what.previous));
}

void watches::add(watch& watched, watch_event next) {
  const auto bytes = size_of(next);
  watched.batch_bytes += bytes;
  watched.who->bytes_under_way += bytes;
  watched.last = next.now.modified;
  watched.batch.push_back(std::move(next));
}

/// Also counts what all watches of its watcher have under way.
bool watches::is_full(const watch& watched) {
  return watched.batch_bytes >= limits::range_page_bytes
         || watched.who->bytes_under_way >= limits::watcher_bytes_max;
}

history_position watches::position_of(const store& at, event_number which) {
  const auto in = at.events().at(which).at;
  return {in, mutated(mutant::watch_repeats_a_batch) ? 0 : which - at.events().from(in)};
}

void watches::fall_behind(watch& watched, history_position next) {
  watched.who->late += watched.late ? 0 : 1;
  watched.late = true;
  watched.next = next;
}

void watches::send(watch& watched, revision next) {
  watch_batch out;
  out.id = watched.what.id;
  out.events = std::exchange(watched.batch, {});
  out.next = next;
  out.whole = watched.last != next;
  watched.busy = true;
  if (next > watched.progress_wanted)
    watched.progress_wanted = revision{};
  send_news(watched, std::move(out));
}

void watches::mark() {
  for (auto& [id, holder] : watchers_) {
    const revision next{scanned_.value + 1};
    if (holder.all.empty() || holder.marked == next)
      continue;
    holder.marked = next;
    watch_mark out{next, {}};
    if (holder.late > 0) // Otherwise watches without events cost nothing.
      for (const auto& [own_id, watched] : holder.all)
        if (watched.late && !mutated(mutant::watch_mark_runs_ahead))
          out.behind.push_back(own_id);
    news_.push_back({id, std::move(out)});
  }
}

} // namespace quorate::kv
