#include "platform/rocksdb/threads.hpp"

#include "platform/rocksdb/engine.hpp"

#include <exception>
#include <string>
#include <utility>

namespace quorate::storage {

result<std::shared_ptr<rocksdb_threads>> make_threads() {
  try {
    return std::make_shared<rocksdb_threads>();
  } catch (const std::exception& failure) {
    return make_error(errc::storage_unreadable,
                      "the storage engine can't start a thread: " + std::string{failure.what()});
  }
}

rocksdb_threads::rocksdb_threads() : flush_pool_(rocksdb::NewThreadPool(1)) {
  try {
    compaction_pool_.reset(rocksdb::NewThreadPool(1));
  } catch (...) {
    flush_pool_->JoinAllThreads();
    throw;
  }
}

/// RocksDB's thread pools must be joined explicitly.
rocksdb_threads::~rocksdb_threads() {
  flush_pool_->JoinAllThreads();
  compaction_pool_->JoinAllThreads();
}

namespace {

class engine_env final : public rocksdb::EnvWrapper {
public:
  engine_env(std::unique_ptr<rocksdb::Env> base_env, std::shared_ptr<rocksdb_threads> threads)
    : EnvWrapper(std::move(base_env)),
      threads_(std::move(threads)) {
    // Bypass the legacy `Env` file interface, which reports less precise errors.
    file_system_ = target()->GetFileSystem();
  }

  const char* Name() const override {
    return "quorate's host";
  }

  void Schedule(void (*function)(void*), void* argument, Priority priority, void*,
                void (*)(void*)) override {
    threads_->pool(priority).SubmitJob([function, argument] { function(argument); });
  }
  /// Cancels nothing: a queued job still runs, and detects that it is obsolete.
  int UnSchedule(void*, Priority) override {
    return 0;
  }
  unsigned int GetThreadPoolQueueLen(Priority priority) const override {
    return threads_->pool(priority).GetQueueLen();
  }
  int ReserveThreads(int, Priority) override {
    return 0;
  }
  int ReleaseThreads(int, Priority) override {
    return 0;
  }
  void SetBackgroundThreads(int, Priority) override {
    // nop
  }
  int GetBackgroundThreads(Priority priority) override {
    return priority == HIGH || priority == LOW ? 1 : 0;
  }
  void IncBackgroundThreadsIfNeeded(int, Priority) override {
    // nop
  }

private:
  const std::shared_ptr<rocksdb_threads> threads_;
};

} // namespace

std::unique_ptr<rocksdb::Env> make_env(const std::shared_ptr<rocksdb::FileSystem>& files,
                                       std::shared_ptr<rocksdb_threads> threads) {
  return std::make_unique<engine_env>(rocksdb::NewCompositeEnv(files), std::move(threads));
}

} // namespace quorate::storage
