// The storage engine's background threads. RocksDB's default threads are process-wide and never
// exit, so a forked child would wait for them forever, and they outlive static objects.
#pragma once

#include "quorate/result.hpp"

#include <rocksdb/env.h>
#include <rocksdb/threadpool.h>

#include <memory>

namespace quorate::storage {

/// Owns one flush thread and one compaction thread for its whole lifetime. Must outlive the engines
/// that use it.
///
/// Thread safety: all methods may be called from any thread.
class rocksdb_threads {
public:
  /// Throws if the OS can't create a thread.
  rocksdb_threads();
  rocksdb_threads(const rocksdb_threads&) = delete;
  rocksdb_threads& operator=(const rocksdb_threads&) = delete;
  ~rocksdb_threads();

  rocksdb::ThreadPool& pool(rocksdb::Env::Priority priority) noexcept {
    return priority == rocksdb::Env::HIGH ? *flush_pool_ : *compaction_pool_;
  }

private:
  std::unique_ptr<rocksdb::ThreadPool> flush_pool_;
  std::unique_ptr<rocksdb::ThreadPool> compaction_pool_;
};

/// Returns an `Env` that uses the given file system and background threads.
std::unique_ptr<rocksdb::Env> make_env(const std::shared_ptr<rocksdb::FileSystem>& files,
                                       std::shared_ptr<rocksdb_threads> threads);

} // namespace quorate::storage
