// An operator's functions on a cluster. The tests write the keys of entities and owners by hand.
#include "quorate/quorate.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/durable/edits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>

namespace quorate::durable {

namespace {

using namespace std::chrono_literals;

class durable_operations : public testing::Test {
protected:
  template <class T>
  static errc failure_of(const result<T>& outcome) {
    return outcome ? errc::none : outcome.error().code;
  }

  void put(const std::string& key, const std::string& value) {
    ASSERT_TRUE(store().put(key, value));
  }
  void add(folder kind, const std::string& entity, const std::string& reminder = {}) {
    put(keys.key(kind, entity, message_id({}, 0, ++added)),
        write_record(delivery{reminder, 1'800'000'000'000, 1, "message", "handler_failed"}));
  }
  void set_reminders(const std::string& entity, const std::vector<std::string>& names) {
    reminder_list list;
    for (const auto& name : names)
      list.push_back({name, 1, 0, "message"});
    put(keys.key(folder::reminders, entity), write_record(list));
  }
  /// Gives the set one shard with an owner, and returns the owner record that a host would write.
  std::string acquire_shard() {
    const sharding::shard_keys shards{"s"};
    put(shards.layout_key(), "1 mixed");
    const auto token = store().put(shards.ownership_key(0), "host");
    return write_record(owner_record{token.value(), {}});
  }

  client store() {
    return cluster.client();
  }
  std::vector<durable_item> items(durable_item_kind kind) {
    return list_durable_items(store(), "s", kind).value().items;
  }
  durable_set_info info() {
    return list_durable_sets(store()).value().at(0);
  }

