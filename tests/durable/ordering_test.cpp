// The order of an entity's reminders, messages and requests.
#include "tests/durable/delivery_fixture.hpp"

namespace quorate::durable {
namespace {

class durable_order : public durable_delivery {
protected:
  durable_order() {
    actions["s"] = [this](handler_result& out) {
      out.reminders.push_back(
        {std::string{expiry_reminder}, handler_wall_ms + 100, 0, std::string{"expire"}});
    };
    actions["expire"] = [](handler_result& out) {
      out.erases = true;
      out.state.emplace();
    };
    actions["renew"] = [](handler_result& out) {
      out.reminders.push_back({std::string{expiry_reminder}, 0, 0, {}});
    };
    actions["r"] = reminds_after(50, "T");
  }

  std::string call(const std::string& message) {
    const auto id = request("a", message);
    settle();
    return replies[id];
  }
  void send(const std::string& message) {
    actions["send"] = sends("a", message);
    request("sender", "send");
    settle();
  }
  void set_paused(bool is_paused) {
    operate(editor().set_paused(is_paused));
    deliver();
  }
};

TEST_F(durable_order, puts_a_reminder_between_the_timely_and_the_late_messages) {
  call("r");
  set_paused(true);
  for (const auto* message : {"1", "2"}) {
    for (int count = 0; count < 300; ++count)
      send(message);
    pass(60);
  }
  set_paused(false);
  EXPECT_EQ(state_of("a"), 'r' + std::string(300, '1') + 'T' + std::string(300, '2'));
}

TEST_F(durable_order, reads_the_inbox_from_a_quorum_only_if_the_replica_lags) {
  send("1");
  quorum_reads = 0;
  send("2");
  EXPECT_EQ(quorum_reads, 0U);
  replica_revision = store.current_revision();
  send("3");
  EXPECT_EQ(quorum_reads, 1U);
  EXPECT_EQ(state_of("a"), "123");
}

TEST_F(durable_order, repeats_no_message_that_a_lagging_replica_still_has) {
  call("0");
  add_message("a", "1");
  run();
  add_message("a", "2");
  replica_revision = store.current_revision();
  deliver();
  EXPECT_EQ(state_of("a"), "012");
}

TEST_F(durable_order, puts_a_reminder_after_a_message_that_the_replica_and_its_watch_lack) {
  call("r");
  replica_revision = store.current_revision();
  watches.clear();
  send("1");
  pass(60);
  EXPECT_EQ(state_of("a"), "r1T");
}

TEST_F(durable_order, runs_a_reminder_despite_an_endless_backlog) {
  call("r");
  set_paused(true);
  for (int count = 0; count < 300; ++count)
    add_message("a", "m");
  pass(60);
  int left = 3'000;
  actions["T"] = [&](handler_result&) { left = 0; };
  actions["m"] = [&](handler_result&) {
    if (left-- > 0)
      add_message("a", "m");
  };
  set_paused(false);
  EXPECT_THAT(state_of("a").find('T'), testing::AllOf(testing::Gt(300U), testing::Lt(1'000U)));
}

TEST_F(durable_order, serves_no_expired_state_in_a_pause) {
  call("s");
  set_paused(true);
  pass(101);
  send("late");
  EXPECT_EQ(call("new"), "new");
  set_paused(false);
  EXPECT_EQ(state_of("a"), "newlate");
}

TEST_F(durable_order, refuses_requests_while_a_paused_message_may_renew_the_entity) {
  call("s");
  set_paused(true);
  send("renew");
  pass(101);
  EXPECT_EQ(call("?"), "overloaded");
  set_paused(false);
  EXPECT_EQ(call("?"), "srenew");
}

TEST_F(durable_order, holds_the_expiry_but_no_reminder_behind_a_failing_message) {
  call("s");
  call("r");
  actions["f"] = fails;
  send("f");
  send("renew");
  pass(101);
  EXPECT_EQ(state_of("a"), "srT");
  EXPECT_EQ(call("?"), "overloaded");
  const auto blocking = read_delivery(records_in(range_of(keys, folder::inbox, "a")).at(0).value);
  EXPECT_THAT(blocking.cause, testing::HasSubstr("precondition_failed"));
  actions.erase("f");
  pass(1'000);
  EXPECT_EQ(call("?"), "srTfrenew");
}

TEST_F(durable_order, keeps_the_phase_of_a_periodic_reminder_that_has_failed) {
  actions["p"] = reminds(
    now.wall_ms + hour_ms,
    kv::write_envelope(
      {kv::envelope_kind::periodic_reminder, {}, {}, {}, std::string{"t"}, {}, 0, hour_ms}));
  actions["t"] = fails;
  call("p");
  pass(hour_ms);
  pass(1'000);
  actions.erase("t");
  pass(2'000);
  pass(hour_ms - 3'001);
  EXPECT_EQ(state_of("a"), "pt");
  pass(1);
  EXPECT_EQ(state_of("a"), "ptt");
}

} // namespace
} // namespace quorate::durable
