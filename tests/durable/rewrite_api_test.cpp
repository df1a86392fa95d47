// Rewrites the states of real hosts, through the public interface.
#include "quorate/durable/rewrite.hpp"
#include "quorate/quorate.hpp"
#include "quorate/testing/memory_database.hpp"
#include "runtime/durable/operator/rewriter.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace rewrite_api_test {
namespace {

using namespace std::chrono_literals;
using quorate::durable_behavior;
using quorate::durable_item_kind;
using quorate::errc;
using testing::ElementsAre;
using testing::Pair;

struct note {
  std::string text{};
  QUORATE_SCHEMA("note", 1, text)
};
struct renamed_note {
  std::string body{};
  QUORATE_SCHEMA("note", 1, body)
  QUORATE_RENAMED(text->body)
};
struct rated_note {
  std::string text{};
  int stars = 3;
  QUORATE_SCHEMA("note", 1, text, stars)
};
struct note_v2 {
  int number = 0;
  QUORATE_SCHEMA("note", 2, number)
};
struct jot {
  std::string text{};
  QUORATE_SCHEMA("jot", 1, text)
};

class a_rewrite : public testing::Test {
protected:
  static quorate::local_cluster_options small_cluster() {
    quorate::local_cluster_options out;
    out.memory_limit_bytes = 16 << 20;
    out.nodes = 1;
    out.deadline = 30s;
    return out;
  }
  template <class State>
  void deploy(const durable_behavior<State>& behavior = {}) {
    quorate::durable_options hosting;
    hosting.shards.count = 4;
    hosting.database = options.database;
    hosting.on_problem = [](const std::string&, const quorate::error&) {};
    host.reset();
    host = quorate::durable_entities::join(store, "notes", behavior, hosting).value();
  }
  void create(const std::map<std::string, std::string>& notes) {
    deploy(durable_behavior<note>{}.on<jot>([](auto& self, const jot& x) {
      self->text = x.text;
      self.erase_after(1h);
    }));
    for (const auto& each : notes)
      ASSERT_TRUE(quorate::wait_until(
        [&] { return static_cast<bool>(host->request(each.first, jot{each.second})); }));
  }
  void deploy_v2() {
    deploy(durable_behavior<note_v2>{}.upgrade_from<note>(
      [](const note& old) { return note_v2{std::stoi(old.text)}; }));
  }
  std::vector<quorate::durable_item> items(durable_item_kind kind = durable_item_kind::state) {
    return list_durable_items(store, "notes", kind).value().items;
  }
  quorate::result<quorate::rewrite_outcome> rewrite() {
    return host ? rewrite_durable_set(store, *host, options)
                : rewrite_durable_set(store, "notes", options);
  }
  bool view_becomes(const std::map<std::string, std::string>& expected) {
    return quorate::wait_until([&] { return database.states("notes") == expected; });
  }

  quorate::local_cluster cluster = quorate::local_cluster::start(small_cluster()).value();
  quorate::client store = cluster.client();
  quorate::testing::memory_database database;
  quorate::rewrite_options options;
  std::optional<quorate::durable_entities> host;
};

TEST_F(a_rewrite, upgrades_states_names_the_others_and_keeps_reminders) {
  create({{"a", "7"}, {"b", "no number"}});
  const auto expiry_ms = items(durable_item_kind::reminder).at(0).time_ms;
  deploy_v2();
  const auto outcome = rewrite().value();
  EXPECT_THAT(outcome.types, ElementsAre(Pair("note/2", 1)));
  EXPECT_THAT(outcome.failures, ElementsAre(testing::Key("b")));
  deploy<note_v2>();
  EXPECT_EQ(rewrite().value().failed, 1U);
  EXPECT_EQ(items().at(0).json, R"({"number":7})");
  EXPECT_EQ(items().at(1).json, R"({"text":"no number"})");
  EXPECT_EQ(items(durable_item_kind::reminder).at(0).time_ms, expiry_ms);
}

TEST_F(a_rewrite, stores_added_fields_and_never_loses_them) {
  create({{"a", "7"}});
  deploy<rated_note>();
  EXPECT_EQ(rewrite().value().rewritten, 1U);
  deploy<note>();
  EXPECT_EQ(rewrite().value().rewritten, 1U);
  deploy_v2();
  EXPECT_EQ(rewrite().value().failed, 1U);
  EXPECT_EQ(items().at(0).json, R"({"text":"7","stars":3})");
}

TEST_F(a_rewrite, renews_the_json_of_unchanged_bytes_and_creates_no_entity) {
  options.database = database.handle();
  create({{"a", "x"}, {"erased", "x"}});
  deploy<renamed_note>();
  ASSERT_TRUE(remove_durable_entity(store, "notes", "erased"));
  EXPECT_EQ(host->request("absent", quorate::durable::rewrite_request{}).value(), "");
  EXPECT_EQ(rewrite_durable_set(store, "notes").value().rewritten, 1U);
  EXPECT_EQ(rewrite().value().rewritten, 1U);
  EXPECT_TRUE(view_becomes({{"a", R"({"body":"x"})"}}));
}

TEST_F(a_rewrite, handles_a_set_that_is_larger_than_the_store) {
  options.database = database.handle();
  std::map<std::string, std::string> notes;
  for (int key = 0; key < 100; ++key)
    notes[std::to_string(key)].assign(200'000, 'x');
  create(notes);
  deploy<rated_note>();
  std::uint64_t reported = 0;
  options.progress = [&](const quorate::rewrite_outcome& outcome) { reported = outcome.rewritten; };
  EXPECT_EQ(rewrite().value().rewritten, notes.size());
  EXPECT_EQ(reported, notes.size());
  for (auto& [key, text] : notes)
    text.insert(0, R"({"text":")").append(R"(","stars":3})");
  EXPECT_TRUE(view_becomes(notes));
}

TEST_F(a_rewrite, needs_a_host_and_is_not_exposed) {
  EXPECT_EQ(rewrite().error().code, errc::key_absent);
  create({{"a", "x"}});
  EXPECT_EQ(host->request_json("a", "_quorate/rewrite", "{}").error().code, errc::malformed);
  host.reset();
  options.retry_timeout = {};
  EXPECT_THAT(rewrite().error().message, testing::HasSubstr("No process hosts"));
}

} // namespace
} // namespace rewrite_api_test
