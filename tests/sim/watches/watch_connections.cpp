#include "tests/sim/watches/watch_connections.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

/// Returns the nodes' current addresses, which may change during a run.
std::vector<std::string> current_node_addresses(const world& in) {
  std::vector<std::string> out;
  for (std::size_t i = 0; i < in.size(); ++i)
    out.push_back(in.at(i).options.address);
  return out;
}

client_side::watch_client_options random_watch_client_options(const world& in, base::random& rng) {
  client_side::watch_client_options out;
  out.nodes = current_node_addresses(in);
  if (rng.chance(50))
    out.local_node = out.nodes[rng.below(out.nodes.size())];
  out.start_timeout_ms = rng.between(1'000, 10'000);
  out.attempt_timeout_ms = rng.between(50, 1'000);
  return out;
}

} // namespace

watch_connections::watch_connections(world& in, base::random& rng, update_handler on_update)
  : world_(in),
    rng_(rng),
    on_update_(std::move(on_update)),
    client_{random_watch_client_options(in, rng_), rng_.fork(1)} {
  // nop
}

void watch_connections::run_later(micros about, std::function<void()> task) {
  world_.time().after(rng_.between(about / 2, about * 3 / 2), std::move(task));
}

/// Sends requests and delivers updates until none remain, then schedules the next wake-up.
void watch_connections::perform_client_effects() {
  for (;;) {
    const auto todo = client_.take_effects();
    if (todo.requests_by_node.empty() && todo.notifications.empty())
      break;
    for (const auto& [to, calls] : todo.requests_by_node)
      send(to, calls);
    if (!world_.watched())
      continue; // Updates can't be checked, because the ledger has stopped recording commits.
    for (const auto& [id, news] : todo.notifications)
      on_update_(id, news);
  }
  const auto due = client_.next_due_ms();
  if (!due || *due >= wake_at_ms_)
    return;
  wake_at_ms_ = *due;
  world_.time().at(std::max(world_.now(), *due * 1'000), [this] { on_wakeup_timer(); });
}

void watch_connections::on_wakeup_timer() {
  if (now_ms() < wake_at_ms_)
    return; // This timer was superseded by an earlier one.
  wake_at_ms_ = ~std::uint64_t{0};
  client_.tick(now_ms());
  perform_client_effects();
}

void watch_connections::send(const std::string& address, const kv::watch_request_batch& calls) {
  for (const auto& each : calls.requests)
    if (const auto* ended = std::get_if<kv::watch_end>(&each);
        ended != nullptr && last_started_watch_ && ended->id == last_started_watch_)
      world_.situations().hit(situation::watch_begun_in_vain);
  if (connections_.count(address) == 0)
    connect(address);
  const auto found = connections_.find(address);
  if (found == connections_.end())
    return fail_watches_as_unreachable(address, calls);
  for (const auto& each : calls.requests)
    if (const auto* begun = std::get_if<kv::watch_begin>(&each))
      found->second.watch_attempt_ids.push_back(begun->id);
  world_.watch(found->second.id, calls.requests);
}

void watch_connections::connect(const std::string& address) {
  const auto node = world_.index_of(address);
  if (node >= world_.size())
    return client_.set_node_addresses(current_node_addresses(world_), {}, now_ms());
  const auto number = ++last_connection_number_;
  const auto made = world_.connect(
    node, rng_.fork(rng_.next()),
    [this, address](const kv::watch_notification& update) {
      const auto* begun = std::get_if<kv::watch_begun>(&update);
      last_started_watch_ = begun != nullptr ? begun->id : kv::watch_id{};
      client_.on_node_message(address, update, now_ms());
      perform_client_effects();
    },
    [this, address, number] {
      if (const auto found = connections_.find(address);
          found != connections_.end() && found->second.number == number)
        connections_.erase(found);
      client_.on_disconnect(address, now_ms());
      perform_client_effects();
    });
  if (made)
    connections_[address] = {made, number};
}

/// Fails the new watches with `unreachable`, as a real link does.
void watch_connections::fail_watches_as_unreachable(const std::string& from,
                                                    const kv::watch_request_batch& calls) {
  for (const auto& each : calls.requests)
    if (const auto* begun = std::get_if<kv::watch_begin>(&each))
      run_later(ms(5), [this, from, id = begun->id] {
        client_.on_node_message(from, kv::watch_ended{id, make_error(errc::unreachable), {}},
                                now_ms());
        perform_client_effects();
      });
}

/// Breaks a random connection and fails its watches. The client learns of the node's loss slightly
/// later, possibly after reconnecting.
void watch_connections::break_connection() {
  if (connections_.empty())
    return;
  const auto broken = std::next(connections_.begin(),
                                static_cast<std::ptrdiff_t>(rng_.below(connections_.size())));
  world_.situations().hit(situation::watch_moved);
  world_.hang_up(broken->second.id);
  run_later(ms(20), [this, to = broken->first] {
    client_.on_disconnect(to, now_ms());
    perform_client_effects();
  });
  for (const auto id : broken->second.watch_attempt_ids)
    client_.on_node_message(broken->first, kv::watch_ended{id, make_error(errc::unreachable), {}},
                            now_ms());
  connections_.erase(broken);
}

} // namespace quorate::sim
