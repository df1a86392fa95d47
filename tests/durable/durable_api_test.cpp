// Durable entities through the public interface. Each client counts as a process.
#include "quorate/quorate.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <stdexcept>
#include <thread>

namespace quorate {

namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

struct note {
  std::string text;
  QUORATE_SCHEMA("note", 1, text)
};
struct note_v2 {
  std::string text;
  int edits = 0;
  QUORATE_SCHEMA("note", 2, text, edits)
};
struct note_without_new_version {
  int edits = 0;
  QUORATE_SCHEMA("note", 1, edits)
};
struct append {
  using reply = std::string;
  std::string text{};
  QUORATE_SCHEMA("append", 1, text)
};
/// Runs the test's `script`.
struct run_script {
  QUORATE_SCHEMA("run_script", 1)
};
struct unhandled {
  QUORATE_SCHEMA("unhandled", 1)
};

template <class T>
T checked(result<T> outcome) {
  if (!outcome)
    throw std::runtime_error{to_string(outcome.error())};
  return std::move(*outcome);
}

class durable_api : public testing::Test {
protected:
  durable_api() {
    options.shards.count = 8;
    options.first_backoff = 1ms;
    options.on_problem = [this](const std::string&, const error&) { ++problems; };
    behavior.on<append>([](auto& self, const append& x) { return self.state().text += x.text; })
      .on<run_script>([this](auto& self, const run_script&) { script(self); });
  }

  durable_entities join(const std::string& set = "notes") {
    return checked(durable_entities::join(cluster.client(), set, behavior, options));
  }
  std::vector<durable_item> items(durable_item_kind kind) {
    return checked(list_durable_items(cluster.client(), "notes", kind)).items;
  }
  static bool reaches(const durable_entities& set, const std::string& key, const char* text) {
    return wait_until([&] { return set.request(key, append{}).value_or("") == text; });
  }

