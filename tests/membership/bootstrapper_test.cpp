// Randomized tests of the bootstrap protocol in isolation, with lost, delayed and duplicated
// messages, crashes, disk losses, differing lists and forced bootstraps. Covers many more histories
// than the whole-node simulator.
#include "runtime/membership/bootstrapper.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/base/random.hpp"
#include "tests/base/seeds.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::membership {
namespace {

using cluster_key = std::pair<std::uint64_t, std::uint64_t>;

cluster_key cluster_key_of(const fingerprint& x) {
  return {x.high, x.low};
}

/// The faults to inject in addition to message faults and crashes.
struct fault_options {
  std::size_t nodes = 3;
  int disk_wipes = 0;
  bool node_lists_change = false;
  bool operators_force_bootstrap = false;
  bool force_only_when_safe = true; ///< Operators force a bootstrap only while no node has a log.
};

class bootstrap_simulation {
public:
  bootstrap_simulation(std::uint64_t seed, const fault_options& faults)
    : rng_(seed),
      faults_(faults),
      nodes_(faults.nodes),
      wipes_left_(faults.disk_wipes) {
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      replace_disk(i);
      nodes_[i].initial_node_indexes = default_initial_nodes();
    }
  }

  /// Runs one random fault schedule, and returns the violated invariant, if any.
  std::optional<std::string> run() {
    for (int step = 0; step < 400 && !violation_; ++step)
      random_step();
    for (std::size_t i = 0; i < nodes_.size() && !violation_; ++i) {
      crash(i, true);
      nodes_[i].initial_node_indexes = default_initial_nodes();
      start(i);
    }
    for (int round = 0;
         round < 400 && !violation_ && !(has_working_cluster() && all_nodes_may_register());
         ++round)
      fault_free_round();
    if (!violation_ && !has_working_cluster() && !has_lost_majority())
      violation_ = "nobody founds a cluster: " + describe_disks();
    if (!violation_ && has_working_cluster() && !all_nodes_may_register())
      violation_ = "there is a cluster, and a node doesn't join it: " + describe_disks();
    return violation_;
  }

private:
  struct disk {
    storage_id storage;
    std::uint64_t boots = 0;
    std::optional<bootstrap_entry> entry;
    quorate::term current_term{};
    node_id id{};
    fingerprint cluster;
  };

  struct node {
    disk disk_state;
    std::vector<std::size_t> initial_node_indexes;
    std::unique_ptr<bootstrapper> process;
    std::optional<bootstrap_write> pending_write;
  };

  struct outgoing_message {
    std::size_t from = 0;
    bootstrapper::outgoing_message content;
  };

  static std::string name(std::size_t i) {
    return "n" + std::to_string(i);
  }

  std::vector<std::size_t> default_initial_nodes() const {
    std::vector<std::size_t> out;
    for (std::size_t i = 0; i < nodes_.size() - (faults_.node_lists_change ? 1 : 0); ++i)
      out.push_back(i);
    return out;
  }

  /// Returns a conflicting list of initial nodes: the default list with its second node replaced by
  /// the simulation's last node.
  std::vector<std::size_t> conflicting_initial_nodes() const {
    auto out = default_initial_nodes();
    out[1] = nodes_.size() - 1;
    return out;
  }

  // -- node actions -------------------------------------------------------------------------------

  void start(std::size_t i) {
    auto& member = nodes_[i];
    if (member.process)
      return;
    bootstrap_config wants;
    wants.cluster_name = "home";
    const bool named = std::find(member.initial_node_indexes.begin(),
                                 member.initial_node_indexes.end(), i)
                       != member.initial_node_indexes.end();
    for (const auto other : member.initial_node_indexes)
      if (named)
        wants.nodes.push_back({name(other), name(other)});
    storage::recovered found;
    found.identity = storage::marker{};
    found.identity->id = member.disk_state.id;
    found.identity->cluster = member.disk_state.cluster;
    found.state.current_term = member.disk_state.current_term;
    if (member.disk_state.entry)
      found.entries = {member.disk_state.entry->to_raft_entry()};
    ++member.disk_state.boots;
    member.process = std::make_unique<bootstrapper>(
      wants,
      initial_member{
        name(i), name(i), member.disk_state.storage, {member.disk_state.boots, 1}, this_build},
      found, base::random{rng_.next()}, now_ms_);
  }

  void crash(std::size_t i, bool loses_write) {
    auto& x = nodes_[i];
    if (x.pending_write && !loses_write)
      apply_write_to_disk(i);
    x.pending_write.reset();
    x.process.reset();
  }

