// The running attempts that need the leader's attention: those with a timeout, and those whose job
// has survived a crash.
//
// Thread safety: not thread-safe. Complexity: O(log attempts).
#pragma once

#include "quorate/types.hpp"
#include "runtime/queues/agenda.hpp"
#include "runtime/queues/isolation.hpp"
#include "runtime/queues/records.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace quorate::queues {

class watched_attempts {
public:
  /// Starts the attempt's timeout, if the job has a timeout. A new leader starts the timeout again,
  /// as it does with the TTL of a lease.
  void add(const std::string& name, lease_id worker, const job_details& details,
           std::uint64_t now_ms);
  void remove(const std::string& name);

  /// Returns the load of a worker that has `claim_count` claims.
  worker_load load_of(lease_id worker, std::size_t claim_count) const;

  /// When the attempts time out, on the monotonic clock.
  agenda& deadlines() noexcept {
    return deadlines_;
  }
  const agenda& deadlines() const noexcept {
    return deadlines_;
  }

private:
  using worker_and_crashes = std::pair<lease_id, std::uint32_t>;

  agenda deadlines_;
  std::map<std::string, worker_and_crashes> crashed_jobs_;
  std::map<worker_and_crashes, std::size_t> crashed_job_counts_;
};

} // namespace quorate::queues
