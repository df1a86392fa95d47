// Durable entities with a database in memory, through the public interface.
#include "quorate/backup.hpp"
#include "quorate/quorate.hpp"
#include "quorate/testing/memory_database.hpp"
#include "runtime/durable/keys.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <limits>
#include <sstream>
#include <thread>

namespace database_api_test {
namespace {

using namespace std::chrono_literals;
using quorate::errc;
using quorate::wait_until;

struct page {
  std::string text{};
  double score = 0;
  QUORATE_SCHEMA("page", 1, text, score)
};
struct write {
  using reply = std::string;
  std::string text{};
  QUORATE_SCHEMA("write", 1, text)
};

constexpr quorate::table<std::string, page> drafts{"drafts"};

std::atomic<bool> is_broken{true};

/// Some texts are commands.
std::string write_page(quorate::durable_entity<page>& self, const write& x) {
  self.passivate(); // Each request loads the state.
  if (x.text == "erase")
    self.erase();
  else if (x.text == "expire")
    self.erase_after(0ms);
  else if (x.text == "send")
    self.send("receiver", write{"!"});
  else if (x.text == "remind")
    self.set_reminder("later", 1h, write{"late"});
  else if (x.text == "remind badly")
    self.set_reminder("bad", 0ms, write{"bad"});
  else if (x.text == "bad" && is_broken)
    throw std::runtime_error{"broken"};
  else if (x.text == "draft")
    self[drafts].put(self->text, self.state());
  else if (x.text == "drafts")
    return std::to_string(self[drafts].size());
  else if (x.text == "nan")
    self->score = std::numeric_limits<double>::quiet_NaN();
  else
    return self->text += x.text;
  return {};
}

class entities_with_database : public testing::Test {
protected:
  entities_with_database() {
    options.shards.count = 4;
    options.attempts_max = 1;
    options.on_problem = [](const std::string&, const quorate::error&) {};
    options.database = database.handle();
  }

  quorate::result<quorate::durable_entities> join(bool has_database = true) {
    auto settings = options;
    settings.database = has_database ? options.database : nullptr;
    return quorate::durable_entities::join(
      cluster.client(), "pages",
      quorate::durable_behavior<page>{}.use(drafts).on<write>(write_page), settings);
  }
  quorate::durable_set_info info() {
    return quorate::list_durable_sets(cluster.client()).value().at(0);
  }
  std::vector<quorate::durable_item> items(quorate::durable_item_kind kind,
                                           const std::string& key = {}) {
    return list_durable_items(cluster.client(), "pages", kind, key).value().items;
  }
  void fill_store() {
    auto store = cluster.client();
    for (int key = 0; store.put(std::to_string(key), std::string(1'000'000, 'x'));)
      ++key;
  }
  static std::string send(const quorate::durable_entities& set, const std::string& key,
                          const std::string& text = {}) {
    const auto reply = set.request(key, write{text});
    return reply ? *reply : std::string{to_string(reply.error().code)};
  }

