// Tests the `entity` subcommands.
#include "quorate/durable.hpp"
#include "tests/apps/command_cluster.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::app {

namespace {

using testing::HasSubstr;

struct label_text {
  std::string text;
  QUORATE_SCHEMA("label", 3, text)
};

result<void> set_label(durable_entity<label_text>& self, const label_text& label) {
  if (label.text == "poison")
    return make_error(errc::precondition_failed, "no\npoison");
  self.state() = label;
  self.set_reminder("later", std::chrono::hours{1}, label_text{"expired"});
  self.send(self.key(), label_text{"poison"});
  return {};
}

TEST(entity_verbs, inspect_entities_and_resolve_dead_letters_without_a_host) {
  command_cluster quorate{1};
  const auto counts = [&] { return quorate.run({"entity", "ls", "--json"}).object()["sets"][0]; };
  {
    durable_options options;
    options.attempts_max = 1;
    options.on_problem = [](const std::string&, const error&) {};
    const auto labels = durable_entities::join(
      quorate.nodes().client(), "a/b", durable_behavior<label_text>{}.on<label_text>(set_label),
      options);
    ASSERT_TRUE(labels);
    ASSERT_TRUE(labels->request("ada", label_text{"\x1b[0m"}));
    ASSERT_TRUE(labels->request("ada/\xff", label_text{"\xff"}));
    ASSERT_TRUE(wait_until([&] { return counts()["dead_letters"] == 2; }));
  }
  EXPECT_THAT(quorate.run({"entity", "ls"}).out, HasSubstr("a/b  2         2               0"));
  const auto limited = quorate.run({"entity", "ls", "a/b", "--limit", "1"});
  EXPECT_EQ(limited.out, "ada label/3 {\"text\":\"\\u001b[0m\"}\n");
  EXPECT_THAT(limited.err, HasSubstr("more"));
  EXPECT_THAT(quorate.run({"entity", "ls", "a/b", "reminders"}).out, HasSubstr("named later, due"));
  EXPECT_THAT(quorate.run({"entity", "show", "a/b", "ada"}).out, HasSubstr("no\\npoison"));
  const auto items = quorate.run({"entity", "show", "a/b", "ada/\xff", "--json"}).object()["items"];
  ASSERT_EQ(items.size(), 3U);
  EXPECT_EQ(items[1]["fields"]["text"], "expired");

  EXPECT_EQ(quorate.run({"entity", "show", "a/b", "typo"}).code, exit_refused);
  EXPECT_EQ(quorate.run({"entity", "ls", "a/b", "typo"}).code, exit_usage);
  EXPECT_EQ(quorate.run({"entity", "discard", "a/b", ""}).code, exit_usage);
  EXPECT_EQ(quorate.run({"entity", "discard", "a/b", "ada"}).out, "1 dead letter discarded.\n");
  EXPECT_EQ(quorate.run({"entity", "retry", "a/b", "--all", "--json"}).object()["count"], 1);
  EXPECT_EQ(counts()["messages"], 1);
  EXPECT_EQ(counts()["dead_letters"], 0);
}

TEST(entity_verbs, show_open_questions_and_skip_answered_dead_letters) {
  command_cluster quorate{1};
  durable_options options;
  options.attempts_max = 1;
  options.on_problem = [](const std::string&, const error&) {};
  durable_behavior<label_text> behavior;
  behavior.on_reply<label_text>([](auto&, const auto&) {})
    .on<label_text>([](auto& self, const label_text& x) -> result<void> {
      if (x.text == "poison")
        return make_error(errc::precondition_failed);
      self.ask(job_queue<label_text>{"printer"}, x);
      self.ask(entity_ref<label_text>{"s", "bob"}, label_text{"poison"});
      return {};
    });
  const auto labels = durable_entities::join(quorate.nodes().client(), "s", behavior, options);
  ASSERT_TRUE(labels && labels->request("ada", label_text{"a"}, {"id"}));
  const auto items = [&](const char* kind) {
    return quorate.run({"entity", "ls", "s", kind, "--json"}).object()["items"];
  };
  ASSERT_TRUE(wait_until([&] { return items("questions").size() == 1; }));
  EXPECT_THAT(quorate.run({"entity", "show", "s", "ada"}).out,
              HasSubstr(R"(question label/3 {"text":"a"}, open, awaits the job printer)"));
  EXPECT_EQ(items("dead")[0]["answered"], true);
  EXPECT_EQ(quorate.run({"entity", "retry", "s", "--all", "--json"}).object()["skipped"], 1);
  EXPECT_EQ(quorate.run({"entity", "retry", "s", "bob", "--include-answered"}).out,
            "1 dead letter retried.\n");
  EXPECT_EQ(quorate.run({"entity", "rm", "s", "--replies"}).out, "1 reply removed.\n");
  EXPECT_EQ(quorate.run({"entity", "rm", "s", "--questions"}).out, "1 question removed.\n");
}

TEST(entity_verbs, move_a_set_into_sql_and_back) {
  command_cluster quorate{1};
  durable_behavior<label_text> behavior;
  behavior.on<label_text>([](auto& self, const label_text& x) { self.state() = x; });
  durable_options options;
  const auto join = [&] {
    return durable_entities::join(quorate.nodes().client(), "s", behavior, options);
  };
  ASSERT_TRUE(join()->request("ada", label_text{"a"}));
  options.database = quorate.database;
  EXPECT_THAT(join().error().message, HasSubstr("'quorate entity attach s --postgres URL'"));
  EXPECT_EQ(quorate.run({"entity", "attach", "s"}).code, exit_usage);
  const auto with_database = [&](std::vector<std::string> words) {
    words.insert(words.begin(), "entity");
    words.insert(words.end(), {"--postgres", "postgresql://"});
    return quorate.run(words);
  };
  EXPECT_EQ(with_database({"attach", "typo"}).code, exit_refused);
  EXPECT_THAT(with_database({"attach", "--all"}).out, HasSubstr("no set has a database."));
  EXPECT_THAT(with_database({"attach", "s", "--dry-run"}).out,
              HasSubstr("would move 1 states, 0 rows"));
  EXPECT_EQ(with_database({"attach", "s", "--json"}).object()["states"], 1);
  EXPECT_EQ(with_database({"attach", "--all"}).out, "s: already attached.\n");
  EXPECT_THAT(quorate.run({"entity", "ls"}).out, HasSubstr("s    in SQL"));

  const std::string shown = "state label/3 {\"text\":\"a\"}\n";
  EXPECT_THAT(quorate.run({"entity", "show", "s", "ada"}).err, HasSubstr("With --postgres URL"));
  EXPECT_EQ(with_database({"show", "s", "ada"}).out, shown);
  EXPECT_EQ(with_database({"show", "s", "typo"}).code, exit_refused);
  {
    const auto host = join().value();
    EXPECT_EQ(quorate.run({"entity", "show", "s", "ada"}).out, shown);
    EXPECT_EQ(with_database({"reconcile", "s", "--json"}).object()["changed"], true);
    EXPECT_THAT(with_database({"adopt", "--all"}).out, HasSubstr("nothing is lost"));
  }
  EXPECT_EQ(with_database({"detach", "s", "--all"}).code, exit_usage);
  EXPECT_EQ(with_database({"detach", "s", "--json"}).object()["states"], 1);
  EXPECT_EQ(quorate.run({"entity", "show", "s", "ada"}).out, shown);
  EXPECT_EQ(with_database({"detach", "s"}).code, exit_refused);

  // An interrupted detachment may leave only the journal.
  EXPECT_EQ(
    quorate.run({"kv", "put", "_quorate/1/entities/s/journal/" + std::string(36, '0'), ""}).code,
    exit_ok);
  EXPECT_THAT(with_database({"detach", "--all"}).out, HasSubstr("s: the data was already"));
}

struct relabel {
  using reply = label_text;
  std::string suffix;
  QUORATE_SCHEMA("relabel", 1, suffix)
};

TEST(entity_verbs, call_sends_an_exposed_message_as_json) {
  command_cluster quorate{1};
  durable_behavior<label_text> behavior;
  behavior.on<label_text>(set_label)
    .on<relabel>([](auto& self, const relabel& x) -> result<label_text> {
      if (x.suffix.empty())
        return refuse("no_suffix");
      self->text += x.suffix;
      return self.state();
    })
    .expose<relabel>();
  const auto labels = durable_entities::join(quorate.nodes().client(), "labels", behavior);
  const std::vector<std::string> call{
    "entity", "call", "labels", "a", "relabel", R"({"suffix":"\u009b"})", "--idempotency-key",
    "id"};
  EXPECT_EQ(quorate.run(call).out, "{\"text\":\"\\u009b\"}\n");
  auto as_json = call;
  as_json.emplace_back("--json");
  EXPECT_EQ(quorate.run(as_json).object()["reply"]["text"], "\u009b");
  const auto refused = quorate.run({"entity", "call", "labels", "a", "relabel"});
  EXPECT_EQ(refused.code, exit_refused);
  EXPECT_THAT(refused.err, HasSubstr("no_suffix"));
  EXPECT_THAT(quorate.run({"entity", "call", "labels", "a", "relabel", R"({"sufix":""})"}).err,
              HasSubstr("'sufix' doesn't exist"));
  EXPECT_THAT(quorate.run({"entity", "call", "labels", "a", "label"}).err,
              HasSubstr("it exposes relabel."));
  EXPECT_THAT(quorate.run({"entity", "call", "typo", "a", "relabel"}).err,
              HasSubstr("No process hosts"));
}

/// Stores entities with a state, a reminder, and a message that has failed once.
void store_labels(command_cluster& quorate, std::initializer_list<const char*> keys) {
  durable_options options;
  options.first_backoff = options.longest_backoff = std::chrono::hours{1};
  options.on_problem = [](const std::string&, const error&) {};
  const auto labels = durable_entities::join(
    quorate.nodes().client(), "labels", durable_behavior<label_text>{}.on<label_text>(set_label),
    options);
  ASSERT_TRUE(labels);
  for (const auto* key : keys)
    ASSERT_TRUE(labels->request(key, label_text{"text"}));
}

TEST(entity_verbs, list_all_items_with_a_limit_of_zero) {
  command_cluster quorate{1};
  store_labels(quorate, {"ada", "bob"});
  EXPECT_EQ(
    quorate.run({"entity", "ls", "labels", "--limit", "0", "--json"}).object()["items"].size(), 2U);
  EXPECT_EQ(quorate.run({"entity", "show", "labels", "ada", "--limit", "0"}).code, exit_ok);
  EXPECT_EQ(quorate.run({"entity", "ls", "labels", "--limit", "x"}).code, exit_usage);
}

TEST(entity_verbs, list_the_rows_and_bytes_of_a_set) {
  static constexpr table<int, label_text> notes{"notes"};
  command_cluster quorate{1};
  const auto host = durable_entities::join(
    quorate.nodes().client(), "s",
    durable_behavior<label_text>{}.use(notes).on<label_text>(
      [](auto& self, const label_text& label) { self[notes].put(1, label); }));
  ASSERT_TRUE(host.value().request("ada", label_text{"x"}));
  const auto listed = [&] { return quorate.run({"entity", "ls", "--json"}).object()["sets"][0]; };
  const auto stored_bytes = [&] {
    std::size_t bytes = 0;
    const auto found = quorate.nodes().client().range(prefix("_quorate/1/entities/s/")).value();
    for (const auto& entry : found.entries)
      bytes += entry.key.find("/layout/") == std::string::npos
                 ? entry.key.size() + entry.value.size()
                 : 0;
    return bytes;
  };
  EXPECT_EQ(listed()["bytes"], stored_bytes());
  EXPECT_EQ(listed()["is_size_estimated"], false);
  EXPECT_THAT(quorate.run({"entity", "ls"}).out,
              testing::ContainsRegex("LETTERS +ROWS +BYTES\ns +0 +0 +0 +0 +1 +"
                                     + std::to_string(stored_bytes())));

  for (int key = 100; key < 400; ++key) // Keys as long as the first one.
    ASSERT_TRUE(host->request(std::to_string(key), label_text{"x"}));
  EXPECT_EQ(listed()["rows"], 301);
  EXPECT_THAT(quorate.run({"entity", "ls"}).out, HasSubstr("~" + std::to_string(stored_bytes())));
}

TEST(entity_verbs, pause_and_resume_a_set) {
  command_cluster quorate{1};
  store_labels(quorate, {"ada"});
  const auto sets = quorate.run({"entity", "ls"}).out;
  const auto states = quorate.run({"entity", "ls", "labels"}).out;
  EXPECT_EQ(quorate.run({"entity", "pause", "typo"}).code, exit_refused);
  EXPECT_EQ(quorate.run({"entity", "resume", "labels"}).code, exit_failed);
  EXPECT_EQ(quorate.run({"entity", "pause", "labels"}).out, "paused.\n");
  EXPECT_EQ(quorate.run({"entity", "pause", "labels", "--json"}).object()["changed"], false);
  EXPECT_THAT(quorate.run({"entity", "ls"}).out, HasSubstr("paused"));
  EXPECT_EQ(quorate.run({"entity", "ls", "--json"}).object()["sets"][0]["paused"], true);
  EXPECT_EQ(quorate.run({"entity", "ls", "labels"}).out, states);
  EXPECT_THAT(quorate.run({"entity", "show", "labels", "ada"}).err, HasSubstr("paused"));
  EXPECT_EQ(quorate.run({"entity", "show", "labels", "ada", "--json"}).object()["paused"], true);
  EXPECT_EQ(quorate.run({"entity", "resume", "labels", "--json"}).object()["changed"], true);
  EXPECT_EQ(quorate.run({"entity", "ls"}).out, sets);
}

TEST(entity_verbs, remove_entities_reminders_and_messages) {
  command_cluster quorate{1};
  store_labels(quorate, {"ada", "bob", "eve", "tom", "zoe"});
  const auto rm = [&](std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), {"entity", "rm", "labels"});
    return quorate.run(arguments);
  };
  EXPECT_EQ(rm({}).code, exit_usage);
  EXPECT_EQ(rm({"", "--messages"}).code, exit_usage);
  EXPECT_EQ(rm({"--reminder", "later"}).code, exit_usage);
  EXPECT_EQ(rm({"ada", "--reminder", ""}).code, exit_usage);
  EXPECT_EQ(rm({"ada", "--reminder", "later", "--messages"}).code, exit_usage);
  EXPECT_EQ(rm({"ada", "--message", ""}).code, exit_failed);
  EXPECT_EQ(rm({"ada", "--message", "-m01"}).code, exit_failed); // The id of a retried message.

  const auto shown = quorate.run({"entity", "show", "labels", "ada", "--json"}).object();
  const auto id = shown.at("items").at(2).at("id").get<std::string>();
  EXPECT_THAT(quorate.run({"entity", "ls", "labels", "messages"}).out, HasSubstr(", id " + id));
  EXPECT_EQ(rm({"ada", "--message", id}).out, "removed.\n");
  EXPECT_EQ(rm({"ada", "--reminder", "later", "--json"}).object()["changed"], true);
  EXPECT_THAT(rm({"ada", "--reminder", "later"}).err, HasSubstr("no reminder"));
  EXPECT_EQ(quorate.run({"entity", "show", "labels", "ada"}).out,
            "state label/3 {\"text\":\"text\"}\n");

  EXPECT_EQ(rm({"bob"}).code, exit_ok);
  EXPECT_EQ(rm({"bob", "--json"}).object()["changed"], false);
  EXPECT_EQ(rm({"eve", "--messages"}).out, "1 message removed.\n");
  EXPECT_EQ(rm({"--messages", "--json"}).object()["count"], 2);
  EXPECT_THAT(quorate.run({"entity", "ls"}).out, HasSubstr("labels  4         3               0"));
}

TEST(entity_verbs, have_a_grant_for_their_data) {
  command_cluster quorate{1};
  ASSERT_EQ(quorate.run({"role", "add", "r"}).code, exit_ok);
  ASSERT_EQ(quorate.run({"role", "grant", "r", "--entities", "accounts"}).code, exit_ok);
  EXPECT_THAT(quorate.run({"role", "show", "r"}).out, HasSubstr("_quorate/1/entities/accounts/"));
  ASSERT_EQ(quorate.run({"role", "revoke", "r", "--entities", "accounts"}).code, exit_ok);
  EXPECT_THAT(quorate.run({"role", "show", "r"}).out, testing::Not(HasSubstr("accounts")));
}

} // namespace

} // namespace quorate::app
