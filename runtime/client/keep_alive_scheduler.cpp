#include "runtime/client/keep_alive_scheduler.hpp"

#include "runtime/base/limits.hpp"

#include <algorithm>

namespace quorate::client_side {

namespace {

/// Leases due within this window are renewed in one request.
constexpr std::uint64_t renewal_batch_window_ms = 1'000;
/// The delay before a failed keep-alive is retried.
constexpr std::uint64_t renewal_retry_ms = 200;

} // namespace

void keep_alive_scheduler::set_timer(lease_id id, lease& x, std::uint64_t due_ms) {
  timers_.erase({x.due_ms, id});
  x.due_ms = std::min(due_ms, x.expires_ms);
  timers_.emplace(x.due_ms, id);
}

void keep_alive_scheduler::on_renewed(lease_id id, std::uint64_t ttl_ms, std::uint64_t sent_ms) {
  auto& x = leases_[id];
  x.expires_ms = std::max(x.expires_ms, sent_ms + ttl_ms);
  x.is_renewing = false;
  set_timer(id, x, sent_ms + ttl_ms / renewals_per_ttl);
}

void keep_alive_scheduler::remove(lease_id id) {
  const auto found = leases_.find(id);
  if (found == leases_.end())
    return;
  timers_.erase({found->second.due_ms, id});
  leases_.erase(found);
}

std::vector<lease_id> keep_alive_scheduler::take_expired_leases(std::uint64_t now_ms) {
  std::vector<lease_id> out;
  for (auto next = timers_.begin(); next != timers_.end() && next->first <= now_ms; ++next)
    if (leases_.at(next->second).expires_ms <= now_ms)
      out.push_back(next->second);
  for (const auto id : out)
    remove(id);
  return out;
}

std::vector<lease_id> keep_alive_scheduler::take_leases_to_renew(std::uint64_t now_ms) {
  std::vector<lease_id> out;
  if (timers_.empty() || timers_.begin()->first > now_ms)
    return out;
  for (auto next = timers_.begin();
       next != timers_.end() && next->first <= now_ms + renewal_batch_window_ms
       && out.size() < limits::leases_per_keep_alive_max;
       ++next)
    if (!leases_.at(next->second).is_renewing)
      out.push_back(next->second);
  for (const auto id : out) {
    auto& renewal = leases_.at(id);
    renewal.is_renewing = true;
    set_timer(id, renewal, renewal.expires_ms);
  }
  return out;
}

void keep_alive_scheduler::on_renewal_failed(const std::vector<lease_id>& ids,
                                             std::uint64_t now_ms) {
  for (const auto id : ids)
    if (const auto found = leases_.find(id); found != leases_.end()) {
      found->second.is_renewing = false;
      set_timer(id, found->second, now_ms + renewal_retry_ms);
    }
}

std::optional<std::uint64_t> keep_alive_scheduler::next_due_ms() const {
  return timers_.empty() ? std::nullopt : std::optional{timers_.begin()->first};
}

} // namespace quorate::client_side
