// Emulates a worker's polls with ordinary reads and transactions, for a cluster below feature level
// 5, whose leader has no dispatcher.
//
// A poll records results, reads the claims, reads a page of jobs, fires due schedules, claims jobs,
// reads the claims again, and fetches the claimed jobs.
//
// Limitations: job priorities apply only within one page of jobs, and worker crashes aren't counted
// against a job.
//
// Thread safety: not thread-safe. Complexity: O(page + claims of the queue) per poll.
#pragma once

#include "runtime/client/store_request.hpp"
#include "runtime/queues/schedule_firing.hpp"

#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace quorate::queues {

class fallback_poller {
public:
  /// Either the next request to send to the store, or the poll's final result.
  using request_or_result = std::variant<sharding::request, result<kv::poll_reply>>;

  fallback_poller(std::string_view queue, time_zone_lookup zones, std::uint64_t done_retention_ms,
                  base::random rng);

  /// Starts a poll. No other poll may be in progress.
  request_or_result start(kv::poll_request poll, std::uint64_t now_ms, std::uint64_t wall_ms);
  /// Continues the poll with the reply to the last request.
  request_or_result on_store_reply(sharding::store_response response);

  /// How long to wait after a poll that brought no job.
  std::uint64_t idle_delay_ms() const noexcept;

private:
  enum class phase {
    grant_completed_jobs_lease,
    read_failed_job,
    record_results,
    read_claims,
    read_job_page,
    fire_schedules,
    claim_jobs,
    fetch_jobs
  };

  request_or_result start_phase(phase next, std::variant<kv::change, kv::store_request> content);
  request_or_result record_results();
  request_or_result on_results_recorded(const kv::change_result& written);
  request_or_result read_claims(std::string from);
  request_or_result on_claims_read(const kv::range_result& page);
  request_or_result on_job_page_read(const kv::range_result& page);
  request_or_result claim_jobs();
  request_or_result fetch_claimed_jobs();
  request_or_result on_jobs_fetched(const kv::txn_result& found);
  request_or_result on_error(const error& failure);
  request_or_result finish_poll();
  kv::store_request make_job_read_request(const std::vector<kv::job_claim>& claims) const;

  const queue_keys keys_;
  const std::uint64_t done_job_retention_ms_;
  base::random rng_;
  schedule_firing schedule_firing_;
  lease_id completed_jobs_lease_{};
  std::uint64_t done_lease_rotation_ms_ = 0;
  /// The key at which the next page of jobs starts; empty for the first page.
  std::string page_cursor_;

  /// The state of the poll in progress.
  struct poll_progress {
    kv::poll_request poll;
    std::uint64_t now_ms = 0;
    std::uint64_t wall_ms = 0;
    kv::poll_reply reply;
    phase current_phase = phase::record_results;
    bool is_store_full = false;
    bool has_read_page = false;
    /// If the poll's first result is a failure, the store's record of that job, once it has been
    /// read.
    std::optional<kv::txn_result> failed_job;
    std::set<std::string> claimed_names; ///< Jobs claimed by any worker.
    std::vector<kv::job_claim> new_claims;
    txn_builder claim_txn;
  };
  poll_progress poll_;
};

} // namespace quorate::queues