  quorate::local_cluster cluster = quorate::start_single_node(16 << 20);
  quorate::testing::memory_database database;
  quorate::durable_options options;
};

using kind = quorate::durable_item_kind;
using testing::HasSubstr;

TEST_F(entities_with_database, move_between_the_storages_while_callers_wait) {
  std::optional host = join(false).value();
  EXPECT_THAT(join().error().message, HasSubstr("Stop all of its hosts first"));
  const auto caller = quorate::durable_entities::connect(cluster.client(), "pages").value();
  EXPECT_EQ(send(caller, "k", "a"), "a");
  EXPECT_EQ(caller.request("k", write{"b"}, {"once"}).value(), "ab");
  host.reset();
  ASSERT_TRUE(attach_durable_set(cluster.client(), "pages", *options.database));
  EXPECT_THAT(join(false).error().message, HasSubstr("durable_options::database"));
  host = join().value();
  EXPECT_TRUE(wait_until([&] { return host->sharding().owned().size() == 64; }));
  EXPECT_TRUE(wait_until([&] { return send(caller, "k") == "ab"; }));
  EXPECT_EQ(caller.request("k", write{"b"}, {"once"}).value(), "ab");
  EXPECT_EQ(info().entities + info().stored_replies, 0U);
  host.reset();
  ASSERT_TRUE(detach_durable_set(cluster.client(), "pages", *options.database));
  EXPECT_TRUE(database.states("pages").empty());
  host = join(false).value();
  EXPECT_TRUE(wait_until([&] { return send(caller, "k") == "ab"; }));
  EXPECT_EQ(caller.request("k", write{"b"}, {"once"}).value(), "ab");
}

TEST_F(entities_with_database, are_attached_in_a_full_store_and_expire_there) {
  {
    const auto host = join(false).value();
    send(host, "k", "a");
    ASSERT_TRUE(pause_durable_set(cluster.client(), "pages"));
  }
  send(join(false).value(), "k", "expire");
  fill_store();
  ASSERT_TRUE(attach_durable_set(cluster.client(), "pages", *options.database));
  const auto host = join().value();
  ASSERT_EQ(send(host, "other", "a"), "memory_full");
  ASSERT_EQ(database.states("pages").size(), 1U);
  ASSERT_TRUE(resume_durable_set(cluster.client(), "pages"));
  EXPECT_TRUE(wait_until([&] { return database.states("pages").empty(); }));
}

TEST_F(entities_with_database, have_json_for_any_state_and_nothing_after_an_erasure) {
  const auto host = join().value();
  const std::string awkward{"\0\\u0000\xff", 8};
  send(host, "awkward", awkward);
  send(host, "awkward", "nan");
  for (const auto* key : {"erased", "removed"})
    for (const auto* text : {"a", "draft", "b", "draft", "remind"})
      send(host, key, text);
  EXPECT_EQ(items(kind::row).size(), 4U);
  send(host, "erased", "erase");
  ASSERT_TRUE(quorate::remove_durable_entity(cluster.client(), "pages", "removed"));
  EXPECT_THAT(database.states("pages"),
              testing::ElementsAre(
                testing::Pair("awkward", R"({"text":"\ufffd\\u0000\ufffd","score":null})")));
  EXPECT_EQ(items(kind::row).size() + items(kind::reminder).size(), 0U);
  EXPECT_EQ(quorate::remove_durable_entity(cluster.client(), "pages", "removed").error().code,
            errc::key_absent);
  EXPECT_EQ(send(host, "awkward"), awkward);
  EXPECT_EQ(send(host, "removed", "drafts"), "0");
}

TEST_F(entities_with_database, are_listed_and_searched_in_pages) {
  const auto host = join().value();
  for (const auto* key : {"a", "a/1", "a%", "b"})
    send(host, key, "x");
  std::set<std::string> found;
  std::string cursor;
  do {
    const auto page = search_durable_items(cluster.client(), "pages", kind::state, "a", cursor, 1)
                        .value();
    for (const auto& item : page.items)
      EXPECT_TRUE(found.insert(item.key).second);
    cursor = page.next;
  } while (!cursor.empty());
  EXPECT_THAT(found, testing::ElementsAre("a", "a%", "a/1"));
  EXPECT_EQ(items(kind::state, "a").size(), 1U);
}

TEST_F(entities_with_database, are_edited_by_an_operator_while_their_shard_is_busy) {
  const auto host = join().value();
  const std::jthread load{[&](const std::stop_token& stop) {
    while (!stop.stop_requested())
      host
        .request("k", write{"draft"},
                 {std::to_string(std::chrono::steady_clock::now().time_since_epoch().count())})
        .value();
  }};
  const auto store = cluster.client();
  send(host, "k", "remind");
  ASSERT_TRUE(remove_durable_reminder(store, "pages", "k", "later"));
  EXPECT_TRUE(items(kind::reminder).empty());
  is_broken = true;
  send(host, "k", "remind badly");
  ASSERT_TRUE(wait_until([&] { return info().dead_letters == 1; }));
  is_broken = false;
  EXPECT_EQ(retry_dead_letters(store, "pages", "k").value(), 1U);
  EXPECT_TRUE(wait_until([&] { return send(host, "k") == "bad"; }));
  EXPECT_EQ(host.request("k", write{"!"}, {"once"}).value(), "bad!");
  EXPECT_GT(remove_durable_replies(store, "pages", {}).value(), 0U);
  EXPECT_EQ(host.request("k", write{"!"}, {"once"}).value(), "bad!!");
  ASSERT_TRUE(remove_durable_entity(store, "pages", "k"));
  EXPECT_EQ(send(host, "k"), "");
}

TEST_F(entities_with_database, are_absent_if_only_an_erasure_notice_is_left) {
  const auto host = join().value();
  auto store = cluster.client();
  send(host, "k", "a");
  ASSERT_TRUE(pause_durable_set(store, "pages"));
  ASSERT_TRUE(store.put(quorate::durable::set_keys{"pages"}.erasure_notice("k"), ""));
  EXPECT_TRUE(remove_durable_entity(store, "pages", "k"));
  EXPECT_EQ(remove_durable_entity(store, "pages", "k").error().code, errc::key_absent);
}

TEST_F(entities_with_database, are_exported_whole_or_refused_for_their_pending_work) {
  std::optional host = join().value();
  for (int row = 0; row < 80; ++row) // More rows than the first read of an export takes.
    for (const auto* text : {"0123456789ab", "draft"})
      send(*host, "large", text);
  ASSERT_TRUE(pause_durable_set(cluster.client(), "pages"));
  host.reset(); // A running host would notice the pause only later.
  send(join().value(), "large", "send");
  std::ostringstream lines;
  const auto outcome = export_durable_entities(cluster.client(), "pages", lines,
                                               {.database = options.database})
                         .value();
  EXPECT_EQ(std::pair(outcome.entities, outcome.rows), std::pair(1UL, 80UL));
  EXPECT_EQ(outcome.refused.listed.at(0).key, "receiver");
}

TEST_F(entities_with_database, start_no_new_set_without_the_database) {
  database.set_available(false);
  EXPECT_EQ(join().error().code, errc::database_unavailable);
  database.set_available(true);
  EXPECT_EQ(send(join().value(), "k", "a"), "a");
  database.set_available(false);
  EXPECT_EQ(send(join().value(), "k"), "database_unavailable");
}

TEST_F(entities_with_database, outgrow_the_store_and_then_stay_attached) {
  std::optional host = join().value();
  const std::string text(400'000, 'x');
  for (int key = 0; key < 60; ++key)
    ASSERT_TRUE(wait_until([&] { return send(*host, std::to_string(key), text) == text; })) << key;
  host.reset();
  EXPECT_EQ(detach_durable_set(cluster.client(), "pages", *options.database).error().code,
            errc::memory_full);
  EXPECT_TRUE(info().has_database);
  host = join().value();
  for (int key = 0; key < 60; ++key)
    EXPECT_TRUE(send(*host, std::to_string(key)) == text) << key;

  quorate::backup::save_options saving;
  std::string warnings;
  saving.warning = [&](const std::string& x) { warnings += x; };
  EXPECT_TRUE(quorate::backup::save(
    cluster.client(), [](std::string_view) { return quorate::result<void>{}; }, saving));
  EXPECT_THAT(warnings, HasSubstr("needs the database of the set 'pages' as it was"));
}

} // namespace
} // namespace database_api_test
