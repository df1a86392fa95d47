#include "runtime/driver/health/member_contacts.hpp"

#include <cstddef>
#include <utility>
#include <variant>

namespace quorate::driver {

void member_contacts::on_message_sent(const driver& node, const node_mail& outgoing) {
  const auto* envelope = std::get_if<raft::envelope>(&outgoing.message);
  if (envelope == nullptr)
    return;
  if (node.raft_core() == nullptr || node.leader())
    return pre_votes_by_peer_.clear();
  if (!std::holds_alternative<raft::pre_vote>(envelope->content))
    return;
  auto& since = pre_votes_by_peer_[envelope->to.id].unanswered_since_tick;
  since = since.value_or(node.raft_core()->current_status().now_tick);
}

void member_contacts::on_message_received(const node_mail& incoming) {
  if (const auto* envelope = std::get_if<raft::envelope>(&incoming.message))
    if (const auto found = pre_votes_by_peer_.find(envelope->from.id);
        found != pre_votes_by_peer_.end())
      found->second = {std::nullopt, true};
}

std::vector<member_contact> member_contacts::list(const driver& node,
                                                  const options& settings) const {
  std::map<node_id, member_contact> members;
  const auto add = [&](const node_record* row, bool is_voter) {
    if (row != nullptr) // The node's registration may not be applied yet.
      members.emplace(row->id, member_contact{row->id, row->name, row->address, is_voter, {}, 0});
  };
  if (const auto* core = node.raft_core()) {
    const auto& config = core->active_config();
    for (const auto* group : {&config.voters, &config.outgoing, &config.learners})
      for (const auto& each : *group)
        add(node.state_machine()->nodes().find(each.id), group == &config.voters);
  } else {
    for (const auto& row : node.cluster_view().members)
      add(&row, row.state == node_state::member);
  }
  std::vector<member_contact> contacts;
  contacts.reserve(members.size());
  for (auto& [id, member] : members) {
    if (node.is_active())
      assess_reachability(member, node, settings);
    contacts.push_back(std::move(member));
  }
  return contacts;
}

void member_contacts::assess_reachability(member_contact& member, const driver& node,
                                          const options& settings) const {
  if (member.id == node.identity().id || member.id == node.leader()) {
    member.reachable = true;
    return;
  }
  const auto* core = node.raft_core();
  if (core == nullptr)
    return;
  const auto decide = [&](std::uint64_t silent_ticks, std::uint64_t election_timeouts,
                          bool responded) {
    if (silent_ticks >= election_timeouts * settings.consensus.election_ticks) {
      member.reachable = false;
      member.silent_ms = silent_ticks * settings.tick_ms;
    } else if (responded) {
      member.reachable = true;
    }
  };
  for (const auto& peer : core->peers())
    if (peer.peer.id == member.id)
      decide(peer.ticks_since_contact, 2, peer.has_replied);
  if (const auto found = pre_votes_by_peer_.find(member.id);
      found != pre_votes_by_peer_.end() && !node.leader()) {
    const auto now = core->current_status().now_tick;
    const auto since = found->second.unanswered_since_tick.value_or(now);
    decide(now > since ? now - since : 0, 1, found->second.responded);
  }
}

bool lacks_quorum(const std::vector<member_contact>& members) {
  std::size_t voters = 0;
  std::size_t unreachable = 0;
  for (const auto& member : members) {
    voters += member.voter ? 1 : 0;
    unreachable += member.voter && member.reachable == false ? 1 : 0;
  }
  return unreachable != 0 && voters - unreachable <= voters / 2;
}

void mark_unresponsive_connections(connection_results& links,
                                   const std::vector<member_contact>& members) {
  for (const auto& member : members) {
    const auto link = links.find(member.address);
    if (member.reachable == false && link != links.end() && link->second.code == errc::none)
      link->second = make_error(errc::unreachable,
                                member.address + " is connected, but doesn't respond.");
  }
}

} // namespace quorate::driver
