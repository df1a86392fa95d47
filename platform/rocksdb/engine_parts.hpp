// Engine internals shared by its source files: the RocksDB objects, and the mapping of RocksDB
// errors.
#pragma once

#include "platform/rocksdb/engine.hpp"
#include "platform/rocksdb/formats.hpp"
#include "platform/rocksdb/rate_limiter.hpp"
#include "runtime/storage/flush_rate.hpp"

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <rocksdb/file_system.h>
#include <rocksdb/write_batch.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

namespace quorate::storage {

inline constexpr auto database_directory = "table";
inline const rocksdb::IOOptions default_io_options;

inline rocksdb::Slice slice(std::string_view x) {
  return {x.data(), x.size()};
}

inline std::string_view view(const rocksdb::Slice& x) {
  return {x.data(), x.size()};
}

/// Returns true for a full disk or an exceeded quota. Matches the message, because RocksDB has no
/// code for quotas, and masks the no-space code during its own recovery.
template <class Status>
bool is_out_of_space(const Status& status) {
  static const auto over_quota = std::generic_category().message(EDQUOT);
  const auto message = status.ToString();
  return status.IsNoSpace() || message.find("No space left") != std::string::npos
         || message.find(over_quota) != std::string::npos;
}

/// Returns true if the process or system can't open another file. RocksDB has no status code for
/// this.
template <class Status>
bool is_out_of_descriptors(const Status& status) {
  static const std::array patterns{std::generic_category().message(EMFILE),
                                   std::generic_category().message(ENFILE),
                                   std::generic_category().message(ENOMEM)};
  const auto message = status.ToString();
  return std::any_of(patterns.begin(), patterns.end(),
                     [&](const auto& x) { return message.find(x) != std::string::npos; });
}

template <class Status>
error descriptor_limit_error(const std::string& subject, const Status& status) {
  return make_error(errc::overloaded,
                    subject + " can't open another file (ulimit -n): " + status.ToString()
                      + ". The node resumes automatically when a file can be opened.");
}

template <class Status>
error make_read_error(const std::string& subject, const Status& status) {
  if (is_out_of_descriptors(status))
    return descriptor_limit_error(subject, status);
  if (is_out_of_space(status))
    return make_error(errc::storage_unreadable,
                      subject + " can't be opened without free disk space: " + status.ToString()
                        + ". Free some space: the node then resumes automatically.");
  if (is_newer_format(status.ToString()))
    return make_error(errc::storage_format_newer,
                      subject + " was written by a newer RocksDB than this build has: "
                        + status.ToString()
                        + ". Keep the data, and start the node with the build that ran last.");
  return make_error(status.IsCorruption() ? errc::storage_corrupt : errc::storage_unreadable,
                    subject + " can't be read: " + status.ToString());
}

template <class Status>
error make_write_error(const std::string& subject, const Status& status) {
  if (is_out_of_descriptors(status))
    return descriptor_limit_error(subject, status);
  if (is_out_of_space(status))
    return make_error(errc::storage_full,
                      subject + " ran out of disk space: " + status.ToString() + '.');
  return make_error(errc::storage_failed, subject + " failed: " + status.ToString()
                                            + ". The node has halted, and doesn't retry.");
}

/// The refill period of the rate limiter for SST writes.
inline constexpr std::int64_t rate_limiter_refill_us = 10'000;

class rocksdb_engine::parts {
public:
  parts(settings from, std::shared_ptr<rocksdb::FileSystem> on,
        std::shared_ptr<rocksdb_threads> with)
    : config(std::move(from)),
      directory(config.directory),
      threads(std::move(with)),
      file_system(std::move(on)) {
    // nop
  }
  parts(const parts&) = delete;
  parts& operator=(const parts&) = delete;
  ~parts() {
    file_being_written.reset();
    durable_mark_file.reset();
    close_database();
    if (lock != nullptr)
      file_system->UnlockFile(lock, default_io_options, nullptr).PermitUncheckedError();
  }

  std::string path(const std::string& name) const {
    return directory + '/' + name;
  }

  /// Returns true if the file exists in the data directory. Errors: `storage_unreadable`.
  result<bool> exists(const std::string& name) const;
  /// Creates the data directory if it is missing, and locks it.
  result<void> lock_directory();
  /// Probes the disk by writing and deleting a scratch file of `bytes` bytes.
  rocksdb::IOStatus probe_disk_writable(std::uint64_t bytes = 0);
  result<void> sync_directory() {
    return sync_directory_at(directory);
  }

  result<void> sync_directory_at(const std::string& directory_path);
  /// Opens the durable mark file, which records the last acknowledged write. Call before
  /// `open_database`. Because this file is created first, a database without it indicates data
  /// loss, whereas the file without a database only indicates an interrupted first start.
  result<void> open_durable_mark_file();
  rocksdb::Status open_database();
  void close_database() {
    if (reclamation.valid()) {
      db->DisableManualCompaction();
      std::exchange(reclamation, {}).wait();
    }
    db.reset();
  }

  std::future<void> reclamation; ///< The last compaction that `start_reclaiming_space` has started.

  const settings config;
  const std::string directory;
  const std::shared_ptr<rocksdb_threads> threads;
  std::shared_ptr<rocksdb::FileSystem> file_system;
  std::unique_ptr<rocksdb::Env> env;
  rocksdb::FileLock* lock = nullptr;
  std::unique_ptr<rocksdb::DB> db;
  std::unique_ptr<rocksdb::FSRandomRWFile> durable_mark_file;
  std::unique_ptr<rocksdb::FSWritableFile> file_being_written;
  rocksdb::WriteBatch pending_batch;
  flush_rate flush_rate_tracker;
  const std::shared_ptr<rocksdb::RateLimiter> flush_limiter = std::make_shared<rate_limiter>(
    flush_rate::bytes_per_second_min, rate_limiter_refill_us);
};

} // namespace quorate::storage
