#include "etcd/calls/members.hpp"

#include "etcd/calls/headers.hpp"

namespace quorate::etcd {

std::vector<pb::Member> members_of(const nodes_view& nodes, const known_urls& urls) {
  std::vector<pb::Member> out;
  for (const auto& row : nodes.rows) {
    const auto id = row.record.id;
    const auto other = urls.others.find(id);
    const bool serves = id == urls.own || other != urls.others.end();
    if (row.role == node_role::outsider && !serves)
      continue;
    pb::Member next;
    next.set_id(member_number(id));
    next.set_name(row.record.name);
    next.add_peerurls(urls.peer_scheme + row.record.address);
    next.add_clienturls(other != urls.others.end() ? other->second : urls.own_url);
    next.set_islearner(row.role == node_role::outsider || row.role == node_role::learner);
    out.push_back(std::move(next));
  }
  return out;
}

std::string address_of(const std::string& peer_url) {
  const auto scheme = peer_url.find("://");
  auto out = scheme == std::string::npos ? peer_url : peer_url.substr(scheme + 3);
  if (!out.empty() && out.back() == '/')
    out.pop_back();
  return out;
}

} // namespace quorate::etcd
