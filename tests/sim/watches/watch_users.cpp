#include "tests/sim/watches/watch_users.hpp"

#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/store_draws.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::sim {

watch_user::watch_user(world& in, base::random draw, const workload& shared)
  : world_(in),
    draw_(draw),
    shared_(shared),
    lines_(in, draw_, [this](kv::watch_id id, const client_side::watch_notification& news) {
      std::visit([this, id](const auto& x) { on(id, x); }, news);
    }) {
  // nop
}

void watch_user::begin() {
  lines_.later(shared_.pause, [this] {
    for (auto left = draw_.between(1, 3); left > 0; --left)
      add_watch(draw_watch(draw_, shared_));
    lines_.work();
  });
  change_mind();
}

void watch_user::add_watch(kv::watch_begin what) {
  what.id = kv::watch_id{++last_id_};
  watch x{what, expected_events{what}};
  x.events.begin_at(what.from, world_.log().store());
  x.at_least = shared_.newest_acknowledged;
  all_.emplace(what.id, std::move(x));
  lines_.client().start(std::move(what), draw_.chance(50), lines_.now_ms());
}

void watch_user::change_mind() {
  lines_.later(ms(700), [this] {
    if (calm_)
      return;
    if (draw_.chance(30)) {
      lines_.hang_up();
    } else if (!all_.empty() && draw_.chance(40)) {
      const auto old = std::next(all_.begin(),
                                 static_cast<std::ptrdiff_t>(draw_.below(all_.size())));
      lines_.client().cancel(old->first);
      all_.erase(old);
      add_watch(draw_watch(draw_, shared_));
    } else if (!all_.empty()) {
      auto& [id, x] = *all_.begin();
      x.asked = std::max(x.asked, shared_.newest_acknowledged);
      lines_.client().request_progress(id, x.asked);
    }
    lines_.work();
    change_mind();
  });
}

// -- what it is told ------------------------------------------------------------------------------------------------

void watch_user::on(kv::watch_id id, const client_side::watch_started& said) {
  auto& x = all_.at(id);
  require(!x.begun, "a watch begins once", id.value);
  x.begun = true;
  require(x.what.from ? said.from == x.what.from : said.from > x.at_least,
          "a watch begins where it should", "from", said.from.value, "wanted", x.what.from.value,
          "acknowledged", x.at_least.value);
  x.events.begin_at(said.from, world_.log().store());
}

void watch_user::on(kv::watch_id id, const kv::watch_batch& said) {
  auto& x = all_.at(id);
  require(x.begun, "a watch is told nothing before it has begun", id.value);
  for (const auto& event : said.events)
    x.events.take(event, world_.log().store());
  if (said.is_complete)
    x.events.require_complete(said.next, world_.log().store());
  const auto taken = [this, id] {
    lines_.client().acknowledge(id);
    lines_.work();
  };
  lines_.later(calm_ || draw_.chance(70) ? ms(1) : ms(1'000), taken);
}

void watch_user::on(kv::watch_id id, const client_side::watch_progress& said) {
  auto& x = all_.at(id);
  x.events.require_complete(said.next, world_.log().store());
  if (said.next > x.asked)
    x.asked = revision{};
}

void watch_user::on(kv::watch_id id, const client_side::watch_availability& said) {
  auto& x = all_.at(id);
  require(x.served != said.is_available, "a watch is interrupted and goes on in turn", id.value);
  x.served = said.is_available;
}

/// The last word. It watches the same keys anew.
void watch_user::on(kv::watch_id id, const error& said) {
  auto next = all_.at(id).what;
  all_.erase(id);
  switch (said.code) {
  case errc::compacted:
    require(said.at <= world_.log().store().events_from(), "a watch misses only what was compacted",
            "said", said.at.value);
    next.from = said.at;
    return add_watch(next);
  case errc::deadline_exceeded:
    return add_watch(next);
  case errc::feature_level_too_low:
    return lines_.later(ms(500), [this, next] {
      add_watch(next);
      lines_.work();
    });
  default:
    require(false, "a watch ends only where another one would, too", id.value, to_string(said));
  }
}

bool watch_user::is_up_to_date() const {
  return std::all_of(all_.begin(), all_.end(), [this](const auto& each) {
    const auto& x = each.second;
    return x.begun && x.served && !x.asked && x.events.were_all_told(world_.log().store());
  });
}

} // namespace quorate::sim
