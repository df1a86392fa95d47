// Tests `entity oldest`, `history`, `export` and `import` with the order saga.
#include "examples/saga/saga.hpp"
#include "tests/apps/command_cluster.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::app {

namespace {

using namespace std::chrono_literals;

class entity_repair : public testing::Test {
protected:
  static durable_options options_with_history() {
    durable_options out;
    out.shards.count = 2;
    out.history = {1 << 20, true};
    return out;
  }
  void place(const std::string& key, const std::string& article) const {
    orders.request(key, saga::place{{{article, 1}}, 100, 3'600'000}).value();
  }
  nlohmann::json await_oldest(const char* list, int count) {
    nlohmann::json found;
    EXPECT_TRUE(wait_until([&] {
      found = quorate.run({"entity", "oldest", "--json"}).object();
      return found[list]["count"] == count;
    }))
      << found;
    return found;
  }

  command_cluster quorate{1};
  client store = quorate.nodes().client();
  durable_entities orders = durable_entities::join(store, "orders", saga::order_behavior(),
                                                   options_with_history())
                              .value();
  durable_entities stock = durable_entities::join(store, "stock", saga::stock_behavior(),
                                                  options_with_history())
                             .value();
};

TEST_F(entity_repair, oldest_follows_an_order_through_a_paused_set_and_a_running_job) {
  stock.request("tea", saga::restock{5}).value();
  ASSERT_EQ(quorate.run({"entity", "pause", "stock"}).code, exit_ok);
  place("first", "tea");
  auto found = await_oldest("deliveries", 1);
  EXPECT_EQ(found["paused_sets"][0], "stock");
  EXPECT_EQ(found["deliveries"]["oldest"][0]["peer_key"], "first");
  place("second", "tea");
  const auto question = await_oldest("questions", 2)["questions"]["oldest"][0];
  EXPECT_EQ(question["key"], "first");
  EXPECT_EQ(question["peer_key"], "tea");
  EXPECT_GE(question["age_ms"], 1'000);
  EXPECT_THAT(quorate.run({"status"}).out, testing::ContainsRegex("PAUSED +.*stock"));

  orders.request("second", saga::cancel{}).value();
  ASSERT_EQ(quorate.run({"entity", "resume", "stock"}).code, exit_ok);
  ASSERT_TRUE(queue(store, "payments").claim({"worker", 1h, 1min}).value());
  EXPECT_EQ(await_oldest("running_jobs", 1)["running_jobs"]["oldest"][0]["peer_key"], "first");
  EXPECT_THAT(quorate.run({"entity", "oldest"}).out,
              testing::ContainsRegex("payments +charge/[^ ]+ +- +orders/first"));
  EXPECT_EQ(quorate.run({"entity", "oldest", "typo"}).code, exit_refused);
}

TEST_F(entity_repair, history_names_the_missing_article) {
  place("17", "\x1b[2Jtea");
  EXPECT_EQ(orders.request("17", saga::outcome{})->status, saga::phase::sold_out);
  const auto calls = quorate.run({"entity", "history", "orders", "17", "--json"}).object()["calls"];
  ASSERT_EQ(calls.size(), 2U);
  EXPECT_EQ(calls[1]["sender"], "\x1b[2Jtea");
  EXPECT_EQ(calls[1]["received"]["message"], "sold_out");
  EXPECT_EQ(nlohmann::json::parse(calls[0]["message_json"].get<std::string>())["cents"], 100);
  const auto text = quorate.run({"entity", "history", "orders", "17"}).out;
  EXPECT_THAT(text, testing::ContainsRegex("reply reserve from stock/.*tea: refused sold_out"));
  EXPECT_EQ(text.find('\x1b'), std::string::npos);

  ASSERT_EQ(quorate.run({"entity", "rm", "orders", "17"}).code, exit_ok);
  EXPECT_TRUE(wait_until([this] {
    return quorate.run({"entity", "history", "orders", "17", "--json"}).object()["calls"].empty();
  }));
  const auto silent = durable_entities::join(store, "silent", saga::stock_behavior()).value();
  const auto disabled = quorate.run({"entity", "history", "silent", "k"});
  EXPECT_EQ(disabled.code, exit_failed);
  EXPECT_THAT(disabled.out, testing::HasSubstr("--call-history"));
}

TEST_F(entity_repair, an_import_fails_for_a_bad_line_and_for_a_conflict) {
  stock.request("tea", saga::restock{5}).value();
  const auto exported = quorate.run({"entity", "export", "stock", "tea"});
  EXPECT_THAT(exported.err, testing::HasSubstr("1 entity with 0 rows exported."));
  EXPECT_EQ(quorate.run({"entity", "export", "stock", "coffee"}).code, exit_refused);
  auto line = exported.object();

  line["state"]["available"] = "many";
  const auto bad = quorate.run({"entity", "import", "stock", "--overwrite"}, '\n' + line.dump());
  EXPECT_EQ(bad.code, exit_failed);
  EXPECT_THAT(bad.err, testing::HasSubstr("line 2: 'tea': The field 'state.available'"));

  line["state"]["available"] = 9;
  const auto conflict = quorate.run({"entity", "import", "stock", "--json"}, line.dump());
  EXPECT_EQ(conflict.code, exit_failed);
  EXPECT_EQ(conflict.object()["conflicts"]["count"], 1);
  const auto done = quorate.run({"entity", "import", "stock", "--overwrite"}, line.dump());
  EXPECT_EQ(done.out, "1 entity checked: 0 created, 1 replaced, 0 unchanged, 0 in conflict.\n");
  EXPECT_EQ(stock.request("tea", saga::restock{0})->available, 9);
}

TEST_F(entity_repair, export_refuses_an_open_question_unless_its_loss_is_accepted) {
  ASSERT_EQ(quorate.run({"entity", "pause", "stock"}).code, exit_ok);
  place("17", "tea");
  const auto refused = quorate.run({"entity", "export", "orders", "17"});
  EXPECT_EQ(refused.code, exit_failed);
  EXPECT_EQ(refused.out, "");
  EXPECT_THAT(refused.err, testing::ContainsRegex("'17': .*open questions.*--omit-pending"));
  const auto accepted = quorate.run({"entity", "export", "orders", "17", "--omit-pending"});
  EXPECT_EQ(accepted.code, exit_ok);
  EXPECT_EQ(accepted.object()["reminders"][0]["name"], "timeout");
}

} // namespace

} // namespace quorate::app
