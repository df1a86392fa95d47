// Starting a node in a data directory that contains etcd's files.
#include "tests/network/files.hpp"
#include "tests/network/network.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>

namespace quorate::network {
namespace {

void create_fake_etcd_database(const std::string& data_dir) {
  std::filesystem::create_directories(data_dir + "/member/snap");
  write_file(data_dir + "/member/snap/db", "keys", 0600);
}

TEST(a_data_directory, of_etcd_is_refused_and_left_as_it_is) {
  const certificate_files files;
  auto options = options_of("n1");
  options.data_dir = files.directory() + "/etcd";
  create_fake_etcd_database(options.data_dir);
  const auto started = node::start(options);
  ASSERT_FALSE(started);
  EXPECT_EQ(started.error().code, errc::invalid_argument);
  EXPECT_THAT(started.error().message, testing::HasSubstr("quorate backup restore"));
  for (const auto& each : std::filesystem::directory_iterator{options.data_dir})
    EXPECT_EQ(each.path().filename(), "member");
}

TEST(a_data_directory, that_a_node_has_shared_with_etcd_still_opens) {
  const certificate_files files;
  auto options = options_of("n1");
  options.data_dir = files.directory() + "/both";
  {
    auto first = node::start(options);
    ASSERT_TRUE(first && first->provision(quick_policy()));
    ASSERT_TRUE(first->client().put("k", "v"));
  }
  create_fake_etcd_database(options.data_dir);
  auto again = node::start(options);
  ASSERT_TRUE(again);
  const auto found = again->client().get("k");
  ASSERT_TRUE(found && *found);
  EXPECT_EQ((*found)->value, "v");
}

} // namespace
} // namespace quorate::network
