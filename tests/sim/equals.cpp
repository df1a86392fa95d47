#include "tests/sim/equals.hpp"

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

/// What may go wrong beside crashes and cuts. Not all at once: an operator who is wrong about lost
/// disks has lost them.
enum class trouble : std::uint8_t { lost_disks, changed_lists, mistaken_operators };

using names = std::vector<std::size_t>;

class founding {
public:
  founding(std::uint64_t seed, trace& lines, coverage& situations)
    : draw_(base::random{seed}.fork(4'711)),
      world_(seed, conditions(), lines, situations),
      kind_(static_cast<trouble>(draw_.below(3))) {
    const std::size_t nodes = kind_ == trouble::lost_disks      ? 3
                              : kind_ == trouble::changed_lists ? 4
                                                                : 5;
    for (std::size_t i = 0; i < nodes; ++i) {
      auto o = quick_options();
      o.name = name_of(i);
      world_.add(std::move(o));
    }
    first_list_ = list_of(kind_ == trouble::changed_lists ? 3 : nodes);
    other_list_ = kind_ == trouble::changed_lists ? list_of(3) : first_list_;
    for (std::size_t i = 0; i < nodes; ++i)
      give(i, first_list_);
    auto& net = world_.net().conditions;
    net.latency_min = 100;
    net.latency_max = draw_.between(200, 20'000);
    net.drop_percent = draw_.below(20);
    net.duplicate_percent = draw_.below(10);
    net.replay_permille = draw_.below(50);
    net.replay_delay_max = ms(draw_.between(10, 2'000));
  }

  void play() {
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (draw_.chance(70))
        world_.start(i);
    for (auto left = draw_.between(10, 50); left > 0; --left) {
      run(draw_.chance(50) ? draw_.below(3'000) : draw_.below(ms(300)));
      strike(draw_.below(world_.size()));
    }
    heal();
  }

private:
  /// Its checkers know one cluster, and there may be several that never serve anybody.
  static world_conditions conditions() {
    world_conditions out;
    out.control.live_window_ms = 800;
    out.watched = false;
    return out;
  }

  /// Some of the nodes, in any order.
  names list_of(std::size_t count) {
    names all(world_.size());
    for (std::size_t i = 0; i < all.size(); ++i)
      std::swap(all[i] = i, all[draw_.below(i + 1)]);
    all.resize(count);
    return all;
  }

  void give(std::size_t i, const names& list) {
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

  void strike(std::size_t i) {
    auto& p = world_.at(i);
    switch (draw_.below(8)) {
    case 0:
    case 1:
      world_.crash(i, draw_.chance(50));
      break;
    case 2:
      world_.net().cut(i, draw_.below(world_.size()));
      break;
    case 3:
      world_.net().mend();
      break;
    case 4:
      trouble_with(i);
      break;
    default:
      if (!p.running())
        world_.start(i);
    }
  }

  void trouble_with(std::size_t i) {
    switch (kind_) {
    case trouble::lost_disks:
      if (draw_.chance(50) && may_lose()) {
        world_.crash(i, true);
        world_.wipe(i);
      } else if (clusters_on_disks().empty()) {
        force(i); // It is true that nobody has data.
      }
      break;
    case trouble::changed_lists:
      world_.crash(i, true);
      give(i, draw_.chance(50) ? first_list_ : other_list_);
      break;
    case trouble::mistaken_operators:
      force(i);
      break;
    }
  }

  void force(std::size_t i) {
    world_.ask(i,
               membership::forced_provision_request{{"sim", world_.at(i).options.initial_policy}},
               [](const driver::reply_body&) {});
  }

  /// Of a cluster that there is, one disk at most, and none of two members that have nobody else.
  bool may_lose() {
    for (const auto& [cluster, disks] : clusters_on_disks())
      if (lost_of_a_cluster_ || world_.at(disks.front()).disk.durable().entries().empty()
          || members_of(world_.at(disks.front())) < 3)
        return false;
    lost_of_a_cluster_ |= !clusters_on_disks().empty();
    return true;
  }

  static std::size_t members_of(const process& p) {
    const auto& first = p.disk.durable().entries().front();
    return first.config != nullptr ? first.config->voters.size() : 0;
  }

  // -- promises -----------------------------------------------------------------------------------

  static bool has_log(const process& p) {
    return has_log(p.disk.durable());
  }

  /// A disk that was lost since counted when it said so.
  bool had_log(const raft::replica& member) const {
    for (std::size_t i = 0; i < world_.size(); ++i)
      for (const auto* disk : {&world_.at(i).disk.durable(), &world_.at(i).lost_disk})
        if (has_log(*disk) && disk->identity()->storage == member.storage)
          return true;
    return false;
  }

  static bool has_log(const storage::image& disk) {
    return disk.identity() && disk.identity()->id && (disk.snapshot() || !disk.entries().empty());
  }

  using clusters = std::map<std::pair<std::uint64_t, std::uint64_t>, names>;

  /// Of which clusters there are logs, and where.
  clusters clusters_on_disks() const {
    clusters out;
    for (std::size_t i = 0; i < world_.size(); ++i)
      if (const auto& p = world_.at(i); has_log(p))
        out[key_of(p.disk.durable().identity()->cluster)].push_back(i);
    return out;
  }

  static std::pair<std::uint64_t, std::uint64_t> key_of(const fingerprint& x) {
    return {x.high, x.low};
  }

  void run(micros duration) {
    const auto until = world_.now() + duration;
    while (world_.time().step(until))
      look();
  }

  void look() {
    for (std::size_t i = 0; i < world_.size(); ++i) {
      const auto& p = world_.at(i);
      if (!p.running() || !p.node->leads())
        continue;
      const auto cluster = key_of(p.node->identity().cluster);
      if (!served_.insert(cluster).second)
        continue;
      const auto found = clusters_on_disks();
      const auto& voters = p.core()->active_config().voters;
      const auto have = std::count_if(voters.begin(), voters.end(),
                                      [this](const auto& voter) { return had_log(voter); });
      require(2 * static_cast<std::size_t>(have) > voters.size(),
              "nobody serves clients before a majority has the first entry", p.options.name, "of",
              voters.size(), "members have it", have);
      for (const auto& [other, disks] : found)
        require(other == cluster || served_.count(other) == 0, "never two clusters", p.options.name,
                "leads one, another is on the disk of", disks.front());
    }
  }

  // -- the end ------------------------------------------------------------------------------------

  void heal() {
    world_.net().mend();
    world_.net().conditions.drop_percent = 0;
    for (std::size_t i = 0; i < world_.size(); ++i) {
      world_.crash(i, true);
      give(i, first_list_);
      world_.start(i);
    }
    const auto until = world_.now() + seconds(60);
    while (!is_one() && world_.now() < until)
      run(ms(100));
    require_in_time(is_one() || has_lost_majority(),
                    "nodes that know each other become one cluster", "kind",
                    static_cast<int>(kind_), "clusters", clusters_on_disks().size());
  }

  /// A log has begun while its members lost their disks: too few are left, which is for an
  /// operator.
  bool has_lost_majority() const {
    const auto is_there = [this](const raft::replica& member) {
      for (std::size_t i = 0; i < world_.size(); ++i)
        if (const auto& disk = world_.at(i).disk.durable();
            disk.identity() && disk.identity()->storage == member.storage)
          return true;
      return false;
    };
    for (std::size_t i = 0; i < world_.size(); ++i) {
      const auto& p = world_.at(i);
      if (!has_log(p) || p.disk.durable().entries().empty() || members_of(p) == 0)
        continue;
      const auto& members = p.disk.durable().entries().front().config->voters;
      const auto left = std::count_if(members.begin(), members.end(), is_there);
      if (2 * static_cast<std::size_t>(left) <= members.size())
        return true;
    }
    return false;
  }

  /// All belong to the cluster of the leader, or to one that never had clients: their disks say so
  /// for ever, and an operator has to empty them.
  bool is_one() const {
    const auto leader = world_.leader();
    if (!leader)
      return false;
    const auto cluster = world_.at(*leader).node->identity().cluster;
    for (std::size_t i = 0; i < world_.size(); ++i) {
      const auto& own = world_.at(i).node->identity();
      const bool stranded = own.id && own.cluster != cluster
                            && served_.count(key_of(own.cluster)) == 0;
      if (!stranded && (!own.id || own.cluster != cluster))
        return false;
    }
    return true;
  }

  base::random draw_;
  world world_;
  trouble kind_;
  names first_list_;
  names other_list_;
  bool lost_of_a_cluster_ = false;
  std::set<std::pair<std::uint64_t, std::uint64_t>> served_;
};

} // namespace

void found_as_equals(std::uint64_t seed, trace& lines, coverage& situations) {
  founding{seed, lines, situations}.play();
}

} // namespace quorate::sim
