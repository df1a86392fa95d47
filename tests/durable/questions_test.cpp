// Timeouts, cancellations, erasures and removals of questions, on a cluster in this process.
#include "quorate/quorate.hpp"
#include "runtime/durable/edits.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>

namespace quorate::questions_test {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;
using item = durable_item_kind;

enum class colour { red, green };
struct diary {
  std::string text;
  QUORATE_SCHEMA("diary", 1, text)
};
struct act {
  using reply = std::string;
  bool runs_script = false;
  QUORATE_SCHEMA("act", 1, runs_script)
};
/// Its handlers take the question.
struct paint {
  using reply = std::string;
  std::string wall{};
  colour shade = colour::green;
  QUORATE_SCHEMA("paint", 1, wall, shade)
};
/// Has only a handler of the released form.
struct wash {
  using reply = std::string;
  QUORATE_SCHEMA("wash", 1)
};
struct conflicting_wash {
  using reply = diary;
  QUORATE_SCHEMA("wash", 1)
};

constexpr entity_set<diary, paint, wash> helpers{"helpers"};
constexpr job_queue<paint, wash> chores{"chores"};
using asker = durable_entity<diary>;

std::string describe(const result<std::string>& outcome) {
  return (outcome ? *outcome : std::string{to_string(outcome.error().code)}) + ';';
}

class open_questions : public testing::Test {
protected:
  durable_entities join(const std::string& set, const durable_behavior<diary>& behavior) {
    durable_options options;
    options.shards.count = 2;
    options.attempts_max = 1;
    options.on_problem = [](const std::string&, const error&) {};
    return durable_entities::join(store, set, behavior, options).value();
  }
  durable_behavior<diary> asking() {
    return durable_behavior<diary>{}
      .on<act>([this](asker& self, const act& x) {
        if (x.runs_script)
          script(self);
        self.passivate();
        return self->text;
      })
      .on_reply<wash>([](auto& self, const auto& outcome) { self->text += describe(outcome); })
      .on_reply<paint>([](auto& self, const paint& asked, const auto& outcome) {
        self->text += self.question_name() + asked.wall + std::to_string(self.open_questions())
                      + ' ' + describe(outcome);
      })
      .on_late_reply<paint>([](auto& self, const paint& asked, const auto& outcome) {
        self->text += "late " + asked.wall + ' ' + describe(outcome);
      });
  }
  durable_entities join_helpers(const result<std::string>& outcome = "ok") {
    const auto answer = [outcome](auto&, const auto&) { return outcome; };
    return join("helpers", durable_behavior<diary>{}.on<paint>(answer).on<wash>(answer));
  }

  void run(std::function<void(asker&)> actions) {
    script = std::move(actions);
    const auto done = host.request("a", act{true});
    ASSERT_TRUE(done) << to_string(done.error());
  }
  std::vector<durable_item> items(item kind, const std::string& set = "askers") {
    return list_durable_items(store, set, kind).value().items;
  }
  std::string text() {
    return host.request("a", act{}).value();
  }
  /// Waits until no question has left a key.
  std::string final_text() {
    EXPECT_TRUE(wait_until(
      [&] { return store.range(prefix("_quorate/1/entities/askers/open/"))->entries.empty(); }));
    EXPECT_TRUE(items(item::reminder).empty());
    return text();
  }
  auto claim() {
    claim_options options;
    options.wait = 20s;
    return jobs.claim(options).value().value().handle;
  }

