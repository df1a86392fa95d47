#include "service/etcd/rpc/members.hpp"

#include "service/etcd/rpc/headers.hpp"

namespace quorate::etcd {

std::vector<pb::Member> to_etcd_members(const roster& members, const known_client_urls& urls) {
  std::vector<pb::Member> out;
  for (const auto& row : members.nodes().rows) {
    const auto id = row.record.id;
    auto url = id == urls.local_id ? urls.local_url : labels_of(members.nodes(), id).client_url;
    if (const auto other = urls.queried_urls.find(id);
        url.empty() && other != urls.queried_urls.end())
      url = other->second;
    const auto* announced = members.announcement_of(etcd_member_id(id));
    if (row.role == node_role::outsider && url.empty() && announced == nullptr)
      continue;
    auto& next = out.emplace_back();
    next.set_id(etcd_member_id(id));
    next.set_name(row.record.name);
    if (announced != nullptr && !announced->peer_urls.empty())
      next.mutable_peerurls()->Add(announced->peer_urls.begin(), announced->peer_urls.end());
    else
      next.add_peerurls(urls.peer_scheme + row.record.address);
    if (!url.empty())
      next.add_clienturls(url);
    next.set_islearner(row.role == node_role::outsider || row.role == node_role::learner);
  }
  for (const auto& added : members.announcements()) {
    if (added.node)
      continue;
    auto& next = out.emplace_back();
    next.set_id(added.member_id);
    next.mutable_peerurls()->Add(added.peer_urls.begin(), added.peer_urls.end());
    next.set_islearner(added.kind == member_addition_kind::learner);
  }
  return out;
}

} // namespace quorate::etcd
