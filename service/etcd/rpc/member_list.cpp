#include "service/etcd/rpc/member_list.hpp"

#include "platform/threads.hpp"
#include "service/etcd/rpc/headers.hpp"
#include "service/etcd/rpc/member_status.hpp"
#include "service/etcd/rpc/replace_value.hpp"

#include <algorithm>
#include <cstddef>
#include <future>
#include <string_view>
#include <utility>

namespace quorate::etcd {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds member_cache_ttl{1'000};
/// How long a queried client URL is cached. The time is long because nodes rarely change their
/// URLs.
constexpr milliseconds url_cache_ttl{30'000};
/// Spare nodes are listed and queried for their URLs only if there are at most this many spares.
constexpr std::size_t listed_spares_max = 16;

/// Builds a node table row from a node's local status.
node_row node_row_from_status(const node_status& status) {
  node_row out;
  out.record.id = status.id;
  out.record.name = status.name;
  out.record.address = status.address;
  out.role = status.has_log ? node_role::voter : node_role::outsider;
  return out;
}

result<nodes_view> fetch_listed_nodes(membership_client membership, node_id self) {
  nodes_filter wanted;
  if (self)
    wanted.ids = {self};
  auto found = membership.find_nodes(wanted);
  if (found && found->parked + found->waiting <= listed_spares_max) {
    wanted.parked = wanted.waiting = true;
    found = membership.find_nodes(wanted);
  }
  if (!found)
    return found.error();
  auto& rows = found->nodes.rows;
  rows.erase(std::remove_if(rows.begin(), rows.end(),
                            [self](const node_row& row) {
                              return row.record.versions.kind == node_kind::worker
                                     && row.record.id != self;
                            }),
             rows.end());
  return std::move(found->nodes);
}

std::string_view value_or_empty(const std::optional<versioned_value>& x) {
  return x ? std::string_view{x->value} : std::string_view{};
}

} // namespace

std::optional<std::vector<pb::Member>> member_list::cached_members() const {
  const std::lock_guard guard{mutex_};
  return clock::now() < cache_valid_until_ ? std::optional{members_} : std::nullopt;
}

std::vector<pb::Member> member_list::fetch() {
  const std::lock_guard fetches{fetch_mutex_};
  if (auto newest = cached_members()) // Another thread may have refreshed the cache.
    return *std::move(newest);
  return refresh(read_level::local);
}

std::vector<pb::Member> member_list::fetch_uncached() {
  const std::lock_guard fetches{fetch_mutex_};
  return refresh(read_level::linearizable);
}

result<std::vector<pb::Member>> member_list::fetch_linearizable() {
  const std::lock_guard fetches{fetch_mutex_};
  const auto self = cluster_.status();
  auto found = self ? read_roster(self->id, read_level::linearizable) : self.error();
  if (!found)
    return found.error();
  if (found->members.nodes().version < std::max(self->version, roster_.nodes().version))
    return make_error(errc::no_leader); // The list is outdated, so it came from a deposed leader.
  save_and_cache_roster(*std::move(found));
  return update_cache(self->id);
}

std::vector<pb::Member> member_list::refresh(read_level level) {
  const auto self = cluster_.status();
  if (self)
    fetch_roster(*self, level);
  return update_cache(self ? self->id : node_id{});
}

void member_list::save_and_cache_roster(stored_roster found) {
  // Persist which announced members have started, or a removed member would reappear as unstarted.
  // On failure, the next fetch retries.
  static_cast<void>(write_roster(found, found.members));
  roster_ = std::move(found.members);
}

std::vector<pb::Member> member_list::update_cache(node_id self) {
  fetch_client_urls(self);
  known_client_urls urls{self, cluster_.url, {}, cluster_.peers_use_tls ? "https://" : "http://"};
  for (const auto& [id, known] : client_urls_)
    if (!known.url.empty())
      urls.queried_urls.emplace(id, known.url);
  const std::lock_guard guard{mutex_};
  members_ = to_etcd_members(roster_, urls);
  cache_valid_until_ = clock::now() + member_cache_ttl;
  return members_;
}

void member_list::fetch_roster(const node_status& self, read_level level) {
  if (knows_of_leader(self)) // Without a leader, no node would answer.
    if (auto found = read_roster(self.id, level))
      save_and_cache_roster(*std::move(found));
  if (roster_.nodes().rows.empty() && self.id) {
    nodes_view alone;
    alone.rows.push_back(node_row_from_status(self));
    roster_ = roster{std::move(alone), {}};
  }
}

result<stored_roster> member_list::read_roster() const {
  const auto self = cluster_.status();
  return read_roster(self ? self->id : node_id{}, read_level::linearizable);
}

result<stored_roster> member_list::read_roster(node_id self, read_level level) const {
  if (!cluster_.membership)
    return make_error(errc::invalid_argument,
                      "This endpoint has no information about other nodes.");
  auto store = cluster_.clients.front();
  auto stored = store.get(member_announcements_key, level);
  if (!stored)
    return stored.error();
  auto nodes = fetch_listed_nodes(*cluster_.membership, self);
  if (!nodes)
    return nodes.error();
  auto announced = parse_announcements(value_or_empty(*stored), etcd_cluster_id(nodes->cluster));
  return stored_roster{roster{std::move(*nodes), std::move(announced)}, std::move(*stored)};
}

result<void> member_list::write_roster(const stored_roster& before, const roster& after) const {
  if (after.target_size() != before.members.target_size()) {
    auto membership = *cluster_.membership;
    const bool allows_even = after.target_size() % 2 == 0;
    if (const auto set = membership.set_target(after.target_size(), allows_even); !set)
      return set.error();
  }
  auto text = format_announcements(after.announcements(), etcd_cluster_id(after.nodes().cluster));
  if (text == value_or_empty(before.stored_announcements))
    return {};
  return replace_value_if_unchanged(cluster_.clients.front(), member_announcements_key,
                                    before.stored_announcements, std::move(text));
}

/// Queries the nodes for their client URLs. The queries run concurrently, because unreachable nodes
/// take long to time out.
void member_list::fetch_client_urls(node_id self) {
  const auto now = clock::now();
  std::map<node_id, cached_client_url> remaining;
  for (const auto& row : roster_.nodes().rows)
    if (const auto cached = client_urls_.find(row.record.id); cached != client_urls_.end())
      remaining.insert(*cached);
  client_urls_ = std::move(remaining);
  std::vector<std::pair<node_id, std::future<result<std::string>>>> queries;
  for (const auto& row : roster_.nodes().rows) {
    const auto id = row.record.id;
    if (!labels_of(roster_.nodes(), id).client_url.empty()) {
      client_urls_.erase(id);
      continue;
    }
    const auto cached = client_urls_.find(id);
    if (id == self
        || (cached != client_urls_.end() && now - cached->second.queried_at < url_cache_ttl))
      continue;
    // Set even if the query fails, in which case the previous URL stays in use.
    client_urls_[id].queried_at = now;
    queries.emplace_back(id, platform::call_on_new_thread("q.status", [this, node = row.record] {
                           return cluster_.query_client_url(node);
                         }));
  }
  for (auto& [id, answer] : queries)
    if (auto url = answer.get())
      client_urls_[id].url = std::move(*url);
}

} // namespace quorate::etcd
