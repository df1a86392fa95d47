// Tests nodes restored from a backup: none starts a cluster while another one runs, and several
// restored nodes form one cluster.
#include "runtime/backup/restored.hpp"
#include "runtime/base/succession.hpp"
#include "runtime/driver/restored/restoration.hpp"
#include "tests/backup/sample_backup.hpp"
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::driver {
namespace {

constexpr std::uint64_t monday_backup = 1;
constexpr std::uint64_t tuesday_backup = 2;

/// Returns the storage of a node that was restored from the given day's backup.
storage::recovered restored_disk(const std::string& name, std::uint64_t day, std::uint64_t nonce) {
  const backup::sample_backup from;
  auto about = from.header();
  about.created_ms += day;
  backup::first_node_options as;
  as.name = name;
  as.address = name;
  as.cluster_name = sim::quick_options().cluster_name;
  as.storage = storage_id{nonce, nonce + 1};
  as.cluster = backup::new_cluster_fingerprint(about, nonce);
  as.boot_nonce = nonce;
  as.now_ms = about.created_ms;
  const auto batch = backup::make_restore_batch(about, from.snapshot_bytes(), as);
  EXPECT_TRUE(batch) << to_string(batch.error());
  storage::recovered out;
  out.identity = batch->identity;
  out.state = *batch->state;
  out.image = batch->image;
  return out;
}

struct restored_nodes : cluster {
  explicit restored_nodes(std::uint64_t seed = 1) : cluster{seed} {
    world.watch_no_more(); // The invariant checks don't know the restored state.
  }

  std::size_t add(const std::string& name, const std::vector<std::string>& seeds) {
    auto o = defaults;
    o.name = name;
    o.seeds = seeds;
    return world.add(std::move(o));
  }
  std::size_t add_restored_node(const std::string& name, const std::vector<std::string>& seeds,
                                std::uint64_t nonce, std::uint64_t day = monday_backup) {
    const auto i = add(name, seeds);
    world.at(i).disk.replace_disk(storage::image{restored_disk(name, day, nonce)});
    return i;
  }
  bool is_leader(std::size_t i) const {
    return world.at(i).running() && world.at(i).node->is_established_leader();
  }
  /// Returns the fingerprints of the clusters that have a leader.
  std::set<std::string> clusters_with_leader() const {
    std::set<std::string> out;
    for (std::size_t i = 0; i < world.size(); ++i)
      if (is_leader(i))
        out.insert(to_string(world.at(i).node->identity().cluster));
    return out;
  }
  std::size_t member_count(std::size_t node) const {
    const auto* state = world.at(node).node->state_machine();
    return state != nullptr ? state->nodes().members().size() : 0;
  }
};

// -- one restored node ----------------------------------------------------------------------------

TEST(a_restored_node, starts_immediately_without_other_seeds) {
  restored_nodes c;
  const auto copy = c.add_restored_node("copy", {"copy"}, 7);
  c.world.start(copy);
  EXPECT_TRUE(c.comes_true([&] { return c.is_leader(copy); }, sim::seconds(1)));
}

TEST(a_restored_node, refuses_to_start_while_another_cluster_runs) {
  restored_nodes c;
  const auto old = c.add("n0", {"n0"});
  c.world.start(old);
  c.world.run_for(sim::ms(100));
  ASSERT_TRUE(c.provision(old).changed);
  const auto node = c.add_restored_node("n1", {"n0", "n1", "gone"}, 7);
  c.world.start(node);
  ASSERT_TRUE(c.comes_true([&] { return c.halted(node) != errc::none; }, sim::seconds(1)));
  EXPECT_EQ(c.halted(node), errc::restored_beside_cluster);
  EXPECT_NE(c.world.at(node).node->halt_reason().message.find("n0 belongs to cluster"),
            std::string::npos);
  EXPECT_TRUE(c.comes_true([&] { return c.is_leader(old); }));
  // The operator stops the old cluster and restarts the restored node.
  c.world.crash(old, true);
  c.restart(node);
  EXPECT_TRUE(c.comes_true([&] { return c.is_leader(node); }, sim::seconds(12)));
}

TEST(a_restored_node, starts_after_the_probe_timeout_and_never_probes_again) {
  restored_nodes c;
  const auto node = c.add_restored_node("n1", {"n0", "n1"}, 7);
  c.world.start(node);
  c.world.run_for(sim::seconds(8));
  EXPECT_FALSE(c.is_leader(node));
  EXPECT_EQ(c.world.at(node).node->state_machine(), nullptr) << "nobody reads from it";
  ASSERT_TRUE(c.comes_true([&] { return c.is_leader(node); }, sim::seconds(4)));
  const auto other = c.add("n0", {"n0"});
  c.world.start(other);
  c.world.run_for(sim::ms(100));
  ASSERT_TRUE(c.provision(other).changed);
  c.restart(node);
  EXPECT_TRUE(c.comes_true([&] { return c.is_leader(node); }, sim::seconds(1)));
}

TEST(a_restored_node, starts_immediately_if_no_seed_has_a_cluster) {
  restored_nodes c;
  const auto empty = c.add("n0", {"n0", "n1"});
  const auto node = c.add_restored_node("n1", {"n0", "n1"}, 7);
  c.world.start(empty);
  c.world.run_for(sim::ms(100));
  c.world.start(node);
  EXPECT_TRUE(c.comes_true([&] { return c.is_leader(node); }, sim::seconds(1)));
  EXPECT_TRUE(c.comes_true([&] { return c.member_count(node) == 2; }));
}

// -- several restored nodes -----------------------------------------------------------------------

TEST(restored_nodes, of_one_backup_become_one_cluster_whenever_they_start) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    restored_nodes c{seed};
    const std::vector<std::string> names{"n0", "n1", "n2"};
    for (std::size_t i = 0; i < names.size(); ++i)
      c.add_restored_node(names[i], names, 100 + (seed * 7 + i * 5) % 11);
    for (std::size_t i = 0; i < names.size(); ++i) {
      c.world.start((i + seed) % names.size());
      c.world.run_for(sim::ms(seed * seed * 37 % 14'000));
      ASSERT_LE(c.clusters_with_leader().size(), 1U) << "seed " << seed;
    }
    ASSERT_TRUE(c.comes_true(
      [&] { return c.world.leader() && c.member_count(*c.world.leader()) == names.size(); },
      sim::seconds(60)))
      << "seed " << seed << '\n'
      << c.lines.tail();
    EXPECT_EQ(c.clusters_with_leader().size(), 1U) << "seed " << seed;
    for (std::size_t i = 0; i < names.size(); ++i)
      EXPECT_EQ(c.halted(i), errc::none) << "seed " << seed;
  }
}

TEST(restored_nodes, that_crash_and_come_back_meanwhile_become_one_cluster) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    restored_nodes c{seed};
    const std::vector<std::string> names{"n0", "n1", "n2"};
    for (std::size_t i = 0; i < names.size(); ++i) {
      c.add_restored_node(names[i], names, 100 + (seed * 7 + i * 5) % 11);
      c.world.start(i);
    }
    auto rng = base::random{seed};
    for (int i = 0; i < 12; ++i) {
      c.world.run_for(sim::ms(rng.below(1'500)));
      c.restart(rng.below(names.size()));
      ASSERT_LE(c.clusters_with_leader().size(), 1U) << "seed " << seed;
    }
    ASSERT_TRUE(c.comes_true(
      [&] { return c.world.leader() && c.member_count(*c.world.leader()) == names.size(); },
      sim::seconds(60)))
      << "seed " << seed << '\n'
      << c.lines.tail();
  }
}

TEST(restored_nodes, from_different_backups_start_one_cluster_and_halt_the_other) {
  restored_nodes c;
  const auto first = c.add_restored_node("n0", {"n0", "n1"}, 7, monday_backup);
  const auto other = c.add_restored_node("n1", {"n0", "n1"}, 8, tuesday_backup);
  c.world.start(first);
  c.world.start(other);
  ASSERT_TRUE(c.comes_true([&] { return c.halted(other) != errc::none; }));
  EXPECT_EQ(c.halted(other), errc::restored_beside_cluster);
  EXPECT_TRUE(c.comes_true([&] { return c.is_leader(first); }));
}

// -- the decisions of `restoration` ---------------------------------------------------------------

const fingerprint local_fingerprint = base::restored_fingerprint(monday_backup, 50);

TEST(a_restoration, does_not_count_a_process_pause_towards_the_timeout) {
  restoration subject{local_fingerprint, monday_backup, {"n1"}, 1'000};
  EXPECT_EQ(subject.tick(1'000).size(), 1U);
  subject.tick(1'200);
  subject.tick(60'000); // The process was paused.
  EXPECT_EQ(subject.decide(60'000).action, restoration::decision::wait);
  for (std::uint64_t now = 60'000; now < 60'000 + restoration::probe_timeout_ms; now += 100)
    subject.tick(now);
  EXPECT_EQ(subject.decide(60'000 + restoration::probe_timeout_ms).action,
            restoration::decision::start);
}

TEST(a_restoration, waits_for_a_node_that_also_probes) {
  restoration subject{local_fingerprint, monday_backup, {"n1"}, 0};
  subject.on_probe("n2", 9'000);
  EXPECT_EQ(subject.decide(10'000).action, restoration::decision::wait) << "it may begin, too";
  subject.on_reply("n2", {base::restored_fingerprint(monday_backup, 51), ""}, 10'100);
  EXPECT_EQ(subject.decide(10'200).action, restoration::decision::start)
    << "that one waits for this";
  subject.on_reply("n2", {base::restored_fingerprint(monday_backup, 49), ""}, 10'300);
  EXPECT_EQ(subject.decide(10'400).action, restoration::decision::wait)
    << "this one waits for that";
  subject.on_reply("n2", {base::restored_fingerprint(monday_backup, 49), "sim"}, 10'500);
  const auto next = subject.decide(10'500);
  EXPECT_EQ(next.action, restoration::decision::join);
  EXPECT_EQ(next.address, "n2");
}

TEST(a_restoration, accepts_a_reply_from_a_different_address) {
  restoration subject{local_fingerprint, monday_backup, {"db2"}, 0};
  subject.on_reply("10.0.0.2", {fingerprint{1, 3}, "sim"}, 0);
  EXPECT_EQ(subject.decide(0).action, restoration::decision::refuse);
}

TEST(a_restoration, refuses_if_a_cluster_with_another_name_runs) {
  restoration subject{local_fingerprint, monday_backup, {"n1", "n2"}, 0};
  subject.on_handshake_refused("n1", make_error(errc::unreachable));
  EXPECT_EQ(subject.decide(0).action, restoration::decision::wait);
  subject.on_handshake_refused("n2", make_error(errc::cluster_name_differs));
  const auto next = subject.decide(0);
  EXPECT_EQ(next.action, restoration::decision::refuse);
  EXPECT_EQ(next.reason.code, errc::restored_beside_cluster);
}

} // namespace
} // namespace quorate::driver
