// The log entry that the dispatcher is assembling, and the leader state that it is based on.
//
// Thread safety: not thread-safe.
#pragma once

#include "messages/store.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/queues/transitions.hpp"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <utility>
#include <vector>

namespace quorate::queues {

struct leader_state {
  const kv::store& store;
  log_index applied_index{};
  std::uint64_t now_ms = 0;  ///< The current time on the monotonic clock.
  std::uint64_t wall_ms = 0; ///< Unix time.
  bool is_store_full = false;
  /// How much memory job results may still use. Includes a reserve above the store's limit, so that
  /// jobs can complete in a full store.
  std::uint64_t job_result_budget_bytes = std::numeric_limits<std::uint64_t>::max();
  /// How much memory the leader should free by dropping the results of completed jobs.
  std::uint64_t excess_memory_bytes = 0;
};

/// The dispatcher measures its work in units of about one step of a `cron_search`. A dispatcher
/// step starts no further queue or schedule once it has done this much work, which takes a few
/// milliseconds.
inline constexpr std::size_t work_per_step_max = 20'000;

class dispatch_entry {
public:
  /// `done_lease` is the lease to which the records of completed jobs are attached.
  dispatch_entry(const leader_state& leader, lease_id done_lease)
    : result_lease_(done_lease),
      job_result_budget_bytes_(leader.job_result_budget_bytes) {}

  void add(txn_builder batch) {
    if (batch.empty())
      return;
    bytes_ += batch.estimated_bytes();
    transactions_.push_back(std::move(batch).build());
  }
  /// Returns whether the entry has room for another transaction block, counting `pending_bytes` of
  /// batches that are not added yet.
  bool has_capacity(std::size_t pending_bytes = 0) const noexcept {
    return bytes_ + pending_bytes < limits::job_batch_bytes;
  }
  /// Counts one more completed job, and returns the lease to attach its record to.
  lease_id lease_for_completed_job() noexcept {
    ++completed_job_count_;
    return result_lease_;
  }
  /// Reserves memory for `bytes` of job results. Returns false if the budget is exhausted.
  bool reserve_job_result_bytes(std::uint64_t bytes) noexcept {
    // The memory limit counts a value at most twice.
    const auto memory_bytes = 2 * bytes;
    if (memory_bytes > job_result_budget_bytes_)
      return false;
    job_result_budget_bytes_ -= memory_bytes;
    return true;
  }

  /// Records work that the entry's size doesn't reflect.
  void add_work(std::size_t units) noexcept {
    work_ += units;
  }
  /// Returns the work of assembling the entry.
  std::size_t work() const noexcept {
    constexpr std::size_t bytes_per_unit = 32;
    return work_ + bytes_ / bytes_per_unit;
  }

  std::size_t completed_job_count() const noexcept {
    return completed_job_count_;
  }
  std::size_t transaction_count() const noexcept {
    return transactions_.size();
  }
  std::vector<kv::txn> take_transactions() noexcept {
    return std::move(transactions_);
  }

private:
  std::vector<kv::txn> transactions_;
  std::size_t bytes_ = 0;
  std::size_t work_ = 0;
  lease_id result_lease_;
  std::size_t completed_job_count_ = 0;
  std::uint64_t job_result_budget_bytes_;
};

} // namespace quorate::queues
