// Tests the history archive on the members' disks, and deletions that take several event-loop
// iterations.
#include "runtime/kv/key_ranges.hpp"
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace quorate::driver {
namespace {

class archived_history : public testing::Test {
protected:
  archived_history() {
    cluster_.defaults.archive = {30'000, 2'000};
    cluster_.defaults.consensus.retained_entries = 5;
    cluster_.defaults.log_memory_bytes_min = 500;
    cluster_.defaults.snapshot_entries = 20;
    cluster_.defaults.snapshot_log_ratio = 0;
  }

  const kv::store& store_of(std::size_t node) {
    return cluster_.world.at(node).node->state_machine()->store();
  }

  kv::store_request make_session_request(kv::change change) {
    const auto opened = cluster_.ask<kv::reply>(cluster_.leader(),
                                                kv::request{kv::open_session_request{}});
    const auto session = std::get<kv::session_opened>(opened.value()).session;
    return kv::make_change_request({session, 1, 1, std::move(change)});
  }
  kv::change_result execute(const kv::store_request& change) {
    return std::get<kv::change_result>(
      cluster_.ask<kv::store_reply>(cluster_.leader(), change).value());
  }

  /// Sets "config" to 1 at the returned revision and to 2 at the next, then evicts both revisions
  /// from memory.
  revision write_and_evict_from_memory() {
    execute(make_session_request(kv::history_limit{1'000}));
    const auto written_at = cluster_.put("config", "1").at;
    cluster_.put("config", "2");
    for (int i = 0; i < 50; ++i)
      cluster_.put("other", std::string(200, 'x'));
    cluster_.world.run_for(sim::seconds(2));
    EXPECT_GT(store_of(cluster_.leader()).oldest_revision_in_memory().value, written_at.value + 10);
    return written_at;
  }

  /// Returns the value of "config" at the revision, or the name of the error.
  std::string read_config_at_revision(std::size_t node, revision at) {
    kv::range_request asked{{kv::single_key("config"), at}, kv::consistency::local};
    const auto response = cluster_.ask<kv::store_reply>(node, kv::store_request{asked}).value();
    if (const auto* refused = std::get_if<kv::refusal>(&response))
      return std::string{to_string(refused->reason.code)};
    return std::string{std::get<kv::range_reply>(response).range.records.at(0).value.view()};
  }

  /// Returns the value of the first event after the revision, or the name of the error.
  std::string watch_first_config_event(std::size_t node, revision written_at) {
    std::string out;
    const auto on_update = [&out](const kv::watch_notification& response) {
      if (const auto* batch = std::get_if<kv::watch_batch>(&response))
        out = batch->events.at(0).current.value.view();
      else if (const auto* cancelled = std::get_if<kv::watch_ended>(&response))
        out = to_string(cancelled->reason.code);
    };
    const auto watcher = cluster_.world.connect(node, base::random{1}, on_update, [] {});
    cluster_.world.watch(watcher, {kv::watch_begin{kv::watch_id{1}, kv::single_key("config"),
                                                   revision{written_at.value + 1}}});
    cluster_.comes_true([&out] { return !out.empty(); });
    cluster_.world.hang_up(watcher);
    return out;
  }

  void expect_history_on_all_nodes(revision at, const char* was, const char* became) {
    for (std::size_t node = 0; node < 3; ++node) {
      EXPECT_EQ(read_config_at_revision(node, at), was) << node;
      EXPECT_EQ(watch_first_config_event(node, at), became) << node;
    }
  }

  cluster cluster_;
};

TEST_F(archived_history, is_readable_on_each_member_even_after_restarts) {
  cluster_.found(3);
  const auto written_at = write_and_evict_from_memory();
  expect_history_on_all_nodes(written_at, "1", "2");
  for (std::size_t node = 0; node < 3; ++node) {
    cluster_.world.at(node).archive.files.erase(
      cluster_.world.at(node).archive.files.rbegin()->first);
    cluster_.restart(node);
  }
  ASSERT_TRUE(cluster_.settles());
  expect_history_on_all_nodes(written_at, "1", "2");
}

TEST_F(archived_history, is_fetched_from_peers_after_a_snapshot_install) {
  cluster_.policy.replace_after_ms = 0;
  cluster_.found(3);
  const auto late = cluster_.follower();
  cluster_.world.crash(late, false);
  const auto at = write_and_evict_from_memory();
  // Write more, so that no snapshot contains the first revisions anymore.
  write_and_evict_from_memory();
  cluster_.world.start(late);
  ASSERT_TRUE(cluster_.settles());
  expect_history_on_all_nodes(at, "1", "2");
  EXPECT_GT(cluster_.times(sim::situation::chunk_from_member), 0U);
}

TEST_F(archived_history, is_not_served_under_a_read_lease_that_expired_during_a_pause) {
  cluster_.policy.lease_ms = 400;
  cluster_.found(3);
  const kv::store_request past{
    kv::range_request{{kv::single_key("config"), write_and_evict_from_memory()}}};
  const auto former = cluster_.leader();
  const auto is_read = [&] {
    const auto response = cluster_.ask<kv::store_reply>(former, past, sim::ms(100));
    return response && std::holds_alternative<kv::range_reply>(*response);
  };
  EXPECT_TRUE(is_read());
  cluster_.world.net().split({former}, 3);
  cluster_.world.pause(former, sim::seconds(60));
  ASSERT_TRUE(cluster_.comes_true([&] { return cluster_.world.leader() != former; }));
  cluster_.world.pause(former, 0); // The old leader gets the request before its next tick.
  EXPECT_FALSE(is_read());
}

TEST_F(archived_history, is_reported_as_compacted_if_no_member_has_it) {
  cluster_.found(3);
  const auto at = write_and_evict_from_memory();
  for (std::size_t node = 0; node < 3; ++node)
    cluster_.world.at(node).archive.files.clear();
  expect_history_on_all_nodes(at, "compacted", "compacted");
}

TEST_F(archived_history, is_removed_by_compaction_and_after_its_retention) {
  cluster_.found(3);
  const auto at = write_and_evict_from_memory();
  const revision later{at.value + 2};
  EXPECT_EQ(execute(make_session_request(kv::compaction{later})).outcome, errc::none);
  cluster_.world.run_for(sim::seconds(25));
  expect_history_on_all_nodes(at, "compacted", "compacted");
  EXPECT_EQ(read_config_at_revision(cluster_.follower(), later), "2");
  cluster_.world.run_for(sim::seconds(6));
  for (std::size_t node = 0; node < 3; ++node) {
    EXPECT_EQ(read_config_at_revision(node, later), "compacted");
    EXPECT_EQ(store_of(node).oldest_retained_revision(),
              store_of(node).oldest_revision_in_memory());
    EXPECT_LE(cluster_.world.at(node).archive.files.size(), 1U);
  }
}

TEST_F(archived_history, is_kept_while_any_member_requests_it) {
  cluster_.found(3);
  const auto requester = cluster_.follower();
  for (std::size_t node = 0; node < 3; ++node)
    cluster_.world.at(node).node->set_archive_wanted(node == requester);
  cluster_.world.run_for(sim::seconds(70));
  expect_history_on_all_nodes(write_and_evict_from_memory(), "1", "2");
  cluster_.world.at(requester).node->set_archive_wanted(false);
  cluster_.world.run_for(sim::seconds(70));
  const auto written = cluster_.world.at(requester).archive.write_count;
  expect_history_on_all_nodes(write_and_evict_from_memory(), "compacted", "compacted");
  EXPECT_EQ(cluster_.world.at(requester).archive.write_count, written);
  EXPECT_EQ(cluster_.world.at(requester).archive.total_file_bytes(), 0U);
}

TEST_F(archived_history, is_deleted_when_disk_space_is_low) {
  cluster_.found(3);
  const auto written_at = write_and_evict_from_memory();
  const auto full = cluster_.follower();
  ASSERT_GT(cluster_.world.at(full).archive.total_file_bytes(), 0U);
  cluster_.world.set_room(full, disk_room::low);
  cluster_.world.run_for(sim::seconds(1));
  EXPECT_EQ(cluster_.world.at(full).archive.total_file_bytes(), 0U);
  expect_history_on_all_nodes(written_at, "1", "2");
}

using a_large_deletion = archived_history;

TEST_F(a_large_deletion, is_applied_incrementally_but_appears_atomic) {
  cluster_.defaults.keys_per_loop_iteration = 1;
  cluster_.found(3);
  kv::txn_block fill;
  for (int i = 0; i < 120; ++i)
    fill.then.emplace_back(kv::put_step{"key" + std::to_string(i), "x"});
  const auto filled = execute(make_session_request(kv::txn{{fill}})).at_revision;
  const auto erasure = make_session_request(
    kv::txn{{{{}, {kv::erase_step{kv::prefix_range("key")}}, {}}}});
  const auto leader = cluster_.leader();
  cluster_.world.ask(leader, erasure, [](const reply_body&) {});
  ASSERT_TRUE(cluster_.comes_true([&] { return store_of(leader).size() < 100; }));
  ASSERT_TRUE(store_of(leader).has_unfinished_txn());
  kv::range_request count{{kv::prefix_range("key")}, kv::consistency::local};
  const auto seen = std::get<kv::range_reply>(
    cluster_.ask<kv::store_reply>(leader, kv::store_request{count}).value());
  EXPECT_EQ(seen.range.count, 0U);
  EXPECT_EQ(seen.store_revision.value, filled.value + 1);
  const auto again = execute(erasure);
  EXPECT_EQ(again.at_revision, seen.store_revision);
  EXPECT_EQ(std::get<kv::erase_done>(again.results.blocks.at(0).steps.at(0)).count, 120U);
}

TEST_F(a_large_deletion, is_archived_at_a_limited_rate) {
  constexpr std::size_t mib = std::size_t{1} << 20;
  cluster_.defaults = sim::quick_options();
  cluster_.defaults.archive = {30'000, mib};
  cluster_.found(1);
  for (int i = 0; i < 12; ++i)
    cluster_.put(std::to_string(i), std::string(mib, 'x'));
  cluster_.world.run_for(sim::seconds(1));
  const auto& written = cluster_.world.at(0).archive.write_count;
  const auto before = written;
  execute(make_session_request(kv::txn{{{{}, {kv::erase_step{}}, {}}}}));
  cluster_.world.run_for(sim::ms(cluster_.defaults.tick_ms));
  EXPECT_LE(written, before + 5);
  cluster_.world.run_for(sim::seconds(1));
  EXPECT_EQ(written, before + 12);
}

} // namespace
} // namespace quorate::driver
