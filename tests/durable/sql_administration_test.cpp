// Attaches, converts, detaches, reconciles and adopts a set, with a crash at each step.
#include "runtime/base/big_endian.hpp"
#include "runtime/base/text/hex.hpp"
#include "tests/durable/sql_fixture.hpp"

namespace quorate::durable {

namespace {

using item_values = std::map<std::string, std::string>; // By store key.

class durable_move : public durable_set_with_database {
protected:
  /// The states need two pages.
  void fill_store() {
    actions["all"] = [](handler_result& out) {
      out.reminders.push_back(reminder_after("timer", 1'000'000, 600'000, "t"));
      out.rows.puts.emplace("table/row", "value");
    };
    call("a/b", "all", "key/1");
    call(std::string(4'096, 'k'), "all", std::string(4'096, '/'));
    stop_host();
    for (int key = 0; key < 1'100; ++key)
      put(keys.key(folder::state, std::to_string(key)), "s");
  }
  item_values store_items() const {
    item_values out;
    for (const auto& record : store.range({kv::prefix_range(keys.prefix())}).value().records)
      if (sql::is_item(keys, record.key))
        out[record.key] = record.value.view();
    return out;
  }
  item_values sql_items() const {
    item_values out;
    for (const auto& [key, item] : database.items)
      out[sql::store_key_of(keys, key)] = item.value.view();
    return out;
  }
  attachment attached() {
    return access().read_store()->editor.database();
  }
  result<move_outcome> detach() {
    return detach_set(access(), {}, ++last_seed);
  }
  /// Lets `procedure` crash after `steps` requests. Returns whether it has ended before.
  template <class Procedure>
  bool ends_within(std::uint64_t steps, const Procedure& procedure) {
    steps_left = steps;
    const auto done = procedure();
    const bool has_crashed = std::exchange(steps_left, UINT64_MAX) == 0;
    EXPECT_TRUE(done || has_crashed) << done.error().message;
    return !has_crashed;
  }
};

TEST_F(durable_move, keeps_all_items_through_a_crash_at_each_step_in_both_directions) {
  fill_store();
  const auto expected = store_items();
  bool has_ended = false;
  for (std::uint64_t steps = 1; !has_ended; ++steps) {
    SCOPED_TRACE(steps);
    has_ended = ends_within(steps, [&] { return attach(); });
    ASSERT_TRUE((attached().is_in_sql() ? sql_items() : store_items()) == expected);
    ASSERT_TRUE(attach());
    ASSERT_TRUE(sql_items() == expected && store_items().empty());
    has_ended &= ends_within(steps, [&] { return detach(); });
    ASSERT_TRUE((attached().is_in_sql() ? sql_items() : store_items()) == expected);
    const auto repeated = detach();
    ASSERT_TRUE(repeated || repeated.error().code == errc::key_absent);
    ASSERT_TRUE(store_items() == expected && database.items.empty() && database.positions.empty());
  }
  start_host(false);
  EXPECT_EQ(call("a/b", "all", "key/1"), "all");
}

TEST_F(durable_move, resumes_a_copy_unless_the_set_or_the_database_has_changed) {
  fill_store();
  const auto interrupt = [&] {
    steps_left = UINT64_MAX;
    EXPECT_FALSE(attach({.progress = [&](const move_outcome&) { steps_left = 0; }}));
    steps_left = UINT64_MAX;
  };
  interrupt();
  const auto first_page = database;
  interrupt();
  EXPECT_EQ(database.items.size(), 1'102U);
  database = first_page; // A failover.
  interrupt();
  EXPECT_EQ(database.items.size(), 1'000U);
  start_host(false);
  actions["erase"] = [](handler_result& out) { out.state = shared_bytes{}; };
  call("0", "erase");
  stop_host();
  const auto expected = store_items();
  EXPECT_EQ(attach()->states, 1'101U);
  EXPECT_TRUE(sql_items() == expected);
}

TEST_F(durable_move, switches_neither_way_after_a_commit_during_the_copy) {
  fill_store();
  bool has_interfered = false;
  const auto interfere = [&](const move_outcome&) {
    if (std::exchange(has_interfered, true))
      return;
    start_host(attached().is_in_sql());
    call("0", "+");
    stop_host();
  };
  EXPECT_THAT(attach({.progress = interfere}).error().message, HasSubstr("meanwhile"));
  ASSERT_TRUE(attach());
  EXPECT_EQ(sql_state("0"), "s+");
  has_interfered = false;
  EXPECT_FALSE(detach_set(access(), interfere, 1));
  ASSERT_TRUE(detach());
  EXPECT_EQ(state_of("0"), "s++");
}

TEST_F(durable_move, loses_nothing_if_another_command_runs_at_any_step) {
  fill_store();
  const auto expected = store_items();
  for (std::uint64_t steps = 1, count = 1; count >= steps / 2; ++steps) {
    count = 0;
    before_step = [&] {
      if (++count == steps / 2)
        static_cast<void>(steps % 2 == 0 ? attach() : detach());
    };
    static_cast<void>(attach());
    static_cast<void>(detach());
    before_step = [] {};
    ASSERT_TRUE((attached().is_in_sql() ? sql_items() : store_items()) == expected) << steps;
    static_cast<void>(detach());
    ASSERT_TRUE(store_items() == expected) << steps;
  }
}

TEST_F(durable_move, needs_stopped_hosts_except_for_a_dry_run_which_changes_nothing) {
  call("k", "a");
  EXPECT_THAT(attach().error().message, HasSubstr("Stop all of its hosts"));
  const auto before = store.current_revision();
  EXPECT_EQ(attach({.is_dry_run = true})->states, 1U);
  EXPECT_THAT(prepare_hosting(access(), 1).error().message, HasSubstr("quorate entity attach set"));
  EXPECT_EQ(store.current_revision(), before);
  EXPECT_TRUE(database.positions.empty());
}

TEST_F(durable_move, omits_the_rows_that_a_removal_has_left) {
  stop_host();
  put(keys.rows("removed") + "table/row", "value");
  EXPECT_EQ(attach()->rows, 0U);
  EXPECT_TRUE(store_items().empty());
}

TEST_F(durable_move, attaches_only_when_the_slots_have_the_first_positions) {
  stop_host();
  slot = {"stalled", 0};
  EXPECT_THAT(prepare_hosting(access(), 1).error().message,
              HasSubstr("waits for the replication slot 'stalled'"));
  before_step = [this] { slot->log_position = waited_ms % 2 == 0 ? log_position : 0; };
  EXPECT_TRUE(prepare_hosting(access(), 2));
}

TEST_F(durable_move, stays_attached_and_frees_the_store_if_the_items_do_not_fit) {
  fill_store();
  ASSERT_TRUE(attach());
  memory_limit_bytes = 150'000;
  EXPECT_EQ(detach().error().code, errc::memory_full);
  EXPECT_TRUE(attached().is_in_sql() && store_items().empty());
}

// -- the data of earlier releases -------------------------------------------------------------------

class durable_conversion : public durable_move {
protected:
  durable_conversion() {
    stop_host();
    put(keys.control(), write_record(control_record{
                          .edited = {}, .database = {attachment_phase{5}, cluster, 1, 7, 1}}));
    former_tables = [this](const former::request& sent) {
      former::reply out{binding, !rows.empty()};
      if (const auto* page = std::get_if<former::page_request>(&sent)) {
        as_of = page->as_of;
        if (const auto next = rows.upper_bound(page->cursor); next != rows.end())
          out.rows.push_back({out.cursor = next->first, next->second});
      } else if (const auto* audit = std::get_if<former::audit_request>(&sent)) {
        for (const auto& [id, mark] : audit->marks)
          out.sequences[id] = reached;
      }
      return out;
    };
  }

  void evict(const std::string& key, const std::string& state,
             const reminder_list& reminders = {}) {
    const auto record = write_entity_record(reminders, {});
    std::string row{"\0\1\0\0\0\0\0\0\0\0\0", 11};
    base::append_big_endian(row, record.size(), 4);
    rows[key] = reminders.empty() ? state : row + record + state;
    put(keys.markers_prefix() + "exported/" + base::fixed_hex(shard_of(key), 2) + '/'
          + base::fixed_hex(1, 16),
        base::fixed_hex(3, 16));
  }

  std::map<std::string, std::string> rows;
  std::optional<former::set_binding> binding{{cluster, 1, 7, {}, {}, {}, 60'000}};
  std::uint64_t reached = 3;
  revision as_of{};
};

TEST_F(durable_conversion, merges_the_store_and_the_tables_despite_a_crash_at_each_step) {
  const auto timer = reminder_after("timer", now.wall_ms, 5'000, "+timer");
  evict("evicted", "e", {timer});
  evict("retried", "r", {timer});
  put(keys.key(folder::reminders, "retried"),
      write_entity_record({{"letter", 0, 0, "+letter"}}, {}));
  evict("resident", "old", {timer});
  put(keys.key(folder::state, "resident"), "new");
  evict("erased", "old", {timer});
  put(keys.key(folder::state, "erased"), std::string{former::tombstone});
  rows["unmarked"] = "never evicted";
  EXPECT_THAT(prepare_hosting(access(), 1).error().message,
              HasSubstr("quorate entity attach --all"));
  for (std::uint64_t steps = 1; !ends_within(steps, [&] { return attach(); });)
    ++steps;
  EXPECT_EQ(database.items.size(), 5U);
  EXPECT_TRUE(
    store.range({kv::prefix_range(keys.markers_prefix() + "exported/")})->records.empty());
  start_host(true);
  pass(6'000);
  EXPECT_EQ(sql_state("evicted"), "e+timer");
  EXPECT_EQ(sql_state("retried"), "r+letter+timer");
  EXPECT_EQ(sql_state("resident"), "new");
}

TEST_F(durable_conversion, refuses_tables_that_lack_states_or_belong_to_another_history) {
  evict("k", "e");
  const auto refusal = [&] { return attach().error().message; };
  reached = 2;
  EXPECT_THAT(refusal(), HasSubstr("lack evicted states of 1 of"));
  reached = 3;
  binding->id = 8;
  EXPECT_THAT(refusal(), HasSubstr("Check the URL"));
  binding = {{2, 2}, 1, 7, {3, 3}, {}, {}, 60'000};
  EXPECT_THAT(refusal(), HasSubstr("another history"));
  EXPECT_TRUE(database.positions.empty());
  EXPECT_THAT(attach({.accept_loss = true})->loss, HasSubstr("another history"));
  EXPECT_EQ(sql_state("k"), "e");
}

TEST_F(durable_conversion, reads_the_rows_as_of_the_backup_of_a_restored_store) {
  evict("k", "e");
  const auto last_eviction = store.current_revision();
  put("later", "write");
  cluster = {2, 2};
  database.is_copy = false;
  binding->idle_ms = 1'000;
  EXPECT_THAT(attach().error().message, HasSubstr("Another cluster has used"));
  binding->idle_ms = 60'000;
  EXPECT_EQ(attach()->rolled_back_to, last_eviction);
  EXPECT_EQ(as_of, last_eviction);
}

TEST_F(durable_conversion, starts_no_empty_set_beside_the_tables_of_a_lost_store) {
  rows["k"] = "e";
  execute(txns::single_block_txn({{}, {txns::erase(keys.control())}, {}}));
  EXPECT_THAT(prepare_hosting(access(), 1).error().message, HasSubstr("the store lacks the set"));
  EXPECT_EQ(attach({.accept_loss = true})->states, 1U);
  ASSERT_TRUE(detach());
  EXPECT_TRUE(attach()); // Those tables are outdated now.
}

TEST(durable_conversion_audit, finds_missing_rows_unless_their_digest_is_unknown_or_pruned) {
  former::store_facts store{.marks = {{{4, 1}, {3, true, {2, 10}}}, {{4, 2}, {1, true, {1, 5}}}}};
  former::conversion_plan plan{.as_of = revision{100}};
  const auto is_lossy = [&](const former::partition_audit& rows) {
    return !describe_audit(store, plan,
                           {.sequences = {{{4, 1}, 3}, {{4, 2}, 9}}, .audits = {{4, rows}}})
              .empty();
  };
  EXPECT_FALSE(is_lossy({{3, 15}, revision{}}));
  EXPECT_TRUE(is_lossy({{2, 15}, revision{}}));
  EXPECT_TRUE(is_lossy({{3, 14}, revision{100}}));
  EXPECT_FALSE(is_lossy({{3, 14}, std::nullopt}));
  EXPECT_FALSE(is_lossy({{3, 14}, revision{}, revision{101}}));
  plan.is_rollback = true;
  EXPECT_TRUE(is_lossy({{3, 15}, revision{}, revision{101}}));
}

// -- restores ---------------------------------------------------------------------------------------

class durable_restore : public durable_move {
protected:
  durable_restore() {
    stop_host();
    EXPECT_TRUE(attach());
    start_host(true);
    call("k", "a");
    call("other", "x");
    dump = database;
    call("k", "b");
  }

  result<adoption_report> adopt(bool accepts_loss = true) {
    return adopt_set(access(), accepts_loss, ++last_seed);
  }
  void adopt_despite_crashes() {
    for (std::uint64_t steps = 1; !ends_within(steps, [&] { return adopt(); });)
      ++steps;
  }
  bool is_paused() {
    return read_record<control_record>(store.get(keys.control()).value->view())->is_paused;
  }

  sql::memory_items dump;
};

TEST_F(durable_restore, of_both_systems_needs_a_reconciliation_which_applies_the_journal) {
  stop_host();
  database = dump;
  database.is_copy = false;
  database.used_ms = now.wall_ms;
  cluster = {2, 2};
  EXPECT_THAT(prepare_hosting(access(), 1).error().message, HasSubstr("entity reconcile"));
  EXPECT_THAT(reconcile_set(access()).error().message, HasSubstr("Another cluster has used"));
  EXPECT_EQ(sql_state("k"), "a");
  advance(12'000);
  EXPECT_TRUE(check_reconciliation(access()));
  EXPECT_NE(database.positions.at(0).cluster, cluster);
  for (std::uint64_t steps = 1; !ends_within(steps, [&] { return reconcile_set(access()); });)
    ++steps;
  ASSERT_TRUE(prepare_hosting(access(), 1));
  start_host(true);
  EXPECT_EQ(call("k", "c"), "abc");
  EXPECT_FALSE(is_paused());
}

TEST_F(durable_restore, as_a_copy_leaves_the_original_database_alone) {
  stop_host();
  put(std::string{kv::copy_marker_key}, "");
  cluster = {2, 2};
  database.is_copy = false;
  EXPECT_THAT(reconcile_set(access()).error().message, HasSubstr("may be the original's"));
  EXPECT_THAT(adopt().error().message, HasSubstr("may be the original's"));
  EXPECT_FALSE(detach());
  database.is_copy = true;
  EXPECT_TRUE(reconcile_set(access()));
}

TEST_F(durable_restore, of_an_old_database_alone_loses_only_what_the_operator_accepts) {
  pass(options.sql->journal_retention_ms + 40'000, 10'000);
  call("other", "y");
  database = dump;
  EXPECT_THAT(reconcile_set(access()).error().message, HasSubstr("in 1 of the set's 64 shards"));
  EXPECT_THAT(adopt(false).error().message, HasSubstr("older than the store"));
  is_down = true;
  EXPECT_EQ(adopt().error().code, errc::database_unavailable);
  is_down = false;
  adopt_despite_crashes();
  pass(2'000);
  EXPECT_EQ(call("k", "c"), "ac");
  EXPECT_EQ(call("other", "?"), "xy");
  EXPECT_TRUE(is_paused() && store.get(std::string{kv::restored_set_keys} + "set").value);
  EXPECT_FALSE(adopt()->changed);
}

TEST_F(durable_restore, of_the_store_alone_keeps_the_newer_items) {
  stop_host();
  const auto last = store.range(journal.last_key(shard_of("k")))->records.at(0).key;
  execute(txns::single_block_txn({{}, {txns::erase(last)}, {}}));
  cluster = {2, 2};
  EXPECT_THAT(reconcile_set(access()).error().message, HasSubstr("entity adopt"));
  EXPECT_THAT(adopt(false).error().message, HasSubstr("newer than the store"));
  adopt_despite_crashes();
  ASSERT_TRUE(prepare_hosting(access(), 1));
  start_host(true);
  EXPECT_EQ(call("k", "c"), "abc");
}

TEST_F(durable_restore, after_the_loss_of_either_system_needs_an_adoption) {
  stop_host();
  execute(txns::single_block_txn({{}, {kv::erase_step{kv::prefix_range("_quorate/")}}, {}}));
  cluster = {2, 2};
  EXPECT_THAT(prepare_hosting(access(), 1).error().message, HasSubstr("entity adopt"));
  EXPECT_THAT(adopt(false).error().message, HasSubstr("from the 2 states"));
  adopt_despite_crashes();
  start_host(true);
  EXPECT_EQ(call("k", "c"), "abc");
  database = {};
  EXPECT_THAT(adopt(false).error().message,
              HasSubstr("In 64 of the set's 64 shards, the database has no"));
  adopt_despite_crashes();
  pass(2'000);
  EXPECT_EQ(call("k", "d"), "d");
}

TEST_F(durable_restore, is_possible_from_the_recorded_time_on) {
  const auto written_ms = now.wall_ms;
  pass(options.sql->journal_retention_ms + 40'000);
  std::uint64_t pruned_ms = 0;
  for (const auto& each : store.range({kv::prefix_range(journal.pruning_prefix())}).value().records)
    pruned_ms = std::max(pruned_ms, sharding::parse_decimal(each.value.view()).value());
  EXPECT_GT(pruned_ms, written_ms);
  EXPECT_LT(pruned_ms, written_ms + 5'000);
}

TEST_F(durable_restore, lets_an_operator_read_the_newest_items_without_a_host) {
  stop_host();
  database = dump;
  EXPECT_EQ(access().list({folder::state, "k", false})->records.at(0).value.view(), "ab");
  EXPECT_EQ(access().list({.cursor = "other"}).error().code, errc::invalid_argument);
  database = {};
  EXPECT_THAT(access().list({}).error().message, HasSubstr("Check the URL"));
}

} // namespace

} // namespace quorate::durable
