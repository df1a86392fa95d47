// Tests the location and ownership of written certificates and keys.
#include "apps/quorate/private_files.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

namespace quorate::app {
namespace {

namespace fs = std::filesystem;

constexpr uid_t service_user = 4711;

std::string file_content(const std::string& path) {
  std::ifstream in{path};
  return {std::istreambuf_iterator<char>{in}, {}};
}

uid_t owner_of(const std::string& path) {
  struct stat found {};
  EXPECT_EQ(::stat(path.c_str(), &found), 0) << path;
  return found.st_uid;
}

TEST(private_files, replace_the_target_of_a_symlink) {
  const temporary_directory directory;
  fs::create_directory(directory / "versions");
  std::ofstream{directory / "versions/1.pem"} << "old";
  fs::create_symlink("versions/1.pem", directory / "n1.pem");
  EXPECT_FALSE(write_files({{directory / "n1.pem", "new"}}, false)) << "it is there";
  ASSERT_TRUE(write_files({{directory / "n1.pem", "new"}}, true));
  EXPECT_TRUE(fs::is_symlink(directory / "n1.pem"));
  EXPECT_EQ(file_content(directory / "versions/1.pem"), "new");
}

TEST(private_files, get_the_directorys_owner_when_written_by_root) {
  if (::geteuid() != 0)
    GTEST_SKIP() << "only root can write in the place of somebody else";
  const temporary_directory directory;
  ASSERT_EQ(::chown(directory.path().c_str(), service_user, service_user), 0);
  ASSERT_TRUE(make_directory(directory / "tls"));
  EXPECT_EQ(owner_of(directory / "tls"), service_user);
  ASSERT_TRUE(write_files({{directory / "tls/n1.key", "1", true, true}}, false));
  EXPECT_EQ(owner_of(directory / "tls/n1.key"), service_user);
  ASSERT_TRUE(write_files({{directory / "tls/ca.key", "1", true, false}}, false));
  EXPECT_EQ(owner_of(directory / "tls/ca.key"), 0U);
  ASSERT_EQ(::chown((directory / "tls").c_str(), 0, 0), 0);
  ASSERT_TRUE(write_files({{directory / "tls/n1.key", "2", true, true}}, true));
  EXPECT_EQ(owner_of(directory / "tls/n1.key"), service_user) << "as the one that it replaces";
}

} // namespace
} // namespace quorate::app
