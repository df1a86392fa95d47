#include "runtime/wire/pending_handshakes.hpp"

#include <algorithm>
#include <utility>

namespace quorate::wire {

std::uint64_t pending_handshakes::next_accept_time_ms() const {
  if (handshakes_.size() < handshakes_max_ || handshakes_.empty())
    return 0;
  return std::min_element(
           handshakes_.begin(), handshakes_.end(),
           [](const auto& a, const auto& b) { return a.second.deadline_ms < b.second.deadline_ms; })
    ->second.deadline_ms;
}

connection_id pending_handshakes::add(connection_id id, const std::string& host,
                                      std::uint64_t now_ms) {
  const auto dropped = handshakes_.size() < handshakes_max_ ? connection_id{}
                                                            : pick_connection_to_evict(now_ms);
  remove(dropped);
  handshakes_.emplace(id, handshake{host, now_ms, now_ms + first_byte_timeout_ms});
  ++handshakes_per_host_[host];
  return dropped;
}

/// Picks the connection to evict. Falls back to the oldest connection if none has timed out, which
/// happens only if the caller ignores `next_accept_time_ms`.
connection_id pending_handshakes::pick_connection_to_evict(std::uint64_t now_ms) const {
  if (handshakes_.empty())
    return {};
  auto out = handshakes_.begin()->first;
  std::size_t most = 0;
  for (const auto& [id, each] : handshakes_)
    if (const auto of_host = handshakes_per_host_.at(each.host);
        each.deadline_ms <= now_ms && of_host > most) {
      out = id;
      most = of_host;
    }
  return out;
}

void pending_handshakes::mark_handshake_started(connection_id id) {
  if (const auto found = handshakes_.find(id); found != handshakes_.end())
    found->second.deadline_ms = found->second.accepted_at_ms + handshake_timeout_ms;
}

void pending_handshakes::mark_refused(connection_id id, std::uint64_t now_ms) {
  if (const auto found = handshakes_.find(id); found != handshakes_.end())
    found->second.deadline_ms = now_ms + linger_ms;
}

void pending_handshakes::remove(connection_id id) {
  const auto found = handshakes_.find(id);
  if (found == handshakes_.end())
    return;
  const auto count = handshakes_per_host_.find(found->second.host);
  if (--count->second == 0)
    handshakes_per_host_.erase(count);
  handshakes_.erase(found);
}

} // namespace quorate::wire
