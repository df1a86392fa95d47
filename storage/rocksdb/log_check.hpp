// Whether a log file of the engine is missing. The engine replays those that are there, and says
// nothing of one between them or before them; what it makes of the rest can look whole, with
// entries in it that were written anew since.
//
// Each write of a node has a number, which it writes along (`write_key`). So the first one that is
// replayed follows the last one in a table file, and each the one before it. From the first gap on
// nothing is replayed; the table ends there, and the durable mark tells that this isn't its end.
//
// (The engine's own means, `track_and_verify_wals_in_manifest`, misses files that were never
// there: before version 7.10 it can note one that it has just removed.)
#pragma once

#include <rocksdb/env.h>
#include <rocksdb/wal_filter.h>

#include <cstdint>
#include <string>

namespace quorate::storage {

/// For one opening of the engine. Thread safety: none; the engine calls it from the thread that
/// opens.
class rocksdb_log_check final : public rocksdb::WalFilter {
public:
  /// Reads what the table files in `directory` know. Complexity: O(their number).
  rocksdb_log_check(rocksdb::Env* env, const std::string& directory);

  const char* Name() const override;
  WalProcessingOption LogRecordFound(unsigned long long log, const std::string& file,
                                     const rocksdb::WriteBatch& batch, rocksdb::WriteBatch* changed,
                                     bool* is_changed) override;

private:
  std::uint64_t last_write_number_ = 0; ///< Write that was found. Zero: none.
  bool can_check_ = true; ///< Else a table file can't be read now, and nothing is judged by the
                          ///< rest.
  bool found_gap_ = false;
};

} // namespace quorate::storage
