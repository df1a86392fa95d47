#include "tests/sim/lag_simulation.hpp"

#include "service/readiness.hpp"
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/small_cluster.hpp"

#include <cstddef>
#include <memory>
#include <variant>

namespace quorate::sim {

namespace {

enum class lag_cause : std::uint8_t {
  full_disk,
  hung_disk,
  slow_disk,
  lost_entries,  ///< The link passes heartbeats, but no appends.
  lost_snapshot, ///< The follower needs a snapshot, which never arrives.
  hung_load,     ///< The disk hangs while the follower loads a snapshot.
  failed_disk,   ///< A sync fails, so the follower halts.
  partition,
  diverged_data, ///< The follower keeps its vote, because an operator must examine its data.
  count,
};

template <class Body>
std::size_t raft_message_type() {
  raft::envelope example;
  example.content = Body{};
  return type_of({{}, {}, example});
}

/// Lets appends through again, once the leader has compacted the follower's next entry.
void pass_appends_after_compaction(world& nodes, std::size_t follower) {
  nodes.time().after(seconds(4), [&nodes, follower] {
    const auto log_of = [&nodes](std::size_t i) {
      return nodes.at(i).node->raft_core()->current_status();
    };
    const auto leader = nodes.leader();
    const bool is_replica = nodes.at(follower).node->raft_core() != nullptr;
    if (leader && is_replica
        && log_of(*leader).first_index.value <= log_of(follower).last_log_position.index.value + 1)
      return pass_appends_after_compaction(nodes, follower);
    nodes.net().lose(follower, raft_message_type<raft::append>(), false);
  });
}

void hang_while_loading(world& nodes, std::size_t follower) {
  nodes.net().lose(follower, raft_message_type<raft::append>(), true);
  pass_appends_after_compaction(nodes, follower);
  require_in_time(
    nodes.run_until([&] { return nodes.at(follower).node->is_loading_snapshot(); }, seconds(60)),
    "a follower loads the snapshot that it needs");
  nodes.hang(follower, true);
}

void start_lag(small_cluster& cluster, std::size_t follower, lag_cause cause) {
  auto& nodes = cluster.nodes();
  switch (cause) {
  case lag_cause::full_disk:
    return nodes.set_room(follower, disk_room::none);
  case lag_cause::hung_disk:
    return nodes.hang(follower, true);
  case lag_cause::slow_disk:
    nodes.at(follower).slow_until = nodes.now() + seconds(3'600);
    nodes.at(follower).slower = ms(600);
    return;
  case lag_cause::hung_load:
    return hang_while_loading(nodes, follower);
  case lag_cause::failed_disk:
    nodes.at(follower).sync_fails = true;
    return;
  case lag_cause::partition:
    return nodes.net().split({follower}, nodes.size());
  case lag_cause::diverged_data:
    return nodes.corrupt_store(follower);
  case lag_cause::lost_snapshot:
    nodes.net().lose(follower, raft_message_type<raft::install_snapshot>(), true);
    pass_appends_after_compaction(nodes, follower);
    [[fallthrough]];
  default:
    nodes.net().lose(follower, raft_message_type<raft::append>(), true);
  }
}

bool is_ready_to_serve(const process& p) {
  return p.running() && service::readiness_of(p.node->status(), {}, {}).ok;
}

/// Opens a watch at the process. The flag is set when the node ends that watch.
std::shared_ptr<bool> open_watch(world& nodes, std::size_t process) {
  auto has_ended = std::make_shared<bool>(false);
  const auto watcher = nodes.connect(
    process, nodes.stream(7'321),
    [has_ended](const kv::watch_notification& update) {
      *has_ended = *has_ended || std::holds_alternative<kv::watch_ended>(update);
    },
    [has_ended] { *has_ended = true; });
  nodes.watch(watcher, {kv::watch_begin{kv::watch_id{1}, {"unused/", "unused0"}}});
  return has_ended;
}

} // namespace

void simulate_lagging_follower(std::uint64_t seed, trace& lines, coverage& situations) {
  auto plan = draw_small_cluster(seed);
  plan.policy.target_members = 3;
  auto draw = base::random{seed}.fork(7'320);
  const auto cause = static_cast<lag_cause>(
    draw.below(static_cast<std::uint64_t>(lag_cause::count)));
  const bool loads = cause == lag_cause::hung_load;
  plan.policy.replace_after_ms = loads ? 30'000 : 5'000;
  plan.options.snapshot_entries = loads || cause == lag_cause::lost_snapshot ? 3 : 10'000;
  plan.options.consensus.has_paged_disk = plan.options.consensus.has_paged_disk || loads;
  plan.options.loaded_keys_per_step = 1;
  plan.options.hash_report_interval_ms = 500;
  plan.options.snapshot_log_ratio = 0;
  plan.options.log_memory_bytes_min = 0;
  plan.options.consensus.retained_entries = 2;
  small_cluster cluster{seed, plan, lines, situations};
  auto& nodes = cluster.nodes();
  const auto all = cluster.start_new(4);
  cluster.await_settled();
  auto follower = draw.below(all.size());
  while (follower == nodes.leader() || !cluster.has_vote(follower))
    follower = (follower + 1) % all.size();
  const auto has_watch_ended = open_watch(nodes, follower);
  cluster.await("a follower accepts a watch", [&] { return !nodes.at(follower).watches.empty(); });

  start_lag(cluster, follower, cause);
  cluster.await("a follower that doesn't keep up doesn't serve",
                [&] { return *has_watch_ended && !is_ready_to_serve(nodes.at(follower)); });
  require(cluster.has_vote(follower), "a follower stops serving before it is replaced");
  situations.hit(situation::follower_lags);
  cluster.await("a spare replaces a follower that doesn't keep up", [&] {
    for (const auto i : all)
      require(i == follower || is_ready_to_serve(nodes.at(i)),
              "the members that keep up stay ready", nodes.at(i).options.name);
    return cause == lag_cause::diverged_data || !cluster.has_vote(follower);
  });
  cluster.await_write();
}

} // namespace quorate::sim
