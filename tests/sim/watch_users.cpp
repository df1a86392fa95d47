#include "tests/sim/watch_users.hpp"

#include "tests/sim/store_draws.hpp"
#include "tests/sim/violation.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::sim {

namespace {

/// Nodes may move.
std::vector<std::string> present_addresses(const world& in) {
  std::vector<std::string> out;
  for (std::size_t i = 0; i < in.size(); ++i)
    out.push_back(in.at(i).options.address);
  return out;
}

client_side::watch_client_options watching_options_for(const world& in, base::random& draw) {
  client_side::watch_client_options out;
  out.nodes = present_addresses(in);
  if (draw.chance(50))
    out.own = out.nodes[draw.below(out.nodes.size())];
  out.deadline_ms = draw.between(1'000, 10'000);
  out.attempt_ms_max = draw.between(50, 1'000);
  return out;
}

} // namespace

watch_user::watch_user(world& in, base::random draw, const workload& shared)
  : world_(in),
    draw_(draw),
    shared_(shared),
    watching_(watching_options_for(in, draw_), draw_.fork(1)) {
  // nop
}

void watch_user::begin() {
  later(shared_.pause, [this] {
    for (auto left = draw_.between(1, 3); left > 0; --left)
      add_watch(draw_watch(draw_, shared_));
    work();
  });
  change_mind();
}

void watch_user::later(micros about, std::function<void()> what) {
  world_.time().after(draw_.between(about / 2, about * 3 / 2), std::move(what));
}

void watch_user::add_watch(kv::watch_begin what) {
  what.id = kv::watch_id{++last_id_};
  watch x{what, expected_events{what}};
  x.events.begin_at(what.from, world_.log().store());
  x.at_least = shared_.newest_acknowledged;
  all_.emplace(what.id, std::move(x));
  watching_.begin(std::move(what), draw_.chance(50), now_ms());
}

void watch_user::change_mind() {
  later(ms(700), [this] {
    if (calm_)
      return;
    if (draw_.chance(30)) {
      hang_up();
    } else if (!all_.empty() && draw_.chance(40)) {
      const auto old = std::next(all_.begin(),
                                 static_cast<std::ptrdiff_t>(draw_.below(all_.size())));
      watching_.end(old->first);
      all_.erase(old);
      add_watch(draw_watch(draw_, shared_));
    } else if (!all_.empty()) {
      auto& [id, x] = *all_.begin();
      x.asked = std::max(x.asked, shared_.newest_acknowledged);
      watching_.request_progress(id, x.asked);
    }
    work();
    change_mind();
  });
}

// -- connections, one to each node that it has asked ----------------------------------------------------------------

/// What it says and hears, until there is nothing more; and it comes back when something is due.
void watch_user::work() {
  for (;;) {
    const auto todo = watching_.take_effects();
    if (todo.calls.empty() && todo.news.empty())
      break;
    for (const auto& [to, calls] : todo.calls)
      send(to, calls);
    if (!world_.watched())
      continue; // The log of what is committed ends there.
    for (const auto& [id, news] : todo.news)
      std::visit([this, which = id](const auto& x) { on(which, x); }, news);
  }
  const auto due = watching_.next_due_ms();
  if (!due || *due >= wake_at_ms_)
    return;
  wake_at_ms_ = *due;
  world_.time().at(std::max(world_.now(), *due * 1'000), [this] { wake(); });
}

void watch_user::wake() {
  if (now_ms() < wake_at_ms_)
    return; // Something earlier was due in between.
  wake_at_ms_ = ~std::uint64_t{0};
  watching_.tick(now_ms());
  work();
}

void watch_user::send(const std::string& to, const kv::watch_calls& calls) {
  for (const auto& each : calls.all)
    if (const auto* ended = std::get_if<kv::watch_end>(&each);
        ended != nullptr && begins_ && ended->id == begins_)
      world_.situations().hit(situation::watch_begun_in_vain);
  if (connections_.count(to) == 0)
    connect(to);
  const auto found = connections_.find(to);
  if (found == connections_.end())
    return refuse(to, calls);
  for (const auto& each : calls.all)
    if (const auto* begun = std::get_if<kv::watch_begin>(&each))
      found->second.attempts.push_back(begun->id);
  world_.watch(found->second.id, calls.all);
}

void watch_user::connect(const std::string& to) {
  const auto node = world_.index_of(to);
  if (node >= world_.size())
    return watching_.nodes_changed(present_addresses(world_), {}, now_ms());
  const auto mine = ++last_connection_;
  const auto made = world_.connect(
    node, draw_.fork(draw_.next()),
    [this, to](const kv::watch_news& said) {
      const auto* begun = std::get_if<kv::watch_begun>(&said);
      begins_ = begun != nullptr ? begun->id : kv::watch_id{};
      watching_.received(to, said, now_ms());
      work();
    },
    [this, to, mine] {
      if (const auto found = connections_.find(to);
          found != connections_.end() && found->second.number == mine)
        connections_.erase(found);
      watching_.node_gone(to, now_ms());
      work();
    });
  if (made)
    connections_[to] = {made, mine};
}

/// As a link does that finds nobody.
void watch_user::refuse(const std::string& from, const kv::watch_calls& calls) {
  for (const auto& each : calls.all)
    if (const auto* begun = std::get_if<kv::watch_begin>(&each))
      later(ms(5), [this, from, id = begun->id] {
        watching_.received(from, kv::watch_ended{id, make_error(errc::unreachable), {}}, now_ms());
        work();
      });
}

/// A connection breaks. Its watches end with it. That the node is gone the client hears a little
/// later, and may have made another connection by then.
void watch_user::hang_up() {
  if (connections_.empty())
    return;
  const auto which = std::next(connections_.begin(),
                               static_cast<std::ptrdiff_t>(draw_.below(connections_.size())));
  world_.situations().hit(situation::watch_moved);
  world_.hang_up(which->second.id);
  later(ms(20), [this, to = which->first] {
    watching_.node_gone(to, now_ms());
    work();
  });
  for (const auto id : which->second.attempts)
    watching_.received(which->first, kv::watch_ended{id, make_error(errc::unreachable), {}},
                       now_ms());
  connections_.erase(which);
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
  if (said.whole)
    x.events.require_complete(said.next, world_.log().store());
  const auto taken = [this, id] {
    watching_.acknowledge(id);
    work();
  };
  later(calm_ || draw_.chance(70) ? ms(1) : ms(1'000), taken);
}

void watch_user::on(kv::watch_id id, const client_side::watch_progress& said) {
  auto& x = all_.at(id);
  x.events.require_complete(said.next, world_.log().store());
  if (said.next > x.asked)
    x.asked = revision{};
}

void watch_user::on(kv::watch_id id, const client_side::watch_service& said) {
  auto& x = all_.at(id);
  require(x.served != said.works, "a watch is interrupted and goes on in turn", id.value);
  x.served = said.works;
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
    return later(ms(500), [this, next] {
      add_watch(next);
      work();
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