  void replace_disk(std::size_t i) {
    nodes_[i].disk_state = disk{};
    nodes_[i].disk_state.storage = {++disks_created_, 1};
    for (auto& [cluster, holders] : data_holders_by_cluster_)
      holders.erase(i);
  }

  void collect_outputs(std::size_t i) {
    auto& x = nodes_[i];
    for (auto& each : x.process->take_messages())
      in_flight_.push_back({i, std::move(each)});
    if (const auto* next = x.process->take_pending_write())
      x.pending_write = *next;
  }

  void complete_write(std::size_t i) {
    if (!nodes_[i].pending_write)
      return;
    apply_write_to_disk(i);
    nodes_[i].pending_write.reset();
    nodes_[i].process->on_write_durable();
    collect_outputs(i);
  }

  void apply_write_to_disk(std::size_t i) {
    auto& stored = nodes_[i].disk_state;
    const auto& write = *nodes_[i].pending_write;
    if (write.action == bootstrap_write::kind::abandon) {
      stored.entry.reset();
      return;
    }
    stored.entry = write.entry;
    stored.current_term = std::max(stored.current_term, write.entry.attempt_term);
    if (write.action != bootstrap_write::kind::decide)
      return;
    stored.id = write.id;
    stored.cluster = write.entry.cluster();
    on_log_started(write.entry);
  }

  void deliver(const outgoing_message& sent) {
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      if (name(i) != sent.content.address || !nodes_[i].process)
        continue;
      auto copy = sent.content.message;
      if (const auto* word = std::get_if<founder_word>(&copy))
        nodes_[i].process->on(name(sent.from), *word);
      else
        nodes_[i].process->on(name(sent.from), std::get<first_entry>(copy));
      collect_outputs(i);
    }
  }

  void tick(std::size_t i) {
    if (!nodes_[i].process)
      return;
    nodes_[i].process->tick(now_ms_);
    collect_outputs(i);
  }

  void force_bootstrap(std::size_t i) {
    auto& member = nodes_[i];
    if (!member.process || member.disk_state.id || !member.process->has_initial_node_list())
      return;
    const bool data = std::any_of(nodes_.begin(), nodes_.end(), [](const node& other) {
      return static_cast<bool>(other.disk_state.id);
    });
    if (faults_.force_only_when_safe && data)
      return;
    static_cast<void>(member.process->force_bootstrap());
    collect_outputs(i);
  }

  // -- random steps -------------------------------------------------------------------------------

  void random_step() {
    const auto i = rng_.below(nodes_.size());
    now_ms_ += rng_.below(60);
    switch (rng_.below(16)) {
    case 0:
      return crash(i, rng_.chance(50));
    case 1:
      return start(i);
    case 2:
      if (wipes_left_ > 0 && rng_.chance(30)) {
        --wipes_left_;
        crash(i, true);
        replace_disk(i);
      }
      return;
    case 3:
      if (faults_.node_lists_change && !nodes_[i].disk_state.id) {
        crash(i, true);
        nodes_[i].initial_node_indexes = rng_.chance(50) ? default_initial_nodes()
                                                         : conflicting_initial_nodes();
        start(i);
      }
      return;
    case 4:
      if (faults_.operators_force_bootstrap && rng_.chance(30))
        force_bootstrap(i);
      return;
    case 5:
    case 6:
      return tick(i);
    case 7:
    case 8:
    case 9:
      return complete_write(i);
    default:
      return deliver_one();
    }
  }

  /// Delivers or drops a random in-flight message, and sometimes keeps a duplicate for later.
  void deliver_one() {
    if (in_flight_.empty())
      return;
    const auto at = rng_.chance(60) ? rng_.below(std::min<std::size_t>(in_flight_.size(), 6))
                                    : rng_.below(in_flight_.size());
    const auto x = in_flight_[at];
    if (!rng_.chance(15))
      in_flight_.erase(in_flight_.begin() + static_cast<std::ptrdiff_t>(at));
    if (!rng_.chance(10))
      deliver(x);
  }

  void fault_free_round() {
    now_ms_ += 100;
    for (std::size_t i = 0; i < nodes_.size(); ++i)
      tick(i);
    for (int i = 0; i < 5; ++i) {
      for (const auto& x : std::exchange(in_flight_, {}))
        deliver(x);
      for (std::size_t n = 0; n < nodes_.size(); ++n)
        complete_write(n);
    }
  }

  // -- invariants ---------------------------------------------------------------------------------

  std::set<std::size_t> nodes_with_log(const bootstrap_entry& first) const {
    std::set<std::size_t> out;
    for (std::size_t i = 0; i < nodes_.size(); ++i)
      if (nodes_[i].disk_state.id && nodes_[i].disk_state.cluster == first.cluster())
        out.insert(i);
    return out;
  }

  /// Records that a cluster may hold client data once a majority of its members have started their
  /// logs, and checks that no other cluster holds data.
  void on_log_started(const bootstrap_entry& first) {
    const auto started = nodes_with_log(first);
    if (2 * started.size() <= first.members().size())
      return;
    data_holders_by_cluster_[cluster_key_of(first.cluster())] = started;
    for (const auto& [cluster, holders] : data_holders_by_cluster_)
      if (cluster != cluster_key_of(first.cluster()) && !holders.empty())
        violation_ = "two clusters: " + describe_disks();
  }

  bool has_working_cluster() const {
    return std::any_of(data_holders_by_cluster_.begin(), data_holders_by_cluster_.end(),
                       [](const auto& x) { return !x.second.empty(); });
  }

  /// Returns whether every node without a log is free to register with a cluster.
  bool all_nodes_may_register() const {
    return std::none_of(nodes_.begin(), nodes_.end(),
                        [](const node& x) { return x.process->has_undecided_entry(); });
  }

  /// Returns whether a started cluster has lost its majority of disks, which only an operator can
  /// repair.
  bool has_lost_majority() const {
    return std::any_of(nodes_.begin(), nodes_.end(), [this](const node& x) {
      if (!x.disk_state.id)
        return false;
      const auto& first = *x.disk_state.entry;
      const auto left = std::count_if(nodes_.begin(), nodes_.end(), [&](const node& other) {
        return first.find_by_storage_id(other.disk_state.storage) != nullptr;
      });
      return 2 * static_cast<std::size_t>(left) <= first.members().size();
    });
  }

  std::string describe_disks() const {
    std::string out;
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      const auto& stored = nodes_[i].disk_state;
      out += name(i) + " disk " + std::to_string(stored.storage.high)
             + (stored.id ? " has begun " : " has accepted ")
             + (stored.entry ? std::to_string(stored.entry->attempt_term.value)
                                 + (stored.entry->is_forced() ? " by force of " : " of ")
                                 + stored.entry->proposer().name + " with "
                                 + std::to_string(stored.entry->members().size())
                             : "nothing")
             + "; ";
    }
    return out;
  }

  base::random rng_;
  const fault_options faults_;
  std::vector<node> nodes_;
  std::vector<outgoing_message> in_flight_;
  std::uint64_t now_ms_ = 1'000;
  std::uint64_t disks_created_ = 0;
  int wipes_left_ = 0;
  /// For each cluster, the nodes whose disks may hold client data.
  std::map<cluster_key, std::set<std::size_t>> data_holders_by_cluster_;
  std::optional<std::string> violation_;
};

