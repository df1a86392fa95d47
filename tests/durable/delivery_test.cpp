// Reminders and messages under operators' actions, unknown types and clock steps.
#include "runtime/kv/reply_leases.hpp"
#include "runtime/queues/transitions.hpp"
#include "tests/durable/delivery_fixture.hpp"

namespace quorate::durable {

namespace {

using testing::HasSubstr;

// -- operators ------------------------------------------------------------------------------------

TEST_F(durable_delivery, serves_requests_but_delivers_nothing_while_paused) {
  actions["s"] = reminds_after(0, "r");
  add_message("k", "m");
  run(); // The delivery is in flight.
  operate(editor().set_paused(true));
  request("k", "s");
  settle();
  restart();
  pass(hour_ms);
  EXPECT_EQ(state_of("k"), "s");
  EXPECT_EQ(subject->counts().overdue_ms, hour_ms);
  operate(editor().set_paused(false));
  deliver();
  EXPECT_THAT(state_of("k"), testing::AnyOf("srm", "smr"));
}

TEST_F(durable_delivery, never_restores_a_removed_entity_from_its_cache) {
  request("k", "a");
  request("other", "a");
  settle();
  const auto in_flight = request("k", "b");
  watches.clear(); // The commit's condition has to suffice.
  operate(editor().erase("k", entity_ranges(keys, "k")));
  settle();
  EXPECT_EQ(replies[in_flight], "b");
  const auto reads_before = reads;
  EXPECT_EQ(replies[request("other", "?")], "a");
  EXPECT_EQ(reads, reads_before + 1); // Confirms the ownership, and loads no state.
}

TEST_F(durable_delivery, never_repeats_a_commit_of_a_released_shard_after_an_edit) {
  request("k", "a");
  settle();
  request("k", "b"); // The commit is in flight.
  const auto removal = editor().erase("k", entity_ranges(keys, "k"));
  subject->release_all();
  operate(removal);
  settle();
  EXPECT_EQ(state_of("k"), "");
}

TEST_F(durable_delivery, reloads_all_entities_after_it_has_missed_an_edit) {
  for (const auto* key : {"a", "b"})
    request(key, "x");
  settle();
  const auto lost = std::exchange(watches, {});
  for (const auto* key : {"a", "b"})
    operate(editor().erase(key, entity_ranges(keys, key)));
  for (const auto& watch : lost)
    subject->on_watch(watch.id, make_error(errc::compacted));
  pass(1'000);
  EXPECT_EQ(replies[request("a", "?")], "");
}

// -- requests and reminders -----------------------------------------------------------------------

TEST_F(durable_delivery, runs_a_request_after_the_due_reminders_also_at_a_new_owner) {
  actions["s"] = reminds_after(1'000, "r");
  request("k", "s");
  settle();
  now = {now.steady_ms + 2'000, now.wall_ms + 2'000};
  replace_engine();
  const auto call = request("k", "a");
  settle();
  EXPECT_EQ(replies[call], "sra");
}

TEST_F(durable_delivery, lets_requests_pass_a_failing_reminder_and_reports_that_reminder) {
  actions = {{"s", reminds_after(0, "bad")}, {"bad", fails}, {"c", [](handler_result& out) {
                                                                out.reminders.push_back(
                                                                  reminder_cancellation("bad"));
                                                              }}};
  request("k", "s");
  settle();
  for (int minute = 0; minute < 120; ++minute)
    pass(60'000);
  const auto call = request("k", "a");
  settle();
  EXPECT_EQ(replies[call], "sa");
  EXPECT_EQ(subject->troubled_entities().at(0).check, health_check::overdue_deliveries);
  request("k", "c");
  settle();
  EXPECT_TRUE(subject->troubled_entities().empty());
}

// -- dead letters ---------------------------------------------------------------------------------

TEST_F(durable_delivery, deletes_the_dead_letters_of_cancelled_reminders_but_not_of_messages) {
  options.attempts_max = 1;
  actions = {{"s", reminds(0, "bad")},
             {"bad", fails},
             {"cancel", reminds(0, "")},
             {"replace", reminds(now.wall_ms + hour_ms, "r")},
             {"erase", [](handler_result& out) { out.erases = true; }}};
  for (const bool reloads : {false, true})
    for (const std::string action : {"cancel", "replace", "erase"}) {
      restart();
      const auto key = action + (reloads ? " later" : "");
      request(key, "s");
      add_message(key, "bad");
      deliver();
      ASSERT_EQ(records_in(range_of(keys, folder::dead, key)).size(), 2U);
      if (reloads)
        restart();
      request(key, action);
      settle();
      const auto left = records_in(range_of(keys, folder::dead, key));
      ASSERT_EQ(left.size(), 1U) << key;
      EXPECT_EQ(reminder_of(left[0]), "");
    }
}

TEST_F(durable_delivery, delivers_retried_messages_before_their_waiting_successors) {
  options.attempts_max = 2;
  restart();
  actions = {{"1", fails}, {"2", fails}, {"3", fails}};
  for (const auto* message : {"1", "2", "3", "4"})
    add_message("k", message);
  deliver();
  pass(1'000);
  pass(1'000);
  ASSERT_EQ(keys_in(folder::dead), 2U);
  retry_all("k");
  deliver();
  pass(1'000); // The first message is dead-lettered again.
  ASSERT_EQ(keys_in(folder::dead), 1U);
  retry_all("k");
  actions.clear();
  deliver();
  pass(1'000);
  EXPECT_EQ(state_of("k"), "1234");
}

TEST_F(durable_delivery, lets_an_unknown_type_wait_without_attempts) {
  options.attempts_max = 1;
  restart();
  actions = {{"s", reminds_after(0, "new")},
             {"t", reminds_after(100, "r")},
             {"new", [](handler_result& out) {
                out = {make_error(errc::malformed), failure_kind::unknown_type};
              }}};
  request("k", "s");
  request("k", "t");
  add_message("k", "new");
  add_message("k", "m");
  deliver();
  pass(100);
  EXPECT_EQ(state_of("k"), "str");
  pass(hour_ms);
  EXPECT_EQ(subject->counts().overdue_ms, hour_ms + 100);
  EXPECT_THAT(problems, HasSubstr("blocks the entity's inbox"));
  actions.clear();
  restart();
  EXPECT_THAT(state_of("k"), testing::AnyOf("strnewnewm", "strnewmnew"));
  EXPECT_EQ(keys_in(folder::dead), 0U);
}

// -- backlogs and clocks --------------------------------------------------------------------------

TEST_F(durable_delivery, lets_requests_and_deliveries_take_turns) {
  actions["1"] = [this](handler_result&) {
    for (const auto* message : {"a", "b"})
      subject->request(call_id{++last_call}, "k", {{}, message}, never);
  };
  for (const auto* message : {"1", "2", "3", "4"})
    add_message("k", message);
  deliver();
  EXPECT_EQ(state_of("k"), "1a2b34");
}

TEST_F(durable_delivery, keeps_deliveries_apart_from_other_changes_after_a_refusal) {
  request("k", "LARGE");
  add_message("receiver", "m");
  run();
  for (int i = 0; i < 5; ++i)
    request(std::to_string(i), "x");
  reply_to_write(make_error(errc::memory_full));
  for (int i = 0; i < 5; ++i)
    request(std::to_string(i), "x");
  for (; write; commit()) {
    const auto text = base::encode(write->second);
    EXPECT_FALSE(text.find("/inbox/") != text.npos && text.find("/state/0") != text.npos);
  }
  EXPECT_EQ(state_of("receiver"), "m");
}

TEST_F(durable_delivery, stalls_no_message_and_no_short_reminder_after_a_step_back) {
  subject->set_time(now = {now.steady_ms, 10 * hour_ms});
  restart();
  actions = {{"s", reminds_after(200, "r")}, {"bad", fails}};
  request("timer", "s");
  add_message("failing", "bad");
  deliver();
  for (int i = 0; i < 300; ++i)
    add_message("busy", "m");
  run();
  actions.erase("bad");
  step_wall_clock(now.wall_ms - hour_ms);
  EXPECT_EQ(state_of("busy").size(), 300U);
  pass(199);
  EXPECT_EQ(state_of("timer") + state_of("failing"), "s");
  pass(801);
  EXPECT_EQ(state_of("timer") + state_of("failing"), "srbad");
}

TEST_F(durable_delivery, stalls_no_reminder_whose_commit_is_in_flight_during_a_step_back) {
  now.wall_ms = 10 * hour_ms;
  restart();
  actions["s"] = reminds_after(200, "r");
  request("k", "s");
  step_wall_clock(now.wall_ms - hour_ms);
  pass(200);
  EXPECT_EQ(state_of("k"), "sr");
}

TEST_F(durable_delivery, follows_a_step_forward_only_if_it_lasts) {
  actions = {{"s", reminds_after(hour_ms, "!")}, {"p", reminds_after(200, "p")}};
  request("distant", "s");
  request("periodic", "p");
  settle();
  step_wall_clock(now.wall_ms + 100 * hour_ms);
  pass(2'000);
  step_wall_clock(now.wall_ms - 100 * hour_ms);
  pass(200);
  EXPECT_EQ(state_of("distant") + state_of("periodic"), "sppp");
  EXPECT_THAT(problems, HasSubstr("jumped forward"));
  step_wall_clock(now.wall_ms + 100 * hour_ms);
  pass(delivery_clock::forward_step_hold_ms);
  EXPECT_EQ(state_of("distant"), "s!");
}

TEST_F(durable_delivery, reports_the_age_of_a_running_and_of_a_blocked_delivery) {
  actions["bad"] = [this](handler_result& out) {
    subject->set_time(now = {now.steady_ms + 500, now.wall_ms + 500});
    EXPECT_EQ(subject->counts().overdue_ms, 500U);
    fails(out);
  };
  add_message("k", "bad");
  deliver();
  pass(300);
  EXPECT_EQ(subject->counts().overdue_ms, 800U);
  actions.clear();
  pass(700);
  EXPECT_EQ(subject->counts().overdue_ms, 0U);
}

// -- reports and leases ---------------------------------------------------------------------------

auto enqueues_named(const std::vector<std::string>& names) {
  return [=](handler_result& out) {
    const queues::queue_keys queue{"q"};
    for (const auto& name : names) {
      auto& job = out.jobs.emplace_back(queues::add_job(queue, name, {0, 0, 0, "value"}, 1));
      queues::require_free_name(job, queue, name);
    }
  };
}

TEST_F(durable_delivery, fails_only_the_call_whose_job_has_a_taken_name) {
  actions["j"] = enqueues_named({"same"});
  request("first", "a"); // While its commit is in flight, the next calls form a group.
  const auto winner = request("k", "j");
  const auto loser = request("l", "j");
  const auto successor = request("l", "b");
  const auto bystander = request("m", "c");
  settle();
  EXPECT_EQ(replies[winner], "j");
  EXPECT_EQ(replies[loser], "precondition_failed");
  EXPECT_EQ(replies[successor], "b");
  EXPECT_EQ(replies[bystander], "c");
  EXPECT_THAT(problems, HasSubstr("The queue 'q' already has a job 'same'"));
}

TEST_F(durable_delivery, commits_a_call_with_the_most_jobs_unless_it_repeats_a_name) {
  std::vector<std::string> names;
  while (names.size() < 128)
    names.push_back(std::to_string(names.size()));
  actions["all"] = enqueues_named(names);
  actions["twice"] = enqueues_named({"same", "same"});
  const auto all = request("k", "all", "id");
  const auto twice = request("l", "twice");
  settle();
  EXPECT_EQ(replies[all], "all");
  EXPECT_EQ(replies[twice], "precondition_failed");
}

TEST_F(durable_delivery, reports_a_receiving_set_that_does_not_exist) {
  put(set_keys{"hosted"}.layout("type", 1), "S()");
  actions["s"] = [](handler_result& out) {
    out.messages = {{"hosted", "k", "m"}, {"typo", "k", "m"}, {"typo", "l", "m"}};
  };
  request("k", "s");
  settle();
  EXPECT_THAT(problems, HasSubstr("'typo'"));
  EXPECT_EQ(subject->counts().problems_total, 1U);
}

TEST_F(durable_delivery, stores_a_reply_for_its_whole_retention_although_grants_are_slow) {
  constexpr std::uint64_t delay_ms = 600;
  options.reply_retention_ms = 1'000;
  restart();
  request("k", "a", "id");
  std::uint64_t ttl_ms = 0;
  for (int i = 0; i < 5 && write && std::holds_alternative<kv::lease_grant>(write->second); ++i) {
    const auto granted = execute(write->second);
    ttl_ms = granted.ttl_ms;
    advance(delay_ms);
    reply_to_write(kv::store_reply{granted});
  }
  commit();
  EXPECT_EQ(keys_in(folder::reply), 1U);
  EXPECT_GE(ttl_ms, delay_ms + options.reply_retention_ms);
}

TEST_F(durable_delivery, uses_an_elastic_lease_for_longer_only_while_it_has_few_replies) {
  options.reply_retention_ms = 0;
  restart();
  const auto store_replies = [&](int count) {
    for (int i = 0; i < count; ++i)
      request("k", "?", std::to_string(last_call));
    settle();
    return store.leases().size();
  };
  EXPECT_EQ(store_replies(1), 1U);
  EXPECT_EQ(store.leases().by_id().begin()->second.ttl_ms, kv::reply_leases::ttl_ms);
  advance(500'000);
  EXPECT_EQ(store_replies(254), 1U);
  EXPECT_EQ(store_replies(1), 2U);
}

TEST_F(durable_delivery, revokes_a_reply_lease_that_new_leaders_have_extended) {
  request("k", "a", "id");
  settle();
  pass(options.reply_retention_ms);
  EXPECT_EQ(keys_in(folder::reply), 1U);
  pass(options.reply_retention_ms / 4);
  EXPECT_EQ(keys_in(folder::reply), 0U);
}

} // namespace

} // namespace quorate::durable