  local_cluster cluster = start_single_node();
  durable_options options;
  durable_behavior<note> behavior;
  std::function<void(durable_entity<note>&)> script;
  std::atomic<int> problems{0};
};

TEST_F(durable_api, keeps_state_and_replies_for_the_next_process) {
  EXPECT_EQ(checked(join().request("k", append{"a"}, {"id"})), "a");
  const auto host = join();
  const auto caller = checked(durable_entities::connect(cluster.client(), "notes", 8));
  EXPECT_EQ(checked(caller.request("k", append{"b"})), "ab");
  EXPECT_EQ(checked(caller.request("k", append{"a"}, {"id"})), "a");
  ASSERT_EQ(items(durable_item_kind::state).size(), 1U);
  EXPECT_EQ(items(durable_item_kind::state)[0].json, R"({"text":"ab"})");
}

TEST_F(durable_api, commits_all_actions_of_a_handler_or_none) {
  script = [](auto& self) {
    self.state().text += "s";
    self.set_reminder("soon", 1ms, append{"r"});
    self.set_reminder("cancelled", 0ms, append{"!"});
    self.cancel_reminder("cancelled");
    self.send("peer", append{self.key()});
    self.send("others", "peer", append{self.idempotency_key()});
    self.enqueue("jobs", self.key(), "value");
    self.passivate();
    if (self.key() == "throws")
      throw std::runtime_error{"broken"};
    if (self.key() == "throws a number")
      throw 1;
    if (self.key() == "misuses")
      self.send("peer", unhandled{});
  };
  join("others"); // A message to a set that was never hosted would be another problem.
  const auto notes = join();
  EXPECT_THAT(notes.request("throws", run_script{}).error().message, HasSubstr("broken"));
  EXPECT_EQ(code_of(notes.request("throws a number", run_script{})), errc::handler_failed);
  EXPECT_EQ(code_of(notes.request("misuses", run_script{})), errc::invalid_argument);
  EXPECT_TRUE(items(durable_item_kind::state).empty());
  ASSERT_TRUE(notes.request("works", run_script{}, {"id"}));
  EXPECT_TRUE(reaches(notes, "works", "sr"));
  EXPECT_TRUE(reaches(notes, "peer", "works"));
  EXPECT_TRUE(reaches(join("others"), "peer", "id"));
  EXPECT_EQ(checked(queue{cluster.client(), "jobs"}.list(job_state::waiting)).jobs.size(), 1U);
  EXPECT_TRUE(wait_until([&] { return problems == 3; }));
}

TEST_F(durable_api, keeps_the_order_of_requests_while_shards_move) {
  const auto caller = join();
  std::atomic<int> replied{0};
  std::string expected;
  for (int round = 0; round < 4; ++round) {
    const auto visitor = join();
    ASSERT_TRUE(wait_until([&] { return visitor.sharding().owned().size() == 4; }));
    for (char letter = 'a'; letter < 'z'; ++letter) {
      expected += letter;
      for (int key = 0; key < 8; ++key)
        caller.request(std::to_string(key), append{{letter}}, {},
                       [&replied, expected](const result<std::string>& reply) {
                         EXPECT_EQ(reply ? *reply : to_string(reply.error()), expected);
                         ++replied;
                       });
    }
  }
  EXPECT_TRUE(wait_until([&] { return replied == 800; }));
}

TEST_F(durable_api, serves_other_entities_while_a_handler_blocks) {
  std::promise<void> entered;
  std::promise<void> released;
  script = [&](auto&) {
    entered.set_value();
    released.get_future().wait();
  };
  options.shards.count = 1;
  const auto notes = join();
  notes.request("slow", run_script{}, {}, nullptr);
  entered.get_future().wait();
  EXPECT_EQ(notes.request("other", append{"a"}).value_or(""), "a");
  EXPECT_FALSE(notes.request("slow", append{}, {"id", 50ms}));
  released.set_value();
}

TEST_F(durable_api, upgrades_state_and_never_overwrites_an_unknown_version) {
  durable_behavior<note_v2> newer;
  newer.on<append>([](auto& self, const append& x) { return self.state().text += x.text; })
    .upgrade_from<note>([](note old) {
      return note_v2{std::move(old.text), 1};
    });
  const auto join_newer = [&] {
    return checked(durable_entities::join(cluster.client(), "notes", newer, options));
  };
  ASSERT_TRUE(join().request("k", append{"a"}));
  EXPECT_EQ(checked(join_newer().request("k", append{})), "a");
  EXPECT_EQ(items(durable_item_kind::state).at(0).version, 1U);
  EXPECT_EQ(checked(join_newer().request("k", append{"b"})), "ab");
  const auto refused = join().request("k", append{"c"}, {"id"});
  ASSERT_EQ(code_of(refused), errc::malformed);
  EXPECT_THAT(refused.error().message, HasSubstr("'note' version 2"));
  EXPECT_EQ(checked(join_newer().request("k", append{"c"}, {"id"})), "abc");
}

TEST_F(durable_api, refuses_changed_fields_and_invalid_options) {
  join();
  const auto changed = durable_entities::join(
    cluster.client(), "notes", durable_behavior<note_without_new_version>{}, options);
  ASSERT_EQ(code_of(changed), errc::invalid_argument);
  EXPECT_THAT(changed.error().message, HasSubstr("new version"));
  EXPECT_THROW(join(""), std::runtime_error);
  options.crashes_max = 2;
  EXPECT_THROW(join(), std::runtime_error);
  options.crashes_max = 3;
  behavior.on<run_script>([](auto&, const run_script&) {});
  EXPECT_THROW(join(), std::runtime_error);
}

TEST_F(durable_api, accepts_input_up_to_the_limits) {
  const auto notes = join();
  const std::string key(4'096, '/');
  const append large{std::string(fields::durable_bytes_max - 20, 'x')};
  EXPECT_TRUE(notes.request(key, large, {key}));
  EXPECT_EQ(code_of(notes.request(key, large)), errc::value_too_large);
  EXPECT_EQ(code_of(notes.request("k", append{large.text + key})), errc::value_too_large);
  EXPECT_EQ(code_of(notes.request(key + 'x', append{})), errc::invalid_argument);
  EXPECT_EQ(code_of(notes.request("", append{})), errc::invalid_argument);
  EXPECT_EQ(code_of(notes.request("k", unhandled{})), errc::malformed);
  EXPECT_EQ(code_of(notes.sharding().call("k", "plain")), errc::malformed);
  EXPECT_EQ(checked(notes.request(key, append{})).size(), large.text.size());
}

TEST_F(durable_api, lets_entities_shrink_and_delete_themselves_in_a_full_store) {
  cluster = start_single_node(4 << 20);
  script = [](auto& self) {
    self.key() == "shrinks" ? self.state().text.pop_back() : self.erase();
  };
  for (const auto* key : {"shrinks", "leaves"})
    ASSERT_TRUE(join().request(key, append{"abc"}));
  auto store = cluster.client();
  ASSERT_TRUE(store.erase(erase_request{prefix("_quorate/1/commits/")}));
  for (const auto* key : {"a", "b"})
    ASSERT_TRUE(store.put(key, std::string(1'200'000, 'x')));
  const auto notes = join();
  EXPECT_TRUE(notes.request("shrinks", run_script{}));
  EXPECT_EQ(code_of(notes.request("shrinks", append{"more"})), errc::memory_full);
  EXPECT_EQ(checked(notes.request("shrinks", append{})), "ab");
  EXPECT_TRUE(notes.request("leaves", run_script{}));
  EXPECT_EQ(items(durable_item_kind::state).size(), 1U);
}

TEST_F(durable_api, dead_letters_a_failing_reminder_until_it_is_retried) {
  std::atomic<bool> is_fixed{false};
  script = [&](auto& self) {
    if (self.state().text.empty())
      self.set_reminder("again", 0ms, run_script{});
    else if (!is_fixed)
      throw std::runtime_error{"broken"};
    self.state().text += 'x';
  };
  options.attempts_max = 3;
  const auto notes = join();
  ASSERT_TRUE(notes.request("k", run_script{}));
  ASSERT_TRUE(wait_until([&] { return problems == 3; }));
  const auto letter = items(durable_item_kind::dead_letter).at(0);
  EXPECT_EQ(letter.reminder, "again");
  EXPECT_EQ(letter.attempts, 3U);
  EXPECT_THAT(letter.cause, HasSubstr("broken"));
  is_fixed = true;
  EXPECT_EQ(checked(retry_dead_letters(cluster.client(), "notes", "")), 1U);
  EXPECT_TRUE(reaches(notes, "k", "xx"));
  EXPECT_TRUE(items(durable_item_kind::dead_letter).empty());
}

TEST_F(durable_api, needs_permissions_for_each_set_that_it_reads_or_writes) {
  const access_control auth{cluster.client()};
  ASSERT_TRUE(auth.add_user("root") && auth.grant_role("root", "root"));
  for (const std::string user : {"host", "caller"}) {
    ASSERT_TRUE(auth.add_user(user) && auth.add_role(user) && auth.grant_role(user, user));
    for (const auto& each : user == "host" ? permissions_for_durable_entities("notes")
                                           : permissions_for_shards("notes"))
      ASSERT_TRUE(auth.grant(user, each));
  }
  ASSERT_TRUE(auth.enable());
  const auto client_of = [&](const char* user) {
    return cluster.client().on_behalf_of({proof::certificate, user});
  };
  script = [](auto& self) {
    self.state().text += '!';
    self.send("others", "k", append{});
  };
  EXPECT_EQ(code_of(durable_entities::join(client_of("caller"), "notes", behavior, options)),
            errc::permission_denied);
  const auto notes = checked(durable_entities::join(client_of("host"), "notes", behavior, options));
  EXPECT_EQ(code_of(notes.request("k", run_script{})), errc::permission_denied);
  EXPECT_EQ(checked(notes.request("k", append{"a"}, {"id"})), "a");
  EXPECT_TRUE(list_durable_items(client_of("host"), "notes", durable_item_kind::state));
  EXPECT_EQ(code_of(list_durable_items(client_of("caller"), "notes", durable_item_kind::state)),
            errc::permission_denied);
}

TEST_F(durable_api, fails_requests_after_its_cluster_has_stopped) {
  const auto notes = join();
  ASSERT_TRUE(notes.request("k", append{"a"}));
  cluster = start_single_node();
  EXPECT_EQ(code_of(notes.request("k", append{"b"}, {"id"})), errc::shutting_down);
}

} // namespace

} // namespace quorate
