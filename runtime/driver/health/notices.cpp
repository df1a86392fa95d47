#include "runtime/driver/health/notices.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

bool is_trouble(const notice& x) noexcept {
  return x.kind == notice_kind::halted || x.kind == notice_kind::other_cluster
         || x.kind == notice_kind::few_files
         || (x.kind == notice_kind::room && x.room != disk_room::enough);
}

std::string to_string(const notice& news) {
  const auto about = "quorate: node " + news.node;
  switch (news.kind) {
  case notice_kind::halted:
    return about + " has halted: " + to_string(news.why);
  case notice_kind::leader:
    return about + " follows "
           + (news.leader_name.empty() ? to_string(news.leader) : news.leader_name)
           + ", which is the leader.";
  case notice_kind::no_leader:
    return about + " has lost its leader.";
  case notice_kind::room:
    return about
           + (news.room == disk_room::enough ? " has enough free disk space again."
              : news.room == disk_room::low
                ? " is low on disk space: client writes are refused."
                : " is out of disk space: its log accepts no more entries.");
  case notice_kind::other_cluster:
    return about + " has contacted another cluster: " + news.why.message;
  case notice_kind::few_files:
    return about + " has a low limit of open files: " + news.why.message;
  }
  return about + '.';
}

} // namespace quorate

namespace quorate::driver {

namespace {

std::string name_of(const driver& at, node_id id) {
  if (const auto* state = at.state())
    if (const auto* row = state->nodes().find(id))
      return row->name;
  const auto& members = at.known().members;
  const auto found = std::find_if(members.begin(), members.end(),
                                  [id](const node_record& row) { return row.id == id; });
  return found != members.end() ? found->name : std::string{};
}

} // namespace

std::vector<notice> notices::take_changes(const driver& at) {
  std::vector<notice> out;
  const auto add = [&](notice_kind kind) -> notice& {
    out.emplace_back();
    out.back().kind = kind;
    return out.back();
  };
  if (std::exchange(halted_, at.halted().code) != at.halted().code && halted_ != errc::none)
    add(notice_kind::halted).why = at.halted();
  if (std::exchange(room_, at.room()) != at.room())
    add(notice_kind::room).room = room_;
  if (const auto& met = at.other_cluster();
      std::exchange(other_cluster_, met.message) != met.message)
    add(notice_kind::other_cluster).why = met;
  if (!at.takes_part() || at.stopping())
    return out; // It has no leader any more, and that isn't news.
  const auto leader = at.leader();
  if (std::exchange(leader_, leader) == leader)
    return out;
  auto& told = add(leader ? notice_kind::leader : notice_kind::no_leader);
  told.leader = leader;
  told.leader_name = name_of(at, leader);
  return out;
}

} // namespace quorate::driver
