// A set in SQL: the journal, its application to the database, and the repair after a failover.
#include "tests/durable/sql_fixture.hpp"

namespace quorate::durable {

namespace {

TEST_F(durable_sql_set, replies_only_after_the_database_has_the_change) {
  holds_applies = true;
  const auto id = request("k", "a");
  settle();
  EXPECT_GT(journal_bytes(), 0U);
  EXPECT_FALSE(replies.contains(id));
  holds_applies = false;
  run();
  EXPECT_EQ(replies.at(id), "a");
  EXPECT_EQ(sql_state("k"), "a");
}

TEST_F(durable_sql_set, delays_a_small_batch_only_after_a_batch_of_several_shards) {
  const auto is_delayed_after = [this](int entity_count) {
    request("first", "a");
    for (int key = 0; key < entity_count; ++key)
      request(std::to_string(key), "a");
    commit();
    request("next", "a");
    advance(4);
    commit();
    const bool is_delayed = !write;
    advance(2);
    EXPECT_TRUE(write);
    settle();
    return is_delayed;
  };
  EXPECT_TRUE(is_delayed_after(20));
  EXPECT_FALSE(is_delayed_after(3));
}

TEST_F(durable_sql_set, keeps_no_item_in_the_store) {
  actions["all"] = [](handler_result& out) {
    out.reminders.push_back(reminder_after("timer", 1'000'000, 60'000, "t"));
    out.rows.puts.emplace("table/row", "value");
  };
  EXPECT_EQ(call("a/b", "all", "key/1"), "all");
  for (const auto kind : {folder::state, folder::reminders, folder::rows, folder::reply})
    EXPECT_EQ(keys_in(kind), 0U);
  restart();
  EXPECT_EQ(call("a/b", "all", "key/1"), "all");
  EXPECT_EQ(call("a/b", "?"), "all");
  EXPECT_EQ(handler_row_count, 1U);
}

TEST_F(durable_sql_set, applies_a_record_of_a_crashed_owner_before_any_load) {
  const std::string large(limits::value_bytes_max - 1, 'x');
  actions["large"] = [&](handler_result& out) {
    out.state = large;
    out.reply = {};
  };
  request("k", "large");
  execute(write.value().second);
  restart();
  EXPECT_TRUE(sql_state("k") == large);
}

TEST_F(durable_sql_set, repairs_a_failover_for_writes_for_loads_and_while_idle) {
  call("k", "a");
  const auto standby = database;
  call("k", "b");
  call("other", "x");
  database = standby;
  EXPECT_EQ(call("k", "c"), "abc");
  EXPECT_EQ(sql_state("k"), "abc");
  pass(3'000);
  EXPECT_EQ(sql_state("other"), "x");
  pass(options.idle_timeout_ms + 1'000);
  ASSERT_EQ(subject->counts().active, 0U);
  database = standby;
  EXPECT_EQ(call("k", "?"), "abc");
  EXPECT_EQ(problems, "");
}

TEST_F(durable_sql_set, refuses_only_the_shards_that_the_journal_cannot_repair) {
  ASSERT_NE(shard_of("k"), shard_of("other"));
  call("other", "x");
  const auto dump = database;
  call("k", "a");
  pass(options.sql->journal_retention_ms + 40'000);
  EXPECT_EQ(journal_bytes(), 0U);
  const auto whole = std::exchange(database, dump);
  EXPECT_EQ(call("k", "?"), "database_unavailable");
  EXPECT_THAT(problems, HasSubstr("the database lacks changes that the journal no longer has"));
  EXPECT_EQ(call("other", "?"), "x");
  database = whole;
  pass(2'000);
  EXPECT_EQ(call("k", "b"), "ab");
}

TEST_F(durable_sql_set, refuses_a_database_that_is_ahead_or_of_another_history_or_cluster) {
  call("k", "a");
  const auto right = database;
  const auto expect_refusal = [&](const char* cause, const auto& change) {
    database = right;
    change(database.positions.at(shard_of("k")));
    restart();
    EXPECT_EQ(call("k", "?"), "database_unavailable");
    EXPECT_THAT(std::exchange(problems, {}), HasSubstr(cause));
  };
  expect_refusal("changes that the store lacks", [](auto& x) { ++x.reached.offset; });
  expect_refusal("changes that the store lacks", [](auto& x) { ++x.reached.checksum; });
  expect_refusal("changes that the store lacks",
                 [](auto& x) { x.reached.offset = attached_offset; });
  expect_refusal("belongs to the cluster", [](auto& x) { ++x.cluster.low; });
  expect_refusal("Check the URL", [this](auto&) { database = {}; });
  EXPECT_TRUE(database.positions.empty());
}

TEST_F(durable_sql_set, serves_cached_reads_and_refuses_changes_during_an_outage) {
  call("cached", "a");
  call("k", "a");
  is_down = true;
  EXPECT_EQ(call("k", "b"), "outcome_unknown");
  EXPECT_EQ(call("cached", "b"), "database_unavailable");
  EXPECT_EQ(call("cached", "?"), "a");
  EXPECT_EQ(call("new", "?"), "database_unavailable");
  is_down = false;
  pass(2'000);
  EXPECT_EQ(call("k", "?"), "ab");
  EXPECT_EQ(call("cached", "c"), "ac");
}

TEST_F(durable_sql_set, delivers_a_reminder_once_after_an_outage_without_using_its_attempts) {
  options.attempts_max = 1;
  restart();
  actions["set"] = reminds(now.wall_ms + 5'000, "+fired");
  call("k", "set");
  is_down = true;
  pass(30'000);
  is_down = false;
  pass(30'000);
  EXPECT_EQ(sql_state("k"), "set+fired");
  EXPECT_EQ(keys_in(folder::dead), 0U);
}

TEST_F(durable_sql_set, keeps_distant_reminders_out_of_memory_and_fires_them_in_time) {
  options.sql->page_keys_max = 8;
  restart();
  const auto due_ms = now.wall_ms + 400'000;
  actions["set"] = reminds(due_ms, "+fired");
  constexpr int count = 50;
  for (int key = 0; key < count; ++key)
    call(std::to_string(key), "set");
  pass(200'000);
  EXPECT_EQ(subject->counts().scheduled, 0U);
  pass(199'000);
  EXPECT_EQ(sql_state("0"), "set");
  pass(1'000);
  for (int key = 0; key < count; ++key)
    EXPECT_EQ(sql_state(std::to_string(key)), "set+fired") << key;
}

TEST_F(durable_sql_set, prunes_a_large_journal_only_as_far_as_the_slowest_slot) {
  memory_limit_bytes = 1'000'000;
  actions["fill"] = [this](handler_result& out) {
    out.state = std::to_string(last_call) + std::string(10'000, 'x');
    out.reply = "done";
  };
  for (int count = 0; count < 60; ++count) {
    ASSERT_EQ(call("k", "fill"), "done");
    pass(200, 100);
  }
  EXPECT_GT(journal_bytes(), memory_limit_bytes / 32);
  EXPECT_LT(journal_bytes(), memory_limit_bytes / 8);
  slot = {"stalled", log_position};
  const auto standby = database;
  int accepted = 0;
  for (; accepted < 60 && call("k", "fill") == "done"; ++accepted)
    pass(200, 100);
  EXPECT_NEAR(accepted, 26, 4);
  EXPECT_THAT(problems, HasSubstr("The replication slot 'stalled'"));
  const auto last = sql_state("k");
  database = standby;
  slot.reset();
  pass(5'000);
  EXPECT_TRUE(sql_state("k") == last);
  EXPECT_EQ(call("k", "fill"), "done");
}

TEST_F(durable_sql_set, follows_an_operators_removal_and_rejects_an_outdated_edit) {
  call("k", "a");
  const auto removal = [&] {
    const auto records = sharding::records_in(read(
      std::get<kv::store_request>(sharding::grouped_read(set_editor::queries("set")).content)));
    return sql::journaled(set_editor::from("set", *records)->remove_entity("k").transaction, keys,
                          options.shard_count,
                          {{shard_of("k"), database.positions.at(shard_of("k")).reached}});
  };
  const auto outdated = removal();
  call("k", "b");
  EXPECT_FALSE(execute(outdated).results.blocks.at(0).succeeded);
  EXPECT_TRUE(execute(removal()).results.blocks.at(0).succeeded);
  EXPECT_EQ(call("k", "c"), "c");
  EXPECT_EQ(sql_state("k"), "c");
}

TEST_F(durable_sql_set, leaves_the_journal_alone_between_an_announcement_and_its_edit) {
  call("k", "a");
  const auto announce = [&] {
    execute(txns::single_block_txn(access().read_store()->editor.remove_entity("k").announcement));
    run();
  };
  announce();
  const auto held = request("k", "b");
  pass(900, 100);
  EXPECT_FALSE(replies.contains(held));
  pass(200, 100);
  EXPECT_EQ(replies.at(held), "ab");
  announce();
  execute(access().read_store()->editor.erase("k", {keys.messages("k")}).transaction);
  EXPECT_EQ(call("k", "c"), "abc");
}

TEST_F(durable_sql_set, tells_no_caller_the_cause_of_a_refusal) {
  is_down = true;
  restart();
  subject->request(call_id{1}, "k", {{}, "a"}, now.steady_ms + 1'000);
  subject->take_effects();
  EXPECT_THAT(subject->take_effects().replies.at(0).second.error().message,
              testing::Not(HasSubstr("down")));
  EXPECT_THAT(problems, HasSubstr("down"));
}

TEST(durable_journal, keeps_its_format) {
  const sql::journal_keys journal{set_keys{"set"}};
  std::vector<kv::txn_step> steps;
  sql::append_record(journal, 10, {1, 2},
                     {{{"e", {"a", "b"}}}, {{{sql::item_kind::row, "e", "n"}, "v", 5}}}, steps);
  const auto& part = std::get<kv::put_step>(steps.at(0));
  EXPECT_EQ(part.key, "_quorate/1/entities/set/journal/000a00000000000000f2533f9edda917323d");
  EXPECT_EQ(part.value.view(), "J\1\1e\1a\1b\1\3\1e\1n\1v\5");
}

} // namespace

} // namespace quorate::durable
