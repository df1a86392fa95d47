// Scenarios that random simulations rarely reach. Each scenario detects a mutant (a deliberately
// injected bug) that no other test detects.
#include "runtime/kv/commands.hpp"
#include "runtime/membership/answers/replies.hpp"
#include "tests/driver/cluster.hpp"
#include "tests/sim/checks/violation.hpp"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>

namespace quorate::driver {
namespace {

using membership::activate_intent;
using membership::park_intent;

/// Delivers a delayed message to the node now.
void deliver_delayed_message(cluster& c, std::size_t to, const std::string& from,
                             node_message message) {
  auto& p = c.world.at(to);
  p.node->receive({from, p.options.address, std::move(message)});
}

membership::join_request heartbeat_of(const cluster& c, std::size_t node) {
  const auto& p = c.world.at(node);
  membership::join_request out;
  out.from = {p.node->identity().id, p.node->identity().storage};
  out.boot = p.node->boot();
  out.cluster = p.node->identity().cluster;
  out.address = p.options.address;
  out.versions = p.options.versions;
  out.known = c.nodes().version();
  return out;
}

// -- a dismissal reply that arrives after re-admission --------------------------------------------

/// Demotes a member to standby and re-admits it, then delivers the outdated reply that confirmed
/// the demotion.
void deliver_stale_demotion_reply() {
  cluster c;
  c.policy.warm_spares = 0;
  c.found(3);
  const auto f = c.follower();
  const auto leader = c.leader();
  ASSERT_TRUE(c.intend(park_intent{c.id(f), true}).changed);
  ASSERT_TRUE(c.comes_true([&] { return !c.has_log(f); })) << c.lines.tail();
  auto response = membership::make_join_reply(c.nodes(), heartbeat_of(c, f), c.id(leader));
  response.confirmed = true;
  response.leader_term = c.world.at(leader).core()->current_status().current_term;
  response.applied = c.world.at(leader).node->state_machine()->applied();
  ASSERT_TRUE(c.intend(activate_intent{c.id(f)}).changed);
  ASSERT_TRUE(c.settles()) << c.lines.tail();
  ASSERT_EQ(c.position(c.id(f)), "member/voter");
  deliver_delayed_message(c, f, c.world.at(leader).options.address, response);
  c.put("key", "value");
  EXPECT_TRUE(c.has_log(f)) << "the leader counts on it";
}

TEST(a_stale_dismissal, does_not_drop_the_log) {
  deliver_stale_demotion_reply();
}

TEST(a_stale_dismissal, detects_the_mutant_that_drops_the_log) {
  planted bug{base::mutant::outdated_answer_retires};
  EXPECT_THROW(deliver_stale_demotion_reply(), sim::violation);
}

// -- a read-index reply from before the log was dropped -------------------------------------------

/// Builds the leader's reply to the first read-index request of node `to`, with the current commit
/// index.
raft::envelope make_first_read_index_reply(const cluster& c, std::size_t leader, std::size_t to) {
  const auto& core = *c.world.at(leader).core();
  raft::envelope out;
  out.cluster = c.world.at(leader).node->identity().cluster;
  out.from = core.self();
  out.from_boot = c.world.at(leader).node->boot();
  out.to = c.world.at(to).core()->self();
  out.request_boot = c.world.at(to).node->boot();
  out.config = core.active_config().version;
  out.sender_term = core.current_status().current_term;
  out.content = raft::read_reply{1, true, core.current_status().commit};
  return out;
}

/// A follower starts a backup, is parked and re-admitted, misses a write, and starts another
/// backup. Then the reply to its first read-index request arrives again. Returns whether that
/// backup starts.
bool starts_backup_after_stale_read_index_reply() {
  cluster c;
  c.policy.warm_spares = 0;
  c.found(3);
  const auto f = c.follower();
  const auto leader = c.leader();
  const auto starts_backup = [&](std::uint64_t id) {
    std::optional<bool> has_started;
    c.world.ask(f, kv::store_request{kv::image_request{kv::image_id{id}, "", 0}},
                [&](const reply_body& body) {
                  const auto* reply = std::get_if<kv::store_reply>(&body);
                  has_started = reply != nullptr && std::holds_alternative<kv::image_part>(*reply);
                });
    c.world.run_until([&] { return has_started.has_value(); }, sim::seconds(5));
    return has_started.value();
  };
  c.put("key", "old");
  EXPECT_TRUE(starts_backup(1));
  const auto late = make_first_read_index_reply(c, leader, f);
  EXPECT_TRUE(c.intend(park_intent{c.id(f), true}).changed);
  EXPECT_TRUE(c.comes_true([&] { return !c.has_log(f); }));
  EXPECT_TRUE(c.intend(activate_intent{c.id(f)}).changed);
  EXPECT_TRUE(c.settles());
  c.world.net().cut(leader, f);
  c.put("key", "new");
  c.world.time().after(
    sim::ms(10), [&] { deliver_delayed_message(c, f, c.world.at(leader).options.address, late); });
  return starts_backup(2);
}

TEST(a_stale_read_index_reply, confirms_no_read) {
  EXPECT_FALSE(starts_backup_after_stale_read_index_reply());
}

TEST(a_stale_read_index_reply, detects_the_mutant_that_confirms_a_read) {
  planted bug{base::mutant::read_requests_count_anew};
  EXPECT_TRUE(starts_backup_after_stale_read_index_reply());
}

// -- a message from a previous incarnation --------------------------------------------------------

/// Delivers a heartbeat from a node's old address to a new leader, which hasn't heard from the
/// node's current incarnation.
void deliver_stale_heartbeat() {
  cluster c;
  c.policy.warm_spares = 0;
  c.found(4);
  const auto moves = c.outsider();
  const auto old = heartbeat_of(c, moves);
  c.world.crash(moves, true);
  c.world.move(moves, "elsewhere");
  c.world.start(moves);
  ASSERT_TRUE(c.settles()) << c.lines.tail();
  const auto version = c.nodes().version();
  const auto gone = c.leader();
  c.world.crash(gone, true);
  deliver_delayed_message(c, c.leader(), old.address, old);
  c.world.run_for(sim::ms(500));
  EXPECT_EQ(c.nodes().version(), version);
}

TEST(a_stale_heartbeat, does_not_restore_the_old_address) {
  deliver_stale_heartbeat();
}

TEST(a_stale_heartbeat, detects_the_mutant_that_restores_the_old_address) {
  planted bug{base::mutant::old_life_moves_row};
  EXPECT_THROW(deliver_stale_heartbeat(), sim::violation);
}

// -- more failures than the eviction budget -------------------------------------------------------

/// With two spares available, one member dies and is replaced, and then a second member dies.
void crash_two_in_eviction_window() {
  cluster c;
  c.policy.warm_spares = 2;
  c.policy.eviction_budget = 1;
  c.policy.eviction_window_ms = 600'000;
  c.found(5);
  c.world.crash(c.follower(), true);
  ASSERT_TRUE(c.comes_true([&] { return c.times(sim::situation::replaced_by_policy) == 1; }));
  c.world.run_for(sim::seconds(1));
  c.world.crash(c.follower(), true);
  c.world.run_for(sim::ms(3 * c.policy.replace_after_ms));
  EXPECT_EQ(c.times(sim::situation::replaced_by_policy), 1U);
}

TEST(members_that_die_within_a_window, are_replaced_up_to_the_budget) {
  crash_two_in_eviction_window();
}

TEST(members_that_die_within_a_window, detect_the_mutant_that_ignores_the_budget) {
  planted bug{base::mutant::eviction_budget_unchecked};
  EXPECT_THROW(crash_two_in_eviction_window(), sim::violation);
}

// -- the newest node is removed -----------------------------------------------------------------------------

void register_after_the_newest_was_removed() {
  cluster c;
  c.found(4);
  ASSERT_TRUE(c.intend(membership::remove_intent{node_id{4}, false}).changed);
  const auto next = c.add();
  ASSERT_TRUE(c.settles()) << c.lines.tail();
  EXPECT_EQ(c.id(next), node_id{5});
}

TEST(a_removed_node_id, is_not_reused) {
  register_after_the_newest_was_removed();
}

TEST(a_removed_node_id, detects_the_mutant_that_reuses_it) {
  planted bug{base::mutant::id_used_again};
  // The process aborts, because no node can apply a registration that reuses an id.
  EXPECT_DEATH(register_after_the_newest_was_removed(), "broken invariant");
}

// -- writes during a snapshot exceed the in-memory log limit --------------------------------------

void write_much_during_a_snapshot() {
  cluster c;
  c.defaults.snapshot_entries = 100;
  c.defaults.snapshot_log_ratio = 0;
  c.defaults.snapshot_step_bytes = 50;
  c.defaults.log_memory_bytes_min = 50;
  c.defaults.memory_limit_bytes = 20'000; // A full node retains only the minimum of its log.
  c.found(1);
  const auto& state = *c.world.at(0).node->state_machine();
  const auto put = [&](int i) { c.put("key " + std::to_string(i % 20), std::string(100, 'x')); };
  int written = 0;
  while (!state.is_snapshotting() && written < 200)
    put(written++);
  ASSERT_TRUE(state.is_snapshotting());
  put(written++);
  c.world.run_for(sim::ms(3 * c.defaults.tick_ms)); // Each tick trims the in-memory log.
  while (state.is_snapshotting() && written < 400)
    put(written++);
  EXPECT_FALSE(state.is_snapshotting());
  EXPECT_GT(c.world.at(0).core()->current_status().snapshot_index.value, 0U);
}

TEST(a_snapshot_in_progress, retains_the_log_after_it) {
  write_much_during_a_snapshot();
}

TEST(a_snapshot_in_progress, detects_the_mutant_that_frees_the_log) {
  planted bug{base::mutant::log_freed_under_image};
  EXPECT_DEATH(write_much_during_a_snapshot(), "broken invariant");
}

// -- a leader that was paused during an election --------------------------------------------------

/// Sends the old leader a keep-alive for a lease that the new leader has expired, or is about to.
void send_keep_alive_to_deposed_leader() {
  constexpr std::uint64_t ttl_ms = 2'000;
  cluster c;
  c.found(3);
  const auto old = c.leader();
  const auto opened = c.ask<kv::reply>(old, kv::request{kv::open_session_request{}});
  const auto session = std::get<kv::session_opened>(opened.value()).session;
  const kv::lease_grant lease{lease_id{7}, ttl_ms};
  c.ask<kv::store_reply>(old, kv::store_request{kv::make_change_request({session, 1, 1, lease})});
  const auto& leases = c.world.log().store().leases();
  ASSERT_EQ(leases.size(), 1U);
  c.world.pause(old, sim::ms(ttl_ms));
  for (std::size_t i = 0; i < c.world.size(); ++i)
    if (i != old) {
      c.world.net().cut(old, i);
      c.world.net().cut(i, old);
    }
  c.world.run_for(sim::ms(ttl_ms * 9 / 10)); // The old leader gets the request when it resumes.
  c.world.ask(old, kv::store_request{kv::keep_alive_request{{lease.lease}}}, nullptr);
  ASSERT_TRUE(c.comes_true([&] { return leases.empty(); })) << c.lines.tail();
  c.world.net().mend();
  ASSERT_TRUE(c.settles()) << c.lines.tail();
}

TEST(a_deposed_leader, keeps_no_lease_alive) {
  send_keep_alive_to_deposed_leader();
}

TEST(a_deposed_leader, detects_the_mutant_that_renews_without_a_quorum) {
  planted bug{base::mutant::lease_kept_without_round};
  EXPECT_THROW(send_keep_alive_to_deposed_leader(), sim::violation);
}

} // namespace
} // namespace quorate::driver
