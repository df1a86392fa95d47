// Tests the bbolt reader and writer. tests/etcd/clients checks compatibility with etcd itself.
#include "runtime/base/random.hpp"
#include "tests/backup/etcd_files.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace quorate::backup {
namespace {

constexpr std::size_t small_page_bytes = 128;

bolt_contents make_numbered_records(std::uint64_t count, std::uint64_t value_bytes_max) {
  base::random rng{count};
  bolt_contents out{{"empty", {}}, {"many", {}}};
  for (std::uint64_t i = 0; i < count; ++i)
    out["many"][std::to_string(i)] = std::string(rng.below(value_bytes_max + 1), 'v');
  return out;
}

result<bolt_contents> read_all_records(std::string_view file) {
  auto from = open_bolt_reader(file);
  if (!from)
    return from.error();
  bolt_contents out{{"empty", {}}, {"many", {}}};
  for (auto& bucket : out) {
    const auto read = from->for_each(bucket.first, [&bucket](auto key, auto value) {
      bucket.second.emplace(key, value);
      return result<void>{};
    });
    if (!read)
      return read.error();
  }
  return out;
}

/// Calls `visit(offset, kind, count)` for each page, skipping overflow pages.
template <class Visit>
void for_each_page(std::string_view file, Visit visit) {
  for (std::size_t at = 0; at < file.size();
       at += small_page_bytes * (1 + bolt::read_little_endian<std::uint32_t>(file, at + 12)))
    visit(at, bolt::read_little_endian<bolt::page_kind>(file, at + 8),
          bolt::read_little_endian<std::uint16_t>(file, at + 10));
}

std::size_t offset_of_last_page(std::string_view file, bolt::page_kind wanted) {
  std::size_t out = 0;
  for_each_page(file, [&](auto at, auto kind, auto) { out = kind == wanted ? at : out; });
  return out;
}

TEST(a_bolt_database, round_trips_deep_trees_and_large_records) {
  for (const std::uint64_t count : {0, 1, 2, 50, 3'000})
    for (const std::size_t page_bytes : {small_page_bytes, std::size_t{4'096}}) {
      const auto records = make_numbered_records(count, count < 100 ? 20'000 : 40);
      EXPECT_TRUE(read_all_records(encode_bolt_file(records, page_bytes)).value() == records)
        << count;
    }
}

TEST(a_bolt_database, has_no_branch_with_one_child) {
  int branches = 0;
  for (std::uint64_t records = 1; records < 300; ++records)
    for_each_page(encode_bolt_file(make_numbered_records(records, 10), small_page_bytes),
                  [&](auto, auto kind, auto count) {
                    branches += kind == bolt::page_kind::branch ? 1 : 0;
                    EXPECT_TRUE(kind != bolt::page_kind::branch || count >= 2) << records;
                  });
  EXPECT_GT(branches, 1'000);
}

TEST(a_bolt_database, is_refused_if_truncated_at_any_offset) {
  const auto file = encode_bolt_file(make_numbered_records(20, 10), small_page_bytes);
  for (std::size_t size = 0; size < file.size(); ++size)
    EXPECT_THAT(read_all_records(file.substr(0, size)).error().message,
                testing::HasSubstr("truncated"));
}

TEST(a_bolt_database, is_refused_if_its_branches_form_a_cycle) {
  auto file = encode_bolt_file(make_numbered_records(20, 10), small_page_bytes);
  const auto branch = offset_of_last_page(file, bolt::page_kind::branch);
  file.replace(branch + bolt::page_header_bytes + 8, 8, file.substr(branch, 8));
  EXPECT_THAT(
    read_all_records(file).error().message,
    testing::HasSubstr("Page " + std::to_string(branch / small_page_bytes) + " is damaged"));
}

TEST(a_bolt_database, uses_the_first_meta_page_if_the_second_is_torn) {
  const auto records = make_numbered_records(20, 10);
  auto file = encode_bolt_file(records, small_page_bytes);
  // Give the second meta page a newer transaction id.
  file[small_page_bytes + bolt::page_header_bytes + 48] = 9;
  // Change its root page too, without updating its checksum.
  file[small_page_bytes + bolt::page_header_bytes + 16] = 3;
  EXPECT_TRUE(read_all_records(file).value() == records);
}

TEST(a_bolt_database, stops_writing_after_a_sink_error) {
  const bolt::bucket_generators contents{{"long", [](const bolt::record_sink& put) {
                                            for (char key = 'a'; key < 'z'; ++key)
                                              put({&key, 1}, std::string(200'000, 'v'));
                                          }}};
  int calls = 0;
  const auto written = bolt::write(contents, bolt::compute_layout(contents),
                                   [&calls](auto) -> result<void> {
                                     ++calls;
                                     return make_error(errc::storage_full);
                                   });
  EXPECT_EQ(written.error().code, errc::storage_full);
  EXPECT_EQ(calls, 1);
}

} // namespace
} // namespace quorate::backup
