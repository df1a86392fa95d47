// An operator's transactions on a real store.
#include "runtime/durable/edits.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/kv/txn_rules.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::durable {

namespace {

using testing::ElementsAre;

class durable_edits : public testing::Test {
protected:
  durable_edits() {
    store.enable_history();
    put(shards.layout_key(), sharding::to_text(layout));
  }

  bool commit(const kv::txn& transaction) {
    EXPECT_TRUE(kv::check_txn(transaction));
    return store.execute(kv::change{transaction}).results.blocks.at(0).succeeded;
  }
  revision put(const std::string& key, const std::string& value) {
    commit(txns::single_block_txn({{}, {txns::put(key, value)}, {}}));
    return store.current_revision();
  }
  void erase(const std::string& key) {
    commit(txns::single_block_txn({{}, {txns::erase(key)}, {}}));
  }
  std::vector<kv::record> records(const kv::key_range& range) const {
    std::vector<kv::record> out;
    for (auto rest = range;; rest.from = out.back().key + '\0') {
      const auto page = store.range({rest}).value();
      out.insert(out.end(), page.records.begin(), page.records.end());
      if (!page.has_more)
        return out;
    }
  }
  std::vector<kv::record> stored(folder kind, const std::string& entity = {}) const {
    return records(range_of(keys, kind, entity));
  }
  set_editor editor() const {
    std::vector<kv::record> found;
    for (const auto& step : set_editor::queries("s"))
      for (auto& record : records(std::get<kv::range_query>(step).keys))
        found.push_back(std::move(record));
    return set_editor::from("s", found).value();
  }
  control_record control() const {
    return read_record<control_record>(records(kv::single_key(keys.control())).at(0).value.view())
      .value();
  }

  /// Gives the entity's shard a new owner.
  void acquire(const std::string& entity) {
    const auto shard = layout.shard_of(entity);
    erase(shards.ownership_key(shard));
    put(shards.ownership_key(shard), "host");
  }

  std::string add_letter(const std::string& entity, const std::string& reminder,
                         const std::string& message) {
    const auto id = message_id({}, 0, ++letters_added);
    auto key = keys.key(folder::dead, entity, reminder.empty() ? dead_message_id(id) : id);
    put(key, write_record(
               delivery{reminder, 1'800'000'000'000, 10, message, "malformed", {}, {}, "header"}));
    return key;
  }
  void set_list(const std::string& entity, const reminder_list& list) {
    put(keys.key(folder::reminders, entity), write_record(list));
  }
  kv::record list_of(const std::string& entity) const {
    return reminders_among(stored(folder::reminders, entity), keys, entity);
  }
  /// Returns `NAME=MESSAGE@DUE` for each reminder.
  std::vector<std::string> reminders(const std::string& entity) const {
    std::vector<std::string> out;
    const auto list = read_record<reminder_list>(list_of(entity).value.view());
    for (const auto& x : list.value())
      out.push_back(x.reminder + '=' + std::string{x.message.view()} + '@'
                    + std::to_string(x.due_ms));
    return out;
  }
  std::vector<delivery> inbox() const {
    std::vector<delivery> out;
    for (const auto& record : stored(folder::inbox))
      out.push_back(read_record<delivery>(record.value.view()).value());
    return out;
  }

  retry_edit plan_retry() const {
    const auto letters = stored(folder::dead);
    letter_index index;
    std::map<std::string, kv::record> lists;
    for (const auto& letter : letters) {
      index.add(letter);
      const auto entity = keys.entity_of(folder::dead, letter.key).value();
      lists[entity] = list_of(entity);
    }
    return editor().retry(letters, lists, index);
  }
  /// Returns the number of retried letters.
  std::size_t retry_all() {
    std::size_t retried = 0;
    for (auto next = plan_retry(); !next.transaction.blocks.empty(); next = plan_retry()) {
      EXPECT_TRUE(commit(next.transaction));
      retried += next.retried;
    }
    return retried;
  }

