// Nodes that were restored from a backup: none begins a cluster beside a living one, and several
// become one.
#include "runtime/backup/restored.hpp"
#include "runtime/base/succession.hpp"
#include "runtime/driver/restored/restoration.hpp"
#include "tests/backup/saved_store.hpp"
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::driver {
namespace {

constexpr std::uint64_t monday = 1;
constexpr std::uint64_t tuesday = 2;

/// The disk of a node to which a backup of that day was restored.
storage::recovered restored_disk(const std::string& name, std::uint64_t day, std::uint64_t drawn) {
  const backup::saved_store from;
  auto about = from.about();
  about.created_ms += day;
  backup::first_node as;
  as.name = name;
  as.address = name;
  as.cluster_name = sim::quick_options().cluster_name;
  as.storage = storage_id{drawn, drawn + 1};
  as.cluster = backup::new_cluster_fingerprint(about, drawn);
  as.nonce = drawn;
  as.now_ms = about.created_ms;
  const auto batch = backup::make_restore_batch(about, from.image(), as);
  EXPECT_TRUE(batch) << to_string(batch.error());
  storage::recovered out;
  out.identity = batch->identity;
  out.state = *batch->state;
  out.image = batch->image;
  return out;
}

struct restored_nodes : cluster {
  explicit restored_nodes(std::uint64_t seed = 1) : cluster{seed} {
    world.watch_no_more(); // What they begin with is nobody's log.
  }

  std::size_t add(const std::string& name, const std::vector<std::string>& seeds) {
    auto o = defaults;
    o.name = name;
    o.seeds = seeds;
    return world.add(std::move(o));
  }
  std::size_t add_restored(const std::string& name, const std::vector<std::string>& seeds,
                           std::uint64_t drawn, std::uint64_t day = monday) {
    const auto i = add(name, seeds);
    world.at(i).disk.replace_disk(storage::image{restored_disk(name, day, drawn)});
    return i;
  }
  bool leads(std::size_t i) const {
    return world.at(i).running() && world.at(i).node->leads();
  }
  /// The clusters that somebody leads.
  std::set<std::string> led() const {
    std::set<std::string> out;
    for (std::size_t i = 0; i < world.size(); ++i)
      if (leads(i))
        out.insert(to_string(world.at(i).node->identity().cluster));
    return out;
  }
  std::size_t members(std::size_t of) const {
    const auto* state = world.at(of).node->state();
    return state != nullptr ? state->nodes().members().size() : 0;
  }
};

// -- beside a cluster -----------------------------------------------------------------------------

TEST(a_restored_node, begins_at_once_without_other_addresses) {
  restored_nodes c;
  const auto copy = c.add_restored("copy", {"copy"}, 7);
  c.world.start(copy);
  EXPECT_TRUE(c.comes_true([&] { return c.leads(copy); }, sim::seconds(1)));
}

TEST(a_restored_node, refuses_to_begin_beside_a_living_cluster) {
  restored_nodes c;
  const auto old = c.add("n0", {"n0"});
  c.world.start(old);
  c.world.run_for(sim::ms(100));
  ASSERT_TRUE(c.provision(old).changed);
  const auto node = c.add_restored("n1", {"n0", "n1", "gone"}, 7);
  c.world.start(node);
  ASSERT_TRUE(c.comes_true([&] { return c.halted(node) != errc::none; }, sim::seconds(1)));
  EXPECT_EQ(c.halted(node), errc::restored_beside_cluster);
  EXPECT_NE(c.world.at(node).node->halted().message.find("n0 belongs to cluster"),
            std::string::npos);
  EXPECT_TRUE(c.comes_true([&] { return c.leads(old); }));
  // The operator stops that one, and starts the node again.
  c.world.crash(old, true);
  c.restart(node);
  EXPECT_TRUE(c.comes_true([&] { return c.leads(node); }, sim::seconds(12)));
}

TEST(a_restored_node, begins_after_ten_seconds_of_silence_and_never_asks_again) {
  restored_nodes c;
  const auto node = c.add_restored("n1", {"n0", "n1"}, 7);
  c.world.start(node);
  c.world.run_for(sim::seconds(8));
  EXPECT_FALSE(c.leads(node));
  EXPECT_EQ(c.world.at(node).node->state(), nullptr) << "nobody reads from it";
  ASSERT_TRUE(c.comes_true([&] { return c.leads(node); }, sim::seconds(4)));
  const auto other = c.add("n0", {"n0"});
  c.world.start(other);
  c.world.run_for(sim::ms(100));
  ASSERT_TRUE(c.provision(other).changed);
  c.restart(node);
  EXPECT_TRUE(c.comes_true([&] { return c.leads(node); }, sim::seconds(1)));
}

TEST(a_restored_node, begins_at_once_if_all_answer_that_they_have_no_cluster) {
  restored_nodes c;
  const auto empty = c.add("n0", {"n0", "n1"});
  const auto node = c.add_restored("n1", {"n0", "n1"}, 7);
  c.world.start(empty);
  c.world.run_for(sim::ms(100));
  c.world.start(node);
  EXPECT_TRUE(c.comes_true([&] { return c.leads(node); }, sim::seconds(1)));
  EXPECT_TRUE(c.comes_true([&] { return c.members(node) == 2; }));
}

// -- several that were restored -------------------------------------------------------------------

TEST(restored_nodes, of_one_backup_become_one_cluster_whenever_they_start) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    restored_nodes c{seed};
    const std::vector<std::string> all{"n0", "n1", "n2"};
    for (std::size_t i = 0; i < all.size(); ++i)
      c.add_restored(all[i], all, 100 + (seed * 7 + i * 5) % 11);
    for (std::size_t i = 0; i < all.size(); ++i) {
      c.world.start((i + seed) % all.size());
      c.world.run_for(sim::ms(seed * seed * 37 % 14'000));
      ASSERT_LE(c.led().size(), 1U) << "seed " << seed;
    }
    ASSERT_TRUE(
      c.comes_true([&] { return c.world.leader() && c.members(*c.world.leader()) == all.size(); },
                   sim::seconds(60)))
      << "seed " << seed << '\n'
      << c.lines.tail();
    EXPECT_EQ(c.led().size(), 1U) << "seed " << seed;
    for (std::size_t i = 0; i < all.size(); ++i)
      EXPECT_EQ(c.halted(i), errc::none) << "seed " << seed;
  }
}

TEST(restored_nodes, that_crash_and_come_back_meanwhile_become_one_cluster) {
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    restored_nodes c{seed};
    const std::vector<std::string> all{"n0", "n1", "n2"};
    for (std::size_t i = 0; i < all.size(); ++i) {
      c.add_restored(all[i], all, 100 + (seed * 7 + i * 5) % 11);
      c.world.start(i);
    }
    auto draw = base::random{seed};
    for (int i = 0; i < 12; ++i) {
      c.world.run_for(sim::ms(draw.below(1'500)));
      c.restart(draw.below(all.size()));
      ASSERT_LE(c.led().size(), 1U) << "seed " << seed;
    }
    ASSERT_TRUE(
      c.comes_true([&] { return c.world.leader() && c.members(*c.world.leader()) == all.size(); },
                   sim::seconds(60)))
      << "seed " << seed << '\n'
      << c.lines.tail();
  }
}

TEST(restored_nodes, of_two_backups_are_one_cluster_and_a_refusal) {
  restored_nodes c;
  const auto one = c.add_restored("n0", {"n0", "n1"}, 7, monday);
  const auto other = c.add_restored("n1", {"n0", "n1"}, 8, tuesday);
  c.world.start(one);
  c.world.start(other);
  ASSERT_TRUE(c.comes_true([&] { return c.halted(other) != errc::none; }));
  EXPECT_EQ(c.halted(other), errc::restored_beside_cluster);
  EXPECT_TRUE(c.comes_true([&] { return c.leads(one); }));
}

// -- what it concludes ----------------------------------------------------------------------------

const fingerprint own = base::restored_fingerprint(monday, 50);

TEST(a_restoration, does_not_take_its_own_sleep_for_the_silence_of_others) {
  restoration x{own, monday, {"n1"}, 1'000};
  EXPECT_EQ(x.tick(1'000).size(), 1U);
  x.tick(1'200);
  x.tick(60'000); // The process stood still.
  EXPECT_EQ(x.decide(60'000).action, restoration::decision::wait);
  for (std::uint64_t now = 60'000; now < 60'000 + restoration::probe_timeout_ms; now += 100)
    x.tick(now);
  EXPECT_EQ(x.decide(60'000 + restoration::probe_timeout_ms).action, restoration::decision::start);
}

TEST(a_restoration, waits_for_whoever_asks_the_same) {
  restoration x{own, monday, {"n1"}, 0};
  x.on_probe("n2", 9'000);
  EXPECT_EQ(x.decide(10'000).action, restoration::decision::wait) << "it may begin, too";
  x.on_reply("n2", {base::restored_fingerprint(monday, 51), ""}, 10'100);
  EXPECT_EQ(x.decide(10'200).action, restoration::decision::start) << "that one waits for this";
  x.on_reply("n2", {base::restored_fingerprint(monday, 49), ""}, 10'300);
  EXPECT_EQ(x.decide(10'400).action, restoration::decision::wait) << "this one waits for that";
  x.on_reply("n2", {base::restored_fingerprint(monday, 49), "sim"}, 10'500);
  const auto next = x.decide(10'500);
  EXPECT_EQ(next.action, restoration::decision::join);
  EXPECT_EQ(next.address, "n2");
}

TEST(a_restoration, hears_those_who_answer_by_another_name) {
  restoration x{own, monday, {"db2"}, 0};
  x.on_reply("10.0.0.2", {fingerprint{1, 3}, "sim"}, 0);
  EXPECT_EQ(x.decide(0).action, restoration::decision::refuse);
}

TEST(a_restoration, refuses_beside_a_cluster_of_another_name) {
  restoration x{own, monday, {"n1", "n2"}, 0};
  x.on_refused("n1", make_error(errc::unreachable));
  EXPECT_EQ(x.decide(0).action, restoration::decision::wait);
  x.on_refused("n2", make_error(errc::cluster_name_differs));
  const auto next = x.decide(0);
  EXPECT_EQ(next.action, restoration::decision::refuse);
  EXPECT_EQ(next.reason.code, errc::restored_beside_cluster);
}

} // namespace
} // namespace quorate::driver
