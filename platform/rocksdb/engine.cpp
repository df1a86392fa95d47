#include "platform/rocksdb/engine.hpp"

#include "platform/rocksdb/crc32c.hpp"
#include "platform/rocksdb/engine_parts.hpp"
#include "platform/rocksdb/host_files.hpp"
#include "platform/rocksdb/log_check.hpp"
#include "platform/rocksdb/log_files.hpp"
#include "platform/rocksdb/threads.hpp"
#include "platform/threads.hpp"
#include "runtime/base/check.hpp"

#include <rocksdb/cache.h>
#include <rocksdb/options.h>
#include <rocksdb/table.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <utility>

namespace quorate::storage {

namespace {

constexpr auto lock_file_name = "lock";

/// WAL files grow in steps of this size. With 1 MiB, only one put in a few thousand has to extend
/// the file, and a node's start writes just 1 MiB.
constexpr std::size_t wal_preallocation_bytes = std::size_t{1} << 20;

/// Discards RocksDB's info log. Writing that log can fail on a full disk, after which RocksDB 7.8
/// aborts at the next log line. All relevant errors also appear in return values.
class null_logger final : public rocksdb::Logger {
public:
  using rocksdb::Logger::Logv;
  void Logv(const char*, va_list) override {
    // nop
  }
};

/// The number of level-0 files that triggers a compaction.
constexpr int compaction_trigger_files = 16;

/// Returns the RocksDB options for a node's database. docs/internals/adr/0013 explains each
/// setting.
rocksdb::Options make_rocksdb_options(const rocksdb_engine::settings& settings, rocksdb::Env* env,
                                      std::shared_ptr<rocksdb::RateLimiter> limiter) {
  rocksdb::Options o;
  o.env = env;
  o.create_if_missing = true;
  // The Raft log is written once, read once, and trimmed from the front, so small buffers and few
  // files suffice.
  o.write_buffer_size = settings.buffer_bytes;
  o.max_write_buffer_number = 2;
  o.max_total_wal_size = 4 * settings.buffer_bytes;
  // Compact late: by then most log entries are already deleted, so the compaction is cheap.
  o.level0_file_num_compaction_trigger = compaction_trigger_files;
  o.level0_slowdown_writes_trigger = 4 * compaction_trigger_files;
  o.level0_stop_writes_trigger = 8 * compaction_trigger_files;
  // This recovery mode rules out recycling WAL files.
  o.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  // RocksDB's own check for missing WAL files has false positives; see log_check.hpp.
  o.track_and_verify_wals_in_manifest = false;
  o.allow_concurrent_memtable_write = false; // One thread writes.
  o.avoid_flush_during_shutdown = true;      // All acknowledged writes are in the synced WAL.
  o.max_background_jobs = 2;
  o.max_open_files = 64;
  o.rate_limiter = std::move(limiter); // See flush_rate.hpp.
  o.bytes_per_sync = std::uint64_t{256} << 10;
  o.compression = rocksdb::kNoCompression;
  o.max_manifest_file_size = std::size_t{4} << 20;
  o.keep_log_file_num = 2;
  o.max_log_file_size = std::size_t{1} << 20;
  o.info_log = std::make_shared<null_logger>();
  o.stats_dump_period_sec = 0;
  o.stats_persist_period_sec = 0;
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = rocksdb::NewLRUCache(std::size_t{4} << 20);
  table.checksum = rocksdb::kXXH3;
  table.format_version = table_format_version;
  o.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  return o;
}

} // namespace

result<bool> rocksdb_engine::parts::exists(const std::string& name) const {
  const auto s = file_system->FileExists(path(name), default_io_options, nullptr);
  if (!s.ok() && !s.IsNotFound())
    return make_error(errc::storage_unreadable, path(name) + " can't be read: " + s.ToString());
  return s.ok();
}

result<void> rocksdb_engine::parts::lock_directory() {
  if (auto s = file_system->CreateDirIfMissing(directory, default_io_options, nullptr); !s.ok())
    return make_error(
      errc::storage_unreadable,
      "the data directory " + directory
        + " can't be created or opened; check that its parent exists and is writable. "
        + s.ToString());
  if (auto s = config.is_read_only ? rocksdb::IOStatus::OK() : probe_disk_writable(); !s.ok())
    return make_error(errc::storage_unreadable,
                      "the data directory " + directory + " can't be written to: " + s.ToString());
  if (auto s = file_system->LockFile(path(lock_file_name), default_io_options, &lock, nullptr);
      !s.ok())
    return is_out_of_descriptors(s)
             ? descriptor_limit_error("the data directory " + directory, s)
             : make_error(
               errc::storage_locked,
               "the data directory " + directory
                 + " is locked by another process or by this process, or can't be locked: "
                 + s.ToString());
  return {};
}

rocksdb::Status rocksdb_engine::parts::open_database() {
  close_database();
  env = make_env(
    with_long_logs(file_system, std::min(wal_preallocation_bytes, config.buffer_bytes)), threads);
  rocksdb_log_check check{env.get(), path(database_directory)};
  auto options = make_rocksdb_options(config, env.get(), flush_limiter);
  options.wal_filter = &check; // Used only during `Open`.
#if ROCKSDB_MAJOR >= 10
  return config.is_read_only ? rocksdb::DB::OpenForReadOnly(options, path(database_directory), &db)
                             : rocksdb::DB::Open(options, path(database_directory), &db);
#else
  rocksdb::DB* opened = nullptr;
  auto s = config.is_read_only
             ? rocksdb::DB::OpenForReadOnly(options, path(database_directory), &opened)
             : rocksdb::DB::Open(options, path(database_directory), &opened);
  db.reset(opened);
  return s;
#endif
}

// -- lifecycle ------------------------------------------------------------------------------------

rocksdb_engine::rocksdb_engine(std::unique_ptr<parts> from) : parts_(std::move(from)) {
  // nop
}

rocksdb_engine::~rocksdb_engine() = default;

bool rocksdb_engine::is_read_only() const noexcept {
  return parts_->config.is_read_only;
}

bool rocksdb_engine::is_open() const noexcept {
  return parts_->db != nullptr;
}

result<std::unique_ptr<rocksdb_engine>> rocksdb_engine::open(const settings& wanted) {
  auto threads = wanted.threads != nullptr
                   ? result<std::shared_ptr<rocksdb_threads>>{wanted.threads}
                   : make_threads();
  if (!threads)
    return threads.error();
  auto opened = std::make_unique<parts>(
    wanted, wanted.files ? wanted.files : make_host_file_system(wanted.directory),
    std::move(*threads));
  if (auto done = opened->lock_directory(); !done)
    return done.error();
  if (auto done = opened->open_durable_mark_file(); !done)
    return done.error();
  if (auto s = opened->open_database(); !s.ok())
    return make_read_error("the table in " + wanted.directory, s);
  return std::unique_ptr<rocksdb_engine>{new rocksdb_engine{std::move(opened)}};
}

std::optional<std::uint64_t> rocksdb_engine::free_bytes() const {
  std::uint64_t out = 0;
  if (!parts_->file_system->GetFreeSpace(parts_->directory, default_io_options, &out, nullptr).ok())
    return std::nullopt;
  return out;
}

bool rocksdb_engine::has_room() {
  // Reopening the database writes at most one flushed memtable and the start of a new WAL.
  const auto wanted = 2 * parts_->config.buffer_bytes;
  const auto free = free_bytes();
  return (!free || *free >= wanted) && parts_->probe_disk_writable(wanted).ok();
}

result<void> rocksdb_engine::reopen() {
  const auto s = parts_->open_database();
  if (s.ok())
    return {};
  return is_out_of_space(s) ? make_write_error("the table in " + parts_->directory, s)
                            : make_read_error("the table in " + parts_->directory, s);
}

// -- key-value access -----------------------------------------------------------------------------

result<std::optional<std::string>> rocksdb_engine::get(std::string_view key) const {
  std::string value;
  const auto s = parts_->db->Get({}, slice(key), &value);
  if (s.IsNotFound())
    return std::optional<std::string>{};
  if (!s.ok())
    return make_read_error("a record", s);
  return std::optional{std::move(value)};
}

result<void> rocksdb_engine::scan(
  std::string_view from, std::string_view to,
  const std::function<bool(std::string_view key, std::string_view value)>& visit) const {
  rocksdb::ReadOptions options;
  const auto end = slice(to);
  options.iterate_upper_bound = &end;
  options.fill_cache = false;
  // A fixed `readahead_size` would be read from each overlapping table, for each page of the log.
  const std::unique_ptr<rocksdb::Iterator> it{parts_->db->NewIterator(options)};
  for (it->Seek(slice(from)); it->Valid(); it->Next())
    if (!visit(view(it->key()), view(it->value())))
      return {};
  if (!it->status().ok())
    return make_read_error("a record", it->status());
  return {};
}

// These functions only add to the in-memory batch, so they can't fail.
void rocksdb_engine::put(std::string_view key, std::string_view value) {
  const auto s = parts_->pending_batch.Put(slice(key), slice(value));
  QUORATE_CHECK(s.ok(), s.ToString());
}

void rocksdb_engine::erase(std::string_view key) {
  const auto s = parts_->pending_batch.Delete(slice(key));
  QUORATE_CHECK(s.ok(), s.ToString());
}

void rocksdb_engine::erase_range(std::string_view from, std::string_view to) {
  const auto s = parts_->pending_batch.DeleteRange(slice(from), slice(to));
  QUORATE_CHECK(s.ok(), s.ToString());
}

std::uint64_t rocksdb_engine::approximate_bytes(std::string_view from, std::string_view to) const {
  const rocksdb::Range range{slice(from), slice(to)};
  std::uint64_t bytes = 0;
  parts_->db->GetApproximateSizes(&range, 1, &bytes).PermitUncheckedError();
  return bytes;
}

bool rocksdb_engine::start_reclaiming_space() {
  auto& running = parts_->reclamation;
  if (running.valid() && running.wait_for(std::chrono::seconds{0}) != std::future_status::ready)
    return false;
  try {
    const auto compact = [db = parts_->db.get()] {
      rocksdb::CompactRangeOptions options;
      options.allow_write_stall = true; // Otherwise the call may wait for other compactions.
      db->CompactRange(options, nullptr, nullptr).PermitUncheckedError();
    };
    running = std::async(std::launch::async, platform::with_thread_name("q.compaction", compact));
  } catch (const std::system_error&) {
    return false; // The process can't start another thread now.
  }
  return true;
}

bool rocksdb_engine::gathered() const {
  return parts_->pending_batch.Count() != 0;
}

result<void> rocksdb_engine::commit() {
  rocksdb::WriteOptions options;
  options.sync = true;
  constexpr std::uint64_t ns_in_ms = 1'000'000;
  const auto now_ms = parts_->env->NowNanos() / ns_in_ms;
  if (const auto pace = parts_->flush_rate_tracker.on_wal_write(parts_->pending_batch.GetDataSize(),
                                                                now_ms))
    parts_->flush_limiter->SetBytesPerSecond(static_cast<std::int64_t>(*pace));
  const auto s = parts_->db->Write(options, &parts_->pending_batch);
  if (!s.ok())
    return make_write_error("a write to " + parts_->directory, s);
  parts_->pending_batch.Clear();
  return {};
}

} // namespace quorate::storage

#ifdef __x86_64__
// Debian's RocksDB computes its checksums by table, so these definitions replace all functions of
// its util/crc32c.cc (docs/internals/adr/0019). They precede those of a shared RocksDB, and keep
// the linker from taking that file from a static one. If it takes the file anyway, they yield,
// because they are weak. They are here because every program with a database links this file.
namespace rocksdb::crc32c {

[[gnu::weak, gnu::visibility("default")]] std::uint32_t Extend(std::uint32_t crc, const char* bytes,
                                                               std::size_t size) {
  return quorate::storage::extend_crc32c(crc, {bytes, size});
}

[[gnu::weak, gnu::visibility("default")]] std::uint32_t Crc32cCombine(std::uint32_t first,
                                                                      std::uint32_t second,
                                                                      std::size_t second_size) {
  return quorate::storage::combine_crc32c(first, second, second_size);
}

/// RocksDB only writes this to its info log.
[[gnu::weak, gnu::visibility("default")]] std::string IsFastCrc32Supported() {
  return __builtin_cpu_supports("sse4.2") ? "Supported on x86" : "Not supported on x86";
}

} // namespace rocksdb::crc32c
#endif
