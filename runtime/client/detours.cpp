#include "runtime/client/detours.hpp"

#include "runtime/base/backoff.hpp"

#include <algorithm>

namespace quorate::client_side {

void detours::answered(const std::string& address) {
  if (reached_ != address)
    reached_ = address;
  if (!failed_.empty())
    failed_.erase(address);
}

void detours::failed(const std::string& address, std::uint64_t now_ms) {
  lost(address);
  if (failed_.size() >= failed_max && failed_.count(address) == 0)
    failed_.erase(failed_.begin());
  failed_.try_emplace(address, failure{now_ms + pause_ms_min, pause_ms_min});
}

void detours::lost(const std::string& address) {
  if (reached_ == address)
    reached_.clear();
}

const std::string& detours::by_whom(const std::string& to) const {
  static const std::string nobody;
  return !failed_.empty() && has_another_way(to) && failed_.count(to) != 0 ? reached_ : nobody;
}

bool detours::may_be_back(const std::string& to, std::uint64_t now_ms) {
  if (by_whom(to).empty())
    return true;
  const auto found = failed_.find(to);
  if (now_ms < found->second.again_ms)
    return false;
  failed_.erase(found);
  return true;
}

bool detours::take_trial(const std::string& to, std::uint64_t now_ms) {
  const auto found = failed_.find(to);
  if (found == failed_.end() || now_ms < found->second.again_ms)
    return false;
  auto& x = found->second;
  x.pause_ms = base::backoff{0, pause_ms_max}.next(x.pause_ms);
  x.again_ms = now_ms + x.pause_ms;
  return true;
}

} // namespace quorate::client_side
