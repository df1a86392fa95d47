#include "tests/sim/watches/watchers.hpp"

#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/store_draws.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sim {

void watcher::later(micros about, std::function<void()> what) {
  world_.time().after(draw_.between(about / 2, about * 3 / 2), std::move(what));
}

void watcher::begin() {
  for (auto left = draw_.between(1, 3); left > 0; --left)
    add_watch();
  later(shared_.pause, [this] { connect(); });
  change_mind();
}

// -- connections ----------------------------------------------------------------------------------------------------

void watcher::connect() {
  if (connection_)
    return;
  const auto mine = ++connections_;
  const auto node = draw_.below(world_.size()); // Compilers differ in what they draw first.
  connection_ = world_.connect(
    node, draw_.fork(draw_.next()), [this](const kv::watch_notification& said) { hear(said); },
    [this, mine] {
      if (mine != connections_)
        return; // It has left it before.
      connection_ = {};
      later(ms(50), [this] { connect(); });
    });
  if (!connection_)
    return later(ms(100), [this] { connect(); });
  for (auto& [id, x] : all_)
    ask(x);
}

void watcher::leave() {
  if (!connection_)
    return;
  world_.hang_up(std::exchange(connection_, {}));
  later(ms(150), [this] { connect(); });
}

/// From time to time its connection breaks, or it wants to see something else.
void watcher::change_mind() {
  later(ms(1'500), [this] {
    if (calm_)
      return;
    if (draw_.chance(30)) {
      world_.situations().hit(situation::watch_moved);
      leave();
    } else if (connection_ && draw_.chance(30)) {
      world_.watch(connection_, {kv::watch_end{all_.begin()->first}});
      all_.erase(all_.begin());
      add_watch();
      ask(std::prev(all_.end())->second);
    }
    change_mind();
  });
}

void watcher::add_watch() {
  auto what = draw_watch(draw_, shared_);
  what.id = kv::watch_id{++last_id_};
  watch x{what, expected_events{what}};
  x.next = what.from;
  x.events.begin_at(x.next, world_.log().store());
  all_.emplace(what.id, std::move(x));
}

/// At times, as a client of release 0.2.0 that tries again: by the same id.
void watcher::ask(watch& x) {
  x.begun = false;
  x.repeated = x.had;
  x.what.from = x.next;
  x.at_least = shared_.newest_acknowledged;
  const bool twice = second_thoughts_.chance(15);
  x.asked_twice |= twice;
  if (twice)
    world_.watch(connection_, {x.what, kv::watch_end{x.what.id}, x.what});
  else
    world_.watch(connection_, {x.what});
}

// -- what it is told ------------------------------------------------------------------------------------------------

void watcher::hear(const kv::watch_notification& said) {
  if (!world_.watched())
    return; // The log of what is committed ends there.
  std::visit([this](const auto& x) { on(x); }, said);
}

/// None: it has ended that one, and says so again.
watcher::watch* watcher::find(kv::watch_id id) {
  const auto found = all_.find(id);
  if (found != all_.end())
    return &found->second;
  world_.watch(connection_, {kv::watch_end{id}});
  return nullptr;
}

void watcher::on(const kv::watch_begun& said) {
  auto* x = find(said.id);
  if (x == nullptr)
    return;
  x->begun = true;
  if (x->next) {
    require(said.next == x->next, "a watch goes on where it should", "from", x->next.value, "not",
            said.next.value);
    return;
  }
  require(said.next > x->at_least, "a watch begins after all that was acknowledged before it",
          "next", said.next.value, "acknowledged", x->at_least.value);
  x->next = said.next;
  x->events.begin_at(said.next, world_.log().store());
}

void watcher::on(const kv::watch_batch& said) {
  auto* x = find(said.id);
  if (x == nullptr)
    return;
  for (const auto& event : said.events)
    if (x->repeated > 0 && event.current.modified == x->next)
      --x->repeated;
    else
      x->events.take(event, world_.log().store());
  if (said.is_complete) {
    x->repeated = 0;
    x->events.require_complete(said.next, world_.log().store());
  } else {
    world_.situations().hit(situation::watch_batch_in_part);
  }
  x->had = said.is_complete ? 0 : x->events.told_of(said.next);
  x->next = said.next;
  const auto taken = [this, id = said.id, on = connection_] {
    if (connection_ == on)
      world_.watch(on, {kv::watch_acknowledge{id}});
  };
  if (calm_ || draw_.chance(60))
    return taken();
  world_.situations().hit(situation::watch_taken_late);
  later(draw_.chance(70) ? ms(100) : ms(2'000), taken);
}

void watcher::on(const kv::watch_mark& said) {
  for (auto& [id, x] : all_) {
    const bool behind = std::find(said.lagging.begin(), said.lagging.end(), id)
                        != said.lagging.end();
    if (behind)
      world_.situations().hit(situation::watch_behind);
    if (behind || !x.begun || said.next <= x.next)
      continue;
    x.events.require_complete(said.next, world_.log().store());
    x.next = said.next;
    x.had = 0;
    world_.situations().hit(situation::watch_marked);
  }
}

void watcher::on(const kv::watch_ended& said) {
  const auto found = all_.find(said.id);
  if (found == all_.end())
    return;
  auto& x = found->second;
  require(said.reason.code != errc::invalid_argument, "a watch whose id is free isn't refused",
          said.reason.message);
  if (said.reason.code != errc::compacted)
    return leave();
  if (x.asked_twice && x.next == said.at_revision)
    return; // It was told so twice.
  const auto& store = world_.log().store();
  require(x.next < said.at_revision && said.at_revision <= store.events_from(),
          "a watch misses only what was compacted", "from", x.next.value, "said",
          said.at_revision.value, "history begins with", store.events_from().value);
  world_.situations().hit(situation::watch_compacted);
  x.next = said.at_revision;
  x.had = 0;
  x.events.begin_at(said.at_revision, store);
  ask(x);
}

bool watcher::is_up_to_date() const {
  return std::all_of(all_.begin(), all_.end(), [this](const auto& each) {
    return each.second.begun && each.second.events.were_all_told(world_.log().store());
  });
}

} // namespace quorate::sim
