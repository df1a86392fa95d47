#include "runtime/storage/records.hpp"

#include "quorate/testing/storage_batches.hpp"

#include <gtest/gtest.h>

namespace quorate::storage {
namespace {

TEST(an_entry_key, sorts_like_the_log) {
  const std::uint64_t indices[] = {0, 1, 255, 256, 65'536, 1ULL << 40, UINT64_MAX};
  for (std::size_t i = 1; i < std::size(indices); ++i)
    EXPECT_LT(entry_key(log_index{indices[i - 1]}), entry_key(log_index{indices[i]}));
  for (auto i : indices) {
    EXPECT_EQ(parse_entry_key(entry_key(log_index{i})), log_index{i});
    EXPECT_LT(entry_key(log_index{i}), entry_keys_upper_bound);
  }
}

TEST(an_entry_key, is_told_from_other_keys) {
  for (auto key : {identity_key, hard_state_key, log_floor_key, log_start_key, snapshot_key,
                   entry_keys_upper_bound})
    EXPECT_FALSE(parse_entry_key(key)) << key;
}

TEST(an_image_file, has_a_number) {
  EXPECT_EQ(snapshot_file_name(17), "image-17");
  EXPECT_EQ(snapshot_file_number("image-17"), 17U);
  for (auto name :
       {"image-", "image-x", "image-17.tmp", "image--1", "lock", "durable_mark", "table"})
    EXPECT_FALSE(snapshot_file_number(name)) << name;
}

TEST(a_run, comes_back_as_it_was) {
  std::vector<raft::entry> entries{entry_at(6, 3), entry_at(7, 3, "payload"), entry_at(8, 4)};
  entries[1].log_time_ms = 12;
  const auto sealed = encode_entry_run(entries, 1);
  EXPECT_EQ(sealed.entry_count, 2U);
  const auto again = decode_entry_run(entry_key(log_index{7}), sealed.record);
  ASSERT_TRUE(again) << to_string(again.error());
  ASSERT_EQ(again->size(), 2U);
  EXPECT_EQ(base::encode(again->front()), base::encode(entries[1]));
  EXPECT_EQ(base::encode(again->back()), base::encode(entries[2]));
}

TEST(a_run, has_its_bounds) {
  std::vector<raft::entry> entries;
  for (std::uint64_t i = 1; i <= 2 * entries_per_record_max; ++i)
    entries.push_back(entry_at(i, 1));
  EXPECT_EQ(encode_entry_run(entries, 0).entry_count, entries_per_record_max);
  EXPECT_EQ(encode_entry_run(entries, entries.size() - 3).entry_count, 3U);
  entries[0].payload = std::string(entry_record_bytes_max, 'x');
  EXPECT_EQ(encode_entry_run(entries, 0).entry_count, 1U);
}

TEST(a_run, with_any_flipped_bit_is_corrupt) {
  const auto key = entry_key(log_index{7});
  const auto record = encode_entry_run({entry_at(7, 3)}, 0).record;
  for (std::size_t bit = 0; bit < record.size() * 8; ++bit) {
    auto damaged = record;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << (bit % 8)));
    const auto x = decode_entry_run(key, damaged);
    ASSERT_FALSE(x) << bit;
    EXPECT_EQ(x.error().code, errc::storage_corrupt) << bit;
  }
}

TEST(a_run, with_a_gap_or_under_another_key_is_corrupt) {
  const auto key = entry_key(log_index{7});
  const auto gap = encode_entry_run({entry_at(7, 3), entry_at(9, 3)}, 0).record;
  EXPECT_EQ(decode_entry_run(key, gap).error().code, errc::storage_corrupt);
  const auto record = encode_entry_run({entry_at(7, 3)}, 0).record;
  EXPECT_EQ(decode_entry_run(entry_key(log_index{8}), record).error().code, errc::storage_corrupt);
  const auto moved = encode_entry_run({entry_at(8, 3)}, 0).record;
  EXPECT_EQ(decode_entry_run(key, moved).error().code, errc::storage_corrupt);
}

TEST(a_record, that_is_cut_short_is_corrupt) {
  const auto record = encode_with_checksum(hard_state_key, state_in(3, 2));
  for (std::size_t size = 0; size < record.size(); ++size)
    EXPECT_EQ(verify_and_decode<hard_state>(hard_state_key, record.substr(0, size)).error().code,
              errc::storage_corrupt);
}

TEST(a_record, of_a_later_format_says_so) {
  std::string content(1, static_cast<char>(record_format + 1));
  content += "whatever will stand there";
  EXPECT_EQ(verify_and_decode<hard_state>(hard_state_key, with_checksum(hard_state_key, content))
              .error()
              .code,
            errc::storage_format_newer);
}

} // namespace
} // namespace quorate::storage
