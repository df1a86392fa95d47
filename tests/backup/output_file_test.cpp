// Tests that backup output follows links, and never replaces a complete file with a partial file.
#include "actors/client/backup/output_file.hpp"

#include "tests/support/temporary_directory.hpp"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <thread>

namespace quorate::backup {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

std::string read_file_content(const std::string& path) {
  std::ifstream in{path, std::ios::binary};
  return {std::istreambuf_iterator<char>{in}, {}};
}

std::size_t count_directory_entries(const std::string& folder) {
  return static_cast<std::size_t>(
    std::distance(fs::directory_iterator{folder}, fs::directory_iterator{}));
}

result<void> allow_replacement() {
  return {};
}

result<void> write_and_finish(const std::string& name, const std::string& bytes) {
  output_file to{name};
  if (auto done = to.write(bytes); !done)
    return done;
  return to.finish(allow_replacement);
}

TEST(an_output_file, uses_a_separate_temporary_file_per_writer) {
  const temporary_directory temp_dir;
  std::ofstream{temp_dir / "daily"} << "older";
  output_file first{temp_dir / "daily"};
  ASSERT_TRUE(first.write("one, and "));
  {
    output_file other{temp_dir / "daily"};
    ASSERT_TRUE(other.write("half of another"));
    ASSERT_TRUE(first.write("whole"));
    EXPECT_EQ(read_file_content(temp_dir / "daily"), "older");
    ASSERT_TRUE(first.finish(allow_replacement));
    ASSERT_TRUE(other.write(", which fails"));
  }
  EXPECT_EQ(read_file_content(temp_dir / "daily"), "one, and whole");
  EXPECT_EQ(count_directory_entries(temp_dir.path()), 1U);
}

TEST(an_output_file, removes_the_partial_file_of_a_killed_writer) {
  const temporary_directory temp_dir;
  std::ofstream{temp_dir / "daily.partial-abcdef"} << "left";
  std::ofstream{temp_dir / "weekly.partial-abcdef"} << "another's";
  std::ofstream{temp_dir / "daily.partial-notes.txt"} << "a user's";
  ASSERT_TRUE(write_and_finish(temp_dir / "daily", "whole"));
  EXPECT_FALSE(fs::exists(temp_dir / "daily.partial-abcdef"));
  EXPECT_EQ(count_directory_entries(temp_dir.path()), 3U);
}

TEST(an_output_file, follows_symlinks) {
  const temporary_directory temp_dir;
  fs::create_directory(temp_dir / "disk");
  std::ofstream{temp_dir / "disk/monday"} << "older";
  fs::create_symlink("disk/monday", temp_dir / "latest");
  fs::create_symlink(temp_dir / "latest", temp_dir / "best");
  ASSERT_TRUE(write_and_finish(temp_dir / "best", "whole"));
  EXPECT_TRUE(fs::is_symlink(temp_dir / "best"));
  EXPECT_TRUE(fs::is_symlink(temp_dir / "latest"));
  EXPECT_EQ(read_file_content(temp_dir / "disk/monday"), "whole");
  fs::create_symlink("disk/tuesday", temp_dir / "next"); // A dangling link.
  ASSERT_TRUE(write_and_finish(temp_dir / "next", "new"));
  EXPECT_TRUE(fs::is_symlink(temp_dir / "next"));
  EXPECT_EQ(read_file_content(temp_dir / "disk/tuesday"), "new");
  EXPECT_EQ(count_directory_entries(temp_dir / "disk"), 2U);
}

TEST(an_output_file, writes_to_a_descriptor_at_its_current_offset) {
  const temporary_directory temp_dir;
  const int file = ::open((temp_dir / "out").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR);
  ASSERT_GE(file, 0);
  ASSERT_EQ(::write(file, "before ", 7), 7);
  fs::create_symlink("/proc/self/fd/" + std::to_string(file), temp_dir / "stdout");
  {
    output_file to{temp_dir / "stdout"};
    ASSERT_TRUE(to.write("whole"));
    EXPECT_FALSE(to.can_discard_output());
    EXPECT_TRUE(to.finish(allow_replacement));
  }
  ::close(file);
  EXPECT_EQ(read_file_content(temp_dir / "out"), "before whole");
  EXPECT_TRUE(fs::is_symlink(temp_dir / "stdout"));
}

TEST(an_output_file, streams_to_a_pipe) {
  const temporary_directory temp_dir;
  ASSERT_EQ(::mkfifo((temp_dir / "pipe").c_str(), S_IRUSR | S_IWUSR), 0);
  std::string received;
  std::thread reader{[&] { received = read_file_content(temp_dir / "pipe"); }};
  EXPECT_TRUE(write_and_finish(temp_dir / "pipe", "whole"));
  reader.join();
  EXPECT_EQ(received, "whole");
  EXPECT_TRUE(fs::is_fifo(temp_dir / "pipe"));
}

TEST(an_output_file, rejects_a_directory) {
  const temporary_directory temp_dir;
  for (const auto& name : {temp_dir.path(), temp_dir / "missing/", temp_dir / ""}) {
    const auto done = write_and_finish(name, "x");
    ASSERT_FALSE(done) << name;
    EXPECT_THAT(done.error().message, HasSubstr("name a file in it")) << name;
  }
  EXPECT_FALSE(write_and_finish(temp_dir / "missing/file", "x"));
  EXPECT_FALSE(write_and_finish("", "x"));
  EXPECT_EQ(count_directory_entries(temp_dir.path()), 0U);
}

TEST(an_output_file, preserves_group_permissions) {
  const temporary_directory temp_dir;
  ASSERT_TRUE(write_and_finish(temp_dir / "daily", "1"));
  EXPECT_EQ(fs::status(temp_dir / "daily").permissions(),
            fs::perms::owner_read | fs::perms::owner_write);
  fs::permissions(temp_dir / "daily", fs::perms::group_read, fs::perm_options::add);
  ASSERT_TRUE(write_and_finish(temp_dir / "daily", "2"));
  EXPECT_EQ(fs::status(temp_dir / "daily").permissions(),
            fs::perms::owner_read | fs::perms::owner_write | fs::perms::group_read);
}

TEST(an_output_file, supports_a_name_of_maximum_length) {
  const temporary_directory temp_dir;
  const std::string name(255, 'n');
  EXPECT_TRUE(write_and_finish(temp_dir / name, "whole"));
  EXPECT_EQ(read_file_content(temp_dir / name), "whole");
}

} // namespace
} // namespace quorate::backup
