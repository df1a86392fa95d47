// Tests the RocksDB storage while the process is temporarily out of file descriptors.
#include "quorate/testing/storage_batches.hpp"
#include "platform/rocksdb/store.hpp"
#include "tests/storage/simulated_files.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rocksdb/file_system.h>

#include <atomic>
#include <cerrno>
#include <memory>
#include <optional>
#include <string>
#include <system_error>

namespace quorate::storage {
namespace {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using testing::HasSubstr;

/// Fails every open while `open_errno` is nonzero. Open files keep working.
class open_failing_file_system final : public rocksdb::FileSystemWrapper {
public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override {
    return "limited files";
  }
  IOStatus NewWritableFile(const std::string& path, const FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* out,
                           IODebugContext* debug) override {
    return try_open(path, [&] { return target()->NewWritableFile(path, options, out, debug); });
  }
  IOStatus ReuseWritableFile(const std::string& path, const std::string& old,
                             const FileOptions& options,
                             std::unique_ptr<rocksdb::FSWritableFile>* out,
                             IODebugContext* debug) override {
    return try_open(path,
                    [&] { return target()->ReuseWritableFile(path, old, options, out, debug); });
  }
  IOStatus NewRandomAccessFile(const std::string& path, const FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* out,
                               IODebugContext* debug) override {
    return try_open(path, [&] { return target()->NewRandomAccessFile(path, options, out, debug); });
  }
  IOStatus NewRandomRWFile(const std::string& path, const FileOptions& options,
                           std::unique_ptr<rocksdb::FSRandomRWFile>* out,
                           IODebugContext* debug) override {
    return try_open(path, [&] { return target()->NewRandomRWFile(path, options, out, debug); });
  }
  IOStatus NewSequentialFile(const std::string& path, const FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* out,
                             IODebugContext* debug) override {
    return try_open(path, [&] { return target()->NewSequentialFile(path, options, out, debug); });
  }
  IOStatus NewDirectory(const std::string& path, const IOOptions& options,
                        std::unique_ptr<rocksdb::FSDirectory>* out,
                        IODebugContext* debug) override {
    return try_open(path, [&] { return target()->NewDirectory(path, options, out, debug); });
  }

  std::atomic<int> open_errno{0};

private:
  template <class Open>
  IOStatus try_open(const std::string& path, Open open) {
    const int now = open_errno;
    return now != 0
             ? IOStatus::IOError("While open a file: " + path, std::generic_category().message(now))
             : open();
  }
};

class storage_out_of_descriptors : public testing::TestWithParam<int> {
public:
  storage_out_of_descriptors() {
    store_options.engine.directory = "/n1";
    store_options.engine.files = files;
    store_options.engine.buffer_bytes = std::size_t{64} << 10;
    store_options.image_piece_bytes = std::size_t{64} << 10;
    store_options.reserve_bytes = 0;
  }
  recovered open() {
    store.emplace(store_options);
    auto found = store->load();
    EXPECT_TRUE(found) << to_string(found.error());
    last_write_sequence = 0;
    EXPECT_TRUE(store->write(batch(++last_write_sequence).identity("n1", ++boot_count).state(1)));
    return found ? *found : recovered{};
  }
  /// Appends and syncs one 16 KiB entry.
  result<write_sequence> append_and_sync_entry() {
    const auto accepted = store->write(
      batch(++last_write_sequence).entry(entry_at(++entry_count, 1, std::string(16'384, 'x'))));
    return accepted ? store->sync() : accepted.error();
  }

  std::shared_ptr<open_failing_file_system> files = std::make_shared<open_failing_file_system>(
    files_on(std::make_shared<simulated_disk>()));
  rocksdb_store::options store_options;
  std::optional<rocksdb_store> store;
  std::uint64_t last_write_sequence = 0;
  std::uint64_t boot_count = 0;
  std::uint64_t entry_count = 0;
};

TEST_P(storage_out_of_descriptors, acknowledges_nothing_until_descriptors_are_available) {
  open();
  ASSERT_TRUE(append_and_sync_entry());
  EXPECT_EQ(store->waits_for().code, errc::none);
  files->open_errno = GetParam();
  auto done = append_and_sync_entry();
  for (int i = 0; done && done->value == last_write_sequence && i < 2'000; ++i)
    done = append_and_sync_entry();
  ASSERT_TRUE(done) << to_string(done.error());
  ASSERT_LT(done->value, last_write_sequence);
  const auto acknowledged = done->value;
  EXPECT_EQ(store->room(), disk_room::none);
  EXPECT_THAT(store->waits_for().message, HasSubstr(std::generic_category().message(GetParam())));
  for (int i = 0; i < 3; ++i) {
    done = append_and_sync_entry();
    ASSERT_TRUE(done) << to_string(done.error());
    EXPECT_EQ(done->value, acknowledged);
  }
  files->open_errno = 0;
  done = store->sync();
  ASSERT_TRUE(done) << to_string(done.error());
  EXPECT_EQ(done->value, last_write_sequence);
  EXPECT_EQ(store->room(), disk_room::enough);
  EXPECT_EQ(store->waits_for().code, errc::none);
  store->abandon();
  EXPECT_EQ(open().entries.size(), entry_count);
}

TEST_P(storage_out_of_descriptors, postpones_a_snapshot) {
  open();
  ASSERT_TRUE(append_and_sync_entry());
  auto image = std::make_shared<raft::snapshot>(*image_at(entry_count, 1));
  image->image = shared_bytes{std::string(std::size_t{256} << 10, 'i')};
  write_batch taken = batch(++last_write_sequence);
  taken.image = image;
  ASSERT_TRUE(store->write(std::move(taken)));
  ASSERT_TRUE(store->sync());
  files->open_errno = GetParam();
  auto more = store->work();
  ASSERT_TRUE(more) << to_string(more.error());
  EXPECT_FALSE(*more);
  files->open_errno = 0;
  ASSERT_TRUE(store->sync());
  do {
    more = store->work();
    ASSERT_TRUE(more) << to_string(more.error());
  } while (*more);
  store->abandon();
  const auto found = open();
  ASSERT_NE(found.image, nullptr);
  EXPECT_EQ(found.image->image, image->image);
}

TEST_P(storage_out_of_descriptors, fails_to_load_with_a_transient_error) {
  open();
  ASSERT_TRUE(append_and_sync_entry());
  store->abandon();
  files->open_errno = GetParam();
  store.emplace(store_options);
  const auto loaded = store->load();
  ASSERT_FALSE(loaded);
  EXPECT_EQ(loaded.error().code, errc::storage_unreadable) << "it is tried again";
  files->open_errno = 0;
  EXPECT_EQ(open().entries.size(), 1u);
}

INSTANTIATE_TEST_SUITE_P(for_one_reason_or_another, storage_out_of_descriptors,
                         testing::Values(EMFILE, ENFILE, ENOMEM));

} // namespace
} // namespace quorate::storage
