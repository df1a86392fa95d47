// The invariants of a queue's worker, which checked builds assert after each event.
#include "runtime/base/debug_check.hpp"
#include "runtime/client/queues/queue_worker.hpp"

namespace quorate::queues {

void queue_worker::check_invariants() const {
  if (!base::should_scan_invariants(running_attempts_.size() + unsent_commits_.size()))
    return;
  const auto& queue = options_.queue;
  QUORATE_CHECK(running_handler_count_ <= options_.concurrency, "queue", queue);
  QUORATE_CHECK(running_attempts_.size() <= running_handler_count_, "queue", queue);
  // Claims are attached to the lease.
  QUORATE_CHECK(lease_ || running_attempts_.empty(), "queue", queue);
  QUORATE_CHECK(lease_ || polls_in_flight_.empty(), "queue", queue);
  QUORATE_CHECK(!is_drain_confirmed_ || is_draining_, "queue", queue);
  std::size_t deadlines = 0;
  for (const auto& [id, running] : running_attempts_) {
    const auto& job = running.claim.name;
    const bool has_deadline = attempt_deadlines_.count({running.deadline_ms, id}) != 0;
    QUORATE_CHECK(has_deadline == (running.timeout_ms != 0), "job", job);
    QUORATE_CHECK(running.number > 0, "job", job); // Zero would drop the report of its end.
    deadlines += has_deadline ? 1 : 0;
  }
  QUORATE_CHECK(deadlines == attempt_deadlines_.size(), "queue", queue);
  for (const auto id : unsent_commits_)
    QUORATE_CHECK(commits_.count(id) != 0, "queue", queue, "request", id.value);
}

} // namespace quorate::queues
