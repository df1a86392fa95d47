// The table of an active entity's reminders, and the cost of reminders that fire together.
#include "runtime/durable/reminder_table.hpp"

#include "runtime/base/limits.hpp"
#include "tests/durable/delivery_fixture.hpp"

namespace quorate::durable {

namespace {

void expect_same_reminders(const reminder_table& table, const reminder_list& model) {
  const row_status with_rows{true, {{"a", "b"}}};
  ASSERT_EQ(write_entity_record(table.to_list(), {}), write_entity_record(model, {}));
  EXPECT_EQ(table.record_bytes({}), write_entity_record(model, {}).size());
  EXPECT_EQ(table.record_bytes(with_rows), write_entity_record(model, with_rows).size());
  EXPECT_EQ(table.has_failing(), has_failing_reminder(model));
  EXPECT_EQ(table.size(), model.size());
  EXPECT_TRUE(std::ranges::equal(table, model, {}, &delivery::reminder, &delivery::reminder));
}

/// Makes the same random change in both.
void change_both(base::random& rng, bool shrinks, reminder_table& table, reminder_list& model) {
  const auto name = std::to_string(rng.below(300));
  const auto known = find_reminder(model, name);
  ASSERT_EQ(table.find(name) != nullptr, known != model.end());
  if (known == model.end()) {
    EXPECT_FALSE(table.erase(name));
    if (shrinks)
      return;
    const delivery added{name, rng.below(50), rng.chance(1) ? 1U : 0U,
                         std::string(rng.below(200), 'm')};
    table.insert(added);
    insert_reminder(model, added);
  } else if (shrinks || rng.chance(30)) {
    EXPECT_TRUE(table.erase(name));
    model.erase(known);
  } else {
    known->message = std::string(rng.below(200), 'u');
    table.update(*known);
  }
}

TEST(reminder_table, equals_a_sorted_list_and_leaves_its_copies_unchanged) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    base::random rng{seed};
    reminder_table table;
    reminder_list model;
    for (int round = 0; round < 160; ++round) {
      const auto earlier_table = table;
      const auto earlier_model = model;
      for (int step = 0; step < 25; ++step)
        change_both(rng, round % 120 >= 30, table, model);
      expect_same_reminders(table, model);
      expect_same_reminders(earlier_table, earlier_model);
      if (rng.chance(5))
        table = reminder_table{model};
    }
  }
}

class durable_many_reminders : public durable_delivery {
protected:
  durable_many_reminders() {
    actions["set"] = [this](handler_result& out) {
      for (std::size_t number = 0; number < count; ++number)
        out.reminders.push_back(reminder_after(std::to_string(number), now.wall_ms, 1'000, "fire"));
    };
    actions["fire"] = [this](handler_result& out) {
      ++fired;
      out.state.reset();
    };
    request("k", "set");
    settle();
  }

  static constexpr std::size_t count = limits::durable_reminders_max;
  std::size_t fired = 0;
};

TEST_F(durable_many_reminders, that_fire_together_stage_no_copy_of_the_list_each) {
  const auto list_bytes = records_in(range_of(keys, folder::reminders, "k")).at(0).value.size();
  advance(1'000);
  while (fired == 0)
    commit();
  EXPECT_LT(subject->counts().staged_bytes / fired, list_bytes / 8);
  const auto before = subject->counts().commits_total;
  settle();
  EXPECT_EQ(fired, count);
  EXPECT_LE(subject->counts().commits_total - before, 8U);
  EXPECT_EQ(keys_in(folder::reminders), 0U);
}

TEST_F(durable_many_reminders, share_their_transactions_if_the_handler_is_slower_than_a_commit) {
  subject->set_time(now = {now.steady_ms + 1'000, now.wall_ms + 1'000});
  const auto before = subject->counts().commits_total;
  const auto serve_store = [this] {
    for (const auto& [id, sent] : subject->take_effects().requests)
      if (const auto* change = std::get_if<kv::change>(&sent.content))
        subject->on_reply(id, kv::store_reply{execute(*change)});
      else
        subject->on_reply(id, read(std::get<kv::store_request>(sent.content)));
  };
  for (std::size_t step = 0; step < count + 200; ++step) {
    const auto next = subject->next_invocation();
    subject->set_time(now = {now.steady_ms + 1, now.wall_ms + 1});
    serve_store();
    if (next)
      subject->finished(next->activation, {});
  }
  EXPECT_EQ(keys_in(folder::reminders), 0U);
  // The last few reminders are cheap to write, and get a commit each.
  EXPECT_LE(subject->counts().commits_total - before, count / 10);
}

TEST_F(durable_many_reminders, commit_the_earlier_calls_while_a_handler_hangs) {
  std::size_t calls = 0;
  actions["fire"] = [&](handler_result&) {
    if (++calls != 2)
      return;
    EXPECT_GT(subject->counts().staged_bytes, 0U);
    EXPECT_LE(subject->due_ms(), now.steady_ms + group_commit::hold_ms_max);
    pass(group_commit::hold_ms_max);
    EXPECT_EQ(state_of("k"), "setfire");
  };
  pass(1'000);
  EXPECT_EQ(calls, count);
}

TEST_F(durable_many_reminders, fire_once_each_if_the_owner_crashes_between_commits) {
  actions["fire"] = [](handler_result& out) { // Ends a transaction within the staged calls.
    out.state.reset();
    out.messages.push_back({"set", "counter", "."});
  };
  advance(1'000);
  for (int commits = 0; commits < 3; ++commits)
    commit();
  restart();
  for (int second = 0; second < 10; ++second)
    pass(1'000);
  EXPECT_EQ(state_of("counter").size(), count);
}

} // namespace

} // namespace quorate::durable
