// What a node says in another one's name, as its certificate shows: it counts for nothing.
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

namespace quorate::driver {
namespace {

/// Three members and an outsider, and somebody who has the certificate of one of them.
struct a_liar : testing::Test {
  a_liar() {
    c.policy.warm_spares = 0;
    c.found(4);
    l = c.leader();
    victim = c.follower();
    for (std::size_t i = 0; i < c.world.size(); ++i)
      if (i != l && i != victim && c.has_log(i))
        liar = i;
  }

  const driver& node(std::size_t i) const {
    return *c.world.at(i).node;
  }

  /// Says it on a connection of its own.
  void says(std::size_t to, node_message what) {
    node_mail mail{c.world.at(liar).options.address, c.world.at(to).options.address,
                   std::move(what)};
    mail.speaker = std::make_shared<const std::string>(c.world.at(liar).options.name);
    c.world.at(to).node->receive(std::move(mail));
    c.world.run_for(sim::ms(200));
  }

  std::uint64_t seen_through(std::size_t by) const {
    for (const auto& x : node(by).status().counters)
      if (x.name == "refusals_total" && x.label == to_string(errc::untrusted_peer))
        return x.value;
    return 0;
  }

  /// Overrides stickiness: whoever hears it goes to that term at once.
  raft::envelope vote_of(std::size_t who, std::size_t to) const {
    const auto now = node(l).raft_core()->current_status();
    raft::envelope m;
    m.cluster = node(who).identity().cluster;
    m.from = {node(who).identity().id, node(who).identity().storage};
    m.from_boot = node(who).boot();
    m.to = {node(to).identity().id, node(to).identity().storage};
    m.config = node(l).raft_core()->active_config().version;
    m.sender_term = quorate::term{now.current_term.value + 100};
    m.content = raft::vote{now.last_log_position, true};
    return m;
  }

  cluster c;
  std::size_t l = 0;
  std::size_t victim = 0;
  std::size_t liar = 0;
};

TEST_F(a_liar, asks_for_no_vote_as_another_member) {
  const auto before = node(l).raft_core()->current_status().current_term;
  says(l, vote_of(victim, l));
  EXPECT_EQ(seen_through(l), 1U);
  EXPECT_TRUE(node(l).is_established_leader());
  EXPECT_EQ(node(l).raft_core()->current_status().current_term, before);
}

TEST_F(a_liar, borrows_no_storage_under_its_own_id) {
  auto m = vote_of(liar, l);
  m.from.storage = node(victim).identity().storage;
  m.from_boot.counter += 10; // Or the victim would be taken for a copy of itself.
  says(l, m);
  m.cluster = fingerprint{1, 1};
  says(l, m);
  EXPECT_EQ(seen_through(l), 2U);
  c.world.run_for(sim::seconds(5));
  EXPECT_EQ(c.halted(victim), errc::none);
}

TEST_F(a_liar, moves_no_other_nodes_row) {
  const auto outsider = c.outsider();
  membership::join_request m;
  m.from = {c.id(outsider), node(outsider).identity().storage};
  m.boot = node(outsider).boot();
  m.cluster = node(outsider).identity().cluster;
  m.address = "elsewhere";
  m.versions = membership::this_build;
  says(l, m);
  EXPECT_EQ(seen_through(l), 1U);
  EXPECT_EQ(c.nodes().find(c.id(outsider))->address, c.world.at(outsider).options.address);
}

TEST_F(a_liar, says_goodbye_for_nobody_else) {
  says(l, goodbye{node(victim).identity().cluster,
                  {c.id(victim), node(victim).identity().storage},
                  node(victim).boot()});
  EXPECT_EQ(seen_through(l), 1U);
}

TEST_F(a_liar, tells_no_member_in_the_leaders_name_that_it_is_out) {
  membership::join_reply m;
  m.to = c.id(victim);
  m.boot = node(victim).boot();
  m.current.version = node(l).state_machine()->nodes().version();
  m.current.leader = c.id(l);
  m.leader_term = node(l).raft_core()->current_status().current_term;
  m.applied = node(l).raft_core()->entries().last();
  m.confirmed = true;
  says(victim, m);
  EXPECT_EQ(seen_through(victim), 1U);
  EXPECT_TRUE(c.has_log(victim));
}

TEST_F(a_liar, is_seen_through_by_a_node_without_a_log) {
  const auto outsider = c.outsider();
  auto m = vote_of(l, outsider);
  m.content = raft::heartbeat{};
  m.config.value += 1;
  says(outsider, m);
  EXPECT_EQ(seen_through(outsider), 1U);
  EXPECT_FALSE(c.has_log(outsider)) << "nobody took it in";
}

TEST_F(a_liar, may_say_what_it_likes_in_its_own_name) {
  auto m = vote_of(liar, l);
  m.content = raft::heartbeat_reply{};
  says(l, m);
  EXPECT_EQ(seen_through(l), 0U);
}

/// The receiver may be behind: others know more nodes than it does.
TEST_F(a_liar, is_believed_to_be_a_node_that_isnt_known_here) {
  auto m = vote_of(liar, l);
  m.from = {node_id{99}, storage_id{99, 99}};
  m.content = raft::heartbeat_reply{};
  says(l, m);
  EXPECT_EQ(seen_through(l), 0U);
}

} // namespace
} // namespace quorate::driver
