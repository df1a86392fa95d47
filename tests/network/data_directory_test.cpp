// Starting a node in a data directory that contains etcd's files.
#include "tests/network/files.hpp"
#include "tests/network/network.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <string>

namespace quorate::network {
namespace {

void create_fake_etcd_database(const std::string& data_dir) {
  std::filesystem::create_directories(data_dir + "/member/snap");
  write_file(data_dir + "/member/snap/db", "keys", 0600);
}

TEST(a_data_directory, is_required_unless_memory_is_chosen) {
  auto options = options_of("n1");
  options.in_memory = false;
  const auto started = node::start(options);
  ASSERT_FALSE(started);
  EXPECT_EQ(started.error().code, errc::invalid_argument);
  EXPECT_EQ(started.error().message.rfind("data_dir is missing", 0), 0U);
  EXPECT_EQ(node::check(options).error().message, started.error().message);
}

TEST(a_data_directory, of_etcd_is_refused_and_left_as_it_is) {
  const certificate_files files;
  auto options = options_of("n1", files.directory() + "/etcd");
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
  auto options = options_of("n1", files.directory() + "/both");
  create_fake_etcd_database(options.data_dir);
  // Stands in for a migration into etcd's directory, which creates the node's files there.
  write_file(options.data_dir + "/lock", "", 0600);
  write_file(options.data_dir + "/durable_mark", "", 0600);
  {
    auto first = node::start(options);
    ASSERT_TRUE(first && first->provision(quick_policy()));
    ASSERT_TRUE(first->client().put("k", "v"));
  }
  auto again = node::start(options);
  ASSERT_TRUE(again);
  const auto found = again->client().get("k");
  ASSERT_TRUE(found && *found);
  EXPECT_EQ((*found)->value, "v");
}

TEST(a_data_directory, in_which_etcd_data_appears_is_refused) {
  const certificate_files files;
  auto options = options_of("n1", files.directory() + "/both");
  {
    auto first = node::start(options);
    ASSERT_TRUE(first && first->provision(quick_policy()));
  }
  create_fake_etcd_database(options.data_dir);
  std::filesystem::last_write_time(options.data_dir + "/member/snap/db",
                                   std::filesystem::file_time_type::clock::now()
                                     + std::chrono::seconds{1}); // File times are coarse.
  const auto again = node::start(options);
  ASSERT_FALSE(again);
  EXPECT_THAT(again.error().message, testing::HasSubstr("quorate backup restore"));
  EXPECT_EQ(node::check(options).error().message, again.error().message);
}

} // namespace
} // namespace quorate::network
