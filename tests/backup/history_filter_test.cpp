// Tests the removal of deleted and replaced values from a snapshot image.
#include "runtime/backup/history_filter.hpp"

#include "tests/backup/sample_backup.hpp"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <string_view>

namespace quorate::backup {
namespace {

TEST(a_history_filter, yields_the_state_without_history_wherever_its_input_is_split) {
  const sample_backup original;
  const auto image = original.snapshot_bytes();
  ASSERT_NE(image.find("soon"), std::string::npos);
  sample_backup expected;
  expected.state_machine.discard_history();
  ASSERT_EQ(expected.snapshot_bytes().find("soon"), std::string::npos);
  for (std::size_t step = 1; step <= image.size(); ++step) {
    history_filter filter{original.header()};
    for (std::size_t at = 0; at < image.size(); at += step)
      ASSERT_TRUE(filter.scan(std::string_view{image}.substr(at, step))) << step;
    const auto header = filter.finish_scan().value();
    std::string filtered;
    for (std::size_t at = 0; at < image.size(); at += step)
      filtered += filter.rewrite(std::string_view{image}.substr(at, step));
    ASSERT_EQ(filtered, expected.snapshot_bytes()) << step;
    ASSERT_EQ(part_writer{}.encode_header(header), part_writer{}.encode_header(expected.header()));
    machine::snapshot_loader loader{filtered};
    ASSERT_TRUE(finish_loading(header, loader)) << step;
  }
}

TEST(a_history_filter, rejects_a_truncated_image) {
  const sample_backup original;
  const auto image = original.snapshot_bytes();
  for (std::size_t size = 0; size < image.size(); ++size) {
    history_filter filter{original.header()};
    EXPECT_FALSE(filter.scan(std::string_view{image}.substr(0, size)) && filter.finish_scan())
      << size;
  }
}

} // namespace
} // namespace quorate::backup
