// Tests the store features added at feature level 3: history, compaction, transactions and leases.
#include "runtime/base/codec.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/kv/txn_rules.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::kv {
namespace {

store store_with_history() {
  store out;
  out.enable_history();
  return out;
}

txn make_txn(std::vector<txn_step> then) {
  txn out;
  out.blocks.push_back({{}, std::move(then), {}});
  return out;
}

put_step make_plain_put(std::string key, std::string value) {
  return {std::move(key), std::move(value), {}, false, false, false};
}

range_query make_range_query(key_range keys, std::uint64_t at = 0) {
  range_query out;
  out.keys = std::move(keys);
  out.at_revision = revision{at};
  return out;
}

const key_range all_keys{};

// -- starting the history -------------------------------------------------------------------------

TEST(history, starts_at_revision_1_in_an_empty_store) {
  auto s = store_with_history();
  EXPECT_EQ(s.current_revision(), revision{1});
  EXPECT_EQ(s.apply(put{"a", "1", {}}).at, revision{2});
  s.enable_history();
  EXPECT_EQ(s.current_revision(), revision{2});
}

TEST(history, starts_at_the_current_revision_in_a_non_empty_store) {
  store s;
  s.apply(put{"a", "1", {}});
  s.apply(put{"a", "2", {}});
  s.apply(put{"b", "1", {}});
  const auto before = s.state_hash();
  s.enable_history();
  EXPECT_NE(s.state_hash(), before);
  EXPECT_EQ(s.current_revision(), revision{3});
  const auto found = s.range(make_range_query(all_keys));
  ASSERT_TRUE(found);
  ASSERT_EQ(found->records.size(), 2u);
  EXPECT_EQ(found->records[0].create_revision, revision{2});
  EXPECT_EQ(found->records[0].version, 1u) << "writes weren't counted before";
  s.apply(put{"a", "3", {}});
  const auto now = s.range(make_range_query(single_key("a")))->records.at(0);
  EXPECT_EQ(now.create_revision, revision{2});
  EXPECT_EQ(now.version, 2u);
  EXPECT_EQ(s.range(make_range_query(all_keys, 3))->records.at(0).value, "2");
  EXPECT_EQ(s.range(make_range_query(all_keys, 2)).error().code, errc::compacted);
  EXPECT_EQ(s.oldest_event_revision(), revision{4});
}

TEST(history, is_not_recorded_until_it_is_started) {
  store s;
  s.apply(put{"a", "1", {}});
  s.apply(put{"a", "2", {}});
  s.apply(erase{"a", {}});
  EXPECT_EQ(s.events().first_event_number(), s.events().end_event_number());
  std::string format;
  base::encoder{format}.value(std::uint16_t{1});
  EXPECT_EQ(base::encode(s).substr(0, format.size()), format);
}

TEST(history, skipping_revisions_compacts_all_history) {
  auto s = store_with_history();
  s.apply(put{"a", "1", {}});
  s.skip_revisions(1'000);
  EXPECT_EQ(s.current_revision(), revision{1'002});
  EXPECT_EQ(s.range(make_range_query(all_keys, 2)).error().at, revision{1'002});
  EXPECT_EQ(s.range(make_range_query(all_keys, 1'002))->records.at(0).mod_revision, revision{2});
  const auto loaded = store::load(base::encode(s));
  ASSERT_TRUE(loaded) << to_string(loaded.error());
  EXPECT_EQ(loaded->state_hash(), s.state_hash());
}

// -- compaction -----------------------------------------------------------------------------------

TEST(history, can_be_read_from_the_compacted_revision_on) {
  auto s = store_with_history();
  for (const auto* value : {"1", "2", "3"})
    s.apply(put{"a", value, {}});
  EXPECT_EQ(s.execute(compaction{revision{5}}).outcome, errc::future_revision);
  EXPECT_EQ(s.execute(compaction{revision{3}}).outcome, errc::none);
  const auto again = s.execute(compaction{revision{3}});
  EXPECT_EQ(again.outcome, errc::compacted);
  EXPECT_EQ(again.at_revision, revision{3});
  EXPECT_EQ(s.range(make_range_query(all_keys, 3))->records.at(0).value, "2");
  EXPECT_EQ(s.range(make_range_query(all_keys, 2)).error().at, revision{3});
}

TEST(history, is_freed_incrementally) {
  auto s = store_with_history();
  for (int i = 0; i < 1'000; ++i)
    s.apply(put{"a", std::string(100, 'v'), {}});
  s.apply(erase{"a", {}});
  const auto full = s.memory_bytes();
  EXPECT_GT(s.history_bytes(), 100'000u);
  s.execute(housekeeping{s.current_revision(), {}});
  EXPECT_LT(s.history_bytes(), 1'000u);
  EXPECT_GT(s.memory_bytes(), full / 2);
  while (s.free_compacted_events(100)) {
    // Free all compacted events.
  }
  EXPECT_LT(s.memory_bytes(), full / 100);
}

TEST(history, computes_the_compaction_target_for_a_size_limit) {
  auto s = store_with_history();
  for (int i = 0; i < 100; ++i)
    s.apply(put{"key", std::string(1'000, 'v'), {}});
  EXPECT_FALSE(s.compaction_target(1'000'000));
  const auto to = s.compaction_target(10'000);
  ASSERT_TRUE(to);
  s.execute(housekeeping{to, {}});
  EXPECT_LE(s.history_bytes(), 10'000u);
  EXPECT_GT(s.history_bytes(), 8'000u);
  EXPECT_FALSE(s.compaction_target(10'000));
  EXPECT_TRUE(s.compaction_target(0)) << "but the newest event stays";
}

TEST(history, stores_an_explicit_size_limit) {
  auto s = store_with_history();
  EXPECT_FALSE(s.has_explicit_history_limit());
  EXPECT_EQ(s.history_limit_bytes(), limits::history_bytes_default);
  for (const std::uint64_t limit : {0, 1'000}) {
    s.execute(history_limit{limit});
    EXPECT_EQ(s.history_limit_bytes(), limit);
  }
  const auto loaded = store::load(base::encode(s));
  ASSERT_TRUE(loaded);
  EXPECT_TRUE(loaded->has_explicit_history_limit());
  EXPECT_EQ(loaded->history_limit_bytes(), 1'000U);
}

// -- transactions ---------------------------------------------------------------------------------

TEST(a_txn, reads_its_own_writes_and_uses_one_revision) {
  auto s = store_with_history();
  s.apply(put{"b", "old", {}});
  const auto done = s.execute(
    make_txn({make_plain_put("a", "1"), make_range_query(all_keys),
              erase_step{single_key("b"), true}, make_range_query(all_keys)}));
  ASSERT_EQ(done.outcome, errc::none);
  EXPECT_EQ(done.at_revision, revision{3});
  const auto& all = done.results.blocks.at(0).steps;
  EXPECT_EQ(std::get<range_result>(all.at(1)).records.size(), 2u);
  EXPECT_EQ(std::get<range_result>(all.at(1)).records.at(0).mod_revision, revision{3});
  EXPECT_EQ(std::get<erase_done>(all.at(2)).previous.at(0).value, "old");
  EXPECT_EQ(std::get<range_result>(all.at(3)).records.size(), 1u);
}

TEST(a_txn, that_changes_nothing_takes_no_revision) {
  auto s = store_with_history();
  EXPECT_EQ(s.execute(make_txn({erase_step{all_keys, false}})).at_revision, revision{1});
  EXPECT_EQ(s.execute(make_txn({})).at_revision, revision{1});
  EXPECT_TRUE(s.execute(make_txn({})).results.blocks.at(0).succeeded);
}

TEST(a_txn, has_no_effect_if_a_step_fails) {
  auto s = store_with_history();
  auto keeps = make_plain_put("gone", "");
  keeps.keep_value = true;
  auto leased_put = make_plain_put("b", "1");
  leased_put.lease = lease_id{7};
  const std::vector<std::pair<txn_step, errc>> impossible{
    {keeps, errc::key_absent},
    {leased_put, errc::lease_unknown},
    {make_range_query(all_keys, 9), errc::future_revision}};
  for (const auto& [step, why] : impossible) {
    EXPECT_EQ(s.execute(make_txn({make_plain_put("a", "1"), step})).outcome, why);
    EXPECT_EQ(s.size(), 0u);
  }
}

TEST(a_txn, evaluates_all_comparisons_before_its_first_step) {
  auto s = store_with_history();
  txn transaction;
  transaction.blocks.resize(2);
  transaction.blocks[0].then = {make_plain_put("a", "1"), block_step{1}};
  transaction.blocks[1].conditions = {
    {single_key("a"), compare_target::version, relation::equal, 0, {}}};
  transaction.blocks[1].then = {make_plain_put("b", "inner")};
  ASSERT_TRUE(check_txn(transaction));
  const auto done = s.execute(transaction);
  ASSERT_EQ(done.results.blocks.size(), 2u);
  EXPECT_EQ(std::get<block_step>(done.results.blocks[0].steps.at(1)).block_index, 1u);
  EXPECT_TRUE(done.results.blocks[1].succeeded);
  EXPECT_EQ(s.get("b").at, s.get("a").at);
}

TEST(a_comparison, of_a_missing_key_counts_as_zero_and_has_no_value) {
  auto s = store_with_history();
  const auto holds = [&](compare_target field, relation op, std::uint64_t number,
                         const char* value) {
    txn transaction;
    transaction.blocks.push_back({{{single_key("none"), field, op, number, value}}, {}, {}});
    return s.execute_read_only_txn(transaction)->blocks.at(0).succeeded;
  };
  for (const auto field : {compare_target::version, compare_target::created,
                           compare_target::modified, compare_target::lease}) {
    EXPECT_TRUE(holds(field, relation::equal, 0, ""));
    EXPECT_TRUE(holds(field, relation::less, 1, ""));
    EXPECT_FALSE(holds(field, relation::unequal, 0, ""));
  }
  EXPECT_FALSE(holds(compare_target::value, relation::equal, 0, ""));
  EXPECT_FALSE(holds(compare_target::value, relation::unequal, 0, "x"));
}

TEST(a_comparison, of_a_range_holds_for_each_of_its_keys) {
  auto s = store_with_history();
  s.apply(put{"a1", "x", {}});
  s.apply(put{"a2", "y", {}});
  const auto holds = [&](const char* value) {
    txn transaction;
    transaction.blocks.push_back(
      {{{{"a", "b"}, compare_target::value, relation::less, 0, value}}, {}, {}});
    return s.execute_read_only_txn(transaction)->blocks.at(0).succeeded;
  };
  EXPECT_TRUE(holds("z"));
  EXPECT_FALSE(holds("y"));
}

TEST(a_txn, changes_a_key_once_at_most) {
  const auto twice = [](std::vector<txn_step> then) {
    const auto fits = check_txn(make_txn(std::move(then)));
    return !fits && fits.error().code == errc::duplicate_key;
  };
  EXPECT_TRUE(twice({make_plain_put("a", "1"), make_plain_put("a", "2")}));
  EXPECT_TRUE(twice({make_plain_put("a", "1"), erase_step{{"a", "b"}, false}}));
  EXPECT_TRUE(twice({erase_step{{"a", "b"}, false}, make_plain_put("a", "1")}));
  // As in etcd, a delete without an end may overlap a put.
  EXPECT_FALSE(twice({make_plain_put("a", "1"), erase_step{all_keys, false}}));
  EXPECT_FALSE(twice({erase_step{all_keys, false}, make_plain_put("a", "1")}));
  EXPECT_FALSE(twice({erase_step{all_keys, false}, erase_step{single_key("a"), false}}));
  EXPECT_FALSE(twice({make_plain_put("a", "1"), make_plain_put("b", "1")}));

  txn both; // Only one of the branches is taken.
  both.blocks.resize(2);
  both.blocks[0].then = {block_step{1}};
  both.blocks[0].otherwise = {make_plain_put("a", "1")};
  both.blocks[1].then = {make_plain_put("a", "1")};
  both.blocks[1].otherwise = {make_plain_put("a", "2")};
  EXPECT_TRUE(check_txn(both));
  both.blocks[0].then.push_back(make_plain_put("a", "3"));
  EXPECT_EQ(check_txn(both).error().code, errc::duplicate_key);
}

TEST(a_txn, may_delete_an_open_range_only_after_a_put_that_needs_its_key) {
  auto update = make_plain_put("a", "1");
  update.keep_lease = true;
  EXPECT_TRUE(check_txn(make_txn({update, erase_step{all_keys, false}})));
  EXPECT_EQ(check_txn(make_txn({erase_step{all_keys, false}, update})).error().code,
            errc::duplicate_key);
}

TEST(a_txn, may_delete_in_a_nested_block_what_an_earlier_nested_block_puts) {
  const auto check = [](const txn_step& first, const txn_step& second, const txn_step& third) {
    txn nested;
    nested.blocks = {
      {{}, {block_step{1}, block_step{2}, third}, {}}, {{}, {first}, {}}, {{}, {second}, {}}};
    const auto valid = check_txn(nested);
    return valid ? errc::none : valid.error().code;
  };
  const txn_step put = make_plain_put("a", "1");
  const txn_step erasure = erase_step{single_key("a"), false};
  const txn_step read = range_query{};
  EXPECT_EQ(check(put, erasure, read), errc::none);
  EXPECT_EQ(check(erasure, put, read), errc::duplicate_key);
  EXPECT_EQ(check(put, read, erasure), errc::duplicate_key);
  EXPECT_EQ(check(read, erasure, put), errc::duplicate_key);
}

TEST(a_txn, has_blocks_that_form_a_tree) {
  txn transaction;
  EXPECT_FALSE(check_txn(transaction));
  transaction.blocks.resize(2);
  EXPECT_FALSE(check_txn(transaction)) << "nothing names the second one";
  transaction.blocks[0].then = {block_step{1}, block_step{1}};
  EXPECT_FALSE(check_txn(transaction));
  transaction.blocks[0].then = {block_step{1}};
  EXPECT_TRUE(check_txn(transaction));
  transaction.blocks[1].then = {block_step{0}};
  EXPECT_FALSE(check_txn(transaction));
}

TEST(a_txn, has_at_most_128_steps_including_enclosing_blocks) {
  txn transaction;
  transaction.blocks.resize(2);
  transaction.blocks[0].then = std::vector<txn_step>(100, make_range_query(all_keys));
  transaction.blocks[0].then.emplace_back(block_step{1});
  transaction.blocks[1].otherwise = std::vector<txn_step>(27, make_range_query(all_keys));
  EXPECT_TRUE(check_txn(transaction));
  transaction.blocks[1].otherwise.emplace_back(make_range_query(all_keys));
  EXPECT_EQ(check_txn(transaction).error().code, errc::invalid_argument);
}

// -- leases ---------------------------------------------------------------------------------------

TEST(a_lease, deletes_only_its_attached_keys_when_revoked) {
  auto s = store_with_history();
  for (std::uint64_t id : {1, 2})
    ASSERT_EQ(s.execute(lease_grant{lease_id{id}, 10'000}).ttl_ms, 10'000u);
  EXPECT_EQ(s.execute(lease_grant{lease_id{1}, 10'000}).outcome, errc::lease_exists);
  const auto put_with = [&](const char* key, std::uint64_t lease) {
    auto step = make_plain_put(key, "v");
    step.lease = lease_id{lease};
    ASSERT_EQ(s.execute(make_txn({step})).outcome, errc::none);
  };
  for (const auto* key : {"detached", "erased", "moved", "stays"})
    put_with(key, 1);
  s.apply(put{"detached", "v", {}});
  s.apply(erase{"erased", {}});
  put_with("moved", 2);
  const auto before = s.current_revision();
  EXPECT_EQ(s.execute(lease_revocation{lease_id{1}}).at_revision.value, before.value + 1);
  EXPECT_FALSE(s.get("stays").value);
  EXPECT_TRUE(s.get("moved").value);
  EXPECT_TRUE(s.get("detached").value);
  EXPECT_EQ(s.execute(lease_revocation{lease_id{1}}).outcome, errc::lease_unknown);
}

TEST(a_large_range_deletion, runs_incrementally_if_it_is_the_only_step) {
  store s;
  s.enable_history();
  for (std::size_t i = 0; i <= limits::keys_per_change_max; ++i)
    s.apply(put{std::to_string(i), {}, {}});
  const auto before = s.current_revision();
  const txn alone{{{{}, {erase_step{}}, {}}}};
  EXPECT_EQ(s.execute(alone).outcome, errc::too_many_keys) << "as members of 0.2.0 do";
  base::work_budget unlimited;
  EXPECT_EQ(
    s.execute(txn{{{{}, {erase_step{}, range_query{}}, {}}}}, {true, false}, unlimited)->outcome,
    errc::too_many_keys);
  base::work_budget step{1'000};
  auto done = s.execute(alone, {true, false}, step);
  ASSERT_FALSE(done);
  for (auto left = s.size(); !done; left = s.size()) {
    ASSERT_EQ(s.current_revision(), before);
    step = base::work_budget{1'000};
    done = s.continue_txn(step);
    ASSERT_LE(left - s.size(), 1'000U);
  }
  EXPECT_EQ(done->at_revision.value, before.value + 1);
  EXPECT_EQ(done->at_revision, s.current_revision());
  EXPECT_EQ(std::get<erase_done>(done->results.blocks[0].steps[0]).count,
            limits::keys_per_change_max + 1);
  EXPECT_EQ(s.size(), 0U);
}

TEST(a_sorted_range_in_a_transaction, includes_puts_that_exceed_the_key_limit) {
  auto s = store_with_history();
  for (std::size_t i = 0; i < limits::keys_per_change_max; ++i)
    s.apply(put{std::to_string(i), {}, {}});
  auto query = make_range_query(all_keys);
  query.sort_by = sort_target::version;
  query.limit = 1;
  const auto done = s.execute(make_txn({make_plain_put("one more", "v"), query}));
  ASSERT_EQ(done.outcome, errc::none);
  EXPECT_EQ(std::get<range_result>(done.results.blocks[0].steps[1]).count,
            limits::keys_per_change_max + 1);
  EXPECT_EQ(s.execute(make_txn({query})).outcome, errc::too_many_keys);
}

TEST(a_sorted_range_in_a_transaction, is_truncated_if_a_deletion_uncovers_large_values) {
  auto s = store_with_history();
  const std::string large(limits::txn_reply_bytes_max / 16, 'v');
  for (int i = 0; i < 20; ++i) {
    s.apply(put{"a/" + std::to_string(i), "small", {}});
    s.apply(put{"b/" + std::to_string(i), std::string{large}, {}});
  }
  auto query = make_range_query(all_keys);
  query.sort_by = sort_target::version;
  query.limit = 20;
  const auto done = s.execute(make_txn({erase_step{{"a", "b"}, false}, query}));
  ASSERT_EQ(done.outcome, errc::none);
  const auto& range = std::get<range_result>(done.results.blocks[0].steps[1]);
  EXPECT_EQ(range.records.size(), 15U);
  EXPECT_TRUE(range.has_more);
}

} // namespace
} // namespace quorate::kv