std::string first_invariant_violation(const fault_options& faults, std::uint64_t seeds) {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed)
    if (const auto violation = bootstrap_simulation{seed, faults}.run())
      return "seed " + std::to_string(seed) + ": " + *violation;
  return {};
}

constexpr fault_options crash_faults{3};
constexpr fault_options lost_disk_faults{3, 2, false, true};
constexpr fault_options all_disks_lost_faults{3, 4, false, true};
constexpr fault_options changed_node_list_faults{4, 0, true, false};
constexpr fault_options unsafe_force_faults{5, 0, false, true, false};

TEST(bootstrapper, forms_exactly_one_cluster_despite_faults) {
  const auto seeds = base::scaled(2'000);
  EXPECT_EQ(first_invariant_violation(crash_faults, seeds), "");
  EXPECT_EQ(first_invariant_violation(lost_disk_faults, seeds), "");
  EXPECT_EQ(first_invariant_violation(all_disks_lost_faults, seeds), "");
  EXPECT_EQ(first_invariant_violation(changed_node_list_faults, seeds), "");
  EXPECT_EQ(first_invariant_violation(unsafe_force_faults, seeds), "");
}

TEST(bootstrapper, mutants_violate_the_invariants) {
  base::set_mutant(mutant::founded_by_a_majority);
  EXPECT_NE(first_invariant_violation(lost_disk_faults, 30'000), "");
  base::set_mutant(mutant::forced_founding_given_up);
  EXPECT_NE(first_invariant_violation(unsafe_force_faults, 30'000), "");
  base::set_mutant(mutant::none);
}

} // namespace
} // namespace quorate::membership
