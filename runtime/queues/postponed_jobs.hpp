// Counts the jobs that workers keep postponing, for the health check. A new leader starts the times
// again.
//
// Thread safety: not thread-safe. Complexity: O(log jobs) per change.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace quorate::queues {

class postponed_jobs {
public:
  /// `is_postponed`: the job's last attempt was postponed, without a delay of the worker's choice.
  void update(const std::string& name, bool is_postponed, std::uint64_t now_ms) {
    if (is_postponed) {
      if (const auto [added, is_new] = since_s_.try_emplace(name, now_ms / 1'000); is_new)
        ++counts_by_second_[added->second];
    } else if (const auto removed = since_s_.extract(name);
               removed && --counts_by_second_.at(removed.mapped()) == 0) {
      counts_by_second_.erase(removed.mapped());
    }
  }

  /// Returns the number of jobs that have been postponed for over a minute.
  std::uint64_t count_overdue(std::uint64_t now_ms) const {
    constexpr std::uint64_t patience_s = 60;
    std::uint64_t out = 0;
    for (const auto& [second, count] : counts_by_second_)
      out += second + patience_s < now_ms / 1'000 ? count : 0;
    return out;
  }

private:
  std::map<std::string, std::uint64_t> since_s_; ///< By job.
  std::map<std::uint64_t, std::uint64_t> counts_by_second_;
};

} // namespace quorate::queues
