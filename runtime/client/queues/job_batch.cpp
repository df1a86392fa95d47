#include "runtime/client/queues/job_batch.hpp"

#include "runtime/base/limits.hpp"

#include <utility>

namespace quorate::queues {

namespace {

/// Must stay below a transaction's limit of 128 steps.
constexpr std::size_t added_jobs_per_txn = 100;

} // namespace

bool job_batch::has_room() const noexcept {
  return size() < added_jobs_per_txn && value_bytes_ <= limits::job_batch_bytes;
}

void job_batch::add(const queue_keys& keys, const std::string& name, job_record record,
                    std::uint64_t timeout_ms, std::string_view traceparent) {
  record.position = static_cast<std::uint8_t>(names_.size());
  const bool is_new = names_.insert(name).second;
  block_indexes_.push_back(is_new ? names_.size() : 0);
  if (!is_new)
    return;
  transaction_.add(add_job(keys, name, record, timeout_ms, traceparent));
  value_bytes_ += record.value.size();
}

kv::txn job_batch::take_transaction() {
  return std::exchange(transaction_, {}).build();
}

bool job_batch::was_added(std::size_t index, const kv::txn_result& written) const {
  const auto block = block_indexes_.at(index);
  return block != 0 && block < written.blocks.size() && written.blocks[block].succeeded;
}

} // namespace quorate::queues
