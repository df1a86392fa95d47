#include "runtime/driver/replica.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/machine/memory.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

/// While a snapshot is in progress, this many snapshot bytes are encoded for each applied log byte.
/// The cost per put is thus independent of the store's size, and the log grows by at most a quarter
/// of the snapshot's size meanwhile.
constexpr std::uint64_t snapshot_bytes_per_log_byte = 4;
/// A snapshot step encodes at least a quarter of `snapshot_step_bytes`, because resuming the
/// encoding has a fixed cost.
constexpr std::size_t snapshot_min_step_divisor = 4;
/// When disk space is low, a snapshot must free at least `snapshot_log_bytes` divided by this.
constexpr std::uint64_t freed_log_bytes_min_divisor = 16;
/// Number of samples that `log_tail` takes within the retained log.
constexpr std::uint64_t log_tail_sample_count = 16;

raft::settings raft_settings_of(const options& config) {
  auto out = config.consensus;
  out.tick_ms = config.tick_ms;
  out.snapshot_reserve_bytes_max = std::max(out.snapshot_reserve_bytes_max,
                                            config.memory_limit_bytes);
  return out;
}

} // namespace

replica::replica(const options& config, raft::boot_state from, machine::machine initial,
                 base::random rng, std::uint64_t now_ms)
  : startup_auth_replay(from.entries),
    core(raft_settings_of(config), std::move(from), rng),
    state(std::move(initial)),
    startup_commit_index(core.current_status().commit),
    replay_end_index(core.current_status().commit),
    settings(config),
    applied_log_tail(config.log_memory_bytes_min / log_tail_sample_count),
    snapshot_index(state.applied().index) {
  recent_tick_times.add(0, now_ms);
  last_snapshot_bytes = state.estimated_snapshot_bytes();
  for (auto index = core.entries().first_index(); index <= snapshot_index; ++index.value)
    log_bytes_before_snapshot += raft::approximate_entry_bytes(core.entries().entry_at(index));
}

/// Advances the Raft core by one tick and frees old log entries. A follower that still needs those
/// entries gets a new snapshot instead.
void replica::tick(std::uint64_t now_ms) {
  core.tick();
  recent_tick_times.add(core.current_status().now_tick, now_ms);
  backup_download.tick(now_ms);
  if (state.is_snapshotting() && !mutated(mutant::log_freed_under_image))
    return; // The entries after the unfinished snapshot are still needed.
  const auto kept = retained_log_bytes();
  core.release_catch_up_data(
    std::min(applied_log_tail.last_index_before_tail(kept), state.applied().index),
    log_bytes_since_snapshot <= std::max(kept, settings.snapshot_log_bytes / 2));
}

std::uint64_t replica::retained_log_bytes() const noexcept {
  constexpr std::uint64_t part_of_snapshot = 4;
  std::uint64_t wanted = state.estimated_snapshot_bytes() / part_of_snapshot;
  if (const auto limit = settings.memory_limit_bytes; limit != 0)
    wanted = std::min(wanted, limit - std::min(limit, machine::memory_bytes(state)));
  return std::max(settings.log_memory_bytes_min, wanted);
}

void replica::queue_unapplied(raft::entry entry) {
  unapplied_bytes += raft::approximate_entry_bytes(entry);
  unapplied_entries.push_back(std::move(entry));
}

raft::entry replica::take_unapplied() {
  auto entry = std::move(unapplied_entries.front());
  unapplied_entries.pop_front();
  unapplied_bytes -= raft::approximate_entry_bytes(entry);
  return entry;
}

std::uint64_t replica::read_lease_expiry_ms() const {
  const auto basis = core.lease_start_tick();
  if (!basis || state.applied().index != core.current_status().commit)
    return 0;
  const auto began_ms = recent_tick_times.time_of_tick_ms(*basis);
  // Use three quarters of the lease, which is safe if each clock drifts by less than 14 %.
  return began_ms ? *began_ms + core.active_config().lease_ms * 3 / 4 : 0;
}

result<void> replica::start_read(pending_read&& read) {
  const auto token = reads.next_token();
  auto started = core.read_index(token);
  if (started)
    reads.add(token, std::move(read));
  return started;
}

// -- snapshots ------------------------------------------------------------------------------------

