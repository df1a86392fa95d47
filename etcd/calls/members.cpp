#include "etcd/calls/members.hpp"

#include "etcd/calls/headers.hpp"

namespace quorate::etcd {

std::vector<pb::Member> members_of(const roster& all, const known_urls& urls) {
  std::vector<pb::Member> out;
  for (const auto& row : all.nodes().rows) {
    const auto id = row.record.id;
    const auto other = urls.others.find(id);
    const bool serves = id == urls.own || other != urls.others.end();
    const auto* announced = all.announcement_of(member_number(id));
    if (row.role == node_role::outsider && !serves && announced == nullptr)
      continue;
    auto& next = out.emplace_back();
    next.set_id(member_number(id));
    next.set_name(row.record.name);
    if (announced != nullptr && !announced->urls.empty())
      next.mutable_peerurls()->Add(announced->urls.begin(), announced->urls.end());
    else
      next.add_peerurls(urls.peer_scheme + row.record.address);
    next.add_clienturls(other != urls.others.end() ? other->second : urls.own_url);
    next.set_islearner(row.role == node_role::outsider || row.role == node_role::learner);
  }
  for (const auto& each : all.announced()) {
    if (each.node)
      continue;
    auto& next = out.emplace_back();
    next.set_id(each.number);
    next.mutable_peerurls()->Add(each.urls.begin(), each.urls.end());
    next.set_islearner(each.kind == added_as::learner);
  }
  return out;
}

} // namespace quorate::etcd
