#include "runtime/membership/answers/transition_order.hpp"

#include <algorithm>
#include <utility>

namespace quorate::membership {

void transition_order::add(transition x, std::uint64_t now_ms, std::vector<transition>& out) {
  if (x.version < next_version_)
    return;
  buffered_by_version_.emplace(x.version, std::move(x));
  deliver_consecutive(now_ms, out);
  if (buffered_by_version_.size() > buffered_transitions_max)
    skip_gap(now_ms, out);
}

void transition_order::add_applied_version(config_version version, std::uint64_t now_ms) {
  applied_version_ = std::max(applied_version_, version);
  if (applied_version_ >= next_version_ && !gap_deadline_ms_)
    gap_deadline_ms_ = now_ms + gap_timeout_ms;
}

void transition_order::tick(std::uint64_t now_ms, std::vector<transition>& out) {
  if (gap_deadline_ms_ && now_ms >= *gap_deadline_ms_)
    skip_gap(now_ms, out);
}

void transition_order::deliver_consecutive(std::uint64_t now_ms, std::vector<transition>& out) {
  const auto before = next_version_;
  while (!buffered_by_version_.empty() && buffered_by_version_.begin()->first == next_version_) {
    out.push_back(std::move(buffered_by_version_.begin()->second));
    buffered_by_version_.erase(buffered_by_version_.begin());
    next_version_ = config_version{next_version_.value + 1};
  }
  if (buffered_by_version_.empty() && applied_version_ < next_version_)
    gap_deadline_ms_.reset();
  else if (!gap_deadline_ms_ || next_version_ != before)
    gap_deadline_ms_ = now_ms + gap_timeout_ms;
}

void transition_order::skip_gap(std::uint64_t now_ms, std::vector<transition>& out) {
  next_version_ = buffered_by_version_.empty() ? config_version{applied_version_.value + 1}
                                               : buffered_by_version_.begin()->first;
  deliver_consecutive(now_ms, out);
}

} // namespace quorate::membership
