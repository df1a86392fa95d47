#include "platform/process_memory.hpp"

#include "tests/support/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <string>

namespace quorate::platform {
namespace {

class process_memory : public testing::Test {
public:
  void write_file(const std::string& file, const std::string& content) {
    const auto path = std::filesystem::path{root.path()} / file;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream{path} << content;
  }
  temporary_directory root;
};

TEST_F(process_memory, is_the_physical_memory_without_cgroups) {
  EXPECT_EQ(process_memory_limit_bytes(root.path()), std::nullopt);
  write_file("proc/meminfo", "MemTotal:        2000 kB\nMemFree: 1 kB\n");
  EXPECT_EQ(process_memory_limit_bytes(root.path()), 2'048'000U);
}

TEST_F(process_memory, is_the_lowest_limit_in_the_cgroup_hierarchy) {
  write_file("proc/meminfo", "MemTotal: 2000 kB\n");
  write_file("proc/self/cgroup", "0::/system.slice/quorate.service\n");
  write_file("sys/fs/cgroup/system.slice/quorate.service/memory.max", "max\n");
  EXPECT_EQ(process_memory_limit_bytes(root.path()), 2'048'000U);
  write_file("sys/fs/cgroup/system.slice/memory.max", "1000000\n");
  EXPECT_EQ(process_memory_limit_bytes(root.path()), 1'000'000U);
  write_file("sys/fs/cgroup/system.slice/quorate.service/memory.max", "900000\n");
  EXPECT_EQ(process_memory_limit_bytes(root.path()), 900'000U);
  write_file("sys/fs/cgroup/system.slice/quorate.service/memory.high", "800000\n");
  EXPECT_EQ(process_memory_limit_bytes(root.path()), 800'000U);
}

TEST_F(process_memory, uses_the_root_cgroup_in_a_container) {
  write_file("proc/self/cgroup", "0::/\n");
  write_file("sys/fs/cgroup/memory.max", "500000\n");
  EXPECT_EQ(process_memory_limit_bytes(root.path()), 500'000U);
}

TEST_F(process_memory, supports_cgroup_v1) {
  write_file("proc/self/cgroup", "5:cpu:/x\n4:memory:/docker/1\n");
  write_file("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
  write_file("sys/fs/cgroup/memory/docker/1/memory.limit_in_bytes", "700000\n");
  EXPECT_EQ(process_memory_limit_bytes(root.path()), 700'000U);
  write_file("sys/fs/cgroup/memory/memory.stat", "cache 1\nhierarchical_memory_limit 600000\n");
  EXPECT_EQ(process_memory_limit_bytes(root.path()), 600'000U);
}

TEST(real_process_memory, is_detected) {
  EXPECT_GT(process_memory_limit_bytes().value_or(0), std::uint64_t{16} << 20);
}

} // namespace
} // namespace quorate::platform
