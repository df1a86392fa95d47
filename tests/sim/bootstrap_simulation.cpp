#include "tests/sim/bootstrap_simulation.hpp"

#include "tests/sim/checks/violation.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/faults/swarm.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::sim {

namespace {

/// The kind of fault that a run injects in addition to crashes and partitions. A run uses only one
/// kind, because a wrongly forced bootstrap combined with lost disks is expected to lose data.
enum class bootstrap_fault : std::uint8_t {
  lost_disks,
  changed_node_lists,
  wrongly_forced_bootstraps
};

using node_list = std::vector<std::size_t>;

class bootstrap_run {
public:
  bootstrap_run(std::uint64_t seed, trace& lines, coverage& situations)
    : rng_(base::random{seed}.fork(4'711)),
      world_(seed, make_world_conditions(), lines, situations),
      fault_kind_(static_cast<bootstrap_fault>(rng_.below(3))) {
    const std::size_t nodes = fault_kind_ == bootstrap_fault::lost_disks           ? 3
                              : fault_kind_ == bootstrap_fault::changed_node_lists ? 4
                                                                                   : 5;
    for (std::size_t i = 0; i < nodes; ++i) {
      auto o = quick_options();
      o.name = name_of(i);
      world_.add(std::move(o));
    }
    initial_node_list_ = random_node_list(
      fault_kind_ == bootstrap_fault::changed_node_lists ? 3 : nodes);
    alternative_node_list_ = fault_kind_ == bootstrap_fault::changed_node_lists
                               ? random_node_list(3)
                               : initial_node_list_;
    for (std::size_t i = 0; i < nodes; ++i)
      set_initial_nodes(i, initial_node_list_);
    auto& net = world_.net().conditions;
    net.latency_min = 100;
    net.latency_max = rng_.between(200, 20'000);
    net.drop_percent = rng_.below(20);
    net.duplicate_percent = rng_.below(10);
    net.replay_permille = rng_.below(50);
    net.replay_delay_max = ms(rng_.between(10, 2'000));
  }

  void run_scenario() {
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (rng_.chance(70))
        world_.start(i);
    for (auto left = rng_.between(10, 50); left > 0; --left) {
      run_for(rng_.chance(50) ? rng_.below(3'000) : rng_.below(ms(300)));
      inject_fault(rng_.below(world_.size()));
    }
    heal_and_await_convergence();
  }

private:
  /// Disables the world's checkers, which assume one cluster. Here, several clusters may form
  /// without ever serving clients.
  static world_conditions make_world_conditions() {
    world_conditions out;
    out.control.liveness_window_ms = 800;
    out.watched = false;
    return out;
  }

  /// Returns `count` random nodes in random order.
  node_list random_node_list(std::size_t count) {
    node_list all(world_.size());
    for (std::size_t i = 0; i < all.size(); ++i)
      std::swap(all[i] = i, all[rng_.below(i + 1)]);
    all.resize(count);
    return all;
  }

  void set_initial_nodes(std::size_t i, const node_list& list) {
    auto& o = world_.at(i).options;
    o.initial_nodes.clear();
    o.seeds.clear();
    o.initial_policy = quick_policy(static_cast<std::uint32_t>(list.size()));
    const bool named = std::find(list.begin(), list.end(), i) != list.end();
    for (const auto node : list) {
      o.seeds.push_back(name_of(node));
      if (named)
        o.initial_nodes.push_back({name_of(node), name_of(node)});
    }
  }

  static std::string name_of(std::size_t i) {
    return "n" + std::to_string(i);
  }

  // -- faults -------------------------------------------------------------------------------------

  void inject_fault(std::size_t i) {
    auto& p = world_.at(i);
    switch (rng_.below(8)) {
    case 0:
    case 1:
      world_.crash(i, rng_.chance(50));
      break;
    case 2:
      world_.net().cut(i, rng_.below(world_.size()));
      break;
    case 3:
      world_.net().mend();
      break;
    case 4:
      inject_bootstrap_fault(i);
      break;
    default:
      if (!p.running())
        world_.start(i);
    }
  }

  void inject_bootstrap_fault(std::size_t i) {
    switch (fault_kind_) {
    case bootstrap_fault::lost_disks:
      if (rng_.chance(50) && may_lose_disk()) {
        world_.crash(i, true);
        world_.wipe(i);
      } else if (clusters_on_disks().empty()) {
        force_bootstrap(i); // Safe, because no node has data.
      }
      break;
    case bootstrap_fault::changed_node_lists:
      world_.crash(i, true);
      set_initial_nodes(i, rng_.chance(50) ? initial_node_list_ : alternative_node_list_);
      break;
    case bootstrap_fault::wrongly_forced_bootstraps:
      force_bootstrap(i);
      break;
    }
  }

  void force_bootstrap(std::size_t i) {
    world_.ask(i,
               membership::forced_provision_request{{"sim", world_.at(i).options.initial_policy}},
               [](const driver::reply_body&) {});
  }

  /// Allows an existing cluster to lose at most one disk, and only if it has at least three
  /// members.
  bool may_lose_disk() {
    for (const auto& [cluster, disks] : clusters_on_disks())
      if (has_lost_member_disk_ || world_.at(disks.front()).disk.durable_state().entries().empty()
          || initial_voter_count(world_.at(disks.front())) < 3)
        return false;
    has_lost_member_disk_ |= !clusters_on_disks().empty();
    return true;
  }

  static std::size_t initial_voter_count(const process& p) {
    const auto& first = p.disk.durable_state().entries().front();
    return first.config != nullptr ? first.config->voters.size() : 0;
  }

  // -- invariants ---------------------------------------------------------------------------------

  static bool has_log(const process& p) {
    return has_log(p.disk.durable_state());
  }

  /// Returns whether the member has ever stored a log. Includes disks that were lost later, because
  /// their acknowledgements counted toward the majority.
  bool has_ever_stored_log(const raft::replica& member) const {
    for (std::size_t i = 0; i < world_.size(); ++i)
      for (const auto* disk : {&world_.at(i).disk.durable_state(), &world_.at(i).lost_disk})
        if (has_log(*disk) && disk->identity()->storage == member.storage)
          return true;
    return false;
  }

  static bool has_log(const storage::image& disk) {
    return disk.identity() && disk.identity()->id && (disk.snapshot() || !disk.entries().empty());
  }

  using nodes_by_cluster = std::map<std::pair<std::uint64_t, std::uint64_t>, node_list>;

  /// Maps each cluster to the nodes whose disks hold its log.
  nodes_by_cluster clusters_on_disks() const {
    nodes_by_cluster out;
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (const auto& p = world_.at(i); has_log(p))
        out[cluster_key(p.disk.durable_state().identity()->cluster)].push_back(i);
    return out;
  }

  static std::pair<std::uint64_t, std::uint64_t> cluster_key(const fingerprint& x) {
    return {x.high, x.low};
  }

  void run_for(micros duration) {
    const auto until = world_.now() + duration;
    while (world_.time().step(until))
      check_invariants();
  }

  void check_invariants() {
    for (std::size_t i = 0; i < world_.size(); ++i) {
      const auto& p = world_.at(i);
      if (!p.running() || !p.node->is_established_leader())
        continue;
      const auto cluster = cluster_key(p.node->identity().cluster);
      if (!clusters_that_had_leader_.insert(cluster).second)
        continue;
      const auto found = clusters_on_disks();
      const auto& voters = p.core()->active_config().voters;
      const auto have = std::count_if(voters.begin(), voters.end(), [this](const auto& voter) {
        return has_ever_stored_log(voter);
      });
      require(2 * static_cast<std::size_t>(have) > voters.size(),
              "nobody serves clients before a majority has the first entry", p.options.name, "of",
              voters.size(), "members have it", have);
      for (const auto& [other, disks] : found)
        require(other == cluster || clusters_that_had_leader_.count(other) == 0,
                "never two clusters", p.options.name, "leads one, another is on the disk of",
                disks.front());
    }
  }

  // -- healing ------------------------------------------------------------------------------------

  void heal_and_await_convergence() {
    world_.net().mend();
    world_.net().conditions.drop_percent = 0;
    for (std::size_t i = 0; i < world_.size(); ++i) {
      world_.crash(i, true);
      set_initial_nodes(i, initial_node_list_);
      world_.start(i);
    }
    const auto until = world_.now() + seconds(60);
    while (!has_converged() && world_.now() < until)
      run_for(ms(100));
    require_in_time(has_converged() || has_lost_majority(),
                    "nodes that know each other become one cluster", "kind",
                    static_cast<int>(fault_kind_), "clusters", clusters_on_disks().size());
  }

  /// Returns whether so many initial members lost their disks that an operator must intervene.
  bool has_lost_majority() const {
    const auto is_there = [this](const raft::replica& member) {
      for (std::size_t i = 0; i < world_.size(); ++i)
        if (const auto& disk = world_.at(i).disk.durable_state();
            disk.identity() && disk.identity()->storage == member.storage)
          return true;
      return false;
    };
    for (std::size_t i = 0; i < world_.size(); ++i) {
      const auto& p = world_.at(i);
      if (!has_log(p) || p.disk.durable_state().entries().empty() || initial_voter_count(p) == 0)
        continue;
      const auto& members = p.disk.durable_state().entries().front().config->voters;
      const auto left = std::count_if(members.begin(), members.end(), is_there);
      if (2 * static_cast<std::size_t>(left) <= members.size())
        return true;
    }
    return false;
  }

  /// Returns whether every node belongs to the leader's cluster, or to a cluster that never served
  /// clients. An operator must wipe nodes of the latter kind.
  bool has_converged() const {
    const auto leader = world_.leader();
    if (!leader)
      return false;
    const auto cluster = world_.at(*leader).node->identity().cluster;
    for (std::size_t i = 0; i < world_.size(); ++i) {
      const auto& identity = world_.at(i).node->identity();
      const bool stranded = identity.id && identity.cluster != cluster
                            && clusters_that_had_leader_.count(cluster_key(identity.cluster)) == 0;
      if (!stranded && (!identity.id || identity.cluster != cluster))
        return false;
    }
    return true;
  }

  base::random rng_;
  world world_;
  bootstrap_fault fault_kind_;
  node_list initial_node_list_;
  node_list alternative_node_list_;
  bool has_lost_member_disk_ = false;
  std::set<std::pair<std::uint64_t, std::uint64_t>> clusters_that_had_leader_;
};

} // namespace

void simulate_bootstrap(std::uint64_t seed, trace& lines, coverage& situations) {
  bootstrap_run{seed, lines, situations}.run_scenario();
}

} // namespace quorate::sim
