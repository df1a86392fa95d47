// The entries that a leader proposes on its own: lease expiry and history compaction.
#include "runtime/base/mutants.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/machine/memory.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

/// Minimum interval between compactions, each of which is a log entry.
constexpr std::uint64_t compact_every_ms = 1'000;
/// The shorter interval applies while the history exceeds its limit by more than the tolerated
/// surplus, because busy writers would add many times that amount in a second.
constexpr std::uint64_t busy_compact_every_ms = 20;
constexpr std::uint64_t tolerated_surplus_bytes = std::uint64_t{1} << 20;
/// A keep-alive may have been queued since the last tick, so this many ticks don't count against a
/// lease. Longer gaps are process pauses, which the lease clock excludes.
constexpr std::uint64_t lease_grace_ticks = 2;

} // namespace

/// Call it after all queued events, so that a keep-alive among them still arrives in time.
void driver::propose_housekeeping() {
  if (!leads() || !has_history() || !leadership_->housekeeping_due(now_ms_))
    return;
  if (replica_->state.is_applying())
    return; // Keep-alives are blocked until the entry is applied.
  if (check_disk_space().code != errc::none)
    return; // No client could write the keys that an expiry would free.
  propose_archiving();
  const auto& store = replica_->state.store();
  kv::housekeeping todo;
  auto& clock = leadership_->leases();
  clock.schedule_existing(store.leases());
  const auto now_ms = lease_now_ms();
  const auto grace_ms = mutated(mutant::lease_ends_a_tick_early)
                          ? 0
                          : std::min(now_ms, lease_grace_ticks * options_.tick_ms);
  todo.expired_leases = clock.take_expired(store.leases(), limits::keys_per_change_max,
                                           now_ms - grace_ms);
  if (take_history_needed())
    leadership_->record_watch_activity(now_ms_);
  const bool watched = leadership_->is_watched(now_ms_);
  const bool busy = history_waits(watched);
  if (leadership_->compaction_due(now_ms_, busy ? busy_compact_every_ms : compact_every_ms))
    todo.compact_to = store.compaction_target(
      machine::history_bytes_to_retain(replica_->state, options_.memory_limit_bytes, watched));
  if (!todo.compact_to && todo.expired_leases.empty())
    return;
  auto ends = todo.expired_leases;
  const auto at = replica_->core.propose({kv::make_housekeeping(std::move(todo))}, log_time_ms());
  clock.on_expiry_proposed(std::move(ends), at ? at->index : log_index{}, lease_now_ms());
}

/// Returns whether a client watches on this node, or has needed history since the last report to
/// the leader. etcd clients may start a watch at any time, so without an archive they always need
/// it.
bool driver::take_history_needed() noexcept {
  return std::exchange(history_needed_, false) || watches_.size() > 0
         || (archive_wanted_ && !archive_.is_usable());
}

/// Returns whether the history exceeds its limit by more than the tolerated surplus.
bool driver::history_waits(bool watched) const {
  return has_history()
         && replica_->state.store().history_bytes()
              > tolerated_surplus_bytes
                  + machine::history_bytes_to_retain(replica_->state, options_.memory_limit_bytes,
                                                     watched);
}

/// Returns the history size above which the leader compacts.
std::uint64_t driver::history_limit_bytes() const noexcept {
  const bool watched = leadership_ ? leadership_->is_watched(now_ms_)
                                   : last_leader_contact_.watched || watches_.size() > 0;
  return machine::history_bytes_to_retain(replica_->state, options_.memory_limit_bytes, watched);
}

} // namespace quorate::driver
