#include "runtime/driver/replica.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/driver/level_gate.hpp"
#include "runtime/machine/memory.hpp"
#include "runtime/membership/memory_capacity.hpp"
#include "runtime/raft/configurations.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace quorate::driver {

namespace {

/// A snapshot is smaller than the memory of its data, which may exceed the limit by its reserves. A
/// node with a small limit accepts as much as a node without a paged disk, because only the
/// leader's limit is enforced.
std::uint64_t largest_snapshot_bytes(const options& config) noexcept {
  const auto limit = config.memory_limit_bytes != 0 ? config.memory_limit_bytes
                                                    : limits::memory_limit_bytes_max;
  return std::max(config.consensus.snapshot_bytes_max,
                  config.consensus.has_paged_disk ? limit + limit / 4 : 0);
}

raft::settings raft_settings_of(const options& config) {
  auto out = config.consensus;
  out.tick_ms = config.tick_ms;
  out.snapshot_reserve_bytes_max = std::max(out.snapshot_reserve_bytes_max,
                                            config.memory_limit_bytes);
  out.snapshot_bytes_max = largest_snapshot_bytes(config);
  return out;
}

} // namespace

replica::replica(const options& config, raft::boot_state from, machine::machine initial,
                 base::random rng, std::uint64_t now_ms, disk_io& disk)
  : settings(config),
    io(disk),
    startup_auth_replay(from.prefix.retained_entries, from.entries),
    paged_log_bytes_at_start(from.prefix.bytes_up_to_snapshot),
    core(raft_settings_of(config), std::move(from), rng),
    state(std::move(initial)),
    startup_commit_index(core.current_status().commit),
    replay_end_index(core.current_status().commit),
    snapshots(config, core, state, disk, paged_log_bytes_at_start),
    catch_up(config, core, disk, snapshots),
    replay(config, disk) {
  recent_tick_times.add(0, now_ms);
  update_memory_model();
}

/// Advances the Raft core by one tick, and frees old log entries and unused files.
void replica::tick(std::uint64_t now_ms, disk_room space) {
  core.tick();
  const auto log = core.current_status();
  recent_tick_times.add(log.now_tick, now_ms);
  lag.tick(state.applied().index, !log.leader || is_loading() || !state.applied().index);
  const auto load_position = loader ? loader->remaining_bytes() : state.applied().index.value;
  const bool awaits_disk = loader ? !loader->has_work() : is_loading();
  load_stall.record_position(load_position, awaits_disk ? UINT64_MAX : 0, log.now_tick);
  snapshots.download().tick(now_ms);
  replay.tick();
  if (!is_loading())
    snapshots.release_log(space);
  if (!settings.consensus.has_paged_disk)
    return;
  // A loading node reads the entries that arrive meanwhile back from disk.
  if (is_loading() && core.entries().held_bytes() > settings.log_memory_bytes_min)
    core.page_out(core.current_status().commit, false);
  std::set<std::uint64_t> files_in_use{loader ? loader->source().file.number : 0};
  for (const auto* each : core.snapshots_in_use())
    files_in_use.insert(each->file.number);
  snapshots.add_files_in_use(files_in_use);
  catch_up.add_files_in_use(files_in_use);
  io.release_files_except(files_in_use);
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

result<void> replica::start_read(pending_read&& read, const raft::read_witness& witness) {
  const auto token = reads.next_token();
  auto started = core.read_index(token, witness);
  if (started)
    reads.add(token, std::move(read));
  return started;
}

// -- loading and snapshots ------------------------------------------------------------------------

std::uint64_t replica::entries_to_replay() const noexcept {
  const auto last_on_disk = core.entries().position_before_first().index;
  const auto applied = loader ? loader->source().last.index : state.applied().index;
  return last_on_disk > applied ? last_on_disk.value - applied.value : 0;
}

/// A follower takes no entries while its disk is full, or while they would use too much memory.
void replica::update_core(disk_room space) {
  core.set_machine_state(loader         ? raft::machine_state::loading
                         : is_loading() ? raft::machine_state::replaying
                         : is_diverged  ? raft::machine_state::diverged
                                        : raft::machine_state::ready);
  core.set_accepts_entries((space != disk_room::none || mutated(mutant::full_follower_stores))
                           && !is_apply_backlog_full() && !snapshots.is_behind()
                           && (!loader || settings.consensus.has_paged_disk));
}

/// A leader counts a learner from the proposal on, because later writes are applied after its
/// admission.
void replica::update_memory_model() {
  const auto& learners = core.active_config().learners;
  const bool has_doubling_learner = core.current_status().role == raft::role_kind::leader
                                    && std::any_of(learners.begin(), learners.end(),
                                                   [this](const raft::replica& x) {
                                                     return membership::doubles_memory(
                                                       state.nodes(), x.id);
                                                   });
  state.set_counted_memory(settings.consensus.has_paged_disk && !has_doubling_learner
                             ? machine::memory_model_of(state.nodes())
                             : machine::memory_model::doubled);
}

void replica::begin_install(std::shared_ptr<const raft::snapshot> image,
                            discarded_stores& discarded) {
  snapshots.on_snapshot_installed(*image);
  catch_up.clear_refusal();
  is_diverged = false;
  discard_data(discarded);
  unapplied_entries.clear();
  unapplied_bytes = 0;
  loader.emplace(std::move(image), settings, io);
}

void replica::discard_data(discarded_stores& discarded) {
  discarded.add(loader ? loader->take_partial_store() : state.discard_data());
}

std::uint64_t replica::snapshot_bytes_max() const noexcept {
  return largest_snapshot_bytes(settings);
}

// -- conditions -----------------------------------------------------------------------------------

replica_condition replica::condition() const noexcept {
  // A load may take any time, but one that has stopped must not keep a vote.
  if (is_loading()
      && load_stall.time_without_progress(core.current_status().now_tick)
           >= raft::disk_stuck_election_timeouts * settings.consensus.election_ticks)
    return replica_condition::lagging;
  if (is_loading() || awaits_level_raise(state.nodes()))
    return replica_condition::loading;
  if (is_diverged)
    return replica_condition::diverged;
  if (disk_speed.is_slow())
    return replica_condition::slow_disk;
  return lag.is_lagging() ? replica_condition::lagging : replica_condition::ready;
}

replica_condition replica::condition_of_peer(node_id peer) const {
  const auto found = unready_peers.find(peer);
  return found != unready_peers.end() ? found->second : replica_condition::ready;
}

void replica::add_condition_to(raft::envelope& outgoing) const {
  if (const auto own = condition(); own == replica_condition::slow_disk)
    outgoing.has_slow_disk = true;
  else if (own == replica_condition::lagging)
    outgoing.is_lagging = true;
  else
    outgoing.sender_condition = own;
}

void replica::record_peer_condition(const raft::envelope& incoming) {
  const auto& peer = incoming.from;
  const auto reported = incoming.has_slow_disk ? replica_condition::slow_disk
                        : incoming.is_lagging  ? replica_condition::lagging
                                               : incoming.sender_condition;
  if (reported == replica_condition::ready)
    unready_peers.erase(peer.id);
  else if (raft::has_replica(core.active_config(), peer))
    unready_peers[peer.id] = reported;
}

} // namespace quorate::driver
