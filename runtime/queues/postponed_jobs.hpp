// Counts the jobs that keep failing, or that workers keep postponing, for the health check. A new
// leader starts the times again.
//
// Thread safety: not thread-safe. Complexity: O(log jobs) per change.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace quorate::queues {

class postponed_jobs {
public:
  enum class cause : std::uint8_t {
    worker = 1, ///< The last attempt was postponed, without a delay of the worker's choice.
    failure = 2,
  };

  void update(const std::string& name, cause changed, bool applies, std::uint64_t now_ms) {
    if (applies) {
      const auto [job, is_new] = jobs_.try_emplace(name, postponed_job{now_ms / 1'000});
      job->second.causes |= std::to_underlying(changed);
      if (is_new)
        ++counts_by_second_[job->second.since_s];
      return;
    }
    const auto job = jobs_.find(name);
    if (job == jobs_.end())
      return;
    job->second.causes &= ~unsigned{std::to_underlying(changed)};
    if (job->second.causes != 0)
      return;
    if (--counts_by_second_.at(job->second.since_s) == 0)
      counts_by_second_.erase(job->second.since_s);
    jobs_.erase(job);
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
  struct postponed_job {
    std::uint64_t since_s = 0;
    unsigned causes = 0;
  };

  std::map<std::string, postponed_job> jobs_;
  std::map<std::uint64_t, std::uint64_t> counts_by_second_;
};

} // namespace quorate::queues
