#include "runtime/kv/archive/chunk_search.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::kv {

void chunk_search::fetch(const history_position& position) {
  if (requested_positions_.insert(position).second)
    queued_positions_.push_back(position);
}

void chunk_search::on(chunk_read_result from_disk) {
  const auto& name = from_disk.chunk;
  disk_reads_in_flight_.erase(name.to);
  auto read = chunk::parse(from_disk.content);
  if (!read || read->descriptor().cluster != cluster_ || !(read->descriptor().from == name.from)
      || !(read->descriptor().to == name.to))
    return local_archive_.drop_chunk(name);
  const auto answered = [&](const peer_request& each) {
    if (name.contains(each.position))
      results_.outgoing_messages.push_back(
        {each.requester, chunk_reply{each.position, from_disk.content}});
    return name.contains(each.position);
  };
  peer_requests_.erase(std::remove_if(peer_requests_.begin(), peer_requests_.end(), answered),
                       peer_requests_.end());
  complete_searches(std::move(read).value());
}

void chunk_search::on(node_id from, const chunk_request& message, std::uint64_t now_ms) {
  if (peer_requests_.size() < peer_requests_max)
    peer_requests_.push_back({from, message.from, now_ms + timeout_ms_});
}

void chunk_search::on(node_id from, chunk_reply message) {
  const auto it = searches_.find(message.from);
  if (it == searches_.end())
    return;
  auto read = chunk::parse(std::move(message.content));
  if (read && read->descriptor().cluster == cluster_ && read->descriptor().contains(message.from)) {
    preferred_peer_ = from;
    complete_searches(std::move(read).value());
  } else if (it->second.awaited_peer == from) {
    it->second.deadline_ms = 0;
  }
}

void chunk_search::complete_searches(chunk found) {
  const auto& name = found.descriptor();
  requested_positions_.erase(requested_positions_.lower_bound(name.from),
                             requested_positions_.lower_bound(name.to));
  searches_.erase(searches_.lower_bound(name.from), searches_.lower_bound(name.to));
  results_.found_chunks.push_back(std::make_shared<const chunk>(std::move(found)));
}

/// Returns true if the local archive has or will have the event. Starts the disk read if possible.
bool chunk_search::try_local_archive(const history_position& position) {
  const auto* name = local_archive_.find_chunk(position);
  if (name != nullptr && disk_reads_in_flight_.size() < concurrent_searches_max
      && disk_reads_in_flight_.insert(name->to).second)
    local_archive_.request_chunk_read(*name);
  return name != nullptr || local_archive_.will_archive(position);
}

/// Requests the chunk from a peer not yet tried. Returns false if all peers have been tried.
bool chunk_search::try_next_peer(const history_position& position, search_state& state,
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
  results_.outgoing_messages.push_back({next, chunk_request{position}});
  return true;
}

void chunk_search::advance_searches(const std::vector<node_id>& peers, std::uint64_t now_ms) {
  const auto is_over = [&](const peer_request& pending) {
    if (now_ms >= pending.deadline_ms)
      return true;
    if (try_local_archive(pending.position))
      return false;
    results_.outgoing_messages.push_back({pending.requester, chunk_reply{pending.position, {}}});
    return true;
  };
  peer_requests_.erase(std::remove_if(peer_requests_.begin(), peer_requests_.end(), is_over),
                       peer_requests_.end());
  for (; !queued_positions_.empty() && searches_.size() < concurrent_searches_max;
       queued_positions_.pop_front())
    if (requested_positions_.count(queued_positions_.front()) != 0)
      searches_.try_emplace(queued_positions_.front());
  for (auto next = searches_.begin(); next != searches_.end();) {
    auto& [position, state] = *next;
    if (now_ms < state.deadline_ms || try_local_archive(position)
        || try_next_peer(position, state, peers, now_ms)) {
      ++next;
      continue;
    }
    results_.missing_positions.push_back(position);
    requested_positions_.erase(position);
    next = searches_.erase(next);
  }
}

chunk_search::results chunk_search::take_results() {
  return std::exchange(results_, {});
}

} // namespace quorate::kv