/// A snapshot is worth its own size if it replaces much log, or a much larger snapshot.
bool replica::would_snapshot_free_space() const noexcept {
  const auto snapshot_bytes = state.estimated_snapshot_bytes();
  const auto gain_min = settings.snapshot_log_bytes / freed_log_bytes_min_divisor;
  return state.applied().index > snapshot_index
         && (log_bytes_before_snapshot + log_bytes_since_snapshot >= gain_min + snapshot_bytes / 2
             || last_snapshot_bytes >= gain_min + 2 * snapshot_bytes);
}

void replica::begin_snapshot_if_due(std::uint64_t now_ms, disk_room space) {
  const auto applied = state.applied().index;
  const bool is_log_long = applied.value >= snapshot_index.value + settings.snapshot_entries
                           || (log_bytes_since_snapshot >= settings.snapshot_log_bytes
                               && !mutated(mutant::snapshot_ignores_log_bytes));
  const bool due = is_log_long
                   && log_bytes_since_snapshot
                        >= settings.snapshot_log_ratio * state.estimated_snapshot_bytes();
  const bool is_urgent = space != disk_room::enough && would_snapshot_free_space();
  if (state.is_snapshotting() || state.has_partly_applied_entry()
      || (!due && !is_urgent && !snapshot_wanted && !backup_download.needs_new_snapshot()))
    return;
  snapshot_is_urgent = is_urgent;
  snapshot_index = applied;
  log_bytes_before_snapshot += std::exchange(log_bytes_since_snapshot, 0);
  snapshot_started_ms = now_ms;
  state.begin_snapshot();
  backup_download.on_snapshot_started(state);
}

/// A snapshot is encoded at full speed only if a follower, a download or the disk waits for it.
/// Otherwise the encoding advances in proportion to log growth and elapsed time, and meets the
/// configured maximum duration even on an idle node.
std::size_t replica::snapshot_bytes_to_encode(std::uint64_t now_ms) const noexcept {
  const auto image = state.current_snapshot_progress();
  if (!image)
    return 0;
  const std::uint64_t step_max = settings.snapshot_step_bytes;
  const auto age_ms = now_ms - snapshot_started_ms;
  if (snapshot_wanted || snapshot_is_urgent || backup_download.is_waiting_for_snapshot()
      || age_ms >= settings.snapshot_duration_ms_max)
    return step_max;
  const auto by_pace = snapshot_bytes_per_log_byte * log_bytes_since_snapshot
                       + step_max * (age_ms / settings.tick_ms);
  const auto in_time = image->bytes_max * age_ms / settings.snapshot_duration_ms_max;
  const auto wanted = std::max(by_pace, in_time);
  const auto due = wanted - std::min<std::uint64_t>(wanted, image->written_bytes);
  return due > step_max / snapshot_min_step_divisor ? std::min(step_max, due) : 0;
}

std::size_t replica::continue_snapshot(std::uint64_t now_ms, disk_room space) {
  const auto step = snapshot_bytes_to_encode(now_ms);
  if (step == 0)
    return 0;
  auto done = state.continue_snapshot(step);
  if (!done)
    return 0;
  shared_bytes image{std::move(done->second)};
  last_snapshot_bytes = image.size();
  snapshot_wanted = false;
  backup_download.on_snapshot_completed(done->first, image);
  const auto at = done->first.value - (mutated(mutant::snapshot_labelled_early) ? 1 : 0);
  core.compact(log_index{at}, std::move(image), limit_log_before_snapshot(done->first, space));
  return last_snapshot_bytes;
}

log_index replica::limit_log_before_snapshot(log_index snapshot, disk_room space) {
  if (snapshot_is_urgent && space != disk_room::enough) {
    log_bytes_before_snapshot = 0;
    return snapshot;
  }
  const auto kept = retained_log_bytes();
  if (log_bytes_before_snapshot <= std::max(kept, settings.snapshot_log_bytes / 2))
    return {};
  log_bytes_before_snapshot = kept;
  return applied_log_tail.last_index_before_tail(kept);
}

result<void> replica::install_snapshot(const raft::snapshot& image) {
  state.discard_data(); // Otherwise the old store, the snapshot and the new store would coexist.
  auto loaded = machine::machine::load(image.image.view(), image.last);
  if (!loaded)
    return loaded.error();
  state = std::move(loaded).value();
  unapplied_entries.clear();
  unapplied_bytes = 0;
  log_bytes_before_snapshot = 0;
  backup_download.on_snapshot_aborted();
  snapshot_index = image.last.index;
  last_snapshot_bytes = image.image.size();
  log_bytes_since_snapshot = 0;
  return {};
}

} // namespace quorate::driver
