#include "tests/sim/watches/watchers.hpp"

#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/random_requests.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sim {

void watcher::run_later(micros about, std::function<void()> task) {
  world_.time().after(rng_.between(about / 2, about * 3 / 2), std::move(task));
}

void watcher::begin() {
  for (auto left = rng_.between(1, 3); left > 0; --left)
    add_watch();
  run_later(workload_.pause, [this] { connect(); });
  schedule_random_action();
}

// -- connections ----------------------------------------------------------------------------------------------------

void watcher::connect() {
  if (connection_)
    return;
  const auto number = ++connection_attempt_count_;
  // A separate statement keeps the random sequence deterministic, because argument evaluation order
  // is unspecified.
  const auto node = rng_.below(world_.size());
  connection_ = world_.connect(
    node, rng_.fork(rng_.next()),
    [this](const kv::watch_notification& update) { on_update(update); },
    [this, number] {
      if (number != connection_attempt_count_)
        return; // This connection was already replaced.
      connection_ = {};
      run_later(ms(50), [this] { connect(); });
    });
  if (!connection_)
    return run_later(ms(100), [this] { connect(); });
  for (auto& [id, x] : watches_)
    start_watch(x);
}

void watcher::disconnect() {
  if (!connection_)
    return;
  world_.hang_up(std::exchange(connection_, {}));
  run_later(ms(150), [this] { connect(); });
}

/// Periodically breaks the connection or replaces a watch.
void watcher::schedule_random_action() {
  run_later(ms(1'500), [this] {
    if (quiescing_)
      return;
    if (rng_.chance(30)) {
      world_.situations().hit(situation::watch_moved);
      disconnect();
    } else if (connection_ && rng_.chance(30)) {
      world_.watch(connection_, {kv::watch_end{watches_.begin()->first}});
      watches_.erase(watches_.begin());
      add_watch();
      start_watch(std::prev(watches_.end())->second);
    }
    schedule_random_action();
  });
}

void watcher::add_watch() {
  auto request = random_watch(rng_, workload_);
  request.id = kv::watch_id{++last_watch_id_};
  watch x{request, expected_events{request}};
  x.resume_revision = request.start_revision;
  x.events.expect_from_revision(x.resume_revision, world_.log().store());
  watches_.emplace(request.id, std::move(x));
}

/// Starts the watch. Sometimes retries with the same id.
void watcher::start_watch(watch& watched) {
  watched.has_started = false;
  watched.expected_duplicate_count = watched.received_event_count;
  watched.request.start_revision = watched.resume_revision;
  watched.acked_revision_at_request = workload_.newest_acknowledged;
  const bool twice = retry_rng_.chance(15);
  watched.requested_twice |= twice;
  if (twice)
    world_.watch(connection_,
                 {watched.request, kv::watch_end{watched.request.id}, watched.request});
  else
    world_.watch(connection_, {watched.request});
}

// -- updates --------------------------------------------------------------------------------------

void watcher::on_update(const kv::watch_notification& update) {
  if (!world_.watched())
    return; // Updates can't be checked, because the ledger has stopped recording commits.
  std::visit([this](const auto& x) { handle_update(x); }, update);
}

/// Looks up a watch. If it was already cancelled, sends the cancellation again and returns null.
watcher::watch* watcher::find(kv::watch_id id) {
  const auto found = watches_.find(id);
  if (found != watches_.end())
    return &found->second;
  world_.watch(connection_, {kv::watch_end{id}});
  return nullptr;
}

void watcher::handle_update(const kv::watch_begun& update) {
  auto* watched = find(update.id);
  if (watched == nullptr)
    return;
  watched->has_started = true;
  if (watched->resume_revision) {
    require(update.next_revision == watched->resume_revision, "a watch goes on where it should",
            "from", watched->resume_revision.value, "not", update.next_revision.value);
    return;
  }
  require(update.next_revision > watched->acked_revision_at_request,
          "a watch begins after all that was acknowledged before it", "next",
          update.next_revision.value, "acknowledged", watched->acked_revision_at_request.value);
  watched->resume_revision = update.next_revision;
  watched->events.expect_from_revision(update.next_revision, world_.log().store());
}

void watcher::handle_update(const kv::watch_batch& update) {
  auto* watched = find(update.id);
  if (watched == nullptr)
    return;
  for (const auto& event : update.events)
    if (watched->expected_duplicate_count > 0
        && event.current.mod_revision == watched->resume_revision)
      --watched->expected_duplicate_count;
    else
      watched->events.check_next_event(event, world_.log().store());
  if (update.is_revision_complete) {
    watched->expected_duplicate_count = 0;
    watched->events.require_no_missed_events(update.next_revision, world_.log().store());
  } else {
    world_.situations().hit(situation::watch_batch_in_part);
  }
  watched->received_event_count = update.is_revision_complete
                                    ? 0
                                    : watched->events.received_count(update.next_revision);
  watched->resume_revision = update.next_revision;
  const auto taken = [this, id = update.id, on = connection_] {
    if (connection_ == on)
      world_.watch(on, {kv::watch_acknowledge{id}});
  };
  if (quiescing_ || rng_.chance(60))
    return taken();
  world_.situations().hit(situation::watch_taken_late);
  run_later(rng_.chance(70) ? ms(100) : ms(2'000), taken);
}

void watcher::handle_update(const kv::watch_mark& update) {
  for (auto& [id, watched] : watches_) {
    const bool behind = std::find(update.lagging_watches.begin(), update.lagging_watches.end(), id)
                        != update.lagging_watches.end();
    if (behind)
      world_.situations().hit(situation::watch_behind);
    if (behind || !watched.has_started || update.next_revision <= watched.resume_revision)
      continue;
    watched.events.require_no_missed_events(update.next_revision, world_.log().store());
    watched.resume_revision = update.next_revision;
    watched.received_event_count = 0;
    world_.situations().hit(situation::watch_marked);
  }
}

void watcher::handle_update(const kv::watch_ended& update) {
  const auto found = watches_.find(update.id);
  if (found == watches_.end())
    return;
  auto& watched = found->second;
  require(update.reason.code != errc::invalid_argument, "a watch whose id is free isn't refused",
          update.reason.message);
  if (update.reason.code != errc::compacted)
    return disconnect();
  if (watched.requested_twice && watched.resume_revision == update.at_revision)
    return; // A duplicate reply.
  const auto& store = world_.log().store();
  require(watched.resume_revision < update.at_revision
            && update.at_revision <= store.oldest_event_revision(),
          "a watch misses only what was compacted", "from", watched.resume_revision.value, "said",
          update.at_revision.value, "history begins with", store.oldest_event_revision().value);
  world_.situations().hit(situation::watch_compacted);
  watched.resume_revision = update.at_revision;
  watched.received_event_count = 0;
  watched.events.expect_from_revision(update.at_revision, store);
  start_watch(watched);
}

bool watcher::is_up_to_date() const {
  return std::all_of(watches_.begin(), watches_.end(), [this](const auto& each) {
    return each.second.has_started
           && each.second.events.has_received_all_events(world_.log().store());
  });
}

} // namespace quorate::sim
