// What a leader proposes by itself for the store: the end of leases, and compactions of the
// history.
#include "runtime/base/mutants.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/machine/memory.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

/// Each is an entry of the log.
constexpr std::uint64_t compact_every_ms = 1'000;
/// The same while writers add more than this to the history that is kept: within a second, they
/// would add many times as much.
constexpr std::uint64_t busy_compact_every_ms = 20;
constexpr std::uint64_t tolerated_surplus_bytes = std::uint64_t{1} << 20;
/// A keep-alive may have waited since the last tick, so the time since then doesn't count against a
/// lease. After more ticks than this the process was asleep, and nothing waited.
constexpr std::uint64_t lease_grace_ticks = 2;

} // namespace

/// To be called after all events that waited, so that a keep-alive among them arrives in time.
void driver::propose_housekeeping() {
  if (!leads() || !has_history() || !leadership_->housekeeping_due(now_ms_))
    return;
  if (replica_->state.is_applying())
    return; // Keep-alives wait for it.
  if (check_disk_space().code != errc::none)
    return; // Nobody could write the keys that a lease frees.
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

/// Whether anybody watches at this node, or has needed history since the leader was last told.
/// Clients of etcd may begin to at any time, so without a disk for them it stays in memory.
bool driver::take_history_needed() noexcept {
  return std::exchange(history_needed_, false) || watches_.size() > 0
         || (archive_wanted_ && !archive_.is_usable());
}

/// Whether more history than usual waits for the next compaction.
bool driver::history_waits(bool watched) const {
  return has_history()
         && replica_->state.store().history_bytes()
              > tolerated_surplus_bytes
                  + machine::history_bytes_to_retain(replica_->state, options_.memory_limit_bytes,
                                                     watched);
}

/// What the history may take before the leader compacts it.
std::uint64_t driver::history_limit_bytes() const noexcept {
  const bool watched = leadership_ ? leadership_->is_watched(now_ms_)
                                   : last_leader_contact_.watched || watches_.size() > 0;
  return machine::history_bytes_to_retain(replica_->state, options_.memory_limit_bytes, watched);
}

} // namespace quorate::driver
