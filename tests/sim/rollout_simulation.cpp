#include "tests/sim/rollout_simulation.hpp"

#include "quorate/internal/node_health.hpp"
#include "quorate/rollout.hpp"
#include "service/readiness.hpp"
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/clients.hpp"
#include "tests/sim/clients/operators.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/faults/swarm.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::sim {

namespace {

constexpr std::size_t rollout_zones = 3;
/// Far below the default eviction window, so that a change that waits for the budget is a stall.
constexpr micros rollout_step_timeout = seconds(60);

/// What a seed's deployment is like.
struct deployment {
  swarm base; ///< Only the options, the policy and the delays are used.
  std::size_t servers = 3;
  std::size_t workers = 0;
  std::size_t steps = 3;
  std::uint16_t first_level = membership::this_build.feature_level;
  node_kind kind = node_kind::durable;
  bool has_zones = false;
  bool renames = false;           ///< A new machine may get a new name.
  bool has_misnamed_node = false; ///< A node of another kind has a server's name.
};

deployment draw_deployment(std::uint64_t seed) {
  auto draw = base::random{seed}.fork(7'200);
  deployment out;
  out.base = draw_swarm(seed);
  auto& policy = out.base.policy;
  const auto target = draw.chance(75) ? 3U : 5U;
  out.servers = target + draw.below(3);
  out.workers = draw.below(3);
  out.steps = out.servers + draw.below(3);
  out.has_zones = draw.chance(60);
  out.renames = draw.chance(30);
  out.kind = draw.chance(10) ? node_kind::in_memory : node_kind::durable;
  const bool upgrades = draw.chance(30);
  if (upgrades)
    out.first_level = membership::feature_level_min;
  out.has_misnamed_node = out.kind == node_kind::durable && draw.chance(30);
  policy.target_members = target;
  policy.min_members = 0;
  policy.warm_spares = static_cast<std::uint32_t>(draw.between(upgrades || out.renames ? 1 : 0, 2));
  policy.replace_after_ms = draw.between(1'500, 6'000);
  policy.transition_timeout_ms = membership_policy{}.transition_timeout_ms;
  policy.eviction_budget = 1;
  // A server that never returns is replaced only when the budget allows it.
  policy.eviction_window_ms = out.renames ? draw.between(3'000, 9'000)
                                          : membership_policy{}.eviction_window_ms;
  // The swarm's small limits would make a snapshot take longer than a whole step.
  const auto timing = out.base.options;
  auto& options = out.base.options = quick_options();
  options.tick_ms = timing.tick_ms;
  options.consensus.election_ticks = timing.consensus.election_ticks;
  options.heartbeat_ms = timing.heartbeat_ms;
  options.controller_report_interval_ms = timing.controller_report_interval_ms;
  options.snapshot_entries = draw.between(20, 200);
  options.consensus.retained_entries = draw.between(0, 50);
  out.base.world.disk_max = std::min(out.base.world.disk_max, ms(5));
  out.base.world.sync_word_max = world_conditions{}.sync_word_max;
  out.base.world.largest_work = {};
  if (draw.chance(40)) { // A restarted member loads its snapshot for seconds.
    options.consensus.has_paged_disk = true;
    options.loaded_keys_per_step = 1;
    out.base.world.work_step_max = ms(20);
    out.base.world.file_fault_permille = 0;
    out.base.world.unpaged_nodes = 0;
  }
  return out;
}

/// One place in the deployment, such as a pod. A new disk is a new process of the world.
struct slot {
  std::size_t process = 0;
  std::unique_ptr<service::readiness_tracker> readiness;
  bool was_ready_as_voter = false;
};

class rollout {
public:
  rollout(std::uint64_t seed, trace& lines, coverage& situations)
    : deployment_(draw_deployment(seed)),
      world_(seed, deployment_.base.world, lines, situations),
      draw_(world_.stream(7'201)),
      founder_(world_, world_.stream(7'202), deployment_.base.policy),
      client_(world_, world_.stream(7'203), workload_, 0) {
    world_.net().conditions.latency_min = deployment_.base.net.latency_min;
    world_.net().conditions.latency_max = deployment_.base.net.latency_max;
    workload_.pause = ms(200);
  }

  void play() {
    start_cluster();
    const auto servers = deployment_.servers;
    for (std::size_t step = 0; step < deployment_.steps; ++step) {
      // The first round reaches each server once, and so completes an upgrade.
      replace_or_restart(slots_[step < servers ? servers - 1 - step : draw_.below(servers)]);
      if (deployment_.workers != 0 && draw_.chance(30))
        replace_or_restart(slots_[servers + draw_.below(deployment_.workers)]);
      wait_until_all_are_ready();
    }
    require_in_time(run_until([this] { return is_at_target(); }),
                    "a rollout ends at the target, spread over the zones");
    require_newest_level();
    const auto before = workload_.acknowledged;
    require_in_time(run_until([&] { return workload_.acknowledged > before; }),
                    "a cluster takes writes after a rollout");
    world_.situations().hit(situation::rollout_completed);
  }

private:
  // -- the operator -------------------------------------------------------------------------------

  void start_cluster() {
    slots_.resize(deployment_.servers + deployment_.workers);
    for (std::size_t i = 0; i < slots_.size(); ++i) {
      auto options = deployment_.base.options;
      options.name = "n" + std::to_string(i);
      options.versions.feature_level = deployment_.first_level;
      options.versions.kind = i < deployment_.servers ? deployment_.kind : node_kind::worker;
      if (deployment_.has_zones)
        options.zone = "z" + std::to_string(i % rollout_zones);
      slots_[i].process = world_.add(std::move(options));
    }
    for (auto& each : slots_)
      start(each);
    founder_.begin(0);
    client_.begin();
    wait_until_all_are_ready();
    if (!deployment_.has_misnamed_node)
      return;
    auto options = world_.at(slots_[draw_.below(deployment_.servers)].process).options;
    options.address = "misnamed";
    options.versions.kind = draw_.chance(60) ? node_kind::worker : node_kind::in_memory;
    world_.start(world_.add(std::move(options)));
  }

  void start(slot& place) {
    auto& seeds = world_.at(place.process).options.seeds;
    seeds.clear();
    for (std::size_t i = 0; i < deployment_.servers; ++i)
      seeds.push_back(world_.at(slots_[i].process).options.address);
    place.readiness = std::make_unique<service::readiness_tracker>(service::readiness_options{});
    place.was_ready_as_voter = false;
    world_.start(place.process);
  }

  void replace_or_restart(slot& place) {
    if (draw_.chance(70))
      world_.stop(place.process);
    else
      world_.crash(place.process, false);
    run_until([&] { return !world_.at(place.process).running(); });
    const auto back_at = world_.now() + (draw_.chance(70) ? draw_.below(ms(300)) : seconds(4));
    run_until([&] { return world_.now() >= back_at; });
    auto& options = world_.at(place.process).options;
    options.versions.feature_level = membership::this_build.feature_level;
    if (options.versions.kind != node_kind::durable || draw_.chance(60)) {
      auto next = options;
      if (deployment_.renames && draw_.chance(50)) {
        next.name = next.address = "n" + std::to_string(world_.size());
        world_.situations().hit(situation::rollout_new_name);
      }
      place.process = world_.add(std::move(next));
      world_.situations().hit(situation::rollout_empty_disk);
    }
    start(place);
  }

  void wait_until_all_are_ready() {
    std::string unready;
    const bool done = run_until([&] {
      unready.clear();
      check_health();
      for (auto& each : slots_)
        if (const auto why = probe(each); !why.empty())
          unready += world_.at(each.process).options.name + ": " + why + ". ";
      return unready.empty();
    });
    require_in_time(done, "all nodes become ready", unready);
  }

  // -- what a process does for `/readyz` ----------------------------------------------------------

  /// Returns the first check that fails, or nothing.
  std::string probe(slot& place) {
    const auto status = world_.at(place.process).node->status();
    const auto health = place.readiness->evaluate(status, {}, world_.now() / 1'000,
                                                  [&] { return fetch_blocker(status.id); });
    const bool votes = status.position == "member/voter";
    place.was_ready_as_voter = votes && (health.ok || place.was_ready_as_voter);
    for (const auto& each : health.checks)
      if (!each.ok)
        return each.name + ' ' + each.detail;
    return {};
  }

  template <class Reply>
  std::optional<Reply> ask_leader(ops::question question) {
    const auto leader = world_.leader();
    if (!leader)
      return std::nullopt;
    const auto reply = std::make_shared<std::optional<Reply>>();
    world_.ask(*leader, std::move(question), [reply](const driver::reply_body& body) {
      *reply = std::get<Reply>(*std::get<base::boxed<ops::question_reply>>(body));
    });
    world_.run_until([&] { return reply->has_value(); }, ms(500));
    return *reply && (*reply)->refusal.code == errc::none ? *reply : std::nullopt;
  }

  std::optional<ops::health_reply> fetch_health() {
    auto health = ask_leader<ops::health_reply>(ops::health_request{});
    world_.run_for(draw_.between(ms(10), ms(60)));
    if (health)
      health = ask_leader<ops::health_reply>(
        ops::health_request{health->health.leader_term, health->health.entry});
    return health;
  }

  result<std::string> fetch_blocker(node_id self) {
    const auto health = fetch_health();
    ops::page_request own_row;
    own_row.filter.ids = {self};
    const auto page = ask_leader<ops::page_reply>(own_row);
    if (!health || !page)
      return make_error(errc::no_leader);
    return rollout_blocker(self, page->page.nodes, health->health);
  }

  // -- the checks, which see everything -----------------------------------------------------------

  /// Checks the invariants ten times a second. Returns false after `rollout_step_timeout`.
  template <class Condition>
  bool run_until(const Condition& condition) {
    const auto until = world_.now() + rollout_step_timeout;
    while (world_.now() < until) {
      check_quorum();
      check_nodes();
      if (condition())
        return true;
      world_.run_for(ms(100));
    }
    return false;
  }

  bool is_running(const raft::replica& voter) const {
    return std::any_of(slots_.begin(), slots_.end(), [&](const slot& each) {
      const auto& p = world_.at(each.process);
      return p.running() && p.storage() == voter.storage;
    });
  }

  void check_quorum() const {
    const auto config = world_.log().state().nodes().configuration();
    for (const auto* voters : {&config.voters, &config.outgoing}) {
      const auto running = std::count_if(voters->begin(), voters->end(),
                                         [this](const auto& x) { return is_running(x); });
      require(voters->empty() || 2 * static_cast<std::size_t>(running) > voters->size(),
              "a rollout that follows the readiness keeps the quorum", running, "of",
              voters->size(), "version", config.version.value);
    }
  }

  /// Does what `quorate status --check` does. Any one member may stop only if all others can vote
  /// and lead.
  void check_health() {
    const auto reply = fetch_health();
    if (!reply)
      return;
    for (const auto& member : reply->health.nodes)
      for (const auto& each : slots_)
        if (const auto& p = world_.at(each.process);
            member.voter && member.written && p.running() && p.node->identity().id == member.node)
          require(condition_of(p.node->status()) == replica_condition::ready,
                  "a member that counts as healthy can vote and lead", p.options.name);
  }

  /// A spare that never returns keeps its old level until `transition_timeout_ms` has passed.
  void require_newest_level() {
    const auto is_newest = [this] {
      return world_.log().state().nodes().feature_level() == membership::this_build.feature_level;
    };
    const auto learners = world_.log().state().nodes().configuration().learners;
    if (!std::all_of(learners.begin(), learners.end(), [this](auto& x) { return is_running(x); }))
      world_.run_until(is_newest, ms(deployment_.base.policy.transition_timeout_ms));
    require_in_time(run_until(is_newest), "a rollout ends at the newest feature level");
  }

  void check_nodes() {
    for (auto& each : slots_) {
      const auto& p = world_.at(each.process);
      if (!p.running() || p.node->stopping())
        continue;
      require(p.node->halt_reason().code == errc::none, "no node halts in a rollout",
              p.options.name, to_string(p.node->halt_reason()));
      if (!each.was_ready_as_voter)
        continue;
      const auto why = probe(each);
      require(why.empty() || !each.was_ready_as_voter,
              "a voter stays ready while another server is down", p.options.name, why);
    }
  }

  bool is_at_target() const {
    const auto& nodes = world_.log().state().nodes();
    const auto voters = nodes.configuration().voters;
    const auto& policy = nodes.policy();
    std::map<std::string, std::size_t> by_zone;
    std::size_t fullest = 0;
    for (const auto& voter : voters)
      fullest = std::max(fullest, ++by_zone[nodes.labels_of(voter.id).zone]);
    const bool rebalances = deployment_.has_zones && policy.warm_spares != 0;
    return !nodes.is_joint() && voters.size() == policy.target_members

           && std::all_of(voters.begin(), voters.end(), [this](auto& x) { return is_running(x); })
           && (!rebalances || fullest <= (voters.size() + rollout_zones - 1) / rollout_zones);
  }

  const deployment deployment_;
  world world_;
  base::random draw_;
  founder founder_;
  workload workload_;
  client client_;
  std::vector<slot> slots_; ///< The servers, and then the workers.
};

} // namespace

void simulate_rollout(std::uint64_t seed, trace& lines, coverage& situations) {
  rollout{seed, lines, situations}.play();
}

} // namespace quorate::sim