  local_cluster cluster = start_single_node();
  const set_keys keys{"s"};
  std::uint64_t added = 0;
};

TEST_F(durable_operations, pause_and_resume_only_a_set_that_exists) {
  EXPECT_EQ(failure_of(pause_durable_set(store(), "s")), errc::key_absent);
  EXPECT_EQ(failure_of(resume_durable_set(store(), "s")), errc::key_absent);
  add(folder::inbox, "a");
  EXPECT_FALSE(resume_durable_set(store(), "s").value());
  EXPECT_TRUE(pause_durable_set(store(), "s").value());
  EXPECT_FALSE(pause_durable_set(store(), "s").value());
  EXPECT_TRUE(info().paused);
  EXPECT_EQ(remove_durable_messages(store(), "s", "").value(), 1U);
  EXPECT_TRUE(is_durable_set_paused(store(), "s").value());
  EXPECT_TRUE(resume_durable_set(store(), "s").value());
  EXPECT_FALSE(is_durable_set_paused(store(), "s").value());
}

TEST_F(durable_operations, write_nothing_if_there_is_nothing_to_change) {
  EXPECT_EQ(failure_of(remove_durable_entity(store(), "s", "a")), errc::key_absent);
  EXPECT_EQ(failure_of(remove_durable_reminder(store(), "s", "a", "x")), errc::key_absent);
  EXPECT_EQ(failure_of(remove_durable_message(store(), "s", "a", "1")), errc::key_absent);
  EXPECT_EQ(remove_durable_messages(store(), "s", "").value(), 0U);
  EXPECT_EQ(retry_dead_letters(store(), "s", "").value(), 0U);
  EXPECT_TRUE(store().range(only(keys.control())).value().entries.empty());
}

TEST_F(durable_operations, remove_only_the_named_items) {
  for (const auto* entity : {"a", "b"}) {
    put(keys.key(folder::state, entity), "state");
    set_reminders(entity, {"x", "y"});
    add(folder::inbox, entity);
    add(folder::inbox, entity);
    add(folder::dead, entity, "y");
  }
  EXPECT_EQ(failure_of(remove_durable_entity(store(), "s", "")), errc::invalid_argument);
  EXPECT_EQ(failure_of(remove_durable_reminder(store(), "s", "", "x")), errc::invalid_argument);
  EXPECT_TRUE(remove_durable_entity(store(), "s", "b"));
  for (int i = 0; i < 70; ++i)
    add(folder::dead, "a", "x");
  EXPECT_TRUE(remove_durable_reminder(store(), "s", "a", "x"));
  const auto messages = items(durable_item_kind::message);
  EXPECT_TRUE(remove_durable_message(store(), "s", "a", messages.at(0).id));
  EXPECT_EQ(items(durable_item_kind::message).at(0).id, messages.at(1).id);
  EXPECT_EQ(items(durable_item_kind::reminder).at(0).reminder, "y");
  const auto left = info();
  EXPECT_THAT((std::vector{left.entities, left.with_reminders, left.messages, left.dead_letters}),
              testing::Each(1U));
}

TEST_F(durable_operations, search_each_list_by_prefix_in_pages) {
  for (const auto* entity : {"a", "a/1", "a/2", "a%2F", "b/1"}) {
    put(keys.key(folder::state, entity), "state");
    set_reminders(entity, {"x"});
    add(folder::inbox, entity);
    add(folder::dead, entity);
  }
  for (const auto kind : {durable_item_kind::state, durable_item_kind::reminder,
                          durable_item_kind::message, durable_item_kind::dead_letter}) {
    std::vector<std::string> found;
    durable_page page;
    do {
      page = search_durable_items(store(), "s", kind, "a/", page.next, 1).value();
      for (const auto& item : page.items)
        found.push_back(item.key);
    } while (!page.next.empty());
    EXPECT_THAT(found, testing::UnorderedElementsAre("a/1", "a/2"));
  }
}

TEST_F(durable_operations, change_a_listed_letter_only_until_it_is_replaced) {
  constexpr auto dead = durable_item_kind::dead_letter;
  add(folder::dead, "a");
  add(folder::dead, "a", "x");
  const auto listed = items(dead);
  EXPECT_TRUE(retry_dead_letter(store(), "s", listed.at(0)).value());
  EXPECT_EQ(info().messages, 1U);
  put(keys.key(folder::dead, "a", listed[0].id), "failed again");
  EXPECT_FALSE(retry_dead_letter(store(), "s", listed[0]).value());
  EXPECT_FALSE(remove_durable_item(store(), "s", dead, listed[0]).value());
  EXPECT_TRUE(remove_durable_item(store(), "s", dead, items(dead).at(0)).value());
  EXPECT_TRUE(retry_dead_letter(store(), "s", listed.at(1)).value());
  EXPECT_EQ(items(durable_item_kind::reminder).at(0).reminder, "x");
  EXPECT_EQ(info().dead_letters, 0U);
}

TEST_F(durable_operations, remove_a_listed_reminder_only_until_it_is_set_again) {
  constexpr auto kind = durable_item_kind::reminder;
  set_reminders("a", {"x", "y"});
  const auto listed = items(kind);
  put(keys.key(folder::reminders, "a"),
      write_record(reminder_list{{"x", 1, 0, "message"}, {"y", 2, 0, "message"}}));
  EXPECT_TRUE(remove_durable_item(store(), "s", kind, listed.at(0)).value());
  EXPECT_FALSE(remove_durable_item(store(), "s", kind, listed.at(1)).value());
  EXPECT_EQ(items(kind).at(0).reminder, "y");
}

TEST_F(durable_operations, remove_an_entity_with_more_keys_than_a_transaction_may_delete) {
  put(keys.key(folder::state, "a"), "state");
  while (added <= limits::keys_per_change_max) {
    txn batch;
    for (int i = 0; i < 125; ++i)
      batch.then.emplace_back(
        put_request{keys.key(folder::inbox, "a", std::to_string(++added)), "m"});
    ASSERT_TRUE(store().run(batch));
  }
  EXPECT_TRUE(remove_durable_entity(store(), "s", "a"));
  EXPECT_TRUE(list_durable_sets(store()).value().empty());
}

TEST_F(durable_operations, need_no_record_of_a_new_owner) {
  acquire_shard();
  add(folder::dead, "a", "x");
  EXPECT_EQ(retry_dead_letters(store(), "s", "").value(), 1U);
  EXPECT_EQ(items(durable_item_kind::reminder).at(0).reminder, "x");
  EXPECT_TRUE(pause_durable_set(store(), "s").value());
}

TEST_F(durable_operations, retry_each_letter_once_for_two_operators) {
  for (int i = 0; i < 300; ++i)
    add(folder::dead, std::to_string(i % 100), i < 100 ? "" : "x");
  auto other = std::async(std::launch::async, retry_dead_letters, store(), "s", "");
  const auto retried = retry_dead_letters(store(), "s", "").value();
  EXPECT_EQ(retried + other.get().value(), 200U);
  EXPECT_EQ(info().messages, 100U);
  EXPECT_EQ(items(durable_item_kind::reminder).size(), 100U);
  EXPECT_EQ(info().dead_letters, 0U);
}

TEST_F(durable_operations, remove_a_reminder_while_a_host_keeps_rewriting_the_list) {
  put(keys.owner(0), acquire_shard());
  set_reminders("a", {"busy", "x"});
  std::atomic<int> commits{0};
  std::atomic<bool> is_done{false};
  auto host = std::async(std::launch::async, [&] {
    const auto list_key = keys.key(folder::reminders, "a");
    const auto load = [&](const std::string& key) {
      const auto found = api::request_and_wait<kv::range_reply>(
                           store(), kv::store_request{kv::range_request{{kv::single_key(key)}}})
                           .value()
                           .range.records;
      return found.empty() ? kv::record{} : found.front();
    };
    while (!is_done) {
      const auto control = load(keys.control()).mod_revision;
      const auto commit = txns::single_block_txn(
        {{txns::mod_revision_equals(keys.control(), control)},
         {txns::put(list_key, load(list_key).value)},
         {}});
      while (!is_done && api::write_and_wait(store(), commit).value().blocks.at(0).succeeded)
        ++commits;
    }
  });
  EXPECT_TRUE(wait_until([&] { return commits > 3; }));
  EXPECT_TRUE(remove_durable_reminder(store(), "s", "a", "x"));
  const int before = commits;
  EXPECT_TRUE(wait_until([&] { return commits > before + 3; }));
  is_done = true;
  host.get();
  EXPECT_EQ(items(durable_item_kind::reminder).size(), 1U);
}

TEST_F(durable_operations, report_the_letters_that_a_retry_keeps) {
  put(keys.key(folder::reminders, "a"), "?");
  add(folder::dead, "a", "x");
  add(folder::dead, "b", "x");
  const auto retried = retry_dead_letters(store(), "s", "");
  ASSERT_EQ(failure_of(retried), errc::too_many_keys);
  EXPECT_THAT(retried.error().message, testing::HasSubstr("1 kept, 1 retried"));
  EXPECT_EQ(items(durable_item_kind::dead_letter).at(0).key, "a");
}

TEST_F(durable_operations, work_in_a_full_store) {
  cluster = start_single_node(4 << 20);
  const std::string first(1'000, 'a');
  const std::string second(2'000, 'b');
  const std::string third(4'000, 'c');
  add(folder::dead, first);
  set_reminders(second, {"x", "y"});
  add(folder::dead, third, "x");
  for (const auto* key : {"a", "b"})
    put(key, std::string(1'050'000, 'x'));
  ASSERT_EQ(failure_of(store().put("c", "")), errc::memory_full);
  EXPECT_EQ(retry_dead_letters(store(), "s", first).value(), 1U);
  EXPECT_TRUE(remove_durable_reminder(store(), "s", second, "x"));
  EXPECT_EQ(retry_dead_letters(store(), "s", third).value(), 1U);
  EXPECT_TRUE(pause_durable_set(store(), "s").value());
  EXPECT_TRUE(remove_durable_entity(store(), "s", third));
}

TEST_F(durable_operations, need_only_the_permissions_of_their_set) {
  add(folder::dead, "a", "x");
  const access_control auth{store()};
  ASSERT_TRUE(auth.add_user("root") && auth.grant_role("root", "root"));
  ASSERT_TRUE(auth.add_user("tom") && auth.add_role("r") && auth.grant_role("tom", "r"));
  for (const auto& each : permissions_for_durable_entities("s"))
    ASSERT_TRUE(auth.grant("r", each));
  ASSERT_TRUE(auth.enable());
  const auto tom = store().on_behalf_of({proof::certificate, "tom"});
  EXPECT_TRUE(pause_durable_set(tom, "s"));
  EXPECT_TRUE(retry_dead_letters(tom, "s", ""));
  EXPECT_TRUE(remove_durable_entity(tom, "s", "a"));
  EXPECT_EQ(failure_of(pause_durable_set(tom, "other")), errc::permission_denied);
}

} // namespace

} // namespace quorate::durable
