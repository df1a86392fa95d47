#include "runtime/driver/replica.hpp"

#include "runtime/base/mutants.hpp"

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
/// Number of samples that `log_tail` takes within the retained log.
constexpr std::uint64_t log_tail_sample_count = 16;

raft::settings raft_settings_of(const options& config) {
  auto out = config.consensus;
  out.tick_ms = config.tick_ms;
  return out;
}

} // namespace

replica::replica(const options& config, raft::boot_state from, machine::machine initial,
                 base::random rng, std::uint64_t now_ms)
  : startup_auth_replay(from.entries),
    core(raft_settings_of(config), std::move(from), rng),
    state(std::move(initial)),
    startup_commit_index(core.current_status().commit),
    settings(config),
    applied_log_tail(config.log_memory_bytes_min / log_tail_sample_count),
    snapshot_index(state.applied().index) {
  recent_tick_times.add(0, now_ms);
}

/// Advances the Raft core by one tick and frees old log entries. A follower that still needs those
/// entries gets a new snapshot instead.
void replica::tick(std::uint64_t now_ms) {
  core.tick();
  recent_tick_times.add(core.current_status().now_tick, now_ms);
  backup_download.tick(now_ms);
  if (state.is_snapshotting() && !mutated(mutant::log_freed_under_image))
    return; // The entries after the unfinished snapshot are still needed.
  constexpr std::uint64_t part_of_snapshot = 4;
  const auto kept = std::max(settings.log_memory_bytes_min, last_snapshot_bytes / part_of_snapshot);
  core.release_catch_up_data(applied_log_tail.last_index_before_tail(kept));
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

void replica::begin_snapshot_if_due(std::uint64_t now_ms) {
  const auto applied = state.applied().index;
  const bool due = applied.value >= snapshot_index.value + settings.snapshot_entries
                   && log_bytes_since_snapshot
                        >= settings.snapshot_log_ratio * state.estimated_snapshot_bytes();
  if (state.is_snapshotting() || state.has_partly_applied_entry()
      || (!due && !snapshot_wanted && !backup_download.needs_new_snapshot()))
    return;
  snapshot_index = applied;
  log_bytes_since_snapshot = 0;
  snapshot_started_ms = now_ms;
  state.begin_snapshot();
  backup_download.on_snapshot_started(state);
}

/// A snapshot is encoded at full speed only if a follower or a download waits for it. Otherwise the
/// encoding advances in proportion to log growth and elapsed time, and meets the configured maximum
/// duration even on an idle node.
std::size_t replica::snapshot_bytes_to_encode(std::uint64_t now_ms) const noexcept {
  const auto image = state.current_snapshot_progress();
  if (!image)
    return 0;
  const std::uint64_t step_max = settings.snapshot_step_bytes;
  const auto age_ms = now_ms - snapshot_started_ms;
  if (snapshot_wanted || backup_download.is_waiting_for_snapshot()
      || age_ms >= settings.snapshot_duration_ms_max)
    return step_max;
  const auto by_pace = snapshot_bytes_per_log_byte * log_bytes_since_snapshot
                       + step_max * (age_ms / settings.tick_ms);
  const auto in_time = image->bytes_max * age_ms / settings.snapshot_duration_ms_max;
  const auto wanted = std::max(by_pace, in_time);
  const auto due = wanted - std::min<std::uint64_t>(wanted, image->written_bytes);
  return due > step_max / snapshot_min_step_divisor ? std::min(step_max, due) : 0;
}

std::size_t replica::continue_snapshot(std::uint64_t now_ms) {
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
  core.compact(log_index{at}, std::move(image));
  return last_snapshot_bytes;
}

result<void> replica::install_snapshot(const raft::snapshot& image) {
  auto loaded = machine::machine::load(image.image.view(), image.last);
  if (!loaded)
    return loaded.error();
  state = std::move(loaded).value();
  unapplied_entries.clear();
  backup_download.on_snapshot_aborted();
  snapshot_index = image.last.index;
  last_snapshot_bytes = image.image.size();
  log_bytes_since_snapshot = 0;
  return {};
}

} // namespace quorate::driver
