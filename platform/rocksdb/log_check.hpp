// Detects missing WAL files. RocksDB silently replays the remaining files, and the result can look
// complete although it contains entries that were later overwritten.
//
// Each write stores its sequence number under `last_write_key`. The numbers replayed from the WAL
// must continue consecutively from the highest number in the SST files. Replay stops at the first
// gap. Recovery then detects the loss by comparing with the durable mark, which records the last
// acknowledged write.
//
// RocksDB's own `track_and_verify_wals_in_manifest` has false positives: before version 7.10 it can
// record a WAL that it has just deleted.
#pragma once

#include <rocksdb/env.h>
#include <rocksdb/wal_filter.h>

#include <cstdint>
#include <string>

namespace quorate::storage {

/// Stops WAL replay at a gap in the write numbers. Use one object per `DB::Open` call. Thread
/// safety: not thread-safe; RocksDB calls the filter on the opening thread.
class rocksdb_log_check final : public rocksdb::WalFilter {
public:
  /// Finds the last write number in the SST files of `directory`. Complexity: O(files).
  rocksdb_log_check(rocksdb::Env* env, const std::string& directory);

  const char* Name() const override;
  WalProcessingOption LogRecordFound(unsigned long long log, const std::string& file,
                                     const rocksdb::WriteBatch& batch, rocksdb::WriteBatch* changed,
                                     bool* is_changed) override;

private:
  std::uint64_t last_write_number_ = 0; ///< Zero if no write was found.
  bool all_ssts_readable_ = true;       ///< False if an SST file is unreadable.
  bool found_gap_ = false;
};

} // namespace quorate::storage
