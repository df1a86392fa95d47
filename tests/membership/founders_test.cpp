// Nodes that found their cluster together, by their decisions alone: letters are lost, late and
// repeated, processes and disks die, lists differ, and operators found by force. The simulator has
// whole nodes; here are many more histories.
#include "runtime/membership/founders.hpp"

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

using key = std::pair<std::uint64_t, std::uint64_t>;

key key_of(const fingerprint& x) {
  return {x.high, x.low};
}

/// What may go wrong beside letters and crashes.
struct troubles {
  std::size_t nodes = 3;
  int wipes = 0;
  bool lists_change = false;
  bool forced = false;
  bool operators_are_right = true; ///< Nobody whom they leave out has a log.
};

class village {
public:
  village(std::uint64_t seed, const troubles& with)
    : draw_(seed),
      with_(with),
      nodes_(with.nodes),
      wipes_left_(with.wipes) {
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      replace_disk(i);
      nodes_[i].list = usual_list();
    }
  }

  /// Why a promise is broken, if one is.
  std::optional<std::string> play() {
    for (int step = 0; step < 400 && !broken_; ++step)
      any_step();
    for (std::size_t i = 0; i < nodes_.size() && !broken_; ++i) {
      crash(i, true);
      nodes_[i].list = usual_list();
      start(i);
    }
    for (int round = 0; round < 400 && !broken_ && !(is_served() && all_are_free()); ++round)
      calm_round();
    if (!broken_ && !is_served() && !has_lost_majority())
      broken_ = "nobody founds a cluster: " + state();
    if (!broken_ && is_served() && !all_are_free())
      broken_ = "there is a cluster, and a node doesn't join it: " + state();
    return broken_;
  }

