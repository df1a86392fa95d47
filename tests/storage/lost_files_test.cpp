// Tests data directories with missing or temporarily unreadable files.
#include "runtime/storage/records.hpp"
#include "tests/storage/on_disk.hpp"

#include <rocksdb/db.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

namespace quorate::storage {
namespace {

namespace fs = std::filesystem;

/// Temporarily replaces a file with a symlink loop, which not even root can open.
class unopenable_file {
public:
  explicit unopenable_file(std::string path) : path_(std::move(path)) {
    fs::rename(path_, path_ + ".aside");
    fs::create_symlink(path_, path_);
  }
  unopenable_file(const unopenable_file&) = delete;
  unopenable_file& operator=(const unopenable_file&) = delete;
  ~unopenable_file() {
    fs::remove(path_);
    fs::rename(path_ + ".aside", path_);
  }

private:
  std::string path_;
};

/// A storage whose log starts after a snapshot.
class storage_with_snapshot : public on_disk {
public:
  void SetUp() override {
    write_log(9);
    open();
    write(batch(1).image(5, 1, false).compact_to(4));
    sync();
    store.abandon();
  }
  void expect_intact() {
    open();
    EXPECT_EQ(found.damage.code, errc::none) << to_string(found.damage);
    ASSERT_NE(found.image, nullptr);
    EXPECT_EQ(found.entries.size(), 5u);
    store.abandon();
  }
};

TEST_F(storage_with_snapshot, an_unopenable_file_is_not_reported_as_lost) {
  for (const auto* file : {"image-1", "durable_mark", "table/CURRENT"}) {
    {
      const unopenable_file now{path(file)};
      EXPECT_EQ(load_error(), errc::storage_unreadable) << file;
    }
    expect_intact();
  }
}

TEST_F(storage_with_snapshot, a_missing_snapshot_file_is_reported_as_data_loss) {
  fs::remove(path("image-1"));
  open();
  EXPECT_EQ(found.damage.code, errc::storage_amnesiac) << to_string(found.damage);
}

TEST_F(storage_with_snapshot, a_table_of_a_newer_rocksdb_is_not_reported_as_corrupt) {
  expect_intact(); // Opening flushes the WAL to an SST file.
  // An SST file ends with a 4-byte format version, followed by an 8-byte magic number.
  const auto replace_version = [this](char expected, char replacement) {
    int tables = 0;
    for (const auto& file : fs::directory_iterator{path("table")}) {
      if (file.path().extension() != ".sst")
        continue;
      std::fstream table{file.path(), std::ios::in | std::ios::out | std::ios::binary};
      EXPECT_EQ(table.seekg(-12, std::ios::end).get(), expected);
      table.seekp(-12, std::ios::end).put(replacement);
      ++tables;
    }
    EXPECT_GT(tables, 0);
  };
  replace_version(5, 30);
  EXPECT_EQ(load_error(), errc::storage_format_newer);
  replace_version(30, 5);
  expect_intact();
}

// -- missing WAL files ----------------------------------------------------------------------------

/// Opens the RocksDB database directly, without flushing, so that its WAL files remain.
std::unique_ptr<rocksdb::DB> open_raw_database(const std::string& path) {
  rocksdb::Options options;
  options.avoid_flush_during_recovery = true;
  options.avoid_flush_during_shutdown = true;
  rocksdb::DB* out = nullptr;
  const auto s = rocksdb::DB::Open(options, path, &out);
  EXPECT_TRUE(s.ok()) << s.ToString();
  return std::unique_ptr<rocksdb::DB>{out};
}

rocksdb::Slice slice(std::string_view x) {
  return {x.data(), x.size()};
}

std::uint64_t stored_checksum(rocksdb::DB& table, std::string_view key) {
  std::string record;
  return table.Get({}, slice(key), &record).ok() ? checksum_of(record) : 0;
}

/// Writes entries in the storage's format into a new WAL file.
void write_raw_batch(const std::string& directory, const std::vector<raft::entry>& entries,
                     std::uint64_t number) {
  const auto table = open_raw_database(directory);
  ASSERT_NE(table, nullptr);
  const auto small = combine_metadata_checksums(
    {stored_checksum(*table, identity_key), stored_checksum(*table, hard_state_key),
     stored_checksum(*table, log_floor_key), stored_checksum(*table, log_start_key),
     stored_checksum(*table, snapshot_key)});
  rocksdb::WriteBatch writes;
  ASSERT_TRUE(
    writes.Put(slice(entry_key(entries.front().index)), slice(encode_entry_run(entries, 0).record))
      .ok());
  const auto last = encode_with_checksum(last_write_key,
                                         last_write_record{number, entries.back().index, small});
  ASSERT_TRUE(writes.Put(slice(last_write_key), slice(last)).ok());
  rocksdb::WriteOptions durable;
  durable.sync = true;
  ASSERT_TRUE(table->Write(durable, &writes).ok());
}

class storage_with_several_wals : public on_disk {
public:
  /// Overwrites entries 5 to 7 in one WAL file, and writes entry 8 to another. Returns the first
  /// file's path.
  std::string overwrite_entries() {
    open();
    write(batch(1).identity("n", 1).state(2));
    for (std::uint64_t i = 1; i <= 7; ++i)
      write(batch(i + 1).entry(entry_at(i, 1, "old")));
    sync();
    store.abandon();
    open(); // Flushes these entries to an SST file.
    write(batch(1).truncate_from(5).entries(5, 7, 2));
    sync();
    store.abandon();
    const auto logs = files("table", ".log");
    write_raw_batch(path("table"), {entry_at(8, 2, "new")}, 3);
    EXPECT_EQ(files("table", ".log").size(), 2u);
    return logs.empty() ? std::string{} : logs.back();
  }
};

TEST_F(storage_with_several_wals, all_files_are_replayed) {
  overwrite_entries();
  open();
  EXPECT_EQ(found.damage.code, errc::none) << to_string(found.damage);
  ASSERT_EQ(found.entries.size(), 8u);
  EXPECT_EQ(found.entries[6].entry_term, term{2});
}

TEST_F(storage_with_several_wals, a_missing_file_is_reported_as_corruption_on_every_open) {
  fs::remove(overwrite_entries());
  open();
  EXPECT_EQ(found.damage.code, errc::storage_corrupt)
    << "an old entry 7 stands there as if nothing had been written since";
  store.abandon();
  open();
  EXPECT_EQ(found.damage.code, errc::storage_corrupt);
}

// -- deleted WAL files that the manifest still lists ----------------------------------------------

/// Returns the masked CRC-32C that RocksDB's log format uses.
std::uint32_t masked_crc32c(std::string_view bytes) {
  std::uint32_t crc = ~0U;
  for (const char byte : bytes) {
    crc ^= static_cast<unsigned char>(byte);
    for (int bit = 0; bit < 8; ++bit)
      crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0x82f63b78U : 0);
  }
  crc = ~crc;
  return ((crc >> 15) | (crc << 17)) + 0xa282ead8U;
}

/// Appends the manifest record "WAL 9999 has one synced byte", as RocksDB before 7.10 can do for a
/// WAL that it just deleted.
void add_deleted_wal_to_manifest(const std::string& manifest) {
  const std::string note{"\x87\x40\x05\x8f\x4e\x02\x01\x01", 8};
  const auto sum = masked_crc32c(std::string(1, '\1') + note);
  std::string record;
  for (int i = 0; i < 4; ++i)
    record += static_cast<char>(sum >> (8 * i));
  record += static_cast<char>(note.size());
  record += std::string("\0\1", 2) + note;
  auto bytes = bytes_of(manifest);
  ASSERT_LT(bytes.size() + record.size(), 32'768u) << "else it has to begin a block";
  overwrite(manifest, bytes + record);
}

TEST_F(on_disk, a_deleted_wal_in_the_manifest_is_ignored) {
  write_log(5);
  std::string manifest;
  for (const auto& x : fs::directory_iterator{path("table")})
    if (x.path().filename().string().rfind("MANIFEST-", 0) == 0)
      manifest = x.path().string();
  add_deleted_wal_to_manifest(manifest);
  for (int incarnation = 0; incarnation < 2; ++incarnation) {
    open();
    EXPECT_EQ(found.damage.code, errc::none) << to_string(found.damage);
    EXPECT_EQ(found.entries.size(), 5u);
    store.abandon();
  }
}

} // namespace
} // namespace quorate::storage
