// Tests free space, locking and file ownership on the real file system.
#include "platform/rocksdb/host_files.hpp"

#include "tests/storage/on_disk.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::storage {
namespace {

namespace fs = std::filesystem;

// -- free space -----------------------------------------------------------------------------------

struct statvfs stats_with_only_root_blocks() {
  struct statvfs out {};
  out.f_bsize = 1 << 20; // The preferred I/O size.
  out.f_frsize = 4'096;
  out.f_blocks = 1'000;
  out.f_bfree = 50; // Reserved for root.
  return out;
}

TEST(free_space, excludes_blocks_reserved_for_root) {
  auto found = stats_with_only_root_blocks();
  EXPECT_EQ(free_bytes_of(found), 0u);
  found.f_bavail = 3;
  EXPECT_EQ(free_bytes_of(found), 3u * 4'096);
}

TEST(free_space, is_unknown_if_the_file_system_reports_no_blocks) {
  EXPECT_EQ(free_bytes_of({}), std::nullopt);
}

TEST_F(on_disk, the_engine_reports_the_space_available_to_unprivileged_users) {
  const auto engine = rocksdb_engine::open({directory, nullptr});
  ASSERT_TRUE(engine) << to_string(engine.error());
  struct statvfs space {};
  ASSERT_EQ(::statvfs(directory.c_str(), &space), 0);
  const auto wanted = static_cast<double>(space.f_bavail) * static_cast<double>(space.f_frsize);
  const auto reported = (*engine)->free_bytes();
  ASSERT_TRUE(reported);
  constexpr double tolerance = 2e9; // Allows for other processes' disk activity.
  EXPECT_NEAR(static_cast<double>(*reported), wanted, tolerance);
}

// -- the lock --------------------------------------------------------------------------------------

TEST_F(on_disk, the_directory_lock_applies_under_every_path) {
  open();
  fs::create_directory_symlink(directory, where / "link");
  for (const auto& other :
       {directory + "/.", where / "./n1", where / "link", where / "link/../n1"}) {
    rocksdb_store second{in(other)};
    const auto loaded = second.load();
    ASSERT_FALSE(loaded) << other;
    EXPECT_EQ(loaded.error().code, errc::storage_locked) << to_string(loaded.error());
  }
  write(batch(1).identity("n", 1).state(1));
  sync();
}

/// Returns true if a child process can take a classic POSIX lock on the file, as another quorate
/// release might try to.
bool another_process_can_lock(const std::string& file) {
  const auto child = ::fork();
  if (child == 0) {
    struct flock whole {};
    whole.l_type = F_WRLCK;
    const int opened = ::open(file.c_str(), O_RDWR);
    ::_exit(opened >= 0 && ::fcntl(opened, F_SETLK, &whole) == 0 ? 0 : 1);
  }
  int exit_status = -1;
  ::waitpid(child, &exit_status, 0);
  return exit_status == 0;
}

TEST_F(on_disk, a_lock_survives_closing_another_descriptor_of_its_file) {
  open();
  EXPECT_FALSE(another_process_can_lock(path("lock")));
  // Reading the file opens and closes a second descriptor for it.
  EXPECT_EQ(bytes_of(path("lock")), "");
  EXPECT_EQ(bytes_of(path("table/LOCK")), "");
  EXPECT_FALSE(another_process_can_lock(path("lock")));
  EXPECT_FALSE(another_process_can_lock(path("table/LOCK")));
  store.abandon();
  EXPECT_TRUE(another_process_can_lock(path("lock")));
}

// -- file ownership -------------------------------------------------------------------------------

class storage_with_default_umask : public on_disk {
public:
  void SetUp() override {
    saved_umask_ = ::umask(022);
  }
  void TearDown() override {
    ::umask(saved_umask_);
  }
  void create_all_files() {
    write_log(9);
    open();
    write(batch(1).image(5, 1, false).compact_to(4));
    sync();
    store.abandon();
  }
  unsigned mode_of(const fs::path& x) {
    struct stat status {};
    EXPECT_EQ(::stat(x.c_str(), &status), 0);
    return status.st_mode & 0777U;
  }

private:
  mode_t saved_umask_ = 0;
};

TEST_F(storage_with_default_umask, files_are_accessible_only_to_their_owner) {
  create_all_files();
  EXPECT_EQ(mode_of(directory), 0700U);
  for (const auto& x : fs::recursive_directory_iterator{directory})
    EXPECT_EQ(mode_of(x), x.is_directory() ? 0700U : 0600U) << x.path();
}

TEST_F(storage_with_default_umask, world_access_is_removed_but_group_only_access_is_kept) {
  create_all_files();
  for (const auto& x : fs::recursive_directory_iterator{directory})
    ASSERT_EQ(::chmod(x.path().c_str(), x.is_directory() ? 0755 : 0644), 0);
  ASSERT_EQ(::chmod(path("image-1").c_str(), 0640), 0);
  open();
  store.abandon();
  for (const auto& x : fs::recursive_directory_iterator{directory})
    if (!x.is_directory()) {
      EXPECT_EQ(mode_of(x), x.path().filename() == "image-1" ? 0640U : 0600U) << x.path();
    }
}

/// Records each directory sync, with the directory's entries at that time.
class sync_recording_file_system final : public rocksdb::FileSystemWrapper {
public:
  struct sync_record {
    fs::path directory;
    std::set<std::string> entry_names;
  };

  explicit sync_recording_file_system(const std::string& on)
    : FileSystemWrapper(make_host_file_system(on)) {
    // nop
  }
  const char* Name() const override {
    return "noting";
  }
  rocksdb::IOStatus NewDirectory(const std::string& path, const rocksdb::IOOptions& options,
                                 std::unique_ptr<rocksdb::FSDirectory>* out,
                                 rocksdb::IODebugContext* debug) override {
    auto s = target()->NewDirectory(path, options, out, debug);
    if (s.ok())
      *out = std::make_unique<recording_directory>(std::move(*out), path, syncs);
    return s;
  }

  std::vector<sync_record> syncs;

private:
  class recording_directory final : public rocksdb::FSDirectoryWrapper {
  public:
    recording_directory(std::unique_ptr<rocksdb::FSDirectory> wrapped, fs::path path,
                        std::vector<sync_record>& to)
      : FSDirectoryWrapper(std::move(wrapped)),
        path_(std::move(path)),
        syncs_(to) {
      // nop
    }
    rocksdb::IOStatus Fsync(const rocksdb::IOOptions& options,
                            rocksdb::IODebugContext* debug) override {
      sync_record made{fs::canonical(path_), {}};
      for (const auto& one : fs::directory_iterator{path_})
        made.entry_names.insert(one.path().filename());
      syncs_.push_back(std::move(made));
      return FSDirectoryWrapper::Fsync(options, debug);
    }

  private:
    fs::path path_;
    std::vector<sync_record>& syncs_;
  };
};

// Without these syncs, a power failure could lose a new directory and all acknowledged data in it.
TEST_F(on_disk, new_directories_are_synced_on_open) {
  const auto recorder = std::make_shared<sync_recording_file_system>(directory);
  rocksdb_engine::settings options;
  options.directory = directory;
  options.files = recorder;
  const auto engine = rocksdb_engine::open(options);
  ASSERT_TRUE(engine) << to_string(engine.error());
  const auto synced_with = [&](const fs::path& parent, const std::string& entry) {
    return std::any_of(recorder->syncs.begin(), recorder->syncs.end(), [&](const auto& x) {
      return x.directory == fs::canonical(parent) && x.entry_names.count(entry) != 0;
    });
  };
  EXPECT_TRUE(synced_with(where.path(), name));
  EXPECT_TRUE(synced_with(directory, "table"));
}

constexpr uid_t service_uid = 4'711;

/// Gives the directory tree to the service user, with read access for its group.
void chown_to_service_user(const std::string& directory) {
  const auto give = [](const std::string& path, bool is_directory) {
    ASSERT_EQ(::lchown(path.c_str(), service_uid, service_uid), 0);
    ASSERT_EQ(::chmod(path.c_str(), is_directory ? 0750 : 0640), 0);
  };
  for (const auto& x : fs::recursive_directory_iterator{directory})
    give(x.path(), x.is_directory());
  give(directory, true);
}

/// Returns only the read bits, which are comparable between files and directories.
unsigned read_bits_of(const struct stat& x) {
  return x.st_mode & 0444U;
}

void expect_owned_by_service(const std::string& directory, unsigned readers = 0440) {
  for (const auto& entry : fs::recursive_directory_iterator{directory}) {
    struct stat found {};
    ASSERT_EQ(::lstat(entry.path().c_str(), &found), 0);
    EXPECT_EQ(found.st_uid, service_uid) << entry.path();
    EXPECT_EQ(found.st_gid, service_uid) << entry.path();
    EXPECT_EQ(read_bits_of(found), readers) << entry.path();
  }
}

class storage_run_as_root : public on_disk {
public:
  void SetUp() override {
    if (::geteuid() != 0)
      GTEST_SKIP() << "only root can give files away";
    saved_umask_ = ::umask(022);
  }
  void TearDown() override {
    ::umask(saved_umask_);
  }
  /// Creates every kind of storage file, under a restrictive umask.
  void create_all_files() {
    ::umask(077);
    open();
    write(batch(1).state(2).entries(4, 9, 2));
    write(batch(2).image(5, 2, false).compact_to(4));
    sync();
    write(batch(3).image(8, 2, false));
    sync();
    store.abandon();
    open();
    store.abandon();
  }

private:
  mode_t saved_umask_ = 0;
};

TEST_F(storage_run_as_root, new_files_belong_to_the_owner_of_the_data) {
  write_log(3);
  chown_to_service_user(directory);
  create_all_files();
  expect_owned_by_service(directory);
}

// A volume often belongs to the user who mounted it, and the service has only group access.
TEST_F(storage_run_as_root, files_keep_their_owner_in_a_root_owned_directory) {
  write_log(3);
  chown_to_service_user(directory);
  ASSERT_EQ(::chown(directory.c_str(), 0, service_uid), 0);
  create_all_files();
  expect_owned_by_service(directory);
  struct stat status {};
  ASSERT_EQ(::stat(directory.c_str(), &status), 0);
  EXPECT_EQ(status.st_uid, 0u) << "nobody asked for that";
}

TEST_F(storage_run_as_root, a_new_node_gives_its_files_to_the_directory_owner) {
  fs::create_directory(directory);
  chown_to_service_user(directory);
  write_log(3);
  create_all_files();
  expect_owned_by_service(directory, 0400);
}

/// Runs in a child process as the service user, and overwrites snapshot files owned by root.
void snapshot_as_service_user(on_disk& on) {
  if (::setgid(service_uid) != 0 || ::setuid(service_uid) != 0)
    std::_Exit(2);
  on.open();
  for (std::uint64_t i = 1; i <= 3; ++i) {
    on.write(batch(i).image(3 + i, 1, false));
    on.sync();
  }
  on.store.abandon();
  std::_Exit(testing::Test::HasFailure() ? 1 : 0);
}

TEST_F(storage_run_as_root, the_next_snapshot_replaces_a_root_owned_file) {
  testing::FLAGS_gtest_death_test_style = "threadsafe"; // Engine threads don't survive a fork.
  write_log(9);
  open();
  write(batch(1).image(2, 1, false));
  write(batch(2).image(3, 1, false));
  sync();
  store.abandon();
  chown_to_service_user(directory);
  ASSERT_EQ(::chmod(where.path().c_str(), 0755), 0);
  for (const auto* image : {"image-1", "image-2"})
    ASSERT_EQ(::chown(path(image).c_str(), 0, service_uid), 0);
  EXPECT_EXIT(snapshot_as_service_user(*this), testing::ExitedWithCode(0), "");
}

} // namespace
} // namespace quorate::storage
