#include "tests/sim/faults/swarm.hpp"

#include "runtime/base/random.hpp"
#include "tests/sim/clients/random_requests.hpp"
#include "tests/sim/clients/scripts.hpp"

#include <algorithm>

namespace quorate::sim {

namespace {

void draw_timing(base::random& draw, swarm& out) {
  auto& o = out.options;
  o.tick_ms = draw.between(25, 60);
  o.consensus.election_ticks = static_cast<std::uint32_t>(draw.between(4, 10));
  o.consensus.heartbeat_ticks = draw.chance(80) ? 1 : 2;
  o.heartbeat_ms = draw.between(100, 400);
  o.join_backoff_ms_max = draw.between(200, 1'000);
  o.controller_report_interval_ms = draw.between(50, 200);
  const auto election_ms = o.tick_ms * o.consensus.election_ticks;
  out.world.control.liveness_window_ms = 3 * o.heartbeat_ms + election_ms;
  out.world.control.leader_transfer_timeout_ms = 2 * election_ms;
  out.world.controller_delay_max = draw.chance(50) ? ms(1) : ms(20);
  out.world.clock_skew_percent = draw.chance(50) ? draw.between(1, 10) : 0;
  out.world.peer_down_percent = draw.chance(50) ? draw.between(10, 100) : 0;
  out.world.disk_min = draw.between(20, 500);
  out.world.disk_max = out.world.disk_min + (draw.chance(70) ? draw.below(ms(3)) : ms(40));
}

void draw_sizes(base::random& draw, swarm& out) {
  auto& o = out.options;
  o.snapshot_entries = draw.chance(50) ? draw.between(5, 40) : draw.between(41, 500);
  o.snapshot_log_ratio = 0; // Small states: snapshots are to be frequent.
  o.consensus.retained_entries = draw.chance(50) ? draw.between(0, 10) : draw.between(11, 200);
  o.consensus.inflight_messages_max = draw.chance(50) ? draw.between(1, 4) : 64;
  if (o.consensus.inflight_messages_max < 64)
    o.consensus.append_batch_entries_min = 1; // Else small ones are seldom on their way together.
  o.consensus.append_entries_max = draw.chance(50) ? draw.between(1, 8) : 1'024;
  o.consensus.catch_up_lag_max = draw.between(1, 64);
}

void draw_policy(base::random& draw, swarm& out) {
  auto& p = out.policy;
  constexpr std::uint32_t targets[] = {1, 3, 3, 3, 5};
  p = quick_policy(targets[draw.below(5)]);
  p.min_members = draw.chance(20) ? 1 : 0;
  p.warm_spares = static_cast<std::uint32_t>(draw.below(3));
  p.stabilization_ms = draw.between(50, 600);
  p.pairing_wait_ms = draw.between(0, 800);
  p.replace_after_ms = draw.chance(70) ? draw.between(800, 3'000) : 0;
  p.leader_settle_ms = draw.between(100, 1'000);
  p.eviction_budget = static_cast<std::uint32_t>(draw.between(1, 3));
  p.eviction_window_ms = draw.between(1'000, 4'000);
  p.transition_timeout_ms = draw.between(600, 2'000);
}

void draw_network(base::random& draw, swarm& out) {
  auto& n = out.net;
  n.latency_min = draw.between(50, 1'000);
  n.latency_max = n.latency_min + draw.between(100, 8'000);
  if (draw.chance(50)) {
    n.tail_percent = draw.between(1, 10);
    n.tail_max = n.latency_max + ms(draw.between(5, 300));
  }
  n.drop_percent = draw.chance(50) ? draw.between(1, 12) : 0;
  n.duplicate_percent = draw.chance(50) ? draw.between(1, 10) : 0;
  n.replay_permille = draw.chance(50) ? draw.between(1, 20) : 0;
  n.replay_delay_max = ms(draw.between(10, 3'000));
}

/// How many of a hundred seeds have a kind of fault.
std::uint64_t percent_of(fault_kind kind) {
  switch (kind) {
  case fault_kind::crash:
  case fault_kind::leader_crash:
    return 55;
  case fault_kind::joint_crash:
    return 50;
  case fault_kind::pause:
  case fault_kind::split:
  case fault_kind::isolation:
    return 40;
  case fault_kind::frozen_leader:
  case fault_kind::one_way_cut:
  case fault_kind::graceful_stop:
    return 30;
  case fault_kind::stuck_disk:
  case fault_kind::rolling_restart:
  case fault_kind::clock_jump:
  case fault_kind::lost_hour:
    return 15;
  default:
    return 20;
  }
}

/// Each kind has a stream of its own: a new one leaves the others of each seed as they were.
void draw_faults(const base::random& draw, swarm& out) {
  auto& f = out.faults;
  const auto pace = draw.fork(1'000).between(400, 5'000);
  f.long_absences = draw.fork(1'001).chance(50);
  for (std::size_t i = 0; i < fault_kinds; ++i) {
    auto own = draw.fork(1'100 + i);
    const auto kind = static_cast<fault_kind>(i);
    if (!is_detected(kind) && own.chance(percent_of(kind)))
      f.of(kind) = ms(pace * own.between(50, 200) / 100);
  }
  if (auto damage = draw.fork(1'002); damage.chance(15)) {
    constexpr auto first = static_cast<std::uint64_t>(fault_kind::wiped_disk);
    constexpr auto last = static_cast<std::uint64_t>(fault_kind::second_founding);
    f.of(static_cast<fault_kind>(damage.between(first, last))) = seconds(3);
  }
  out.net.hoards = f.of(fault_kind::old_mail) != 0;
}

/// A lease rests on clocks: their rates differ by less than 14 %, and none stands still while
/// others go on.
void draw_leases(base::random draw, swarm& out) {
  out.policy.lease_ms = draw.between(100, 600);
  out.world.clock_skew_percent = std::min<std::uint64_t>(out.world.clock_skew_percent, 6);
  out.faults.of(fault_kind::frozen_clock) = 0;
}

/// Beside transactions and leases, which have the same keys.
void draw_procedures(base::random& draw, swarm& out) {
  out.procedures = true;
  out.options.procedures = make_script_procedure_table();
  out.users = draw.between(1, 3);
  out.hasty_callers = draw.below(2);
  out.store_clients = out.workers == 0 ? draw.below(3) : 0;
  out.holders = draw.below(3);
  out.clients = std::max<std::size_t>(out.clients / 2, 2);
  if (draw.chance(25))
    out.lacks_procedures = draw.below(out.nodes);
}

/// Small chunks and steps, so that a few keys take many.
void draw_archive(base::random& draw, swarm& out) {
  out.options.archive.retention_ms = draw.between(1'000, 15'000);
  out.options.archive.chunk_bytes = out.large_values ? 1 << 20 : draw.between(20, 1'500);
  out.options.keys_per_loop_iteration = draw.between(1, 4);
  out.store_clients = out.workers == 0 ? draw.between(1, 3) : 0;
  out.watchers = draw.between(1, 2);
}

/// Scales the budgets and limits down, so that a few hundred keys and a few seconds reach them.
void draw_scaled_limits(base::random draw, swarm& out) {
  auto& options = out.options;
  options.keys_per_loop_iteration = draw.chance(70) ? draw.between(4, 32) : draw.between(128, 256);
  out.world.work_step_max = draw.between(100, 5'000); // Other events happen during a large read.
  options.hash_report_interval_ms = draw.between(200, 2'000);
  options.memory_limit_bytes = draw.between(60'000, 120'000);
  options.consensus.uncommitted_bytes_max = draw.between(8'000, 16'000);
  options.snapshot_log_bytes = draw.between(1'000, 6'000);
  options.log_memory_bytes_min = draw.between(200, 2'000);
  if (draw.chance(60)) { // Only the bytes limit the log.
    options.snapshot_entries = driver::options{}.snapshot_entries;
    options.consensus.retained_entries = raft::settings{}.retained_entries;
  }
  out.store_clients = draw.between(2, 5);
  out.bulk_keys = true;
  options.tolerated_garbage_bytes = draw.between(100, 5'000);
  out.world.largest_work = {bulk_puts_max + 2 * out.keys, 4'096, 20'000};
}

/// Small pieces and steps, so that a few keys take many.
void draw_paged_disks(base::random draw, swarm& out) {
  auto& options = out.options;
  options.consensus.has_paged_disk = true;
  if (draw.chance(15))
    out.world.unpaged_nodes = draw.next() & draw.next();
  if (out.bulk_keys && draw.fork(1).chance(30)) { // Nodes without a paged disk join a filled store.
    out.world.unpaged_nodes = ~std::uint64_t{0} << out.nodes;
    out.late_nodes = std::max<std::size_t>(out.late_nodes, 1);
    out.policy.warm_spares = std::max(out.policy.warm_spares, 2U);
    options.memory_limit_bytes /= 2;
  }
  if (draw.chance(50))
    out.world.file_fault_permille = draw.between(1, 20);
  if (out.large_values || out.limit_clients != 0 || draw.chance(20))
    return;
  options.disk_piece_bytes = draw.between(500, 8'000);
  options.consensus.unstored_snapshot_bytes_max = draw.between(1, 4) * options.disk_piece_bytes;
  options.loaded_keys_per_step = draw.between(4, 100);
}

/// Each has a stream of its own, so that the other draws of a seed stay what they were.
void draw_additions(std::uint64_t seed, swarm& out) {
  const base::random draw{seed};
  out.auth_users = draw.fork(2'401).chance(8) ? 1 : 0;
  out.limit_clients = draw.fork(2'402).chance(1) ? 1 : 0;
  if (out.workers != 0 && draw.fork(2'405).chance(50)) // The index is built in many steps.
    out.options.queues.indexed_keys_per_step = draw.fork(2'406).between(1, 8);
  out.mixed_kinds = draw.fork(2'403).chance(8);
  if (auto zones = draw.fork(2'601); zones.chance(8))
    out.zones = zones.between(2, 4);
  if (auto scaled = draw.fork(2'702); scaled.chance(15) && out.workers == 0 && !out.large_values
                                      && out.limit_clients == 0 && !out.upgrades)
    draw_scaled_limits(scaled, out);
  if (auto paged = draw.fork(2'901);
      seed % first_calls_seed >= first_paged_seed && paged.chance(75))
    draw_paged_disks(paged, out);
}

/// Keeps the cluster's faults. Most seeds have few nodes and no other load, which makes them cheap.
void focus_on_workers(base::random draw, swarm& out) {
  out.upgrades = out.ends_with_copies = out.ends_with_a_hung_disk = false;
  out.moves = SIZE_MAX;
  if (draw.chance(2))
    return;
  out.nodes = std::min<std::size_t>(out.nodes, draw.chance(35) ? 1 : draw.chance(95) ? 3 : 7);
  out.late_nodes = std::min<std::size_t>(out.late_nodes, draw.chance(90) ? 0 : 1);
  out.duration = ms(draw.between(4'000, 8'000));
  out.ends_with_the_workers = true;
  out.has_shard_calls = out.is_calls_workload;
  out.large_values = false;
  out.clients = out.users = out.holders = out.watchers = out.watch_users = 0;
  out.auth_users = out.limit_clients = out.hasty_callers = 0;
  if (out.is_durable_workload && draw.chance(25))
    out.options.memory_limit_bytes = draw.between(50'000, 90'000);
}

} // namespace

swarm draw_swarm(std::uint64_t seed) {
  auto draw = base::random{seed}.fork(100);
  swarm out;
  constexpr std::size_t sizes[] = {1, 2, 3, 3, 3, 4, 4, 5, 5, 6, 7};
  out.nodes = sizes[draw.below(11)];
  out.late_nodes = draw.below(4);
  out.some_register_parked = draw.chance(15);
  out.options = quick_options();
  draw_timing(draw, out);
  draw_sizes(draw, out);
  draw_policy(draw, out);
  draw_network(draw, out);
  draw_faults(draw, out);
  out.clients = draw.between(4, 8);
  out.client_pause = ms(draw.between(20, 120));
  out.client_patience = ms(draw.between(400, 2'500));
  out.keys = draw.between(5, 20);
  out.operators = draw.below(3);
  // Who takes a member away in the moment in which another loses its disk may end with a set that
  // has no majority. Nothing can be said of that but that it is safe.
  if (out.faults.of(fault_kind::wiped_disk) != 0 || out.faults.of(fault_kind::rotten_disk) != 0)
    out.operators = 0;
  out.operator_pause = ms(draw.between(300, 2'000));
  // A stream of its own: the other draws of each seed stay what they were.
  if (draw.fork(1).chance(30))
    out.options.heartbeats_per_second_max = draw.fork(2).between(5, 20);
  // With their history, images have some ten kilobytes.
  out.options.consensus.snapshot_chunk_bytes = draw.fork(3).between(500, 30'000);
  out.options.consensus.snapshot_chunks_in_flight_max = draw.fork(4).between(1, 4);
  if (draw.fork(6).chance(40))
    draw_leases(draw.fork(7), out);
  out.options.consensus.inflight_bytes_max = draw.fork(8).chance(50) ? draw.fork(9).between(50, 500)
                                                                     : std::size_t{16} << 20;
  out.options.consensus.writes_in_flight_max = draw.fork(10).between(1, 4);
  out.options.snapshot_step_bytes = draw.fork(11).between(100, 2'500);
  out.options.consensus.snapshot_retention_ticks = draw.fork(30).between(1, 200);
  out.world.paces_rounds = draw.fork(42).chance(75);
  out.world.has_witnesses = draw.fork(60).chance(50);
  // Where the log stays in memory, newcomers get it piece by piece; else they get a snapshot.
  if (draw.fork(31).chance(60))
    out.options.log_memory_bytes_min = draw.fork(32).between(50, 2'000);
  if (auto crowd = draw.fork(20); crowd.chance(20)) {
    out.clients = crowd.between(8, 32);
    out.client_pause *= 2;
  }
  // Sometimes a leader has to listen for longer than a member may be silent.
  if (draw.fork(21).chance(15))
    out.policy.leader_settle_ms = draw.fork(22).between(1'000, 4'000);
  if (draw.fork(23).chance(25))
    out.users = draw.fork(24).between(1, 2);
  // Then words of earlier writes come while later ones are under way, and overtake each other.
  if (draw.fork(25).chance(30))
    out.world.sync_word_max = ms(draw.fork(26).between(1, 40));
  // Who loses its disk before the cluster is upgraded waits for an operator: such runs show that.
  bool damage = false;
  for (std::size_t i = 0; i < fault_kinds; ++i)
    damage |= is_detected(static_cast<fault_kind>(i))
              && out.faults.of(static_cast<fault_kind>(i)) != 0;
  if (auto upgrade = draw.fork(27); !damage && upgrade.chance(15)) {
    out.upgrades = true;
    if (out.nodes > 1 && upgrade.chance(50))
      out.moves = upgrade.between(1, out.nodes - 1);
  }
  if (auto store = draw.fork(35); store.chance(35)) {
    out.store_clients = store.between(1, 3);
    out.holders = store.below(3);
    out.watchers = store.below(3);
    out.clients = std::max<std::size_t>(out.clients / 2, 2);
    out.large_values = out.watchers != 0 && draw.fork(36).chance(5);
    if (auto watching = draw.fork(41); watching.chance(40))
      out.watch_users = watching.between(1, 2);
  }
  if (base::random{seed}.fork(730).chance(8) && draw.fork(37).chance(4)) // A seed with workers.
    out.large_values = true;
  if (out.large_values) { // Else a snapshot would be under way all the time.
    out.options.consensus.snapshot_chunk_bytes = std::size_t{256} << 10;
    out.options.snapshot_step_bytes = std::size_t{64} << 10;
  }
  out.duration = seconds(10);
  out.ends_with_copies = draw.fork(28).chance(5);
  out.ends_with_a_hung_disk = draw.fork(33).chance(15);
  // Whoever is away for a few seconds is forgotten then. No seed of known_seeds.txt draws it.
  if (auto absence = base::random{seed}.fork(159); absence.chance(5))
    out.policy.replace_after_ms = absence.between(100, 400);
  // Clients that erase all there is would take the shards from their holders.
  if (auto sharing = base::random{seed}.fork(730); sharing.chance(8) || seed >= first_calls_seed) {
    out.workers = sharing.between(2, 4);
    out.store_clients = 0;
  }
  if (auto calling = base::random{seed}.fork(811); calling.chance(12))
    draw_procedures(calling, out);
  if (auto archiving = base::random{seed}.fork(1'788); archiving.chance(10)) // No known seed.
    draw_archive(archiving, out);
  if (out.store_clients != 0 && base::random{seed}.fork(1'157).chance(25)) // No known seed.
    out.stream_users = 1;
  draw_additions(seed, out);
  out.is_durable_workload = is_durable_seed(seed);
  out.is_sql_workload = seed >= first_sql_seed;
  out.is_calls_workload = is_calls_seed(seed);
  if (seed >= first_calls_seed)
    focus_on_workers(base::random{seed}.fork(2'801), out);
  return out;
}

std::string_view to_string(network_feature x) noexcept {
  constexpr std::string_view names[] = {"drops", "duplicates", "replays", "tails", "down_signs"};
  return x < network_feature::count ? names[static_cast<std::size_t>(x)] : "?";
}

namespace {

std::uint64_t* strength(swarm& x, network_feature what) {
  switch (what) {
  case network_feature::drops:
    return &x.net.drop_percent;
  case network_feature::duplicates:
    return &x.net.duplicate_percent;
  case network_feature::replays:
    return &x.net.replay_permille;
  case network_feature::tails:
    return &x.net.tail_percent;
  default:
    return &x.world.peer_down_percent;
  }
}

} // namespace

bool has(const swarm& x, network_feature what) noexcept {
  auto copy = x;
  return *strength(copy, what) != 0;
}

void turn_off(swarm& x, network_feature what) noexcept {
  *strength(x, what) = 0;
}

membership_policy quick_policy(std::uint32_t target) {
  membership_policy p;
  p.target_members = target;
  p.stabilization_ms = 100;
  p.pairing_wait_ms = 300;
  p.replace_after_ms = 2'000;
  p.leader_settle_ms = 300;
  p.eviction_budget = 2;
  p.eviction_window_ms = 3'000;
  p.transition_timeout_ms = 1'500;
  return p;
}

driver::options quick_options() {
  driver::options o;
  o.cluster_name = "sim";
  o.tick_ms = 40;
  o.consensus.election_ticks = 6;
  o.heartbeat_ms = 200;
  o.join_backoff_ms_min = 50;
  o.join_backoff_ms_max = 500;
  o.discovery_timeout_ms = 200;
  o.controller_report_interval_ms = 100;
  o.snapshot_entries = 100;
  o.handover_timeout_ms = 2'000;
  o.hash_report_interval_ms = 0;        // Seeds with scaled limits draw an interval.
  o.queues.result_retention_ms = 2'000; // A run ends when all leases have expired.
  return o;
}

} // namespace quorate::sim
