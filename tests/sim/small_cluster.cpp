#include "tests/sim/small_cluster.hpp"

#include "runtime/raft/configurations.hpp"
#include "tests/sim/checks/liveness.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace quorate::sim {

swarm draw_small_cluster(std::uint64_t seed) {
  auto draw = base::random{seed}.fork(7'300);
  const auto drawn = draw_swarm(seed);
  swarm out;
  out.net.latency_min = drawn.net.latency_min;
  out.net.latency_max = drawn.net.latency_max;
  out.world.disk_max = std::clamp(drawn.world.disk_max, out.world.disk_min, ms(5));
  out.world.controller_delay_max = drawn.world.controller_delay_max;
  out.world.peer_down_percent = draw.chance(50) ? 100 : 0;
  out.options = quick_options();
  out.options.consensus.election_ticks = 10;
  out.options.consensus.has_paged_disk = draw.chance(50);
  out.options.heartbeat_ms = draw.between(200, 400);
  out.options.snapshot_entries = draw.between(20, 200);
  out.options.handover_timeout_ms = driver::options{}.handover_timeout_ms;
  out.world.control.liveness_window_ms = 3 * out.options.heartbeat_ms;
  out.policy = membership_policy{};
  out.policy.target_members = draw.chance(70) ? 3U : draw.chance(50) ? 5U : 1U;
  out.policy.stabilization_ms = draw.between(100, 3'000);
  out.policy.leader_settle_ms = draw.between(100, 1'000);
  return out;
}

small_cluster::small_cluster(std::uint64_t seed, const swarm& plan, trace& lines,
                             coverage& situations)
  : options_(plan.options),
    world_(seed, plan.world, lines, situations),
    founder_(world_, world_.stream(7'301), plan.policy),
    client_(world_, world_.stream(7'302), workload_, 0) {
  world_.net().conditions.latency_min = plan.net.latency_min;
  world_.net().conditions.latency_max = plan.net.latency_max;
  workload_.pause = ms(200);
}

std::vector<std::size_t> small_cluster::start_new(std::size_t count, std::size_t zones,
                                                  node_kind kind) {
  const auto first = world_.size();
  auto options = options_;
  options.versions.kind = kind;
  for (std::size_t i = 0; i < first + count; ++i)
    options.seeds.push_back("n" + std::to_string(i));
  std::vector<std::size_t> added;
  for (auto i = first; i < first + count; ++i) {
    options.name = "n" + std::to_string(i);
    options.zone = zones != 0 ? "z" + std::to_string(i % zones) : "";
    added.push_back(world_.add(options));
  }
  for (const auto i : added)
    world_.start(i);
  if (first == 0) {
    founder_.begin(0);
    client_.begin();
  }
  return added;
}

void small_cluster::await(const char* promise, const std::function<bool()>& condition,
                          micros timeout) {
  for (const auto until = world_.now() + timeout; !condition(); world_.run_for(ms(10)))
    require_in_time(world_.now() < until, promise);
}

void small_cluster::await_settled() {
  require_settles(world_, seconds(60));
}

void small_cluster::await_write() {
  const auto before = workload_.acknowledged;
  await("the cluster takes writes", [&] { return workload_.acknowledged > before; });
}

bool small_cluster::has_vote(std::size_t process) const {
  const auto voters = raft::voters_of(world_.log().state().nodes().configuration());
  return std::any_of(voters.begin(), voters.end(), [&](const raft::replica& x) {
    return x.storage == world_.at(process).storage();
  });
}

} // namespace quorate::sim
