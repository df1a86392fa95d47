#include "runtime/driver/store/memory_reclaimer.hpp"

#include "runtime/machine/memory.hpp"

#include <algorithm>

namespace quorate::driver {

namespace {

constexpr std::size_t events_freed_per_step = 2'000;
/// The resident memory of a busy node without data: the program, the log and the storage engine.
constexpr std::uint64_t baseline_resident_bytes = machine::process_allowance_bytes / 2;
/// Padding refuses writes permanently, so it counts only when little of the allowance is left.
constexpr std::uint64_t padding_baseline_bytes = machine::process_allowance_bytes / 8 * 5;

} // namespace

/// A running snapshot retains events, and limits their growth by itself.
std::uint64_t memory_reclaimer::garbage_bytes() const {
  const auto& store = node_.store();
  return store.fragmented_bytes()
         + (node_.state().is_snapshotting() ? 0 : store.compacted_history_bytes());
}

bool memory_reclaimer::needs_measurement() const {
  return node_.has_log()
         && std::max(garbage_bytes(), node_.store().padding_bytes())
              > node_.settings().tolerated_garbage_bytes;
}

/// Returns how much of `bytes_max` the resident memory confirms, less the tolerated amount.
std::uint64_t memory_reclaimer::intolerable_part(std::uint64_t bytes_max,
                                                 std::uint64_t baseline_bytes) const {
  const auto expected = baseline_bytes + machine::memory_bytes(node_.state());
  const auto resident = std::min(bytes_max, resident_bytes_ - std::min(resident_bytes_, expected));
  return resident - std::min(resident, node_.settings().tolerated_garbage_bytes);
}

std::uint64_t memory_reclaimer::reclaimable_bytes() const {
  return needs_measurement() ? intolerable_part(garbage_bytes(), baseline_resident_bytes) : 0;
}

std::uint64_t memory_reclaimer::excess_padding_bytes() const {
  if (!needs_measurement() || node_.state().counted_memory() != machine::memory_model::allocated)
    return 0;
  return intolerable_part(node_.store().padding_bytes(),
                          padding_baseline_bytes + reclaimable_bytes());
}

std::uint64_t memory_reclaimer::used_bytes() const {
  return machine::memory_bytes(node_.state()) + excess_padding_bytes();
}

bool memory_reclaimer::is_urgent() const {
  const auto bytes = reclaimable_bytes();
  return bytes != 0 && node_.memory_limit() != 0 && used_bytes() + bytes >= node_.memory_limit();
}

/// A pass costs time in proportion to the data, so it starts when it gains a quarter of the data's
/// size, or half of the room below the limit.
bool memory_reclaimer::should_defragment() const {
  const auto& store = node_.store();
  if (node_.state().has_partly_applied_entry())
    return false;
  if (store.is_defragmenting())
    return true;
  const auto gain = std::min(reclaimable_bytes(), store.fragmented_bytes());
  if (gain == 0 || store.fragmented_bytes() <= node_.settings().tolerated_garbage_bytes)
    return false;
  const auto used = used_bytes();
  const auto limit = node_.memory_limit();
  return gain >= used / 4 || (limit != 0 && used + 2 * gain >= limit);
}

bool memory_reclaimer::has_work() const {
  return is_urgent() && should_defragment();
}

void memory_reclaimer::advance() {
  if (is_urgent())
    tick();
}

void memory_reclaimer::tick() {
  auto& state = node_.local_replica().state;
  if (should_defragment())
    state.defragment(base::work_budget{node_.settings().keys_per_loop_iteration},
                     !scans_.may_be_sorting());
  state.free_compacted_events(events_freed_per_step);
}

} // namespace quorate::driver
