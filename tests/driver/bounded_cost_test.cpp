// Legal requests exhaust neither the disk nor the memory, and diverged replicas are reported.
#include "runtime/driver/health/notices.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/machine/memory.hpp"
#include "runtime/raft/log.hpp"
#include "tests/driver/cluster_fixture.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>

namespace quorate::driver {
namespace {

class bounded_cost : public cluster_fixture {
protected:
  bounded_cost() {
    cluster_.defaults.snapshot_entries = options{}.snapshot_entries;
  }

  std::uint64_t log_bytes_on_disk(std::size_t node) const {
    std::uint64_t bytes = 0;
    for (const auto& entry : cluster_.world.at(node).disk.durable_state().entries())
      bytes += raft::approximate_entry_bytes(entry);
    return bytes;
  }

  /// Sends ten times the memory limit at once, and returns the memory that the data then uses.
  std::uint64_t memory_after_concurrent_puts(std::uint64_t limit) {
    cluster_.defaults.memory_limit_bytes = limit;
    cluster_.defaults.consensus.uncommitted_bytes_max = 2 * limit;
    cluster_.found(3);
    const auto session = open_session();
    for (int i = 0; i < 100; ++i) {
      kv::put_step put;
      put.key = "key" + std::to_string(i);
      put.value = std::string(limit / 10, 'x');
      submit(session, kv::txn{{{{}, {put}, {}}}});
    }
    cluster_.world.run_for(sim::seconds(2));
    return machine::store_memory_bytes(state_of(cluster_.leader()));
  }