private:
  struct disk {
    storage_id storage;
    std::uint64_t boots = 0;
    std::optional<bootstrap_entry> entry;
    quorate::term current{};
    node_id id{};
    fingerprint cluster;
  };

  struct node {
    disk durable;
    std::vector<std::size_t> list;
    std::unique_ptr<bootstrapper> process;
    std::optional<bootstrap_write> writes;
  };

  struct outgoing_message {
    std::size_t from = 0;
    bootstrapper::outgoing_message what;
  };

  static std::string name(std::size_t i) {
    return "n" + std::to_string(i);
  }

  std::vector<std::size_t> usual_list() const {
    std::vector<std::size_t> out;
    for (std::size_t i = 0; i < nodes_.size() - (with_.lists_change ? 1 : 0); ++i)
      out.push_back(i);
    return out;
  }

  /// The last node in the place of the second.
  std::vector<std::size_t> other_list() const {
    auto out = usual_list();
    out[1] = nodes_.size() - 1;
    return out;
  }

  // -- what a node does -------------------------------------------------------------------------------

  void start(std::size_t i) {
    auto& x = nodes_[i];
    if (x.process)
      return;
    bootstrap_config wants;
    wants.cluster_name = "home";
    const bool named = std::find(x.list.begin(), x.list.end(), i) != x.list.end();
    for (const auto other : x.list)
      if (named)
        wants.nodes.push_back({name(other), name(other)});
    storage::recovered found;
    found.identity = storage::marker{};
    found.identity->id = x.durable.id;
    found.identity->cluster = x.durable.cluster;
    found.state.current_term = x.durable.current;
    if (x.durable.entry)
      found.entries = {x.durable.entry->entry()};
    ++x.durable.boots;
    x.process = std::make_unique<bootstrapper>(
      wants, initial_member{name(i), name(i), x.durable.storage, {x.durable.boots, 1}, this_build},
      found, base::random{draw_.next()}, now_ms_);
  }

  void crash(std::size_t i, bool loses_write) {
    auto& x = nodes_[i];
    if (x.writes && !loses_write)
      apply(i);
    x.writes.reset();
    x.process.reset();
  }

  void replace_disk(std::size_t i) {
    nodes_[i].durable = disk{};
    nodes_[i].durable.storage = {++disks_, 1};
    for (auto& [cluster, holders] : data_)
      holders.erase(i);
  }

  void follow(std::size_t i) {
    auto& x = nodes_[i];
    for (auto& each : x.process->take_messages())
      post_.push_back({i, std::move(each)});
    if (const auto* next = x.process->take_write())
      x.writes = *next;
  }

  void written(std::size_t i) {
    if (!nodes_[i].writes)
      return;
    apply(i);
    nodes_[i].writes.reset();
    nodes_[i].process->written();
    follow(i);
  }

  void apply(std::size_t i) {
    auto& to = nodes_[i].durable;
    const auto& what = *nodes_[i].writes;
    if (what.action == bootstrap_write::kind::abandon) {
      to.entry.reset();
      return;
    }
    to.entry = what.entry;
    to.current = std::max(to.current, what.entry.attempt);
    if (what.action != bootstrap_write::kind::decide)
      return;
    to.id = what.id;
    to.cluster = what.entry.cluster();
    has_begun(what.entry);
  }

  void deliver(const outgoing_message& x) {
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      if (name(i) != x.what.address || !nodes_[i].process)
        continue;
      auto copy = x.what.message;
      if (const auto* word = std::get_if<founder_word>(&copy))
        nodes_[i].process->on(name(x.from), *word);
      else
        nodes_[i].process->on(name(x.from), std::get<first_entry>(copy));
      follow(i);
    }
  }

  void tick(std::size_t i) {
    if (!nodes_[i].process)
      return;
    nodes_[i].process->tick(now_ms_);
    follow(i);
  }

  void force(std::size_t i) {
    auto& x = nodes_[i];
    if (!x.process || x.durable.id || !x.process->has_list())
      return;
    const bool data = std::any_of(nodes_.begin(), nodes_.end(), [](const node& other) {
      return static_cast<bool>(other.durable.id);
    });
    if (with_.operators_are_right && data)
      return;
    static_cast<void>(x.process->force());
    follow(i);
  }

  // -- what happens ---------------------------------------------------------------------------------------

  void any_step() {
    const auto i = draw_.below(nodes_.size());
    now_ms_ += draw_.below(60);
    switch (draw_.below(16)) {
    case 0:
      return crash(i, draw_.chance(50));
    case 1:
      return start(i);
    case 2:
      if (wipes_left_ > 0 && draw_.chance(30)) {
        --wipes_left_;
        crash(i, true);
        replace_disk(i);
      }
      return;
    case 3:
      if (with_.lists_change && !nodes_[i].durable.id) {
        crash(i, true);
        nodes_[i].list = draw_.chance(50) ? usual_list() : other_list();
        start(i);
      }
      return;
    case 4:
      if (with_.forced && draw_.chance(30))
        force(i);
      return;
    case 5:
    case 6:
      return tick(i);
    case 7:
    case 8:
    case 9:
      return written(i);
    default:
      return deliver_one();
    }
  }

  /// Any of those under way; it may come again, however late.
  void deliver_one() {
    if (post_.empty())
      return;
    const auto at = draw_.chance(60) ? draw_.below(std::min<std::size_t>(post_.size(), 6))
                                     : draw_.below(post_.size());
    const auto x = post_[at];
    if (!draw_.chance(15))
      post_.erase(post_.begin() + static_cast<std::ptrdiff_t>(at));
    if (!draw_.chance(10))
      deliver(x);
  }

  void calm_round() {
    now_ms_ += 100;
    for (std::size_t i = 0; i < nodes_.size(); ++i)
      tick(i);
    for (int i = 0; i < 5; ++i) {
      for (const auto& x : std::exchange(post_, {}))
        deliver(x);
      for (std::size_t n = 0; n < nodes_.size(); ++n)
        written(n);
    }
  }

  // -- promises ---------------------------------------------------------------------------------------------

  std::set<std::size_t> who_has(const bootstrap_entry& first) const {
    std::set<std::size_t> out;
    for (std::size_t i = 0; i < nodes_.size(); ++i)
      if (nodes_[i].durable.id && nodes_[i].durable.cluster == first.cluster())
        out.insert(i);
    return out;
  }

  /// Once a majority has the log, it elects a leader, and clients may write.
  void has_begun(const bootstrap_entry& first) {
    const auto who = who_has(first);
    if (2 * who.size() <= first.members().size())
      return;
    data_[key_of(first.cluster())] = who;
    for (const auto& [cluster, holders] : data_)
      if (cluster != key_of(first.cluster()) && !holders.empty())
        broken_ = "two clusters: " + state();
  }

  bool is_served() const {
    return std::any_of(data_.begin(), data_.end(), [](const auto& x) { return !x.second.empty(); });
  }

  /// Whoever has no log may register with those that have one.
  bool all_are_free() const {
    return std::none_of(nodes_.begin(), nodes_.end(),
                        [](const node& x) { return x.process->has_undecided_entry(); });
  }

  /// A log has begun, and too many of its members' disks are gone: that is for an operator.
  bool has_lost_majority() const {
    return std::any_of(nodes_.begin(), nodes_.end(), [this](const node& x) {
      if (!x.durable.id)
        return false;
      const auto& first = *x.durable.entry;
      const auto left = std::count_if(nodes_.begin(), nodes_.end(), [&](const node& other) {
        return first.find(other.durable.storage) != nullptr;
      });
      return 2 * static_cast<std::size_t>(left) <= first.members().size();
    });
  }

  std::string state() const {
    std::string out;
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      const auto& x = nodes_[i].durable;
      out += name(i) + " disk " + std::to_string(x.storage.high)
             + (x.id ? " has begun " : " has accepted ")
             + (x.entry
                  ? std::to_string(x.entry->attempt.value)
                      + (x.entry->forced() ? " by force of " : " of ") + x.entry->proposer().name
                      + " with " + std::to_string(x.entry->members().size())
                  : "nothing")
             + "; ";
    }
    return out;
  }

  base::random draw_;
  const troubles with_;
  std::vector<node> nodes_;
  std::vector<outgoing_message> post_;
  std::uint64_t now_ms_ = 1'000;
  std::uint64_t disks_ = 0;
  int wipes_left_ = 0;
  std::map<key, std::set<std::size_t>> data_; ///< Whose disks may hold what clients wrote.
  std::optional<std::string> broken_;
};

