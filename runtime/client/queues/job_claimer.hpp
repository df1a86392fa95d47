// Claims jobs for a worker that keeps no state in this process, such as an HTTP worker. The claimer
// grants a lease, runs a `queue_worker` under that lease until jobs arrive or the wait is over, and
// then hands the claims over.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/client/queues/queue_worker.hpp"

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace quorate::queues {

class job_claimer {
public:
  using request_id = queue_worker::request_id;
  using claimed_jobs = std::vector<queue_worker::started_job>;

  /// Claims up to `options.concurrency` jobs, and waits for the first job until `wait_until_ms`.
  job_claimer(worker_options options, kv::lease_grant lease, std::uint64_t wait_until_ms);

  /// Ends the wait, and returns the jobs that have arrived to the queue.
  void cancel();
  void on_reply(request_id id, sharding::store_response response, std::uint64_t now_ms);

  struct effects {
    std::vector<std::pair<request_id, sharding::request>> requests;
    /// Set once. Later events are ignored. Without jobs, `requests` revokes the lease.
    std::optional<result<claimed_jobs>> outcome;
  };
  effects take_effects(std::uint64_t now_ms);
  /// When to call `take_effects` again if no event comes.
  std::uint64_t due_ms() const;

private:
  enum class phase : std::uint8_t { granting, waiting, draining, handing_over, done };

  void on_lease_reply(const sharding::store_response& response, std::uint64_t now_ms);
  void on_poll_reply(request_id id, sharding::store_response response, std::uint64_t now_ms);
  void advance_polls(std::uint64_t now_ms);
  void drain();
  void renew_lease();
  void finish(result<claimed_jobs> outcome);

  const kv::lease_grant lease_;
  const std::size_t count_max_;
  const std::uint64_t wait_until_ms_;
  queue_worker worker_;
  phase phase_ = phase::granting;
  bool is_cancelled_ = false;
  bool is_lease_request_in_flight_ = true;
  std::uint64_t next_renewal_ms_ = sharding::never;
  claimed_jobs jobs_;
  effects effects_;
};

} // namespace quorate::queues