  /// Changes a key and compacts the history while a range read is on its way to that key. Returns
  /// the value that the read finds.
  std::string read_during_compaction() {
    cluster_.defaults.keys_per_loop_iteration = 2;
    cluster_.found(1);
    const auto session = open_session();
    for (int batch = 0; batch < 60; ++batch) {
      kv::txn puts{{{}}};
      for (int i = 0; i < 100; ++i) {
        kv::put_step put;
        put.key = "key" + std::to_string(100 * batch + i);
        puts.blocks.front().then.emplace_back(std::move(put));
      }
      submit(session, std::move(puts));
    }
    cluster_.put("last", "before");
    cluster_.world.run_for(sim::seconds(1));
    cluster_.world.conditions().work_step_max = sim::ms(10);
    kv::range_request request;
    request.query.keys = {"key", "m"};
    std::optional<kv::store_reply> reply;
    cluster_.world.ask(0, kv::store_request{request},
                       [&](const reply_body& body) { reply = std::get<kv::store_reply>(body); });
    cluster_.world.run_for(sim::ms(1));
    cluster_.put("last", "after");
    cluster_.put("newer", "v"); // A compaction keeps the events of its own revision.
    submit(session, kv::compaction{state_of(0).store().current_revision()});
    cluster_.world.run_for(sim::ms(2 * cluster_.defaults.tick_ms));
    EXPECT_FALSE(reply) << "the read is too short";
    EXPECT_TRUE(cluster_.comes_true([&] { return reply.has_value(); }));
    return std::string{std::get<kv::range_reply>(reply.value()).range.records.back().value.view()};
  }
};

// -- the log --------------------------------------------------------------------------------------

TEST_F(bounded_cost, a_rewritten_key_leaves_a_log_of_bounded_size) {
  cluster_.defaults.snapshot_log_bytes = 40'000;
  cluster_.defaults.log_memory_bytes_min = 20'000;
  cluster_.defaults.memory_limit_bytes = 80'000; // Keeps the history short.
  cluster_.found(1);
  for (int i = 0; i < 200; ++i) {
    cluster_.put("config", std::string(2'000, 'x'));
    cluster_.world.run_for(sim::ms(200));
    ASSERT_LT(log_bytes_on_disk(0), 100'000U) << "after " << i << " rewrites";
  }
}

TEST_F(bounded_cost, a_node_that_is_low_on_space_drops_its_log) {
  cluster_.defaults.snapshot_log_bytes = 1'000'000;
  cluster_.defaults.memory_limit_bytes = 80'000;
  cluster_.found(1);
  for (int i = 0; i < 100; ++i)
    cluster_.put("config", std::string(2'000, 'x'));
  ASSERT_GT(log_bytes_on_disk(0), 200'000U);
  cluster_.world.set_room(0, disk_room::low);
  EXPECT_TRUE(cluster_.comes_true([&] { return log_bytes_on_disk(0) < 2'000; }));
}

TEST_F(bounded_cost, a_store_on_almost_full_disks_can_be_emptied) {
  cluster_.found(3);
  cluster_.put("key", "value");
  for (std::size_t node = 0; node < 3; ++node)
    cluster_.world.set_room(node, disk_room::low);
  cluster_.world.run_for(sim::seconds(2));
  const auto session = open_session();
  EXPECT_EQ(std::get<error>(write(session, kv::put{"key", "other", {}})).code, errc::storage_full);
  EXPECT_EQ(std::get<kv::write_result>(write(session, kv::erase{"key", {}})).outcome, errc::none);
  EXPECT_EQ(state_of(cluster_.leader()).store().size(), 0U);
}

// -- memory ---------------------------------------------------------------------------------------

TEST_F(bounded_cost, failed_preconditions_of_many_sessions_dont_fill_the_store) {
  cluster_.defaults.memory_limit_bytes = 400'000;
  cluster_.found(1);
  cluster_.put("large", std::string(20'000, 'x'));
  for (int i = 0; i < 80; ++i) {
    const auto reply = write(open_session(), kv::put{"large", "v", {kv::condition::absent, {}}});
    ASSERT_EQ(std::get<kv::write_result>(reply).outcome, errc::precondition_failed);
    cluster_.world.run_for(sim::ms(100));
  }
  EXPECT_LE(state_of(0).sessions().memory_bytes(), machine::sessions_memory_limit(400'000));
  const auto reply = write(open_session(), kv::put{"new", "v", {}});
  EXPECT_EQ(std::get<kv::write_result>(reply).outcome, errc::none);
}

TEST_F(bounded_cost, concurrent_writes_exceed_the_memory_limit_by_a_bounded_amount) {
  const auto used = memory_after_concurrent_puts(100'000);
  EXPECT_GT(used, 100'000U);
  EXPECT_LT(used, 250'000U);
}

TEST_F(bounded_cost, detects_the_mutant_that_ignores_pending_writes) {
  const planted bug{base::mutant::memory_limit_ignores_pending_writes};
  EXPECT_GT(memory_after_concurrent_puts(100'000), 250'000U);
}

// -- large reads ----------------------------------------------------------------------------------

TEST_F(bounded_cost, a_large_read_keeps_its_revision_despite_a_compaction) {
  EXPECT_EQ(read_during_compaction(), "before");
}

TEST_F(bounded_cost, detects_the_mutant_that_frees_the_events_of_a_read) {
  const planted bug{base::mutant::sliced_read_pins_nothing};
  EXPECT_DEATH(read_during_compaction(), "broken invariant");
}

// -- leases ---------------------------------------------------------------------------------------

TEST_F(bounded_cost, a_reused_lease_id_gets_its_new_ttl) {
  cluster_.found(1);
  const auto session = open_session();
  submit(session, kv::lease_grant{lease_id{7}, 3'600'000});
  submit(session, kv::lease_revocation{lease_id{7}});
  submit(session, kv::lease_grant{lease_id{7}, 2'000});
  cluster_.world.run_for(sim::seconds(1));
  EXPECT_TRUE(has_lease(lease_id{7}));
  cluster_.world.run_for(sim::seconds(2));
  EXPECT_FALSE(has_lease(lease_id{7}));
}

TEST_F(bounded_cost, the_expiry_of_a_revoked_lease_spares_a_new_lease_with_its_id) {
  cluster_.found(1);
  const auto session = open_session();
  submit(session, kv::lease_grant{lease_id{7}, 1'000});
  cluster_.world.run_for(sim::ms(950));
  cluster_.world.hang(0, true); // The next entries stay unapplied while the first lease runs out.
  submit(session, kv::lease_revocation{lease_id{7}});
  submit(session, kv::lease_grant{lease_id{7}, 60'000});
  cluster_.world.run_for(sim::ms(300));
  cluster_.world.hang(0, false);
  cluster_.world.run_for(sim::seconds(2));
  EXPECT_TRUE(has_lease(lease_id{7}));
}

// -- state hashes ---------------------------------------------------------------------------------

class state_hashes : public bounded_cost {
protected:
  state_hashes() {
    cluster_.defaults.hash_report_interval_ms = 500;
  }

  std::optional<counter> counter_of_leader(const std::string& name) {
    for (const auto& each : cluster_.world.at(cluster_.leader()).node->status().counters)
      if (each.name == name)
        return each;
    return std::nullopt;
  }
};

TEST_F(state_hashes, that_differ_are_reported_until_they_agree_again) {
  cluster_.found(3);
  cluster_.world.run_for(sim::seconds(3));
  EXPECT_GT(counter_of_leader("state_hash_comparisons_total").value().value, 0U);
  EXPECT_FALSE(counter_of_leader("state_diverged"));

  cluster_.world.watch_no_more();
  auto& leader = cluster_.world.at(cluster_.leader());
  const auto& follower = cluster_.world.at(cluster_.follower());
  const auto& state = state_of(follower.index);
  notices reporter;
  reporter.take_changes(*leader.node);
  leader.node->receive({follower.options.address, leader.options.address,
                        hash_report{leader.node->identity().cluster,
                                    follower.core()->self(),
                                    {{state.applied().index, state.data_hash() + 1}}}});
  EXPECT_EQ(counter_of_leader("state_diverged").value().label, follower.options.name);
  const auto changes = reporter.take_changes(*leader.node);
  ASSERT_EQ(changes.size(), 1U);
  EXPECT_EQ(changes[0].kind, notice_kind::state_diverged);
  EXPECT_THAT(changes[0].why.message, ::testing::HasSubstr(follower.options.name));

  EXPECT_TRUE(cluster_.comes_true([&] { return leader.node->divergence().code == errc::none; }));
}

TEST(the_data_hash, ignores_the_wording_of_cached_replies) {
  const auto hashes_after = [](const std::string& sentence) {
    cluster founded;
    founded.found(1);
    auto state = machine::machine::load(founded.world.log().state().encode_snapshot(),
                                        founded.world.log().state().applied())
                   .value();
    const auto apply = [&state](shared_bytes command) {
      raft::entry entry;
      entry.index = log_index{state.applied().index.value + 1};
      entry.entry_term = state.applied().entry_term;
      entry.kind = raft::entry_kind::command;
      entry.payload = std::move(command);
      state.apply(entry);
    };
    apply(kv::make_open_session_entry());
    kv::session_procedure call;
    call.session = kv::session_id{state.applied().index.value};
    call.sequence = 1;
    call.output = {errc::lease_unknown, sentence};
    apply(kv::make_procedure_entry(call));
    return std::pair{state.state_hash(), state.data_hash()};
  };
  const auto older = hashes_after("There is no such lease.");
  const auto newer = hashes_after("The lease doesn't exist.");
  EXPECT_NE(older.first, newer.first);
  EXPECT_EQ(older.second, newer.second);
}

} // namespace
} // namespace quorate::driver
