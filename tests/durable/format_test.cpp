// The stored format of durable entities, which later releases have to read.
#include "quorate/durable/description.hpp"
#include "quorate/durable/row_key.hpp"
#include "runtime/base/shard_of.hpp"
#include "runtime/durable/entity_reports.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/durable/records.hpp"
#include "runtime/durable/row_set.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/schema/layout_json.hpp"

#include <gtest/gtest.h>

#include <limits>
#include <map>

namespace quorate::durable {

namespace {

using namespace std::string_literals;

struct no_fields {
  QUORATE_SCHEMA("no_fields", 1)
};

struct all_kinds {
  bool flag = true;
  std::chrono::seconds time{-3};
  std::map<std::string, double> prices{{"\"\xff", 1.5}};
  std::optional<no_fields> nested = no_fields{};
  std::variant<float, std::uint8_t> either = std::uint8_t{200};
  QUORATE_SCHEMA("all", 2, flag, time, prices, nested, either)
};

struct tree_node {
  std::vector<tree_node> children;
  QUORATE_SCHEMA("tree", 1, children)
};

TEST(durable_format, has_stable_keys_and_records) {
  const set_keys keys{"a/b"};
  EXPECT_EQ(keys.key(folder::state, "x/y"), "_quorate/1/entities/a%2Fb/state/x%2Fy");
  EXPECT_EQ(keys.key(folder::inbox, "ada", "7"), "_quorate/1/entities/a%2Fb/inbox/21a512b9/ada/7");
  EXPECT_EQ(keys.commit_marker(12), "_quorate/1/commits/a%2Fb/12");
  EXPECT_FALSE(kv::may_use_memory_reserve(keys.key(folder::state, "x")));
  EXPECT_TRUE(kv::may_use_memory_reserve(keys.commit_marker(0)));
  EXPECT_TRUE(kv::may_use_memory_reserve(entity_report_keys("troubled").from + "n1"));
  EXPECT_FALSE(kv::may_use_memory_reserve(set_keys{"troubled"}.key(folder::state, "troubled/")));
  EXPECT_EQ(write_record(reminder_list{{"n", 5, 2, "m", "x"}}), "D\1\1n\5\2\1m\1x");
  EXPECT_EQ(write_record(request_record{"k", "m"}), "D\1k\1m");
  EXPECT_EQ(write_record(reply_record{7, 3, "r"}), "D\7\3\1r");
  EXPECT_EQ(fields::write_tagged(tree_node{}).value(), "\4tree\1\0"s);
}

TEST(durable_format, has_stable_records_for_rows_and_waiting) {
  const set_keys keys{"set"};
  EXPECT_EQ(keys.rows("x/y") + table_prefix("a/b"), "_quorate/1/entities/set/rows/x%2Fy/a%2Fb/");
  EXPECT_EQ(parked_id("7"), "~7");
  EXPECT_EQ(write_entity_record({}, {}), "");
  EXPECT_EQ(write_request({{"k", "m"}}), "D\1k\1m");
  EXPECT_EQ(write_request({{"k", "m"}, {5, 6}, true}), "E\1k\1m\5\6\1");
  const auto with_rows = write_entity_record({}, {true, {{"a", "b"}}});
  EXPECT_EQ(with_rows, "E\0\1\1a\1b"s);
  EXPECT_FALSE(read_record<reminder_list>(with_rows)); // As release 0.5.0 reads the record.
}

template <class Key>
std::string encoded_key(const Key& key) {
  std::string out;
  detail::write_row_key(key, out);
  return out;
}

template <class Key>
void expect_ascending(const std::vector<Key>& keys) {
  std::string previous;
  for (const auto& each : keys) {
    const auto bytes = encoded_key(each);
    EXPECT_LT(std::exchange(previous, bytes), bytes);
    for (std::size_t size = 0; size <= bytes.size(); ++size) {
      auto rest = std::string_view{bytes}.substr(0, size);
      Key decoded{};
      EXPECT_EQ(detail::read_row_key(rest, decoded) && decoded == each, size == bytes.size());
    }
  }
}

TEST(durable_format, has_stable_row_keys_that_sort_like_their_values) {
  EXPECT_EQ(encoded_key(std::tuple{1U, -1, "a\0"s}),
            "u\0\0\0\0\0\0\0\1i\x7F\xFF\xFF\xFF\xFF\xFF\xFF\xFFsa\0\xFF\0"s);
  EXPECT_EQ(encoded_key(-0.0), encoded_key(0.0));
  constexpr auto infinity = std::numeric_limits<double>::infinity();
  expect_ascending<std::uint64_t>({0, 255, 256, UINT64_MAX});
  expect_ascending<std::int64_t>({INT64_MIN, -256, -1, 0, 1, INT64_MAX});
  expect_ascending<double>({-infinity, -2.5, -1e-300, 0, 1e-300, 2.5, infinity});
  expect_ascending<timestamp>({timestamp::min(), timestamp{}, timestamp::max()});
  expect_ascending<std::pair<std::string, int>>(
    {{"", 9}, {"a", -1}, {"a", 5}, {"a\0"s, 0}, {"a\0\xFF"s, 0}, {"a\1", 0}, {"a\xFF", 0}});
  const auto wide = encoded_key(300);
  std::string_view rest = wide;
  std::int8_t narrow = 0;
  EXPECT_FALSE(detail::read_row_key(rest, narrow));
}

TEST(durable_format, puts_each_entity_into_the_range_of_its_shard) {
  const set_keys keys{"set"};
  for (const auto count : {1U, 3U, 64U, 4'095U})
    for (int i = 0; i < 1'000; ++i) {
      const auto entity = "%/\0"s + std::to_string(i);
      const auto shard = sharding::shard_layout{count, shard_hash::mixed}.shard_of(entity);
      const auto key = keys.key(folder::inbox, entity, "id");
      ASSERT_TRUE(kv::in_range(keys.shard_range(folder::inbox, shard, count), key));
      ASSERT_EQ(keys.entity_of(folder::inbox, key), entity);
    }
  EXPECT_FALSE(keys.entity_of(folder::inbox, keys.prefix(folder::inbox) + "00000000/misplaced/1"));
}

TEST(durable_layout, describes_values_as_json) {
  const auto& type = detail::description_of<all_kinds>();
  EXPECT_EQ(type.short_layout, "S(flag:b,time:i,prices:L(T(s,d)),nested:O(S()),either:V(f,y))");
  EXPECT_EQ(type.layout, "S2{0}(flag:b8,time:i64{1/1},prices:L1(T(s,d64)),nested:O(S1{1}()),"
                         "either:V(f32,y8))");
  EXPECT_EQ(fields::layout_of<tree_node>(), "S(children:L(?))");
  const auto bytes = fields::write_tagged(all_kinds{}).value();
  for (const auto& layout : {type.short_layout, type.layout}) {
    EXPECT_EQ(
      value_as_json(layout, bytes),
      "{\"flag\":true,\"time\":-3,\"prices\":[[\"\\\"\\u00ff\",1.5]],\"nested\":{},\"either\":200}");
    for (std::size_t size = 0; size < bytes.size(); ++size)
      EXPECT_FALSE(value_as_json(layout, bytes.substr(0, size)));
    for (std::size_t size = 0; size < layout.size(); ++size)
      EXPECT_FALSE(value_as_json(layout.substr(0, size), bytes));
  }
  EXPECT_FALSE(value_as_json(std::string(1'000'000, '('), bytes));
  EXPECT_FALSE(value_as_json("L(S())", "\1x\1\xff\xff\xff\xff\x7f"));
  EXPECT_FALSE(value_as_json("S(a:^0)", bytes));
  EXPECT_EQ(value_as_json(detail::description_of<tree_node>().layout,
                          fields::write_tagged(tree_node{{{}, {}}}).value()),
            R"({"children":[{"children":[]},{"children":[]}]})");
}

} // namespace

} // namespace quorate::durable
