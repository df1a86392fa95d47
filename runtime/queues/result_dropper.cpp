#include "runtime/queues/result_dropper.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <utility>

namespace quorate::queues {

namespace {

/// A shorter result stays, because its key takes several times as much memory.
constexpr std::size_t dropped_result_bytes_min = 2 * dropped_result.size();

kv::txn_block drop_result(const kv::key_entry& done) {
  kv::put_step step{done.first, dropped_form_of(done.second.current.value.view())};
  step.keep_lease = true;
  return {
    {mod_revision_equals(done.first, done.second.current.mod_revision)}, {std::move(step)}, {}};
}

} // namespace

std::size_t result_dropper::drop_results(const kv::store& store, std::uint64_t memory_bytes,
                                         std::size_t keys_max, txn_builder& batch) {
  const auto all = kv::prefix_range(kv::job_key_prefix);
  std::size_t dropped_count = 0;
  std::uint64_t freed_bytes = 0;
  for (; keys_max > 0 && freed_bytes < memory_bytes && dropped_count < limits::jobs_per_batch_max;
       --keys_max) {
    const auto* entry = store.first_key_at_or_after(std::max(next_key_, all.from));
    if (entry == nullptr || entry->first >= all.to) {
      next_key_.clear();
      break;
    }
    next_key_ = entry->first + '\0';
    const auto key = parse_key(entry->first);
    const auto result_bytes = entry->second.current.value.size();
    if (key && key->kind != key_kind::done) {
      const queue_keys keys{key->queue};
      auto results = keys.done_jobs_range();
      next_key_ = entry->first < results.from ? std::move(results.from)
                                              : keys.all_key_ranges().front().to;
    } else if (key && result_bytes >= dropped_result_bytes_min) {
      batch.add(drop_result(*entry));
      ++dropped_count;
      freed_bytes += 2 * (result_bytes - dropped_result.size()); // An upper bound.
    }
  }
  return dropped_count;
}

} // namespace quorate::queues
