// Reminders and messages whose handlers crash their process.
#include "tests/durable/delivery_fixture.hpp"

namespace quorate::durable {

namespace {

using testing::HasSubstr;

TEST_F(durable_delivery, holds_only_the_inbox_whose_message_crashes_its_process) {
  int count = 0;
  actions["!"] = crashes(count);
  for (int key = 0; key < 300; ++key)
    for (const auto* message : {"a", key == 77 ? "!" : "b", "c"})
      add_message(std::to_string(key), message);
  deliver();
  const int crash_count = count;
  EXPECT_THAT(crash_count, testing::AnyOf(4, 5)); // It may have shared a turn.
  restart();
  pass(24 * hour_ms);
  EXPECT_EQ(count, crash_count);
  for (int key = 0; key < 300; ++key)
    EXPECT_EQ(state_of(std::to_string(key)), key == 77 ? "a" : "abc");
  EXPECT_EQ(keys_in(folder::dead), 0U);
  EXPECT_THAT(problems, HasSubstr("crashes_max is 4"));
  EXPECT_EQ(subject->troubled_entities().at(0).check, health_check::overdue_deliveries);
  actions.clear();
  operate(editor().retry_in_place(records_in(range_of(keys, folder::inbox, "77")).at(0)));
  deliver();
  EXPECT_EQ(state_of("77"), "a!c");
}

TEST_F(durable_delivery, dead_letters_a_crashing_message_if_the_service_limits_attempts) {
  options.attempts_max = 10;
  restart();
  int count = 0;
  actions["!"] = crashes(count);
  for (const auto* message : {"!", "c"})
    add_message("k", message);
  deliver();
  EXPECT_EQ(count, 4);
  EXPECT_EQ(state_of("k"), "c");
  EXPECT_EQ(keys_in(folder::dead), 1U);
}

TEST_F(durable_delivery, counts_a_reminders_crashes_between_other_deliveries_of_its_entity) {
  options.crashes_max = 6;
  restart();
  int count = 0;
  actions = {{"s", reminds_after(10'000, "!")}, {"!", [&](handler_result& out) {
                                                   add_message("k", "m");
                                                   crashes(count)(out);
                                                 }}};
  request("k", "s");
  settle();
  pass(10'000);
  EXPECT_EQ(count, 6);
  EXPECT_EQ(state_of("k"), "smmmmmm");
  const auto stored = records_in(range_of(keys, folder::reminders, "k"));
  EXPECT_TRUE(has_held_reminder(read_entity_record(stored.at(0).value.view()).value().reminders));
}

TEST_F(durable_delivery, holds_the_expiry_behind_a_reminder_that_crashes_its_process) {
  int count = 0;
  actions["!"] = crashes(count);
  const auto expiry = kv::write_envelope({kv::envelope_kind::expiry});
  put(keys.key(folder::reminders, "k"),
      write_record(
        reminder_list{reminder_after("renew", now.wall_ms, 1'000, "!"),
                      reminder_after(std::string{expiry_reminder}, now.wall_ms, 5'000, expiry)}));
  restart();
  request("k", "s");
  settle();
  for (int round = 0; round < 10; ++round)
    pass(1'000);
  restart();
  pass(24 * hour_ms);
  EXPECT_EQ(count, 3) << "the first restart inherits the reminder, and counts as a crash";
  EXPECT_EQ(state_of("k"), "s");
  EXPECT_EQ(keys_in(folder::dead), 0U);
  EXPECT_EQ(subject->troubled_entities().at(0).check, health_check::overdue_deliveries);
  actions["!"] = [](handler_result& out) {
    out.reminders.push_back(reminder_cancellation(std::string{expiry_reminder}));
  };
  const auto stored = records_in(kv::prefix_range(keys.prefix()));
  operate(editor().retry_failing_reminders("k", reminders_among(stored, keys, "k"), now.wall_ms));
  deliver();
  pass(hour_ms);
  EXPECT_EQ(state_of("k"), "s!");
}

TEST_F(durable_delivery, keeps_a_suspect_whose_inbox_is_blocked) {
  int count = 0;
  int runs = 0;
  actions = {{"!", crashes(count)}, {"m", [&runs](handler_result& out) {
                                       if (++runs == 3)
                                         fails(out);
                                     }}};
  add_message("k", "m");
  add_message("k", "!");
  deliver();
  restart(); // The next owner finds the message in its backoff.
  pass(1'000);
  EXPECT_EQ(count, 4);
}

TEST_F(durable_delivery, counts_the_crashes_of_a_reminder_from_a_clock_that_was_ahead) {
  int count = 0;
  actions = {{"s", reminds_after(200, "!")}, {"!", crashes(count)}};
  now.wall_ms = 10 * hour_ms;
  restart();
  request("k", "s");
  settle();
  now.wall_ms -= hour_ms;
  restart();
  for (int round = 0; round < 10; ++round)
    pass(200);
  EXPECT_LE(count, 4);
  EXPECT_THAT(problems, HasSubstr("waits for an operator"));
}

TEST_F(durable_delivery, does_not_blame_a_reminder_for_the_one_that_it_has_replaced) {
  int count = 0;
  actions["!"] = [&](handler_result& out) {
    crashes(count)(out);
    if (count == 3) // The fixture has crashed once already.
      put(keys.key(folder::reminders, "k"), write_record(reminder_list{{"timer", 0, 0, "r"}}));
  };
  put(keys.key(folder::reminders, "k"), write_record(reminder_list{{"timer", 0, 0, "!"}}));
  restart();
  EXPECT_EQ(state_of("k"), "r");
}

TEST_F(durable_delivery, isolates_a_running_suspect_after_an_edit_or_a_release) {
  for (const bool releases : {false, true}) {
    std::string key;
    std::string order;
    actions["b"] = [&](handler_result&) { order += 'b'; };
    actions["a"] = [&](handler_result&) {
      if (!order.empty())
        return;
      order += '(';
      if (releases)
        subject->release(0);
      else
        operate(editor().erase(key, entity_ranges(keys, key)));
      deliver();
      order += ')';
    };
    key = restart_with_suspects("a", "b");
    settle();
    EXPECT_EQ(order, "()b") << releases;
  }
}

TEST_F(durable_delivery, runs_a_suspect_only_when_no_other_crash_is_counted_in_advance) {
  std::string order;
  actions["a"] = [&](handler_result&) { order += 'a'; };
  actions["b"] = [&](handler_result&) {
    order += 'b';
    const auto stored = records_in(kv::single_key(keys.owner(0))).at(0).value;
    const auto record = read_record<owner_record>(stored.view()).value();
    for (const auto& listed : record.suspects)
      EXPECT_EQ(listed.crashes, 0U);
  };
  restart_with_suspects("a", "b");
  while (order.empty())
    commit();
  settle(keys.owner(0), errc::permission_denied);
  pass(options.store_retry_ms);
  EXPECT_EQ(order, "ab");
}

TEST_F(durable_delivery,
       delivers_nothing_while_a_full_store_refuses_the_record_but_serves_requests) {
  add_message("k", "m");
  put(keys.key(folder::reminders, "k"), write_record(reminder_list{{"timer", 0, 0, "r"}}));
  replace_engine();
  settle("/owner/", errc::memory_full);
  const auto call = request("k", "a");
  settle("/owner/", errc::memory_full);
  EXPECT_EQ(replies[call], "a");
  pass(options.store_retry_ms);
  pass(options.store_retry_ms);
  EXPECT_EQ(state_of("k"), "amr");
}

TEST_F(durable_delivery, writes_no_record_per_delivery_after_a_graceful_release) {
  subject->release_all();
  run();
  EXPECT_TRUE(records_in(kv::prefix_range(keys.owners_prefix())).empty());
  for (int key = 0; key < 1'000; ++key)
    add_message(std::to_string(key), "m");
  restart();
  EXPECT_EQ(keys_in(folder::inbox), 0U);
  for (const auto& record : records_in(kv::prefix_range(keys.owners_prefix())))
    EXPECT_EQ(record.version, 1U);
}

} // namespace

} // namespace quorate::durable
