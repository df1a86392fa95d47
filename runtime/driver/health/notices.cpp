#include "runtime/driver/health/notices.hpp"

#include "quorate/internal/node_health.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

bool is_trouble(const notice& x) noexcept {
  return x.kind == notice_kind::halted || x.kind == notice_kind::other_cluster
         || x.kind == notice_kind::few_files || x.kind == notice_kind::state_diverged
         || x.kind == notice_kind::unsupported_peer
         || (x.kind == notice_kind::room && x.room != disk_room::enough);
}

std::string to_string(const notice& event) {
  const auto about = "quorate: node " + event.node;
  switch (event.kind) {
  case notice_kind::halted:
    return about + " has halted: " + to_string(event.why);
  case notice_kind::leader:
    return about + " follows "
           + (event.leader_name.empty() ? to_string(event.leader) : event.leader_name)
           + ", which is the leader.";
  case notice_kind::no_leader:
    return about + " has lost its leader.";
  case notice_kind::room:
    return about
           + (event.room == disk_room::enough ? " has enough free disk space again."
              : event.room == disk_room::low
                ? " is low on disk space: client writes are refused."
                : " is out of disk space: its log accepts no more entries.");
  case notice_kind::other_cluster:
    return about + " has contacted another cluster: " + event.why.message;
  case notice_kind::few_files:
    return about + " has a low limit of open files: " + event.why.message;
  case notice_kind::state_diverged:
    return about + " has detected diverged data: " + event.why.message;
  case notice_kind::unsupported_peer:
    return about + " has refused a peer: " + event.why.message;
  }
  return about + '.';
}

} // namespace quorate

namespace quorate::driver {

namespace {

std::string name_of(const driver& node, node_id id) {
  if (const auto* state = node.state_machine())
    if (const auto* row = state->nodes().find(id))
      return row->name;
  const auto& members = node.cluster_view().members;
  const auto found = std::find_if(members.begin(), members.end(),
                                  [id](const node_record& row) { return row.id == id; });
  return found != members.end() ? found->name : std::string{};
}

} // namespace

std::vector<notice> notices::take_changes(const driver& node) {
  std::vector<notice> out;
  const auto add = [&](notice_kind kind) -> notice& {
    out.emplace_back();
    out.back().kind = kind;
    return out.back();
  };
  if (std::exchange(last_halt_code_, node.halt_reason().code) != node.halt_reason().code
      && last_halt_code_ != errc::none)
    add(notice_kind::halted).why = node.halt_reason();
  if (std::exchange(free_space_, node.free_space()) != node.free_space())
    add(notice_kind::room).room = free_space_;
  if (const auto& met = node.duplicate_cluster_warning();
      std::exchange(last_duplicate_cluster_warning_, met.message) != met.message)
    add(notice_kind::other_cluster).why = met;
  if (auto divergence = node.divergence(); divergence.message != last_divergence_) {
    last_divergence_ = divergence.message;
    if (divergence.code != errc::none)
      add(notice_kind::state_diverged).why = std::move(divergence);
  }
  if (!node.is_active() || node.stopping())
    return out; // Losing the leader is expected when halting or stopping.
  const auto leader = node.leader();
  if (std::exchange(last_reported_leader_, leader) == leader)
    return out;
  auto& added = add(leader ? notice_kind::leader : notice_kind::no_leader);
  added.leader = leader;
  added.leader_name = name_of(node, leader);
  return out;
}

} // namespace quorate::driver
