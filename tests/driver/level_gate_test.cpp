// Tests that the data of earlier releases reaches the served feature level before it is served.
#include "runtime/driver/level_gate.hpp"

#include "tests/base/seeds.hpp"
#include "tests/driver/cluster.hpp"
#include "tests/membership/situations.hpp"
#include "tests/released/frozen_logs.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace quorate::driver {
namespace {

using membership::feature_level_min;
using testing::ElementsAre;
using testing::HasSubstr;

// -- the leader's decision ------------------------------------------------------------------------

/// Node 1 leads the members 2 and 3, and the learner 4. All rows have level 7.
class a_level_gate : public testing::Test {
protected:
  static constexpr std::uint64_t election_ticks = 10;

  a_level_gate() {
    for (const std::uint32_t id : {2U, 3U, 4U}) {
      auto& added = peers_.emplace_back();
      added.peer.id = node_id{id};
      added.learner = id == 4;
      added.has_replied = true;
    }
    cluster_.members({1, 2, 3}).learners({4}).feature_level(7);
  }

  void report(std::uint32_t node, std::uint16_t level) {
    gate_.record_report(node_id{node}, {1, 1, level, 2}); // The form that 0.7.0 reports.
  }
  void silence(std::uint32_t node) {
    peers_.at(node - 2).ticks_since_contact = election_ticks;
  }
  level_gate::decision after_ticks(std::uint64_t count) {
    level_gate::decision out;
    for (std::uint64_t i = 0; i < count; ++i)
      out = gate_.tick(cluster_.config(), peers_, election_ticks);
    return out;
  }

  membership::situations::written_cluster cluster_;
  std::vector<raft::peer_status> peers_;
  level_gate gate_;
};

TEST_F(a_level_gate, opens_as_soon_as_all_voters_have_reported) {
  report(2, 9);
  EXPECT_FALSE(after_ticks(1).raises_level);
  report(3, 8);
  EXPECT_TRUE(after_ticks(1).raises_level) << "the learner is still held at level 7";
}

TEST_F(a_level_gate, opens_without_a_dead_voter) {
  report(2, 9);
  silence(3);
  EXPECT_TRUE(after_ticks(1).raises_level);
}

TEST_F(a_level_gate, stays_closed_while_a_live_voter_is_held) {
  report(2, 9);
  const auto decided = after_ticks(10 * election_ticks);
  EXPECT_FALSE(decided.raises_level);
  EXPECT_THAT(decided.held_voters, ElementsAre(node_id{3}));
}

TEST_F(a_level_gate, waits_an_election_timeout_for_a_voter_that_may_be_held_since_its_restart) {
  cluster_.row(3).versions.format = 8;
  report(2, 9);
  EXPECT_FALSE(after_ticks(election_ticks).raises_level);
  EXPECT_TRUE(after_ticks(1).raises_level);
  report(3, 7);
  EXPECT_FALSE(after_ticks(1).raises_level);
}

TEST_F(a_level_gate, stays_closed_while_the_silent_voters_are_a_majority) {
  silence(2);
  silence(3);
  report(4, 9);
  EXPECT_FALSE(after_ticks(10 * election_ticks).raises_level);
}

TEST_F(a_level_gate, names_the_nodes_that_hold_the_level_down) {
  cluster_.row(1).versions.format = cluster_.row(4).versions.format = 9;
  EXPECT_THAT(describe_level_wait(cluster_.config()).message,
              testing::AllOf(HasSubstr(": node-2, node-3."), HasSubstr("--feature-level")));
  EXPECT_EQ(describe_level_wait(cluster_.feature_level(8).config()).code, errc::none);
}

// -- clusters that start on frozen logs -----------------------------------------------------------

/// The members of a frozen log, stopped, with the log on their disks.
class old_cluster : public cluster {
public:
  old_cluster(const released::frozen_log& log, std::uint64_t seed)
    : cluster(seed),
      old_state(log.replay()) {
    world.watch_no_more(); // The simulator's checks haven't seen the requests behind the old log.
    const auto& nodes = old_state.nodes();
    for (const auto id : nodes.members())
      defaults.seeds.push_back(nodes.find(id)->address);
    for (const auto id : nodes.members()) {
      const auto& row = *nodes.find(id);
      if (row.lost)
        continue;
      auto member = defaults;
      member.name = row.name;
      member.address = row.address;
      member.cluster_name = nodes.identity().name;
      auto& disk = world.at(world.add(std::move(member))).disk;
      EXPECT_TRUE(disk.load() && disk.write(log.disk_of(row, nodes.identity().cluster))
                  && disk.sync());
      disk.reopen();
    }
  }

  const machine::machine& state_of(std::size_t node) const {
    return *world.at(node).node->state_machine();
  }

  /// Returns whether all running nodes serve at this level or a higher one.
  bool serves_at(std::uint16_t level) const {
    for (std::size_t i = 0; i < world.size(); ++i)
      if (world.at(i).running()
          && (!has_log(i) || halted(i) != errc::none
              || state_of(i).nodes().feature_level() < level))
        return false;
    return world.leader().has_value();
  }

