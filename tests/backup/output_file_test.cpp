// A backup is written where its name leads, and a whole one never gives way to less.
#include "api/backup/output_file.hpp"

#include "tests/storage/temporary_directory.hpp"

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

std::string content_of(const std::string& path) {
  std::ifstream in{path, std::ios::binary};
  return {std::istreambuf_iterator<char>{in}, {}};
}

std::size_t entries_in(const std::string& folder) {
  return static_cast<std::size_t>(
    std::distance(fs::directory_iterator{folder}, fs::directory_iterator{}));
}

result<void> write_whole(const std::string& name, const std::string& bytes) {
  output_file to{name};
  if (auto done = to.write(bytes); !done)
    return done;
  return to.finish();
}

TEST(an_output_file, is_one_of_its_own_for_each_writer_until_it_is_whole) {
  const temporary_directory where;
  std::ofstream{where / "daily"} << "older";
  output_file one{where / "daily"};
  ASSERT_TRUE(one.write("one, and "));
  {
    output_file other{where / "daily"};
    ASSERT_TRUE(other.write("half of another"));
    ASSERT_TRUE(one.write("whole"));
    EXPECT_EQ(content_of(where / "daily"), "older");
    ASSERT_TRUE(one.finish());
    ASSERT_TRUE(other.write(", which fails"));
  }
  EXPECT_EQ(content_of(where / "daily"), "one, and whole");
  EXPECT_EQ(entries_in(where.path()), 1U);
}

TEST(an_output_file, removes_what_a_killed_writer_has_left) {
  const temporary_directory where;
  std::ofstream{where / "daily.partial-abcdef"} << "left";
  std::ofstream{where / "weekly.partial-abcdef"} << "another's";
  ASSERT_TRUE(write_whole(where / "daily", "whole"));
  EXPECT_FALSE(fs::exists(where / "daily.partial-abcdef"));
  EXPECT_EQ(entries_in(where.path()), 2U);
}

TEST(an_output_file, goes_where_links_lead) {
  const temporary_directory where;
  fs::create_directory(where / "disk");
  std::ofstream{where / "disk/monday"} << "older";
  fs::create_symlink("disk/monday", where / "latest");
  fs::create_symlink(where / "latest", where / "best");
  ASSERT_TRUE(write_whole(where / "best", "whole"));
  EXPECT_TRUE(fs::is_symlink(where / "best"));
  EXPECT_TRUE(fs::is_symlink(where / "latest"));
  EXPECT_EQ(content_of(where / "disk/monday"), "whole");
  fs::create_symlink("disk/tuesday", where / "next"); // Which isn't there yet.
  ASSERT_TRUE(write_whole(where / "next", "new"));
  EXPECT_TRUE(fs::is_symlink(where / "next"));
  EXPECT_EQ(content_of(where / "disk/tuesday"), "new");
  EXPECT_EQ(entries_in(where / "disk"), 2U);
}

TEST(an_output_file, that_names_a_descriptor_goes_on_where_that_is) {
  const temporary_directory where;
  const int file = ::open((where / "out").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR);
  ASSERT_GE(file, 0);
  ASSERT_EQ(::write(file, "before ", 7), 7);
  fs::create_symlink("/proc/self/fd/" + std::to_string(file), where / "stdout");
  {
    output_file to{where / "stdout"};
    ASSERT_TRUE(to.write("whole"));
    EXPECT_FALSE(to.can_restart());
    EXPECT_TRUE(to.finish());
  }
  ::close(file);
  EXPECT_EQ(content_of(where / "out"), "before whole");
  EXPECT_TRUE(fs::is_symlink(where / "stdout"));
}

TEST(an_output_file, that_is_a_pipe_gets_the_bytes_as_they_come) {
  const temporary_directory where;
  ASSERT_EQ(::mkfifo((where / "pipe").c_str(), S_IRUSR | S_IWUSR), 0);
  std::string heard;
  std::thread reader{[&] { heard = content_of(where / "pipe"); }};
  EXPECT_TRUE(write_whole(where / "pipe", "whole"));
  reader.join();
  EXPECT_EQ(heard, "whole");
  EXPECT_TRUE(fs::is_fifo(where / "pipe"));
}

TEST(an_output_file, is_no_directory) {
  const temporary_directory where;
  for (const auto& name : {where.path(), where / "missing/", where / ""}) {
    const auto done = write_whole(name, "x");
    ASSERT_FALSE(done) << name;
    EXPECT_THAT(done.error().message, HasSubstr("name a file in it")) << name;
  }
  EXPECT_FALSE(write_whole(where / "missing/file", "x"));
  EXPECT_FALSE(write_whole("", "x"));
  EXPECT_EQ(entries_in(where.path()), 0U);
}

TEST(an_output_file, keeps_a_group_that_was_let_in) {
  const temporary_directory where;
  ASSERT_TRUE(write_whole(where / "daily", "1"));
  EXPECT_EQ(fs::status(where / "daily").permissions(),
            fs::perms::owner_read | fs::perms::owner_write);
  fs::permissions(where / "daily", fs::perms::group_read, fs::perm_options::add);
  ASSERT_TRUE(write_whole(where / "daily", "2"));
  EXPECT_EQ(fs::status(where / "daily").permissions(),
            fs::perms::owner_read | fs::perms::owner_write | fs::perms::group_read);
}

TEST(an_output_file, with_a_long_name_has_room_for_a_partial_one) {
  const temporary_directory where;
  const std::string name(255, 'n');
  EXPECT_TRUE(write_whole(where / name, "whole"));
  EXPECT_EQ(content_of(where / name), "whole");
}

} // namespace
} // namespace quorate::backup
