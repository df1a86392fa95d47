#include "runtime/kv/archive/chunk_search.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::kv {

void chunk_search::fetch(const history_position& position) {
  if (requested_.insert(position).second)
    queue_.push_back(position);
}

void chunk_search::on(chunk_read from_disk) {
  const auto& name = from_disk.name;
  reading_.erase(name.to);
  auto read = chunk::read(from_disk.content);
  if (!read || read->name().cluster != cluster_ || !(read->name().from == name.from)
      || !(read->name().to == name.to))
    return local_archive_.drop(name);
  const auto answered = [&](const request& each) {
    if (name.contains(each.from))
      results_.to_members.push_back({each.requester, chunk_reply{each.from, from_disk.content}});
    return name.contains(each.from);
  };
  requests_.erase(std::remove_if(requests_.begin(), requests_.end(), answered), requests_.end());
  complete_searches(std::move(read).value());
}

void chunk_search::on(node_id from, const chunk_request& message, std::uint64_t now_ms) {
  if (requests_.size() < requests_max)
    requests_.push_back({from, message.from, now_ms + timeout_ms_});
}

void chunk_search::on(node_id from, chunk_reply message) {
  const auto it = searches_.find(message.from);
  if (it == searches_.end())
    return;
  auto read = chunk::read(std::move(message.content));
  if (read && read->name().cluster == cluster_ && read->name().contains(message.from)) {
    preferred_peer_ = from;
    complete_searches(std::move(read).value());
  } else if (it->second.awaited_peer == from) {
    it->second.deadline_ms = 0;
  }
}

void chunk_search::complete_searches(chunk found) {
  const auto& name = found.name();
  requested_.erase(requested_.lower_bound(name.from), requested_.lower_bound(name.to));
  searches_.erase(searches_.lower_bound(name.from), searches_.lower_bound(name.to));
  results_.found.push_back(std::make_shared<const chunk>(std::move(found)));
}

/// Returns true if the local archive has or will have the event. Starts the disk read if possible.
bool chunk_search::try_local_archive(const history_position& position) {
  const auto* name = local_archive_.find(position);
  if (name != nullptr && reading_.size() < searches_max && reading_.insert(name->to).second)
    local_archive_.read(*name);
  return name != nullptr || local_archive_.will_archive(position);
}

/// Returns false if all peers have been tried.
bool chunk_search::try_next_peer(const history_position& position, search& state,
                                 const std::vector<node_id>& peers, std::uint64_t now_ms) {
  node_id next{};
  for (const auto each : peers)
    if (state.tried_peers.count(each) == 0 && (!next || each == preferred_peer_))
      next = each;
  if (!next)
    return false;
  state.tried_peers.insert(next);
  state.awaited_peer = next;
  state.deadline_ms = now_ms + timeout_ms_;
  results_.to_members.push_back({next, chunk_request{position}});
  return true;
}

void chunk_search::advance(const std::vector<node_id>& peers, std::uint64_t now_ms) {
  const auto is_over = [&](const request& pending) {
    if (now_ms >= pending.deadline_ms)
      return true;
    if (try_local_archive(pending.from))
      return false;
    results_.to_members.push_back({pending.requester, chunk_reply{pending.from, {}}});
    return true;
  };
  requests_.erase(std::remove_if(requests_.begin(), requests_.end(), is_over), requests_.end());
  for (; !queue_.empty() && searches_.size() < searches_max; queue_.pop_front())
    if (requested_.count(queue_.front()) != 0)
      searches_.try_emplace(queue_.front());
  for (auto next = searches_.begin(); next != searches_.end();) {
    auto& [position, state] = *next;
    if (now_ms < state.deadline_ms || try_local_archive(position)
        || try_next_peer(position, state, peers, now_ms)) {
      ++next;
      continue;
    }
    results_.missing.push_back(position);
    requested_.erase(position);
    next = searches_.erase(next);
  }
}

chunk_search::results chunk_search::take_results() {
  return std::exchange(results_, {});
}

} // namespace quorate::kv
