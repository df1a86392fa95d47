// How a process that shares shards reaches nodes, and what it hears of them.
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/workers/worker.hpp"

#include <utility>
#include <variant>

namespace quorate::sim {

/// The number of the present connection; zero: nobody is there.
std::uint64_t worker::connect(const std::string& to) {
  if (const auto known = connections_.find(to); known != connections_.end())
    return known->second.number;
  const auto node = world_.index_of(to);
  if (node >= world_.size() || world_.now() < cut_until_[node])
    return 0;
  const auto mine = ++last_connection_;
  const auto made = world_.connect(
    node, draw_.fork(draw_.next()),
    [this, to](const kv::watch_notification& said) {
      arrive([this, to, said] { watching_.received(to, said, now_ms()); });
    },
    [this, to, mine] { arrive([this, to, mine] { lose(to, mine); }); });
  if (!made)
    return 0;
  connections_[to] = {made, mine, false};
  return mine;
}

void worker::lose(const std::string& address, std::uint64_t connection) {
  const auto found = connections_.find(address);
  if (found != connections_.end() && found->second.number == connection)
    connections_.erase(found);
  caller_.on_disconnect(address, now_ms());
  watching_.on_disconnect(address, now_ms());
}

/// The connection breaks. The process hears of it a little later.
void worker::hang_up(const std::string& address) {
  const auto found = connections_.find(address);
  if (found == connections_.end() || std::exchange(found->second.is_broken, true))
    return;
  world_.hang_up(found->second.id);
  world_.time().after(draw_.between(ms(1), ms(300)), [this, address, mine = found->second.number] {
    arrive([this, address, mine] { lose(address, mine); });
  });
}

void worker::cut_off(std::uint64_t nodes, micros lasts) {
  world_.lines().line(world_.now(), trace::nobody, "process", name(), " is cut off from ", nodes,
                      " for us ", lasts);
  for (std::size_t i = 0; i < world_.size(); ++i) {
    if ((nodes >> i & 1) == 0)
      continue;
    cut_until_[i] = std::max(cut_until_[i], world_.now() + lasts);
    hang_up(world_.at(i).options.address);
  }
}

void worker::cut_off_from_others(micros lasts) {
  world_.lines().line(world_.now(), trace::nobody, "process", name(),
                      " is cut off from others for us ", lasts);
  calls_.cut_off(lasts);
}

// -- requests -------------------------------------------------------------------------------------------------------

void worker::send(const client_side::outgoing_request& what) {
  const auto mine = connect(what.address);
  const hears then = [this, to = what.address, mine,
                      attempt = what.attempt](client_side::reply_content said) {
    world_.time().after(
      world_.net().latency(draw_), [this, to, mine, attempt, said = std::move(said)] {
        arrive([this, to, mine, attempt, said] {
          const auto by = connections_.find(to);
          if (mine == 0
              || (by != connections_.end() && by->second.number == mine && !by->second.is_broken))
            caller_.received(attempt, said, now_ms());
        });
      });
  };
  if (mine == 0)
    return then(make_error(errc::unreachable));
  if (!connections_.at(what.address).is_broken)
    world_.time().after(world_.net().latency(draw_), [this, what, then] { deliver(what, then); });
}

/// To the node itself, or to one that forwards it, as the connections there do it.
void worker::deliver(const client_side::outgoing_request& what, const hears& then) {
  const auto node = world_.index_of(what.address);
  if (what.forward_to.empty())
    return ask(node, what.content, then);
  const auto next = world_.index_of(what.forward_to);
  if (node >= world_.size() || !world_.at(node).running())
    return;
  const auto refusal = world_.at(node).node->check_forwarding(what.forward_to,
                                                              wire::peer_role::client);
  if (refusal.code != errc::none)
    return then(refusal);
  const auto between = next < world_.size() ? world_.connect(
                         next, draw_.fork(draw_.next()), [](const auto&) {},
                         [then] { then(make_error(errc::unreachable)); })
                                            : kv::watcher_id{};
  if (!between)
    return then(make_error(errc::unreachable));
  world_.time().after(world_.net().latency(draw_),
                      [this, next, what, then] { ask(next, what.content, then); });
}

void worker::ask(std::size_t node, const client_side::request_content& what, const hears& then) {
  const auto answered = [then](const driver::reply_body& said) {
    if (const auto* plain = std::get_if<kv::reply>(&said))
      then(*plain);
    else
      then(std::get<kv::store_reply>(said));
  };
  if (const auto* plain = std::get_if<kv::request>(&what))
    world_.ask(node, *plain, answered);
  else
    world_.ask(node, std::get<kv::store_request>(what), answered);
}

// -- watches --------------------------------------------------------------------------------------------------------

void worker::watch(const std::string& at, const kv::watch_calls& calls) {
  if (connect(at) != 0)
    return world_.watch(connections_.at(at).id, calls.requests);
  for (const auto& each : calls.requests)
    if (const auto* begun = std::get_if<kv::watch_begin>(&each))
      world_.time().after(ms(5), [this, at, id = begun->id] {
        arrive([this, at, id] {
          watching_.received(at, kv::watch_ended{id, make_error(errc::unreachable), {}}, now_ms());
        });
      });
}

} // namespace quorate::sim
