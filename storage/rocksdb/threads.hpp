// The threads on which the storage engine works beside its callers. RocksDB's own are shared by
// whole processes and never end: a child process would wait for them for ever, and static objects
// go before them.
#pragma once

#include "quorate/result.hpp"

#include <rocksdb/env.h>
#include <rocksdb/threadpool.h>

#include <memory>

namespace quorate::storage {

/// Two: table files are written on one and merged on the other. Both are there from the beginning,
/// and are gone with this object, which outlives the engines that have it.
///
/// Thread safety: all methods may be called from any thread.
class rocksdb_threads {
public:
  /// Throws what the system's refusal of a thread throws.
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

/// The operating system with those files, and these threads.
std::unique_ptr<rocksdb::Env> make_env(const std::shared_ptr<rocksdb::FileSystem>& files,
                                       std::shared_ptr<rocksdb_threads> threads);

} // namespace quorate::storage