  local_cluster cluster = start_single_node();
  client store = cluster.client();
  std::function<void(asker&)> script;
  durable_entities host = join("askers", asking());
  queue jobs{store, "chores"};
};

TEST_F(open_questions, are_listed_and_come_back_with_their_replies) {
  run([](asker& self) {
    self.ask(helpers["h"], paint{"N"}, named("first").timeout(1h));
    self.ask(helpers["h"], paint{"S"});
    EXPECT_EQ(self.open_questions(), 2U);
  });
  const auto first = items(item::question).at(0);
  EXPECT_EQ(first.note, "named first, open, awaits helpers/h");
  EXPECT_EQ(first.display_json, R"({"wall":"N","shade":"green"})");
  const auto other = join_helpers();
  EXPECT_EQ(final_text(), "firstN1 ok;S0 ok;");
}

TEST_F(open_questions, time_out_once_and_withdraw_their_jobs) {
  run([](asker& self) { self.ask(chores, paint{"N"}, unnamed().timeout(0ms)); });
  EXPECT_EQ(final_text(), "N0 deadline_exceeded;late N key_absent;");
  EXPECT_TRUE(jobs.list(job_state::waiting)->jobs.empty());
}

TEST_F(open_questions, keep_the_result_of_a_cancelled_job_that_was_running) {
  run([](asker& self) { self.ask(chores, paint{"N"}, named("job").timeout(1h)); });
  const auto running = claim();
  run([](asker& self) {
    EXPECT_TRUE(self.cancel_question("job"));
    EXPECT_FALSE(self.cancel_question("job"));
    EXPECT_EQ(self.open_questions(), 0U);
  });
  ASSERT_TRUE(jobs.complete(running, std::string{"ok"}).value());
  EXPECT_EQ(final_text(), "late N ok;");
}

TEST_F(open_questions, end_a_cancelled_job_after_its_running_attempt) {
  const std::vector<std::function<void(const claim_handle&)>> endings{
    [this](const auto& x) { EXPECT_TRUE(jobs.complete(x, make_error(errc::unreachable))); },
    [this](const auto& x) { EXPECT_TRUE(jobs.complete(x, postpone("later", 1h))); },
    [this](const auto& x) { EXPECT_TRUE(store.revoke(x.lease)); }};
  std::string expected;
  for (const auto& end : endings) {
    run([](asker& self) { self.ask(chores, paint{"N"}); });
    const auto running = claim();
    EXPECT_EQ(jobs.renew(running).value(), claim_state::held);
    run([](asker& self) { self.cancel_questions(); });
    EXPECT_EQ(jobs.renew(running).value(), claim_state::cancelled);
    end(running);
    EXPECT_FALSE(jobs.claim({}).value());
    EXPECT_EQ(final_text(), expected += "late N key_absent;");
  }
  EXPECT_TRUE(jobs.list(job_state::waiting)->jobs.empty());
}

TEST_F(open_questions, show_their_cancellation_to_a_worker_that_keeps_its_claim) {
  std::atomic<bool> has_started{false};
  const auto workers = jobs.work(1, [&](const job& attempt) -> result<std::string> {
    has_started = true;
    return wait_until(std::cref(attempt.is_cancelled)) && attempt.is_wanted() ? "ok" : "unnoticed";
  });
  run([](asker& self) { self.ask(chores, paint{"N"}, named("job")); });
  ASSERT_TRUE(wait_until([&] { return has_started.load(); }));
  run([](asker& self) { self.cancel_question("job"); });
  EXPECT_EQ(final_text(), "late N ok;");
}

TEST_F(open_questions, are_cancelled_together_with_or_without_names) {
  run([](asker& self) {
    self.ask(chores, wash{});
    self.ask(chores, wash{}, named("x"));
  });
  run([](asker& self) {
    self.ask(chores, wash{});
    self.cancel_questions();
    EXPECT_FALSE(self.cancel_question("x"));
    EXPECT_EQ(self.open_questions(), 0U);
  });
  EXPECT_EQ(final_text(), "");
  EXPECT_TRUE(jobs.list(job_state::waiting)->jobs.empty());
}

TEST_F(open_questions, replace_the_question_of_the_same_name) {
  run([](asker& self) { self.ask(helpers["h"], paint{"1"}, named("x")); });
  run([](asker& self) {
    self.ask(chores, paint{"2"}, named("x"));
    self.ask(helpers["h"], paint{"3"}, named("x"));
    self.ask(helpers["h"], paint{"4"}, named("x"));
  });
  const auto other = join_helpers();
  EXPECT_EQ(final_text(), "late 1 ok;x40 ok;");
  EXPECT_TRUE(jobs.list(job_state::waiting)->jobs.empty());
}

TEST_F(open_questions, are_asked_and_cancelled_128_at_a_time) {
  job_options limited;
  limited.timeout = 1h;
  for (const bool asks : {true, false})
    for (const auto* batch : {"a", "b", "c"})
      run([&](asker& self) {
        for (int number = 0; number < 128; ++number)
          if (asks)
            self.ask(chores, wash{}, named(batch + std::to_string(number)), limited);
          else
            EXPECT_TRUE(self.cancel_question(batch + std::to_string(number)));
      });
  EXPECT_EQ(final_text(), "");
  EXPECT_TRUE(items(item::dead_letter).empty());
}

TEST_F(open_questions, never_reach_the_next_entity_of_the_key) {
  run([](asker& self) {
    self.ask(helpers["h"], wash{});
    self.ask(helpers["h"], paint{"old"});
  });
  ASSERT_TRUE(remove_durable_entity(store, "askers", "a"));
  run([](asker& self) { self.ask(helpers["h"], paint{"new"}); });
  const auto other = join_helpers();
  ASSERT_TRUE(wait_until([&] { return text() == "late old ok;new0 ok;"; })) << text();
  EXPECT_THAT(items(item::dead_letter).at(0).cause, HasSubstr("is late"));
  EXPECT_EQ(discard_dead_letters(store, "askers", "").value(), 1U);
  EXPECT_EQ(final_text(), "late old ok;new0 ok;");
}

TEST_F(open_questions, never_recreate_an_erased_asker) {
  const auto other = join_helpers();
  run([](asker& self) {
    self.ask(helpers["h"], wash{});
    self.ask(helpers["h"], wash{});
    self.erase();
  });
  ASSERT_TRUE(wait_until([&] { return items(item::dead_letter).size() == 2; }));
  EXPECT_TRUE(items(item::state).empty());
  EXPECT_EQ(discard_dead_letters(store, "askers", "").value(), 2U);
  EXPECT_EQ(final_text(), "");
}

TEST_F(open_questions, are_answered_when_an_operator_removes_them) {
  run([](asker& self) {
    for (const auto* key : {"entity", "message", "rest"})
      self.ask(helpers[key], wash{});
  });
  EXPECT_TRUE(remove_durable_entity(store, "helpers", "entity"));
  const auto pending = items(item::message, "helpers").at(0);
  EXPECT_TRUE(remove_durable_message(store, "helpers", pending.key, pending.id));
  EXPECT_EQ(remove_durable_messages(store, "helpers", "").value(), 1U);
  EXPECT_EQ(final_text(), "key_absent;key_absent;key_absent;");
}

TEST_F(open_questions, name_their_receiver_and_are_answered_when_removed_as_listed_items) {
  run([](asker& self) { self.ask(helpers["h"], wash{}); });
  const auto question = items(item::question).at(0);
  EXPECT_EQ(question.receiver_set + '/' + question.receiver, "helpers/h");
  const auto pending = items(item::message, "helpers").at(0);
  EXPECT_TRUE(remove_durable_item(store, "helpers", item::message, pending).value());
  EXPECT_FALSE(remove_durable_item(store, "helpers", item::message, pending).value());
  EXPECT_EQ(final_text(), "key_absent;");
}

TEST_F(open_questions, are_all_answered_when_they_arrive_during_removals) {
  constexpr int count = 300;
  script = [](asker& self) { self.ask(helpers["h"], wash{}); };
  std::atomic<bool> is_done{false};
  std::thread asks{[&] {
    for (int number = 0; number < count; ++number)
      EXPECT_TRUE(host.request("a", act{true}));
    is_done = true;
  }};
  while (!is_done || !items(item::message, "helpers").empty())
    EXPECT_TRUE(remove_durable_messages(store, "helpers", ""));
  asks.join();
  EXPECT_EQ(final_text().size(), count * std::string{"key_absent;"}.size());
}

TEST_F(open_questions, get_an_error_for_a_reply_of_another_type) {
  const auto other = join("helpers", durable_behavior<diary>{}.on<conflicting_wash>(
                                       [](auto&, const auto&) { return diary{}; }));
  run([](asker& self) { self.ask(helpers["h"], wash{}); });
  EXPECT_EQ(final_text(), describe(make_error(errc::response_lost)));
}

TEST_F(open_questions, are_retried_after_their_failure_only_on_request) {
  const auto other = join_helpers(make_error(errc::overloaded));
  run([](asker& self) { self.ask(helpers["h"], paint{"N"}); });
  EXPECT_EQ(final_text(), "N0 overloaded;");
  EXPECT_EQ(retry_dead_letters(store, "helpers", "").value(), 0U);
  EXPECT_EQ(redeliver_dead_letters(store, "helpers", "", true)->retried, 1U);
  ASSERT_TRUE(wait_until([&] { return !items(item::dead_letter, "helpers").empty(); }));
  EXPECT_EQ(redeliver_dead_letters(store, "helpers", "h", false)->skipped, 1U);
  EXPECT_EQ(final_text(), "N0 overloaded;");
}

TEST_F(open_questions, match_the_replies_of_a_host_of_0_5_0) {
  run([](asker& self) {
    self.ask(helpers["h"], wash{});
    self.ask(helpers["h"], paint{"N"});
  });
  const auto inbox = store.range(prefix("_quorate/1/entities/helpers/inbox/")).value();
  for (const auto& entry : inbox.entries) {
    const auto stored = durable::read_record<durable::delivery>(entry.value).value();
    const auto question = base::decode<kv::envelope>(stored.message.view().substr(2)).value();
    ASSERT_TRUE(store.put(
      durable::set_keys{"askers"}.key(durable::folder::inbox, "a", durable::id_in(entry.key)),
      kv::write_envelope({kv::envelope_kind::entity_reply,
                          "helpers",
                          "h",
                          {},
                          fields::write_tagged(std::string{"ok"}).value(),
                          question.subject})));
  }
  EXPECT_EQ(final_text(), "ok;N0 ok;");
}

TEST_F(open_questions, can_be_forgotten_by_an_operator) {
  run([](asker& self) { self.ask(helpers["h"], wash{}); });
  EXPECT_EQ(remove_durable_questions(store, "askers", "").value(), 1U);
  EXPECT_EQ(final_text(), "");
}

} // namespace
} // namespace quorate::questions_test
