#include "runtime/driver/outbox.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

void outbox::send(const std::string& address, node_message&& message) {
  if (address.empty())
    return;
  stats_.count_message_sent(message);
  pending_.messages.push_back(
    {settings_.address, address, std::move(message), nullptr, settings_.has_exposed_port});
}

void outbox::respond(request_token token, reply_body&& body, std::uint64_t not_after_ms) {
  // Grow in large steps, because replies come in bursts and are expensive to move.
  constexpr std::size_t initial_capacity = 64;
  auto& replies = pending_.replies;
  if (replies.size() == replies.capacity())
    replies.reserve(std::max(initial_capacity, 4 * replies.size()));
  replies.push_back({token, std::move(body), not_after_ms});
}

effects outbox::take() {
  effects out;
  std::swap(out, pending_);
  for (const auto& batch : out.writes)
    stats_.count_bytes_stored(batch);
  for (const auto& request : out.io_requests)
    stats_.count_bytes_stored(request);
  return out;
}

} // namespace quorate::driver