  /// Leases may have expired since the start, so this ignores their keys.
  void expect_old_keys_on(std::size_t node) const {
    for (auto [next, end] = old_state.store().live_entries_in({{}, {}}); next != end; ++next) {
      const auto& old = next->second.current;
      if (old.lease || next->first.rfind("_quorate/", 0) == 0)
        continue;
      const auto* found = state_of(node).store().find_content(next->first);
      ASSERT_NE(found, nullptr) << next->first;
      EXPECT_EQ(found->value.view(), old.value.view()) << next->first;
      EXPECT_EQ(found->version, old.version) << next->first;
    }
  }

  const machine::machine old_state;
};

TEST(old_data, is_not_served_before_its_level_has_risen) {
  old_cluster c{released::frozen_logs(7).front(), 1};
  for (std::size_t i = 0; i < c.world.size(); ++i)
    c.world.start(i);
  c.world.crash(2, true); // The leader waits for its report, which keeps the gate closed.
  ASSERT_TRUE(c.comes_true([&] {
    return c.state_of(0).applied().index > c.old_state.applied().index
           && c.state_of(1).applied().index > c.old_state.applied().index;
  }));
  for (const std::size_t node : {0U, 1U}) {
    ASSERT_EQ(c.state_of(node).nodes().feature_level(), 7U);
    EXPECT_EQ(condition_of(c.world.at(node).node->status()), replica_condition::loading);
    const auto read = c.ask<kv::reply>(node,
                                       kv::request{kv::read_request{"k", kv::consistency::local}});
    // With `feature_level_too_low`, a worker of 0.7.0 would scan its queue.
    EXPECT_THAT(std::get<error>(read.value()).code,
                testing::AnyOf(errc::not_leader, errc::no_leader));
  }
  ASSERT_TRUE(c.comes_true([&] { return c.serves_at(feature_level_min); })) << c.lines.tail();
  EXPECT_EQ(condition_of(c.world.at(0).node->status()), replica_condition::ready);
  EXPECT_EQ(c.put("k", "v").outcome, errc::none);
}

TEST(old_data, is_replayed_from_the_first_entry_by_a_node_that_joins_after_the_raise) {
  old_cluster c{released::frozen_logs(released::first_frozen_level).front(), 1};
  for (std::size_t i = 0; i < c.world.size(); ++i) {
    c.world.at(i).options.snapshot_entries = options{}.snapshot_entries;
    c.world.at(i).options.log_memory_bytes_min = options{}.log_memory_bytes_min;
    c.world.start(i);
  }
  auto newcomer = c.world.at(0).options;
  newcomer.name = newcomer.address = "newcomer";
  const auto joined = c.world.add(std::move(newcomer));
  c.world.start(joined);
  ASSERT_TRUE(c.comes_true([&] { return c.serves_at(feature_level_min); }, sim::seconds(120)))
    << c.lines.tail();
  EXPECT_FALSE(c.world.at(joined).core()->current_status().snapshot_index);
  c.expect_old_keys_on(joined);
}

/// Crashes and restarts random members among the first `running`, on a lossy network.
void start_with_faults(old_cluster& c, std::size_t running, base::random rng) {
  c.world.net().conditions.drop_percent = rng.below(20);
  for (auto rounds = rng.below(30); rounds > 0; --rounds) {
    const auto node = rng.below(running);
    if (c.world.at(node).running() && rng.chance(40))
      c.world.crash(node, false);
    else
      c.world.start(node);
    c.world.run_for(sim::ms(rng.below(400)));
  }
  c.world.net().conditions.drop_percent = 0;
  for (std::size_t i = 0; i < running; ++i)
    c.world.start(i);
}

class old_data_of_level : public testing::TestWithParam<int> {};

TEST_P(old_data_of_level, is_served_whole_despite_crashes_and_a_dead_member) {
  for (const auto& log : released::frozen_logs(static_cast<std::uint16_t>(GetParam())))
    for (std::uint64_t seed = 1; seed <= base::scaled(10); ++seed) {
      SCOPED_TRACE(std::to_string(log.entries.size()) + " entries, seed " + std::to_string(seed));
      old_cluster c{log, seed};
      const bool has_spare_voter = c.world.size() > c.old_state.nodes().members().size() / 2 + 1;
      const auto running = c.world.size() - (has_spare_voter && seed % 2 == 0 ? 1 : 0);
      start_with_faults(c, running, base::random{seed});
      ASSERT_TRUE(c.comes_true([&] { return c.serves_at(feature_level_min); })) << c.lines.tail();
      for (std::size_t i = 0; i < running; ++i)
        c.expect_old_keys_on(i);
    }
}

INSTANTIATE_TEST_SUITE_P(levels, old_data_of_level,
                         testing::Range<int>(released::first_frozen_level,
                                             released::last_frozen_level + 1));

} // namespace
} // namespace quorate::driver
