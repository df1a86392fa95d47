#include "tests/sim/watches/watch_connections.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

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
    out.local_node = out.nodes[draw.below(out.nodes.size())];
  out.deadline_ms = draw.between(1'000, 10'000);
  out.attempt_ms_max = draw.between(50, 1'000);
  return out;
}

} // namespace

watch_connections::watch_connections(world& in, base::random& draw, news_handler told)
  : world_(in),
    draw_(draw),
    told_(std::move(told)),
    watching_(watching_options_for(in, draw_), draw_.fork(1)) {
  // nop
}

void watch_connections::later(micros about, std::function<void()> what) {
  world_.time().after(draw_.between(about / 2, about * 3 / 2), std::move(what));
}

/// What it says and hears, until there is nothing more; and it comes back when something is due.
void watch_connections::work() {
  for (;;) {
    const auto todo = watching_.take_effects();
    if (todo.calls.empty() && todo.notifications.empty())
      break;
    for (const auto& [to, calls] : todo.calls)
      send(to, calls);
    if (!world_.watched())
      continue; // The log of what is committed ends there.
    for (const auto& [id, news] : todo.notifications)
      told_(id, news);
  }
  const auto due = watching_.next_due_ms();
  if (!due || *due >= wake_at_ms_)
    return;
  wake_at_ms_ = *due;
  world_.time().at(std::max(world_.now(), *due * 1'000), [this] { wake(); });
}

void watch_connections::wake() {
  if (now_ms() < wake_at_ms_)
    return; // Something earlier was due in between.
  wake_at_ms_ = ~std::uint64_t{0};
  watching_.tick(now_ms());
  work();
}

void watch_connections::send(const std::string& to, const kv::watch_calls& calls) {
  for (const auto& each : calls.requests)
    if (const auto* ended = std::get_if<kv::watch_end>(&each);
        ended != nullptr && begins_ && ended->id == begins_)
      world_.situations().hit(situation::watch_begun_in_vain);
  if (connections_.count(to) == 0)
    connect(to);
  const auto found = connections_.find(to);
  if (found == connections_.end())
    return refuse(to, calls);
  for (const auto& each : calls.requests)
    if (const auto* begun = std::get_if<kv::watch_begin>(&each))
      found->second.attempts.push_back(begun->id);
  world_.watch(found->second.id, calls.requests);
}

void watch_connections::connect(const std::string& to) {
  const auto node = world_.index_of(to);
  if (node >= world_.size())
    return watching_.nodes_changed(present_addresses(world_), {}, now_ms());
  const auto mine = ++last_connection_;
  const auto made = world_.connect(
    node, draw_.fork(draw_.next()),
    [this, to](const kv::watch_notification& said) {
      const auto* begun = std::get_if<kv::watch_begun>(&said);
      begins_ = begun != nullptr ? begun->id : kv::watch_id{};
      watching_.received(to, said, now_ms());
      work();
    },
    [this, to, mine] {
      if (const auto found = connections_.find(to);
          found != connections_.end() && found->second.number == mine)
        connections_.erase(found);
      watching_.on_disconnect(to, now_ms());
      work();
    });
  if (made)
    connections_[to] = {made, mine};
}

/// As a link does that finds nobody.
void watch_connections::refuse(const std::string& from, const kv::watch_calls& calls) {
  for (const auto& each : calls.requests)
    if (const auto* begun = std::get_if<kv::watch_begin>(&each))
      later(ms(5), [this, from, id = begun->id] {
        watching_.received(from, kv::watch_ended{id, make_error(errc::unreachable), {}}, now_ms());
        work();
      });
}

/// A connection breaks. Its watches end with it. That the node is gone the client hears a little
/// later, and may have made another connection by then.
void watch_connections::hang_up() {
  if (connections_.empty())
    return;
  const auto broken = std::next(connections_.begin(),
                                static_cast<std::ptrdiff_t>(draw_.below(connections_.size())));
  world_.situations().hit(situation::watch_moved);
  world_.hang_up(broken->second.id);
  later(ms(20), [this, to = broken->first] {
    watching_.on_disconnect(to, now_ms());
    work();
  });
  for (const auto id : broken->second.attempts)
    watching_.received(broken->first, kv::watch_ended{id, make_error(errc::unreachable), {}},
                       now_ms());
  connections_.erase(broken);
}

} // namespace quorate::sim
