// Collects new jobs for one transaction.
//
// Thread safety: not thread-safe. Complexity: O(bytes) per job.
#pragma once

#include "runtime/queues/transitions.hpp"

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace quorate::queues {

class job_batch {
public:
  /// Returns whether another job of any size fits into the transaction.
  bool has_room() const noexcept;
  /// Appends a job, and sets its position.
  void add(const queue_keys& keys, const std::string& name, job_record record,
           std::uint64_t timeout_ms, std::string_view traceparent = {});

  kv::txn take_transaction();
  /// Returns whether the transaction has added the job that was appended as number `index`.
  bool was_added(std::size_t index, const kv::txn_result& written) const;
  std::size_t size() const noexcept {
    return block_indexes_.size();
  }

private:
  txn_builder transaction_;
  std::set<std::string> names_;
  /// The block of each job. Zero for a repeated name, because a transaction may change a key only
  /// once.
  std::vector<std::size_t> block_indexes_;
  std::size_t value_bytes_ = 0;
};

} // namespace quorate::queues
