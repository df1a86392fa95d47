// A simulated worker's connections to the cluster's nodes.
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/workers/worker.hpp"

#include <utility>
#include <variant>

namespace quorate::sim {

/// Connects if necessary. Returns the connection's number, or zero if the node is unreachable.
std::uint64_t worker::connect(const std::string& address) {
  if (const auto known = connections_.find(address); known != connections_.end())
    return known->second.number;
  const auto node = world_.index_of(address);
  if (node >= world_.size() || world_.now() < partitioned_until_[node])
    return 0;
  const auto number = ++last_connection_number_;
  const auto made = world_.connect(
    node, rng_.fork(rng_.next()),
    [this, address](const kv::watch_notification& reply) {
      run_when_active(
        [this, address, reply] { watch_client_.on_node_message(address, reply, now_ms()); });
    },
    [this, address, number] {
      run_when_active([this, address, number] { on_disconnected(address, number); });
    });
  if (!made)
    return 0;
  connections_[address] = {made, number, false};
  return number;
}

void worker::on_disconnected(const std::string& address, std::uint64_t connection_id) {
  const auto found = connections_.find(address);
  if (found != connections_.end() && found->second.number == connection_id)
    connections_.erase(found);
  store_client_.on_disconnect(address, now_ms());
  watch_client_.on_disconnect(address, now_ms());
}

/// Breaks the connection; the process notices after a delay.
void worker::break_connection(const std::string& address) {
  const auto found = connections_.find(address);
  if (found == connections_.end() || std::exchange(found->second.is_broken, true))
    return;
  world_.hang_up(found->second.id);
  world_.time().after(rng_.between(ms(1), ms(300)), [this, address, number = found->second.number] {
    run_when_active([this, address, number] { on_disconnected(address, number); });
  });
}

void worker::partition_from_nodes(std::uint64_t nodes, micros duration) {
  world_.lines().line(world_.now(), trace::nobody, "process", name(), " is cut off from ", nodes,
                      " for us ", duration);
  for (std::size_t i = 0; i < world_.size(); ++i) {
    if ((nodes >> i & 1) == 0)
      continue;
    partitioned_until_[i] = std::max(partitioned_until_[i], world_.now() + duration);
    break_connection(world_.at(i).options.address);
  }
}

void worker::partition_from_workers(micros duration) {
  world_.lines().line(world_.now(), trace::nobody, "process", name(),
                      " is cut off from others for us ", duration);
  shard_calls_.isolate(duration);
}

void worker::isolate_with_readers(micros duration) {
  partition_from_workers(duration);
  partition_from_nodes(~std::uint64_t{0}, duration);
  durable_->read_only_for(duration);
}

// -- requests -------------------------------------------------------------------------------------------------------

void worker::send(const client_side::outgoing_request& request) {
  const auto number = connect(request.address);
  const reply_callback then = [this, address = request.address, number,
                               attempt = request.attempt_id](client_side::reply_content reply) {
    world_.time().after(world_.net().latency(rng_),
                        [this, address, number, attempt, received = std::move(reply)] {
                          run_when_active([this, address, number, attempt, received] {
                            const auto found = connections_.find(address);
                            if (number == 0
                                || (found != connections_.end() && found->second.number == number
                                    && !found->second.is_broken))
                              store_client_.on_reply(attempt, received, now_ms());
                          });
                        });
  };
  if (number == 0)
    return then(make_error(errc::unreachable));
  if (!connections_.at(request.address).is_broken)
    world_.time().after(world_.net().latency(rng_),
                        [this, request, then] { deliver(request, then); });
}

/// Delivers a request directly, or through a forwarding node as the real network does.
void worker::deliver(const client_side::outgoing_request& request, const reply_callback& then) {
  const auto node = world_.index_of(request.address);
  if (request.forward_to.empty())
    return send_to_node(node, request.content, then);
  const auto next = world_.index_of(request.forward_to);
  if (node >= world_.size() || !world_.at(node).running())
    return;
  const auto refusal = world_.at(node).node->check_forwarding_target(request.forward_to,
                                                                     wire::peer_role::client);
  if (refusal.code != errc::none)
    return then(refusal);
  const auto between = next < world_.size() ? world_.connect(
                         next, rng_.fork(rng_.next()), [](const auto&) {},
                         [then] { then(make_error(errc::outcome_unknown)); })
                                            : kv::watcher_id{};
  if (!between)
    return then(make_error(errc::unreachable));
  world_.time().after(world_.net().latency(rng_),
                      [this, next, request, then] { send_to_node(next, request.content, then); });
}

void worker::send_to_node(std::size_t node, const client_side::request_content& request,
                          const reply_callback& then) {
  const auto answered = [then](const driver::reply_body& reply) {
    if (const auto* plain = std::get_if<kv::reply>(&reply))
      then(*plain);
    else
      then(std::get<kv::store_reply>(reply));
  };
  if (const auto* plain = std::get_if<kv::request>(&request))
    world_.ask(node, *plain, answered);
  else
    world_.ask(node, std::get<kv::store_request>(request), answered);
}

// -- watches --------------------------------------------------------------------------------------------------------

void worker::send_watch_requests(const std::string& address, const kv::watch_request_batch& calls) {
  if (connect(address) != 0)
    return world_.watch(connections_.at(address).id, calls.requests);
  for (const auto& each : calls.requests)
    if (const auto* begun = std::get_if<kv::watch_begin>(&each))
      world_.time().after(ms(5), [this, address, id = begun->id] {
        run_when_active([this, address, id] {
          watch_client_.on_node_message(
            address, kv::watch_ended{id, make_error(errc::unreachable), {}}, now_ms());
        });
      });
}

} // namespace quorate::sim
