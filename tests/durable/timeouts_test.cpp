// The timeouts of many questions in the engine: their cost, their order and their format.
#include "tests/durable/delivery_fixture.hpp"

namespace quorate::durable {

namespace {

class durable_timeouts : public durable_delivery {
protected:
  /// Lets the entity `k` ask a set without a host. The timeouts grow from 1,000 ms by 1 ms.
  void ask(int count) {
    actions["ask"] = [this](handler_result& out) {
      const auto id = std::to_string(asked_count_);
      out.messages.push_back({"other", "receiver", "question", {}, "tag", id});
      out.questions.push_back(
        {id,
         {"other", "receiver", "tag", false, true, {}, handler_wall_ms + 1'000 + asked_count_++}});
    };
    for (; count > 0; --count) {
      request("k", "ask");
      settle();
    }
  }
  std::size_t stored_reminder_count() const {
    const auto stored = store.get(keys.key(folder::reminders, "k")).value.value_or("");
    return read_entity_record(stored.view()).value().reminders.size();
  }

private:
  std::uint64_t asked_count_ = 0;
};

TEST_F(durable_timeouts, fire_together_and_in_their_order_after_an_outage) {
  constexpr int count = 300;
  ask(count);
  EXPECT_EQ(stored_reminder_count(), options.timers_max);
  actions["r"] = reminds_after(1'000 + count, "last");
  request("k", "r");
  settle();
  auto expected = state_of("k");
  for (int number = 0; number < count; ++number)
    expected += "No reply within " + std::to_string(1'000 + number) + " ms.";
  now = {now.steady_ms + hour_ms, now.wall_ms + hour_ms};
  restart();
  EXPECT_EQ(state_of("k"), expected + "last");
  EXPECT_LT(subject->counts().commits_total, 20U);
}

TEST_F(durable_timeouts, wait_for_no_timeout_whose_handler_fails) {
  options.timers_max = 1;
  restart();
  ask(2);
  actions["No reply within 1000 ms."] = fails;
  pass(1'001);
  EXPECT_EQ(state_of("k"), "askaskNo reply within 1001 ms.");
}

} // namespace

} // namespace quorate::durable
