#include "etcd/calls/member_list.hpp"

#include <cstddef>
#include <future>
#include <utility>

namespace quorate::etcd {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds valid_for{1'000};
/// Nodes hardly ever change their URLs.
constexpr milliseconds url_valid_for{30'000};
/// Up to so many spares are asked for their URLs, too.
constexpr std::size_t spares_max = 16;

/// What a node knows of itself, as a row of the table of nodes.
node_row row_of(const node_status& status) {
  node_row out;
  out.record.id = status.id;
  out.record.name = status.name;
  out.record.address = status.address;
  out.role = status.has_log ? node_role::voter : node_role::outsider;
  return out;
}

} // namespace

std::optional<std::vector<pb::Member>> member_list::cached() const {
  const std::lock_guard guard{mutex_};
  return clock::now() < valid_until_ ? std::optional{members_} : std::nullopt;
}

void member_list::invalidate() {
  const std::lock_guard guard{mutex_};
  valid_until_ = {};
}

std::vector<pb::Member> member_list::fetch() {
  const std::lock_guard fetches{fetching_};
  if (auto newest = cached()) // Another thread has fetched them meanwhile.
    return *std::move(newest);
  const auto self = cluster_.status();
  if (self)
    fetch_nodes(*self);
  const auto own = self ? self->id : node_id{};
  fetch_urls(own);
  known_urls urls{own, cluster_.url, {}, cluster_.may_have_rights ? "https://" : "http://"};
  for (const auto& [id, known] : urls_)
    if (!known.url.empty())
      urls.others.emplace(id, known.url);
  const std::lock_guard guard{mutex_};
  members_ = members_of(nodes_, urls);
  valid_until_ = clock::now() + valid_for;
  return members_;
}

void member_list::fetch_nodes(const node_status& self) {
  if (cluster_.membership && self.leader) { // Without a leader, no node would answer.
    auto membership = *cluster_.membership;
    nodes_filter wanted;
    wanted.ids = {self.id};
    auto found = membership.find_nodes(wanted);
    if (found && found->parked + found->waiting <= spares_max) {
      wanted.parked = wanted.waiting = true;
      if (auto all = membership.find_nodes(wanted))
        found = std::move(all);
    }
    if (found)
      nodes_ = std::move(found->nodes);
  }
  if (nodes_.rows.empty() && self.id)
    nodes_.rows.push_back(row_of(self));
}

/// Asks all nodes at once, because those that are down take long to time out.
void member_list::fetch_urls(node_id self) {
  const auto now = clock::now();
  std::map<node_id, client_url> remaining;
  for (const auto& row : nodes_.rows)
    if (const auto cached = urls_.find(row.record.id); cached != urls_.end())
      remaining.insert(*cached);
  urls_ = std::move(remaining);
  std::vector<std::pair<node_id, std::future<result<std::string>>>> asked;
  for (const auto& row : nodes_.rows) {
    const auto id = row.record.id;
    const auto cached = urls_.find(id);
    if (id == self || (cached != urls_.end() && now - cached->second.asked_at < url_valid_for))
      continue;
    urls_[id].asked_at = now; // Also if it doesn't answer: its last URL still counts then.
    asked.emplace_back(id, std::async(std::launch::async, cluster_.url_of, row.record));
  }
  for (auto& [id, answer] : asked)
    if (auto url = answer.get())
      urls_[id].url = std::move(*url);
}

} // namespace quorate::etcd