std::string first_failure(const troubles& with, std::uint64_t seeds) {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed)
    if (const auto why = village{seed, with}.play())
      return "seed " + std::to_string(seed) + ": " + *why;
  return {};
}

constexpr troubles crashes{3};
constexpr troubles lost_disks{3, 2, false, true};
constexpr troubles all_disks_lost{3, 4, false, true};
constexpr troubles changed_lists{4, 0, true, false};
constexpr troubles mistaken_operators{5, 0, false, true, false};

TEST(founders, become_one_cluster_whatever_happens) {
  const auto seeds = base::scaled(2'000);
  EXPECT_EQ(first_failure(crashes, seeds), "");
  EXPECT_EQ(first_failure(lost_disks, seeds), "");
  EXPECT_EQ(first_failure(all_disks_lost, seeds), "");
  EXPECT_EQ(first_failure(changed_lists, seeds), "");
  EXPECT_EQ(first_failure(mistaken_operators, seeds), "");
}

TEST(founders, who_break_a_rule_become_two) {
  base::set_mutant(mutant::founded_by_a_majority);
  EXPECT_NE(first_failure(lost_disks, 30'000), "");
  base::set_mutant(mutant::forced_founding_given_up);
  EXPECT_NE(first_failure(mistaken_operators, 30'000), "");
  base::set_mutant(mutant::none);
}

} // namespace
} // namespace quorate::membership
