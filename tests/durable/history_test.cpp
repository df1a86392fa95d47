// Which handler calls enter an engine's history, and when they leave it.
#include "tests/durable/delivery_fixture.hpp"

namespace quorate::durable {

namespace {

using testing::ElementsAre;
using testing::IsEmpty;

std::string message_named(const std::string& name) {
  return static_cast<char>(name.size()) + name + '\1';
}

class durable_history : public durable_delivery {
protected:
  durable_history() {
    options.history.bytes_max = 1 << 20;
    options.attempts_max = 1;
    restart();
  }

  void call(const std::string& key, const std::string& name) {
    request(key, message_named(name));
    settle();
  }
  entity_history history_of(const std::string& key, std::size_t limit = 100) const {
    return to_entity_history(subject->find_calls(key, limit).value());
  }
  std::vector<std::string> lines_of(const std::string& key) const {
    std::vector<std::string> out;
    for (const auto& each : history_of(key).calls)
      out.push_back(to_string(each));
    return out;
  }
};

TEST_F(durable_history, has_the_calls_that_write_or_fail_with_their_outputs) {
  actions[message_named("place")] = [](handler_result& out) {
    sends("stock", message_named("reserve"))(out);
    reminds(1'000'500, message_named("expire"))(out);
  };
  actions[message_named("expire")] = actions[message_named("cancel")] = [](handler_result& out) {
    out.failure = make_error(errc::handler_failed, "broken");
  };
  call("order", "place");
  request("order", "?");
  call("order", "cancel");
  pass(500);
  EXPECT_THAT(lines_of("order"),
              ElementsAre("request place -> ok; sends set/stock reserve; sets reminder timer",
                          "request cancel -> handler_failed broken",
                          "reminder expire named timer -> handler_failed broken; dead-lettered"));
  EXPECT_EQ(history_of("order").calls.back().time_ms, 1'000'500U);
  EXPECT_THAT(lines_of("stock"), ElementsAre(testing::StartsWith("message reserve")));
}

TEST_F(durable_history, has_no_call_that_the_store_has_not_committed) {
  request("k", message_named("refused"));
  EXPECT_THAT(lines_of("k"), IsEmpty());
  settle("refused");
  request("k", message_named("repeated"), "id");
  settle();
  request("k", message_named("repeated"), "id");
  settle();
  EXPECT_THAT(lines_of("k"), ElementsAre("request repeated -> ok"));
}

TEST_F(durable_history, says_where_it_begins) {
  call("k", "first");
  pass(10);
  call("k", "second");
  EXPECT_EQ(history_of("k").start, history_start::acquired);
  EXPECT_EQ(history_of("k").since_ms, 1'000'000U);
  EXPECT_EQ(history_of("k", 1).start, history_start::limited);
  EXPECT_EQ(history_of("k", 1).calls.at(0).message, "second");

  const auto shard = shard_of("k");
  subject->release(shard);
  EXPECT_EQ(subject->find_calls("k", 1).error().code, errc::unreachable);
  subject->acquire(shard, change_owner(shard)); // Another owner may have handled calls meanwhile.
  EXPECT_THAT(lines_of("k"), IsEmpty());
  EXPECT_EQ(history_of("k").since_ms, 1'000'010U);

  options.history = {};
  restart();
  call("k", "third");
  EXPECT_EQ(history_of("k").start, history_start::disabled);
}

TEST_F(durable_history, drops_the_oldest_calls_of_any_entity_at_its_limit) {
  options.history.bytes_max = 4'096;
  restart();
  call("quiet", "old");
  for (int count = 0; count < 100; ++count) {
    pass(1);
    call("busy", "new");
  }
  const auto busy = history_of("busy");
  EXPECT_THAT(busy.calls.size(), testing::AllOf(testing::Gt(10U), testing::Lt(30U)));
  EXPECT_EQ(busy.since_ms + 1, busy.calls.at(0).time_ms);
  EXPECT_THAT(lines_of("quiet"), IsEmpty());
  EXPECT_EQ(history_of("quiet").start, history_start::displaced);
}

TEST_F(durable_history, is_dropped_with_a_removed_entity) {
  call("removed", "old");
  call("kept", "old");
  operate(editor().remove_entity("removed"));
  deliver();
  call("removed", "new");
  EXPECT_THAT(lines_of("removed"), ElementsAre("request new -> ok"));
  EXPECT_EQ(history_of("removed").start, history_start::removed);
  EXPECT_THAT(lines_of("kept"), ElementsAre("request old -> ok"));
}

TEST_F(durable_history, is_dropped_whole_if_a_failed_watch_may_hide_a_removal) {
  call("k", "old");
  for (const auto& watch : std::exchange(watches, {}))
    subject->on_watch(watch.id, make_error(errc::compacted));
  operate(editor().remove_entity("k"));
  pass(60'000);
  EXPECT_THAT(lines_of("k"), IsEmpty());
  EXPECT_EQ(history_of("k").start, history_start::removed);
}

TEST_F(durable_history, bounds_a_call_s_outputs_error_and_payload) {
  actions[message_named("wide")] = [](handler_result& out) {
    for (int receiver = 0; receiver < 20; ++receiver)
      sends(std::to_string(receiver), "m")(out);
    out.replied.tagged = std::string(2'000, 'x');
  };
  actions[message_named("verbose")] = [](handler_result& out) {
    out.failure = make_error(errc::refused, std::string(2'000, 'x'));
  };
  call("k", "wide");
  call("k", "verbose");
  const auto calls = history_of("k").calls;
  EXPECT_EQ(calls.at(0).outputs.size(), 16U);
  EXPECT_EQ(calls.at(0).omitted_outputs, 4U);
  EXPECT_EQ(calls.at(0).reply_json, "(2000 bytes)");
  EXPECT_EQ(calls.at(1).failure.message.size(), 512U);
}

} // namespace

} // namespace quorate::durable