  kv::store store;
  const set_keys keys{"s"};
  const sharding::shard_keys shards{"s"};
  const sharding::shard_layout layout{4'096, shard_hash::mixed};
  std::uint64_t letters_added = 0;
};

TEST_F(durable_edits, keep_the_pause_and_list_only_their_own_entities) {
  EXPECT_TRUE(editor().set_paused(false).transaction.blocks.empty());
  ASSERT_TRUE(commit(editor().set_paused(true).transaction));
  for (const auto* entity : {"a", "b"})
    ASSERT_TRUE(commit(editor().erase(entity, entity_ranges(keys, entity)).transaction));
  EXPECT_TRUE(control().is_paused);
  EXPECT_THAT(control().edited, ElementsAre("b"));
  ASSERT_TRUE(commit(editor().erase({}, {range_of(keys, folder::inbox, {})}).transaction));
  EXPECT_TRUE(control().has_edited_all);
  ASSERT_TRUE(commit(editor().set_paused(false).transaction));
  EXPECT_FALSE(control().is_paused || control().has_edited_all);
}

TEST_F(durable_edits, take_effect_at_most_once_and_never_undo_another_operator) {
  const auto removal = editor().erase("a", entity_ranges(keys, "a"));
  const auto pause = editor().set_paused(true);
  EXPECT_TRUE(commit(pause.transaction));
  EXPECT_FALSE(commit(pause.transaction));
  EXPECT_FALSE(commit(removal.transaction));
  EXPECT_FALSE(commit(txns::single_block_txn(removal.announcement)));
  EXPECT_TRUE(control().is_paused);
}

TEST_F(durable_edits, never_overwrite_an_unreadable_control_record) {
  put(keys.control(), "?");
  EXPECT_FALSE(set_editor::from("s", records(kv::single_key(keys.control()))));
}

TEST_F(durable_edits, fail_if_a_shard_is_acquired_after_the_read) {
  for (int round = 0; round < 2; ++round) {
    const auto before = editor();
    acquire("a");
    EXPECT_FALSE(commit(before.erase("a", entity_ranges(keys, "a")).transaction));
    EXPECT_FALSE(commit(before.set_paused(true).transaction));
  }
}

TEST_F(durable_edits, remove_an_entity_except_for_its_replies) {
  for (const auto* entity : {"a", "a/", "a0"}) {
    for (const auto kind : {folder::state, folder::reminders})
      put(keys.key(kind, entity), "x");
    for (const auto kind : {folder::inbox, folder::dead, folder::reply})
      put(keys.key(kind, entity, "1"), "x");
  }
  ASSERT_TRUE(commit(editor().erase("a", entity_ranges(keys, "a")).transaction));
  EXPECT_EQ(records(kv::prefix_range(keys.prefix())).size(), 11U);
  EXPECT_EQ(stored(folder::reply, "a").size(), 1U);
}

TEST_F(durable_edits, remove_a_reminder_only_from_the_list_that_was_read) {
  const auto removal = [&](const char* name, const std::vector<std::string>& letters = {}) {
    return editor().remove_reminder("a", name, list_of("a"), letters).value().transaction;
  };
  set_list("a", {{"x", 1, 0, "1"}});
  const auto stale = removal("x");
  set_list("a", {{"x", 1, 0, "1"}, {"y", 2, 0, "2"}});
  EXPECT_FALSE(commit(stale));
  EXPECT_TRUE(removal("z").blocks.empty());
  EXPECT_TRUE(commit(removal("x", {add_letter("a", "x", "old")})));
  EXPECT_THAT(reminders("a"), ElementsAre("y=2@2"));
  EXPECT_TRUE(commit(removal("y")));
  EXPECT_TRUE(records(kv::prefix_range(keys.prefix())).empty());
  put(keys.key(folder::reminders, "a"), "?");
  EXPECT_FALSE(editor().remove_reminder("a", "x", list_of("a"), {}));
}

TEST_F(durable_edits, retry_messages_in_order_before_their_successors) {
  put(keys.key(folder::inbox, "a", message_id({}, 0, 0)), write_record(delivery{{}, 0, 0, "3"}));
  add_letter("a", "", "1");
  add_letter("a", "", "2");
  EXPECT_EQ(retry_all(), 2U);
  std::string order;
  for (const auto& message : inbox())
    order += message.message.view();
  EXPECT_EQ(order, "123");
  const auto first = inbox().front();
  EXPECT_EQ(first.due_ms + first.attempts, 0U);
  EXPECT_EQ(first.cause + first.header, "header");
  EXPECT_THAT(control().edited, ElementsAre("a"));
}

TEST_F(durable_edits, retry_only_the_newest_letter_of_a_reminder_that_is_not_set) {
  set_list("a", {{"set", 5, 0, "current"}});
  add_letter("a", "set", "superseded");
  for (int i = 0; i <= 100; ++i)
    add_letter("a", "x", std::to_string(i));
  add_letter("b", "x", "other");
  EXPECT_EQ(retry_all(), 2U);
  EXPECT_THAT(reminders("a"), ElementsAre("x=100@0", "set=current@5"));
  EXPECT_THAT(reminders("b"), ElementsAre("x=other@0"));
  EXPECT_TRUE(stored(folder::dead).empty() && inbox().empty());
}

TEST_F(durable_edits, retry_nothing_that_a_host_has_changed_meanwhile) {
  const auto letter = add_letter("a", "x", "1");
  auto planned = plan_retry();
  set_list("a", {{"x", 5, 0, "new"}});
  EXPECT_FALSE(commit(planned.transaction));
  planned = plan_retry();
  erase(letter);
  EXPECT_FALSE(commit(planned.transaction));
  add_letter("a", "", "later than the index");
  EXPECT_TRUE(editor().retry(stored(folder::dead), {}, {}).transaction.blocks.empty());
}

TEST_F(durable_edits, keep_a_letter_whose_list_is_full_or_unreadable) {
  set_list("count", reminder_list(limits::durable_reminders_max, delivery{"r", 1, 0, "m"}));
  set_list("bytes", {{"r", 1, 0, std::string(limits::durable_reminder_bytes_max - 100, 'x')}});
  put(keys.key(folder::reminders, "unreadable"), "?");
  for (const auto* entity : {"count", "bytes", "unreadable"}) {
    const auto letter = add_letter(entity, "x", std::string(100, 'x'));
    const auto planned = plan_retry();
    EXPECT_EQ(planned.kept, 1U) << entity;
    EXPECT_TRUE(planned.transaction.blocks.empty()) << entity;
    erase(letter);
  }
}

TEST_F(durable_edits, add_no_data_after_their_announcement) {
  for (const auto* reminder : {"", "x"}) {
    add_letter(std::string(4'096, *reminder), reminder, "1");
    ASSERT_TRUE(commit(txns::single_block_txn(plan_retry().announcement)));
    const auto before = store.key_value_bytes();
    EXPECT_EQ(retry_all(), 1U);
    EXPECT_LE(store.key_value_bytes(), before);
  }
}

TEST_F(durable_edits, stay_within_the_limits_of_a_transaction) {
  for (int i = 0; i < 70; ++i) {
    add_letter(std::to_string(i), "x", "short");
    add_letter(std::string(4'000, '/') + std::to_string(i), i % 2 != 0 ? "x" : "", "long key");
  }
  for (int i = 0; i < 20; ++i)
    add_letter("large", "", std::string(std::size_t{1} << 20, 'x'));
  ASSERT_TRUE(commit(plan_retry().transaction));
  EXPECT_TRUE(control().has_edited_all && control().edited.empty());
  retry_all();
  EXPECT_EQ(stored(folder::inbox).size() + stored(folder::reminders).size(), 160U);
}

} // namespace

} // namespace quorate::durable
