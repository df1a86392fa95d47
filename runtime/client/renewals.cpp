#include "runtime/client/renewals.hpp"

#include "runtime/base/limits.hpp"

#include <algorithm>

namespace quorate::client_side {

namespace {

/// What is due within it is kept alive together.
constexpr std::uint64_t together_ms = 1'000;
/// After a request that failed at once.
constexpr std::uint64_t pause_ms = 200;

} // namespace

void renewals::schedule(lease_id id, lease& x, std::uint64_t due_ms) {
  due_.erase({x.due_ms, id});
  x.due_ms = std::min(due_ms, x.until_ms);
  due_.emplace(x.due_ms, id);
}

void renewals::renewed(lease_id id, std::uint64_t ttl_ms, std::uint64_t asked_ms) {
  auto& x = all_[id];
  x.until_ms = std::max(x.until_ms, asked_ms + ttl_ms);
  x.asked = false;
  schedule(id, x, asked_ms + ttl_ms / renewals_per_ttl);
}

void renewals::forget(lease_id id) {
  const auto found = all_.find(id);
  if (found == all_.end())
    return;
  due_.erase({found->second.due_ms, id});
  all_.erase(found);
}

std::vector<lease_id> renewals::take_lost(std::uint64_t now_ms) {
  std::vector<lease_id> out;
  for (auto next = due_.begin(); next != due_.end() && next->first <= now_ms; ++next)
    if (all_.at(next->second).until_ms <= now_ms)
      out.push_back(next->second);
  for (const auto id : out)
    forget(id);
  return out;
}

std::vector<lease_id> renewals::take_due(std::uint64_t now_ms) {
  std::vector<lease_id> out;
  if (due_.empty() || due_.begin()->first > now_ms)
    return out;
  for (auto next = due_.begin(); next != due_.end() && next->first <= now_ms + together_ms
                                 && out.size() < limits::leases_per_keep_alive_max;
       ++next)
    if (!all_.at(next->second).asked)
      out.push_back(next->second);
  for (const auto id : out) {
    auto& renewal = all_.at(id);
    renewal.asked = true;
    schedule(id, renewal, renewal.until_ms);
  }
  return out;
}

void renewals::unanswered(const std::vector<lease_id>& which, std::uint64_t now_ms) {
  for (const auto id : which)
    if (const auto found = all_.find(id); found != all_.end()) {
      found->second.asked = false;
      schedule(id, found->second, now_ms + pause_ms);
    }
}

std::optional<std::uint64_t> renewals::next_due_ms() const {
  return due_.empty() ? std::nullopt : std::optional{due_.begin()->first};
}

} // namespace quorate::client_side
