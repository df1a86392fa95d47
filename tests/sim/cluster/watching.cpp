// Connects simulated nodes to their watch clients.
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/runner/describe.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

/// Returns whether only a leader sends this kind of message.
bool is_leader_message(const node_mail& mail) {
  const auto* m = std::get_if<raft::envelope>(&mail.message);
  return m != nullptr
         && (std::holds_alternative<raft::append>(m->content)
             || std::holds_alternative<raft::heartbeat>(m->content)
             || std::holds_alternative<raft::install_snapshot>(m->content));
}

} // namespace

kv::watcher_id world::connect(std::size_t i, base::random draw,
                              std::function<void(const kv::watch_notification&)> hears,
                              std::function<void()> closed) {
  auto& p = at(i);
  if (!p.running())
    return {};
  const kv::watcher_id id{next_watcher_++};
  connections_.emplace(
    id, watch_connection{i, p.life, draw, std::move(hears), std::move(closed), 0, 0});
  return id;
}

/// Delivers `action` after all earlier messages on the connection.
void world::say(kv::watcher_id client, on_process action) {
  const auto found = connections_.find(client);
  if (found == connections_.end())
    return;
  auto& c = found->second;
  c.last_request_arrival = std::max(c.last_request_arrival, now() + network_.latency(c.rng));
  time_.at(c.last_request_arrival, [this, i = c.node, life = c.incarnation,
                                    what = std::move(action)] { run_on(i, life, what); });
}

void world::watch(kv::watcher_id client, std::vector<kv::watch_request> requests) {
  say(client, [this, client, batch = std::move(requests)](process& p) {
    for (const auto& each : batch) {
      lines_.line(now(), p.index, "is asked", "by watcher ", client.value, ' ',
                  [&] { return describe(each); });
      p.node->watch(client, each);
    }
    touch(p);
    // Erase cancelled watches only now, in case a watch was started and cancelled in the same
    // message.
    for (const auto& each : batch)
      if (const auto* ended = std::get_if<kv::watch_end>(&each))
        p.watches.erase({client, ended->id});
  });
}

void world::hang_up(kv::watcher_id client) {
  say(client, [this, client](process& p) {
    const auto first = p.watches.lower_bound({client, {}});
    p.watches.erase(first, p.watches.lower_bound({kv::watcher_id{client.value + 1}, {}}));
    p.node->remove_watcher(client);
    touch(p);
  });
  connections_.erase(client);
}

void world::close_connections(const process& p) {
  for (auto it = connections_.begin(); it != connections_.end();) {
    auto& c = it->second;
    if (c.node != p.index) {
      ++it;
      continue;
    }
    time_.after(network_.latency(c.rng), std::move(c.on_closed));
    it = connections_.erase(it);
  }
}

void world::tell(process& p, kv::watcher_update update) {
  lines_.line(now(), p.index, "tells", "watcher ", update.recipient.value, ' ',
              [&] { return describe(update.update); });
  if (const auto* begun = std::get_if<kv::watch_begun>(&update.update))
    p.watches.insert({update.recipient, begun->id});
  else if (const auto* over = std::get_if<kv::watch_ended>(&update.update))
    p.watches.erase({update.recipient, over->id});
  const auto found = connections_.find(update.recipient);
  if (found == connections_.end())
    return;
  auto& c = found->second;
  c.last_update_arrival = std::max(c.last_update_arrival, now() + network_.latency(c.rng));
  time_.at(c.last_update_arrival, [this, sent = std::move(update)] {
    const auto known = connections_.find(sent.recipient);
    if (known == connections_.end())
      return;
    const auto hears = known->second.on_update; // Copied, because the callback may disconnect.
    hears(sent.update);
  });
}

// -- leader contact -------------------------------------------------------------------------------

void world::note_leader(process& p, const node_mail& mail) {
  if (is_leader_message(mail))
    p.leader_ms = p.ticked_ms;
}

/// Advances the node's clocks, and detects pauses.
void world::pass_time(process& p) const {
  const auto passed_ms = local_ms(p) - p.ticked_ms;
  const auto awake_ms = p.awake_at(now());
  if (passed_ms > awake_ms - p.awake_ms)
    p.woke_ms = awake_ms;
  p.awake_ms = awake_ms;
  p.ticked_ms += passed_ms;
}

/// Checks that a partitioned node cancels its watches, so that their clients notice.
void world::require_no_false_peace(process& p) {
  if (p.core() != nullptr && p.core()->current_status().role == raft::role_kind::leader)
    p.leader_ms = p.ticked_ms;
  const auto timeout_ms = p.options.tick_ms * p.options.consensus.election_ticks;
  require(p.watches.empty() || !p.running() || p.ticked_ms - p.leader_ms <= 3 * timeout_ms
            || !conditions_.watched,
          "a node that hears no leader ends its watches", p.options.name, "silent for ms",
          p.ticked_ms - p.leader_ms);
}

} // namespace quorate::sim
