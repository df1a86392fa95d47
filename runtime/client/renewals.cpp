#include "runtime/client/renewals.hpp"

#include "runtime/base/limits.hpp"

#include <algorithm>

namespace quorate::client_side {

namespace {

/// Leases due within this window are renewed in one request.
constexpr std::uint64_t batch_window_ms = 1'000;
/// The delay before a failed keep-alive is retried.
constexpr std::uint64_t renewal_retry_ms = 200;

} // namespace

void renewals::schedule(lease_id id, lease& x, std::uint64_t due_ms) {
  due_.erase({x.due_ms, id});
  x.due_ms = std::min(due_ms, x.expires_ms);
  due_.emplace(x.due_ms, id);
}

void renewals::renewed(lease_id id, std::uint64_t ttl_ms, std::uint64_t sent_ms) {
  auto& x = leases_[id];
  x.expires_ms = std::max(x.expires_ms, sent_ms + ttl_ms);
  x.is_renewing = false;
  schedule(id, x, sent_ms + ttl_ms / renewals_per_ttl);
}

void renewals::remove(lease_id id) {
  const auto found = leases_.find(id);
  if (found == leases_.end())
    return;
  due_.erase({found->second.due_ms, id});
  leases_.erase(found);
}

std::vector<lease_id> renewals::take_expired(std::uint64_t now_ms) {
  std::vector<lease_id> out;
  for (auto next = due_.begin(); next != due_.end() && next->first <= now_ms; ++next)
    if (leases_.at(next->second).expires_ms <= now_ms)
      out.push_back(next->second);
  for (const auto id : out)
    remove(id);
  return out;
}

std::vector<lease_id> renewals::take_due(std::uint64_t now_ms) {
  std::vector<lease_id> out;
  if (due_.empty() || due_.begin()->first > now_ms)
    return out;
  for (auto next = due_.begin(); next != due_.end() && next->first <= now_ms + batch_window_ms
                                 && out.size() < limits::leases_per_keep_alive_max;
       ++next)
    if (!leases_.at(next->second).is_renewing)
      out.push_back(next->second);
  for (const auto id : out) {
    auto& renewal = leases_.at(id);
    renewal.is_renewing = true;
    schedule(id, renewal, renewal.expires_ms);
  }
  return out;
}

void renewals::renewal_failed(const std::vector<lease_id>& ids, std::uint64_t now_ms) {
  for (const auto id : ids)
    if (const auto found = leases_.find(id); found != leases_.end()) {
      found->second.is_renewing = false;
      schedule(id, found->second, now_ms + renewal_retry_ms);
    }
}

std::optional<std::uint64_t> renewals::next_due_ms() const {
  return due_.empty() ? std::nullopt : std::optional{due_.begin()->first};
}

} // namespace quorate::client_side
