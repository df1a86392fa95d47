// The requests with which a node streams snapshots and reads its log in pages, and their results
// (runtime/storage/paged_disk.hpp).
#pragma once

#include "quorate/storage.hpp"

#include <cstddef>
#include <cstdint>
#include <variant>
#include <vector>

namespace quorate::storage {

/// Appends to a snapshot file. Offset 0 creates the file and abandons any unfinished file, so only
/// one file is written at a time. After a failure, all further pieces of the file fail.
struct append_piece {
  std::uint64_t file = 0; ///< Higher than the number of any earlier file.
  std::uint64_t offset = 0;
  shared_bytes bytes;
  std::uint64_t expected_file_bytes = 0; ///< For the check of free disk space.
  bool is_last = false;     ///< Makes the file durable, so that a `write_batch` may refer to it.
  bool is_received = false; ///< The snapshot replaces the log, and may use all free disk space.
};

/// Reads from a finished snapshot file. The result is shorter only if the file is truncated.
struct read_piece {
  std::uint64_t file = 0;
  std::uint64_t offset = 0;
  std::size_t bytes = 0;
  bool is_for_loading = false; ///< The node halts if the file is damaged.
};

/// Reads durable, committed entries from `first` on. The result ends at `last`, or soon after one
/// of the limits is reached, and has at least one entry.
struct read_entries {
  log_index first{};
  log_index last{};
  std::size_t entries_max = 0;
  std::size_t bytes_max = 0;
  bool is_for_loading = false; ///< The node halts if the entries are damaged.
};

/// Allows the storage to delete a file, unless it contains the newest durable snapshot.
struct release_file {
  std::uint64_t file = 0;
};

using io_operation = std::variant<append_piece, read_piece, read_entries, release_file>;

struct io_request {
  std::uint64_t id = 0;
  io_operation operation;
};

struct io_result {
  std::uint64_t id = 0;
  /// `storage_full` and `overloaded` are transient. `storage_failed` is final for the storage.
  error failure{};
  shared_bytes bytes{};
  std::vector<raft::entry> entries{};
};

inline bool is_transient_io_error(errc code) noexcept {
  return code == errc::storage_full || code == errc::overloaded;
}

/// Summarizes the oldest entries of a log, which stay on disk at startup. All of them are
/// committed.
struct log_prefix {
  log_index first{};
  std::vector<raft::log_position> term_ends; ///< The last entry of each term.
  /// The membership entries, and the entries that `paging_options::retains` has selected.
  std::vector<raft::entry> retained_entries;
  std::uint64_t bytes_up_to_snapshot = 0; ///< Payload of the entries that the snapshot covers.

  bool empty() const noexcept {
    return term_ends.empty();
  }
};

/// Determines which data is read into memory at startup.
struct paging_options {
  std::size_t log_tail_bytes = 0;      ///< About this much of the committed log is loaded.
  std::size_t snapshot_head_bytes = 0; ///< The first bytes of the snapshot are loaded.
  bool (*retains)(const raft::entry&) = nullptr;
};

/// Describes the data that `recovered` omits if a storage is loaded in pages.
struct paged_contents {
  log_prefix prefix; ///< The entries before `recovered::entries`.
  shared_bytes snapshot_head;
  std::uint64_t last_file_number = 0;
};

} // namespace quorate::storage
