// Durable entities with a database in memory, through the public interface.
#include "quorate/backup.hpp"
#include "quorate/quorate.hpp"
#include "quorate/testing/memory_database.hpp"
#include "runtime/durable/database/memory_tables.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <limits>
#include <mutex>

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

/// Some texts are commands.
std::string write_page(quorate::durable_entity<page>& self, const write& x) {
  self.passivate(); // Each request loads the state.
  if (x.text == "erase")
    self.erase();
  else if (x.text == "expire")
    self.erase_after(0ms);
  else if (x.text == "send")
    self.send("evicted", write{"!"});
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
    options.evict_after = 0ms;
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
  bool evicts_all() {
    return wait_until([&] { return info().entities == 0; });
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

TEST_F(entities_with_database, are_attached_when_the_last_plain_host_has_left) {
  std::optional plain = join(false).value();
  std::atomic<bool> has_named_the_host{false};
  options.on_problem = [&](const std::string&, const quorate::error& reason) {
    has_named_the_host = has_named_the_host
                         || reason.message.find("without the") != std::string::npos;
  };
  EXPECT_EQ(send(*plain, "k", "a"), "a");
  std::optional host = join().value();
  ASSERT_TRUE(wait_until([&] { return has_named_the_host.load(); }));
  EXPECT_FALSE(info().has_database);
  const auto caller = quorate::durable_entities::connect(cluster.client(), "pages").value();
  plain.reset();
  ASSERT_TRUE(evicts_all());
  EXPECT_TRUE(info().has_database);
  EXPECT_EQ(send(caller, "k", "b"), "ab");

  EXPECT_THAT(join(false).error().message, testing::HasSubstr("durable_options::database"));
  host.reset();
  EXPECT_EQ(join(false).error().code, errc::invalid_argument);
  options.shards.count = 7;
  host = join().value();
  EXPECT_TRUE(wait_until([&] { return send(caller, "k") == "ab"; }));
  EXPECT_EQ(join(false).error().code, errc::invalid_argument);
}

TEST_F(entities_with_database, have_json_for_any_state_and_none_after_an_erasure) {
  const auto host = join().value();
  const std::string awkward{"\0\\u0000\xff", 8};
  send(host, "awkward", awkward);
  send(host, "awkward", "nan");
  send(host, "erased", "a");
  send(host, "removed", "a");
  ASSERT_TRUE(evicts_all());
  send(host, "erased", "erase");
  ASSERT_TRUE(quorate::remove_durable_entity(cluster.client(), "pages", "removed"));
  EXPECT_TRUE(list_durable_items(cluster.client(), "pages", quorate::durable_item_kind::state)
                ->items.empty());
  ASSERT_TRUE(evicts_all());
  EXPECT_THAT(database.states("pages"),
              testing::ElementsAre(
                testing::Pair("awkward", R"({"text":"\ufffd\u005cu0000\ufffd","score":null})")));
  EXPECT_EQ(send(host, "awkward"), awkward);
  EXPECT_EQ(send(host, "erased"), "");
  EXPECT_EQ(send(host, "removed"), "");
}

TEST_F(entities_with_database, keep_their_rows_in_the_store_until_they_are_erased) {
  const auto host = join().value();
  for (const auto* key : {"erased", "removed"})
    for (const auto* text : {"a", "draft", "b", "draft"})
      send(host, key, text);
  ASSERT_TRUE(evicts_all());
  EXPECT_EQ(info().rows, 4U);
  EXPECT_EQ(send(host, "erased", "drafts"), "2");
  send(host, "erased", "erase");
  ASSERT_TRUE(quorate::remove_durable_entity(cluster.client(), "pages", "removed"));
  EXPECT_EQ(info().rows, 0U);
  EXPECT_EQ(send(host, "removed", "drafts"), "0");
}

/// Until `is_picky` is reset, refuses tombstones and JSON with the text `odd`, as constraints may.
class picky_database final : public quorate::entity_database {
public:
  picky_database() {
    tables_.refuses = [this](std::uint32_t, const quorate::durable::state_row& row) {
      return is_picky && !row.key.empty()
             && (row.state.empty() || row.json.find("odd") != std::string::npos);
    };
  }

  quorate::result<quorate::durable::database_reply> execute(
    const std::string&, const quorate::durable::database_request& request) override {
    const std::lock_guard guard{mutex_};
    return tables_.execute(request, 0);
  }
  quorate::result<quorate::durable::sql::item_reply> execute(
    const std::string&, const quorate::durable::sql::item_request&) override {
    return quorate::make_error(quorate::errc::database_unavailable);
  }

  std::atomic<bool> is_picky{true};

private:
  std::mutex mutex_;
  quorate::durable::memory_tables tables_;
};

TEST_F(entities_with_database, retry_refused_rows_and_evict_all_other_states) {
  const auto picky = std::make_shared<picky_database>();
  options.database = picky;
  std::atomic<bool> has_named_a_key{false};
  options.on_problem = [&](const std::string& key, const quorate::error&) {
    has_named_a_key = has_named_a_key || key == "erased";
  };
  const auto host = join().value();
  ASSERT_TRUE(wait_until([&] { return info().has_database; }));
  send(host, "erased", "a");
  send(host, "erased", "erase");
  for (int key = 0; key < 30; ++key)
    send(host, std::to_string(key), key % 7 == 3 ? "odd" : "fine");
  ASSERT_TRUE(wait_until([&] { return info().entities == 5 && has_named_a_key; }));
  const auto count_missing_json = [&] {
    return picky->execute({}, quorate::durable::audit_request{})->states_without_json;
  };
  EXPECT_EQ(count_missing_json(), 4U);
  picky->is_picky = false;
  ASSERT_TRUE(evicts_all());
  EXPECT_EQ(count_missing_json(), 0U);
}

TEST_F(entities_with_database, give_up_refused_json_before_the_store_is_full) {
  options.database = std::make_shared<picky_database>();
  const auto host = join().value();
  const auto text = "odd" + std::string(400'000, 'x');
  for (int key = 0; key < 45; ++key)
    ASSERT_TRUE(wait_until([&] { return send(host, std::to_string(key), text) == text; })) << key;
  EXPECT_GT(
    reconcile_durable_set(cluster.client(), "pages", *options.database)->states_without_json, 0U);
}

TEST_F(entities_with_database, expire_in_a_full_store_after_their_eviction) {
  auto store = cluster.client();
  send(join().value(), "k", "a");
  ASSERT_TRUE(pause_durable_set(store, "pages"));
  const auto host = join().value(); // A running host would notice the pause only later.
  send(host, "k", "expire");
  ASSERT_TRUE(evicts_all());
  for (int key = 0; store.put(std::to_string(key), std::string(1'000'000, 'x'));)
    ++key;
  ASSERT_EQ(send(host, "other", "a"), "memory_full");
  ASSERT_EQ(database.states("pages").size(), 1U);
  ASSERT_TRUE(resume_durable_set(store, "pages"));
  EXPECT_TRUE(wait_until([&] { return database.states("pages").empty(); }));
}

TEST_F(entities_with_database, start_no_new_set_before_the_database_is_checked) {
  database.set_available(false);
  EXPECT_EQ(send(join().value(), "k", "a"), "database_unavailable");
  EXPECT_EQ(send(join(false).value(), "k", "a"), "a");
  EXPECT_EQ(send(join().value(), "other", "a"), "a"); // The set is no longer new.
}

TEST_F(entities_with_database, notice_that_the_store_goes_back_in_time_under_a_running_host) {
  const auto host = join().value();
  send(host, "k", "a");
  ASSERT_TRUE(evicts_all());
  ASSERT_TRUE(cluster.client().erase("_quorate/1/commits/pages/horizon"));
  EXPECT_TRUE(wait_until([&] { return send(host, "k") == "database_unavailable"; }));
}

TEST_F(entities_with_database, wait_for_the_database_without_using_attempts) {
  {
    const auto first = join().value();
    send(first, "evicted", "a");
    ASSERT_TRUE(evicts_all());
  }
  std::atomic<bool> has_failed_to_load{false};
  options.on_problem = [&](const std::string&, const quorate::error& reason) {
    has_failed_to_load = has_failed_to_load || reason.message.find("loaded") != std::string::npos;
  };
  options.evict_after = 1h;
  const auto host = join().value();
  send(host, "resident", "a");
  database.set_available(false);
  send(host, "resident", "send");
  ASSERT_TRUE(wait_until([&] { return has_failed_to_load.load(); }));
  EXPECT_EQ(send(host, "resident", "b"), "ab");
  EXPECT_EQ(send(host, "evicted"), "database_unavailable");
  EXPECT_EQ(info().messages, 1U);
  database.set_available(true);
  EXPECT_TRUE(wait_until([&] { return send(host, "evicted") == "a!"; }));
  EXPECT_EQ(info().dead_letters, 0U);
}

TEST_F(entities_with_database, refuse_an_older_database_until_its_loss_is_accepted) {
  const auto host = join().value();
  send(host, "k", "a");
  ASSERT_TRUE(evicts_all());
  const auto dump = database.dump();
  send(host, "k", "b");
  ASSERT_TRUE(evicts_all());
  database.restore(dump);
  EXPECT_EQ(send(host, "k"), "database_unavailable");
  auto& handle = *options.database;
  EXPECT_EQ(read_durable_state(cluster.client(), "pages", "k", handle).error().code,
            errc::database_unavailable);
  EXPECT_EQ(detach_durable_set(cluster.client(), "pages", handle).error().code,
            errc::database_unavailable);
  EXPECT_EQ(reconcile_durable_set(cluster.client(), "pages", handle).error().code,
            errc::precondition_failed);
  EXPECT_EQ(
    reconcile_durable_set(cluster.client(), "pages", handle, {false, true})->lossy_partitions, 1U);
  EXPECT_TRUE(wait_until([&] { return send(host, "k") == "a"; }));
}

TEST_F(entities_with_database, outgrow_the_store_and_then_stay_attached) {
  options.evict_after = 1h;
  const auto host = join().value();
  const std::string text(400'000, 'x');
  for (int key = 0; key < 60; ++key)
    ASSERT_TRUE(wait_until([&] { return send(host, std::to_string(key), text) == text; })) << key;
  EXPECT_EQ(detach_durable_set(cluster.client(), "pages", *options.database).error().code,
            errc::memory_full);
  EXPECT_TRUE(info().has_database);
  for (int key = 0; key < 60; ++key)
    EXPECT_TRUE(send(host, std::to_string(key)) == text) << key;

  quorate::backup::save_options saving;
  std::string warnings;
  saving.warning = [&](const std::string& x) { warnings += x; };
  EXPECT_TRUE(quorate::backup::save(
    cluster.client(), [](std::string_view) { return quorate::result<void>{}; }, saving));
  EXPECT_THAT(warnings, testing::HasSubstr("evicted states of the set 'pages'"));
}

} // namespace
} // namespace database_api_test
