#include "runtime/client/forwarding_routes.hpp"

#include "runtime/base/backoff.hpp"

#include <algorithm>

namespace quorate::client_side {

void forwarding_routes::on_direct_reply(const std::string& address) {
  if (forwarder_ != address)
    forwarder_ = address;
  if (!unreachable_.empty())
    unreachable_.erase(address);
}

void forwarding_routes::on_connect_failed(const std::string& address, std::uint64_t now_ms) {
  drop_forwarder(address);
  if (unreachable_.size() >= unreachable_max && unreachable_.count(address) == 0)
    unreachable_.erase(unreachable_.begin());
  unreachable_.try_emplace(address, failure{now_ms + backoff_ms_min, backoff_ms_min});
}

void forwarding_routes::drop_forwarder(const std::string& address) {
  if (forwarder_ == address)
    forwarder_.clear();
}

const std::string& forwarding_routes::forwarder_for(const std::string& to) const {
  static const std::string nobody;
  return !unreachable_.empty() && can_forward_to(to) && unreachable_.count(to) != 0 ? forwarder_
                                                                                    : nobody;
}

bool forwarding_routes::should_try_directly(const std::string& to, std::uint64_t now_ms) {
  if (forwarder_for(to).empty())
    return true;
  const auto found = unreachable_.find(to);
  if (now_ms < found->second.retry_at_ms)
    return false;
  unreachable_.erase(found);
  return true;
}

bool forwarding_routes::take_due_probe(const std::string& to, std::uint64_t now_ms) {
  const auto found = unreachable_.find(to);
  if (found == unreachable_.end() || now_ms < found->second.retry_at_ms)
    return false;
  auto& x = found->second;
  x.backoff_ms = base::backoff{0, backoff_ms_max}.next_delay_ms(x.backoff_ms);
  x.retry_at_ms = now_ms + x.backoff_ms;
  return true;
}

} // namespace quorate::client_side
