// The pure decisions about a set's database: row values, early evictions, fits and adoptions.
#include "runtime/durable/database/adoption.hpp"
#include "runtime/durable/database/database_fit.hpp"
#include "runtime/durable/database/memory_pressure.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::durable {
namespace {

const reminder_list trial{reminder_after("welcome", 0, 100, "hello"),
                          reminder_after(std::string{expiry_reminder}, 0, 200, "erase")};

TEST(row_value, has_the_earliest_due_time_at_a_fixed_position) {
  const auto bytes = write_row_value("state", {trial, {true}});
  EXPECT_EQ(bytes.view().substr(0, 11), std::string_view("\0\1\0\0\0\0\0\0\0\x64\1", 11));
  const auto read = read_row_value(bytes).value();
  EXPECT_EQ(read.state.view(), "state");
  EXPECT_EQ(write_record(read.record->reminders), write_record(trial));
  EXPECT_EQ(read_row_header(write_row_value("state", {}).view())->due_ms, UINT64_MAX);
  EXPECT_FALSE(read_row_value("a state of an earlier release")->record);
  for (std::size_t size = 15; size <= bytes.size() - 5; ++size)
    EXPECT_FALSE(read_row_value(shared_bytes::copy_of(bytes.view().substr(0, size)))) << size;
}

TEST(attachment, with_reminders_has_a_phase_that_release_0_6_refuses) {
  control_record control;
  control.database.phase = attachment_phase::detaching;
  const auto plain = write_record(control);
  control.database.has_reminders = true;
  const auto flagged = write_record(control);
  const auto [old_phase, new_phase] = std::mismatch(plain.begin(), plain.end(), flagged.begin());
  EXPECT_EQ(*old_phase, 2);
  EXPECT_GT(*new_phase, static_cast<char>(attachment_phase::cleaning));
  EXPECT_TRUE(read_record<control_record>(flagged)->database.evicts_reminders());
  EXPECT_EQ(read_record<control_record>(flagged)->database.phase, attachment_phase::detaching);
}

TEST(early_eviction, frees_only_a_noticeable_share_of_the_memory) {
  const auto evicted_at = [](std::uint32_t percent, std::uint64_t resident_bytes) {
    kv::store_state store;
    store.key_value_bytes = std::uint64_t{percent} * 1'000; // The limit is 100,000.
    store.memory_percent = percent;
    return bytes_to_evict_early(store, resident_bytes);
  };
  EXPECT_EQ(evicted_at(59, 59'000), 0U);
  EXPECT_EQ(evicted_at(64, 64'000), 5'000U);
  EXPECT_EQ(evicted_at(80, 5'000), 0U);
  EXPECT_EQ(evicted_at(80, 6'000), 1'000U);
  EXPECT_EQ(evicted_at(100, 500), 0U);
  // A rewrite waits only for states that the hosts evict early.
  for (std::uint32_t start = 0; start < 100; ++start) {
    const auto end = rewrite_percent_max(start);
    EXPECT_GT(evicted_at(end, std::uint64_t{end - start} * 1'000), 0U) << start;
  }
}

TEST(database_fit, ignores_the_revisions_that_a_rollback_of_release_0_5_has_discarded) {
  const fingerprint cluster{2, 2};
  control_record control;
  control.database = {attachment_phase::attached, cluster, 0, 7};
  const auto store = set_editor::from(
    "set", {{set_keys{"set"}.control(), write_record(control), revision{1}, revision{900}}});
  database_reply found;
  found.binding = {{cluster, 0}, 7, {1, 1}, revision{10}, {}, revision{500}};
  EXPECT_EQ(fit_of(found, cluster, *store, {}), database_fit::matching);
  EXPECT_EQ(fit_of(found, cluster, *store, revision{400}), database_fit::newer);
  found.binding->newest_revision = revision{901};
  EXPECT_EQ(fit_of(found, cluster, *store, {}), database_fit::newer);
}

/// A restored entity with a trial, three rows, a message and an open question.
class adoption_plan : public testing::Test {
protected:
  /// Returns the entity's record after the adoption.
  entity_record adopt(const row_value& newer) {
    plan = plan_adoption(keys, stored, newer, counts);
    auto record = stored.record;
    for (const auto& step : plan.steps)
      if (const auto* put = std::get_if<kv::put_step>(&step);
          put != nullptr && put->key == list_key)
        record = put->value;
      else if (const auto* erasure = std::get_if<kv::erase_step>(&step))
        record = erasure->keys.from == list_key ? shared_bytes{} : record;
    return read_entity_record(record.view()).value();
  }

  const set_keys keys{"set"};
  const std::string list_key = keys.key(folder::reminders, "ada");
  stored_entity stored{"ada",
                       "trial",
                       write_entity_record(trial, {true}),
                       true,
                       {{folder::rows, 3}, {folder::inbox, 1}, {folder::open, 2}}};
  adoption_report counts;
  entity_adoption plan;
};

TEST_F(adoption_plan, changes_nothing_for_a_row_of_the_same_moment) {
  for (const auto& same : {row_value{"trial"}, row_value{"trial", entity_record{trial, {true}}}}) {
    adopt(same);
    EXPECT_TRUE(plan.steps.empty() && plan.erased_first.empty() && !plan.erases_rows);
  }
}

TEST_F(adoption_plan, drops_the_expiry_beside_a_plain_state_and_counts_the_older_keys) {
  const auto record = adopt({"paid"});
  ASSERT_EQ(record.reminders.size(), 1U);
  EXPECT_EQ(record.reminders[0].reminder, "welcome");
  EXPECT_TRUE(record.rows.has_rows);
  const auto text = describe_losses(counts, {"notes"});
  EXPECT_THAT(text, testing::HasSubstr("(reminders and expiries: 1, open questions: 1)"));
  EXPECT_THAT(text, testing::HasSubstr("(rows: 3, reminders: 1, messages: 1)"));
  EXPECT_THAT(text, testing::HasSubstr("two moments: 1 ('ada')"));
}

TEST_F(adoption_plan, follows_a_row_without_reminders_and_rows_even_if_the_state_is_equal) {
  EXPECT_TRUE(adopt({"trial", entity_record{}}).reminders.empty());
  EXPECT_TRUE(plan.erases_rows);
  EXPECT_EQ(counts.deleted_rows, 3U);
}

TEST_F(adoption_plan, deletes_all_keys_of_an_erased_entity_even_if_it_was_evicted) {
  stored.state = {};
  const auto record = adopt({});
  EXPECT_TRUE(record.reminders.empty() && !record.rows.has_rows && plan.erases_rows);
  EXPECT_EQ(plan.erased_first.size(), 2U);
  EXPECT_EQ(counts.deleted_messages, 1U);
  EXPECT_EQ(counts.mixed_entities, 0U);
}

} // namespace
} // namespace quorate::durable
