#include "runtime/queues/watched_attempts.hpp"

#include "runtime/base/limits.hpp"

#include <algorithm>

namespace quorate::queues {

namespace {

/// A worker starts its clock when it receives the job. The leader waits this much longer, so that
/// the job gets its full time, and a healthy worker reports the timeout first.
constexpr std::uint64_t timeout_grace_ms = 1'000;

} // namespace

void watched_attempts::add(const std::string& name, lease_id worker, const job_details& details,
                           std::uint64_t now_ms) {
  if (details.timeout_ms != 0)
    deadlines_.set_due_time(name, now_ms + std::min(details.timeout_ms, limits::job_duration_ms_max)
                                    + timeout_grace_ms);
  const worker_and_crashes group{worker, details.crashes};
  if (details.crashes != 0 && crashed_jobs_.emplace(name, group).second)
    ++crashed_job_counts_[group];
}

void watched_attempts::remove(const std::string& name) {
  deadlines_.erase(name);
  if (const auto removed = crashed_jobs_.extract(name);
      removed && --crashed_job_counts_[removed.mapped()] == 0)
    crashed_job_counts_.erase(removed.mapped());
}

worker_load watched_attempts::load_of(lease_id worker, std::size_t claim_count) const {
  worker_load out;
  for (auto next = crashed_job_counts_.lower_bound({worker, 0});
       next != crashed_job_counts_.end() && next->first.first == worker; ++next)
    out.add(next->first.second, next->second);
  out.job_count = claim_count;
  return out;
}

} // namespace quorate::queues
