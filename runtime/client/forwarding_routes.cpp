#include "runtime/client/forwarding_routes.hpp"

#include "runtime/base/backoff.hpp"

#include <algorithm>

namespace quorate::client_side {

void forwarding_routes::on_direct_reply(const std::string& address) {
  if (forwarder_ != address)
    forwarder_ = address;
  if (!unreachable_nodes_.empty())
    unreachable_nodes_.erase(address);
}

void forwarding_routes::on_connect_failed(const std::string& address, std::uint64_t now_ms) {
  drop_forwarder(address);
  if (unreachable_nodes_.size() >= unreachable_nodes_max && unreachable_nodes_.count(address) == 0)
    unreachable_nodes_.erase(unreachable_nodes_.begin());
  unreachable_nodes_.try_emplace(address,
                                 reconnect_backoff{now_ms + backoff_ms_min, backoff_ms_min});
}

void forwarding_routes::drop_forwarder(const std::string& address) {
  if (forwarder_ == address)
    forwarder_.clear();
}

const std::string& forwarding_routes::forwarder_for(const std::string& to) const {
  static const std::string nobody;
  return !unreachable_nodes_.empty() && can_forward_to(to) && unreachable_nodes_.count(to) != 0
           ? forwarder_
           : nobody;
}

bool forwarding_routes::should_try_directly(const std::string& to, std::uint64_t now_ms) {
  if (forwarder_for(to).empty())
    return true;
  const auto found = unreachable_nodes_.find(to);
  if (now_ms < found->second.retry_at_ms)
    return false;
  unreachable_nodes_.erase(found);
  return true;
}

bool forwarding_routes::start_probe_if_due(const std::string& to, std::uint64_t now_ms) {
  const auto found = unreachable_nodes_.find(to);
  if (found == unreachable_nodes_.end() || now_ms < found->second.retry_at_ms)
    return false;
  auto& x = found->second;
  x.backoff_ms = base::backoff{0, backoff_ms_max}.next_delay_ms(x.backoff_ms);
  x.retry_at_ms = now_ms + x.backoff_ms;
  return true;
}

} // namespace quorate::client_side
