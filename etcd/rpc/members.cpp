#include "etcd/rpc/members.hpp"

#include "etcd/rpc/headers.hpp"

namespace quorate::etcd {

std::vector<pb::Member> members_of(const roster& all, const known_urls& urls) {
  std::vector<pb::Member> out;
  for (const auto& row : all.nodes().rows) {
    const auto id = row.record.id;
    auto url = id == urls.own ? urls.own_url : labels_of(all.nodes(), id).client_url;
    if (const auto other = urls.others.find(id); url.empty() && other != urls.others.end())
      url = other->second;
    const auto* announced = all.announcement_of(member_number(id));
    if (row.role == node_role::outsider && url.empty() && announced == nullptr)
      continue;
    auto& next = out.emplace_back();
    next.set_id(member_number(id));
    next.set_name(row.record.name);
    if (announced != nullptr && !announced->urls.empty())
      next.mutable_peerurls()->Add(announced->urls.begin(), announced->urls.end());
    else
      next.add_peerurls(urls.peer_scheme + row.record.address);
    if (!url.empty())
      next.add_clienturls(url);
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
