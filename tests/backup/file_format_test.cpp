// Tests that truncated or modified backup files are refused with the offset of the error.
#include "runtime/backup/file_format.hpp"

#include "tests/backup/sample_backup.hpp"
#include "tests/support/hexadecimal.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <regex>
#include <string>
#include <string_view>

namespace quorate::backup {
namespace {

using testing::HasSubstr;

struct parsed_backup {
  result<void> status;
  std::string image;
  std::optional<file_header> header;
};

parsed_backup parse_backup(std::string_view file, std::size_t piece = 64) {
  parsed_backup out;
  part_reader reader{[&out](std::string_view part) { out.image += part; }};
  for (; !file.empty() && out.status; file.remove_prefix(std::min(piece, file.size())))
    out.status = reader.parse_bytes(file.substr(0, piece));
  if (out.status)
    out.status = reader.finish();
  out.header = reader.header();
  return out;
}

TEST(a_backup, round_trips_with_any_read_size) {
  const sample_backup from;
  const auto file = from.encode_backup_file();
  for (const std::size_t piece : {std::size_t{1}, std::size_t{7}, std::size_t{64}, file.size()}) {
    const auto got = parse_backup(file, piece);
    ASSERT_TRUE(got.status) << to_string(got.status.error());
    EXPECT_EQ(got.image, from.snapshot_bytes());
    EXPECT_EQ(got.header->created_ms, backup_created_ms);
    EXPECT_EQ(got.header->source_metadata.key_count, 3U);
    EXPECT_EQ(got.header->source_metadata.state_hash, from.state_machine.state_hash());
  }
}

TEST(a_backup, reports_the_offset_of_any_truncation) {
  const auto file = sample_backup{}.encode_backup_file();
  for (std::size_t size = 0; size < file.size(); ++size) {
    const auto got = parse_backup(file.substr(0, size));
    ASSERT_FALSE(got.status) << size;
    EXPECT_EQ(got.status.error().code, errc::malformed);
    EXPECT_THAT(got.status.error().message,
                HasSubstr(size == 0 ? "empty" : "ends at byte " + std::to_string(size)));
  }
}

/// Extracts the byte offset from an error message.
std::size_t parse_error_offset(const std::string& message) {
  std::smatch found;
  return std::regex_search(message, found, std::regex{"^Byte ([0-9]+): "}) ? std::stoul(found[1])
                                                                           : 0;
}

TEST(a_backup, reports_the_offset_of_any_bit_flip) {
  const auto file = sample_backup{}.encode_backup_file();
  const auto first_part = file.find('\n') + 1;
  for (std::size_t offset = 0; offset < file.size(); ++offset)
    for (const char flipped : {'\x01', '\x80'}) {
      auto changed = file;
      changed[offset] = static_cast<char>(changed[offset] ^ flipped);
      const auto got = parse_backup(changed);
      ASSERT_FALSE(got.status) << offset;
      if (offset < first_part)
        continue;
      const auto reported = parse_error_offset(got.status.error().message);
      const bool cut = got.status.error().message.find("The file ends at") != std::string::npos;
      EXPECT_TRUE(cut || (reported <= offset && offset < reported + 600))
        << offset << ": " << got.status.error().message; // No part exceeds 600 bytes.
    }
}

TEST(a_backup, whose_parts_were_swapped_or_left_out_is_refused) {
  const sample_backup from;
  part_writer writer;
  const auto begins = writer.encode_header(from.header());
  const auto image = from.snapshot_bytes();
  const auto half = image.size() / 2;
  const auto first = writer.encode_part(std::string_view{image}.substr(0, half));
  const auto second = writer.encode_part(std::string_view{image}.substr(half));
  const auto ends = writer.encode_end_marker();
  EXPECT_TRUE(parse_backup(begins + first + second + ends).status);
  EXPECT_FALSE(parse_backup(begins + second + first + ends).status);
  EXPECT_FALSE(parse_backup(begins + second + ends).status);
  EXPECT_FALSE(parse_backup(begins + first + ends).status);
  EXPECT_FALSE(parse_backup(begins + first + first + second + ends).status);
  EXPECT_THAT(parse_backup(begins + first + second + ends + "x").status.error().message,
              HasSubstr("trailing bytes"));
}

std::string parse_error_message(const std::string& file) {
  const auto got = parse_backup(file);
  return got.status ? "taken" : to_string(got.status.error());
}

TEST(a_non_backup_file, is_identified_in_the_error_message) {
  const auto file = sample_backup{}.encode_backup_file();
  EXPECT_THAT(parse_error_message("\x1F\x8B\x08 …"), HasSubstr("gunzip decompresses it"));
  EXPECT_THAT(parse_error_message("\x28\xB5\x2F\xFD …"), HasSubstr("unzstd"));
  EXPECT_THAT(parse_error_message("quorate backup 1\r\n" + file.substr(17)),
              HasSubstr("transferred in text mode"));
  EXPECT_THAT(parse_error_message("quorate backup 12\n…"), HasSubstr("storage_format_newer"));
  EXPECT_THAT(parse_error_message("\xEF\xBB\xBF" + file), HasSubstr("isn't a quorate backup"));
  EXPECT_THAT(parse_error_message("{\"key\": 1}\n"), HasSubstr("isn't a quorate backup"));
}

// -- the golden file: every later build has to read it --------------------------------------------

TEST(format_1, matches_the_golden_file) {
  file_header about;
  about.created_ms = backup_created_ms;
  about.image_bytes = 11;
  about.source_metadata = {"home",
                           fingerprint{1, 2},
                           3,
                           log_index{53},
                           0x0123456789ABCDEF,
                           revision{9},
                           revision{4},
                           3,
                           300,
                           5,
                           1};
  part_writer to;
  auto file = to.encode_header(about); // Checksums are chained, so call order matters.
  file += to.encode_part("image, ");
  file += to.encode_part("more");
  file += to.encode_end_marker();
  std::ifstream from{"tests/backup/format_1.txt"};
  std::string golden;
  ASSERT_TRUE(from >> golden) << base::hexadecimal(file);
  EXPECT_EQ(base::hexadecimal(file), golden) << "Builds before this one couldn't read that.";
  const auto got = parse_backup(file);
  ASSERT_TRUE(got.status) << to_string(got.status.error());
  EXPECT_EQ(got.image, "image, more");
  EXPECT_EQ(got.header->source_metadata.lease_count, 1U);
}

} // namespace
} // namespace quorate::backup
