// A node's requests to its paged disk (runtime/storage/paged_disk.hpp), and the two ways in which a
// node uses a snapshot file: appending and verified reading.
//
// Thread safety: none; owned by the driver.
#pragma once

#include "quorate/result.hpp"
#include "messages/paged_disk.hpp"
#include "runtime/base/hash.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace quorate::driver {

/// Has a value once the disk has answered. The result of a dropped request is ignored.
using pending_io = std::shared_ptr<std::optional<storage::io_result>>;

/// Outlives the node's replicas, so that request ids and file numbers are never reused.
class disk_io {
public:
  /// Adopts the file of the snapshot that was found at startup, if there is one.
  void open(std::uint64_t last_file_number, const raft::snapshot* found);

  pending_io submit(storage::io_operation operation);
  void on_result(storage::io_result done);

  /// Returns the number for a new file, which is held until it is released.
  std::uint64_t create_file();
  void release_files_except(const std::set<std::uint64_t>& in_use);

  /// Returns whether there are requests to take, or results that no step has seen yet.
  bool has_work() const noexcept {
    return has_new_results_ || !requests_.empty();
  }
  /// Ends a step.
  std::vector<storage::io_request> take_requests() {
    has_new_results_ = false;
    return std::exchange(requests_, {});
  }

private:
  std::uint64_t last_request_id_ = 0;
  std::uint64_t last_file_number_ = 0;
  std::vector<storage::io_request> requests_;
  std::map<std::uint64_t, pending_io> unanswered_;
  std::set<std::uint64_t> held_files_;
  bool has_new_results_ = false;
};

/// Appends to a new snapshot file. Starting another file makes this writer fail.
class file_writer {
public:
  file_writer(disk_io& io, std::uint64_t expected_bytes, bool is_received);

  void append(shared_bytes piece, bool is_last);
  /// Collects the disk's results. After an error, the file is lost.
  result<void> poll();

  std::uint64_t number() const noexcept {
    return next_.file;
  }
  std::uint64_t stored_bytes() const noexcept {
    return stored_bytes_;
  }
  std::uint64_t unstored_bytes() const noexcept {
    return next_.offset - stored_bytes_;
  }
  /// Returns no file until the last piece is durable.
  raft::snapshot_file finished_file() const noexcept;

private:
  struct unanswered_piece {
    pending_io result;
    std::uint64_t end = 0;
  };

  disk_io& io_;
  storage::append_piece next_;
  std::deque<unanswered_piece> unanswered_;
  std::uint64_t stored_bytes_ = 0;
  base::stream_hasher hasher_;
};

/// A read of a snapshot file.
struct file_read {
  /// Requests up to `bytes_max` bytes at `at`, which must be within the file.
  file_read(disk_io& io, const raft::snapshot_file& from, std::uint64_t at, std::size_t bytes_max,
            bool is_for_loading = false);

  bool is_done() const noexcept {
    return result->has_value();
  }

  raft::snapshot_file file;
  std::uint64_t offset = 0;
  std::size_t bytes = 0;
  pending_io result;
};

/// Verifies the checksum of a file that is read from its start, possibly with repetitions. Damage
/// is reported instead of the file's last piece.
class file_verifier {
public:
  /// Returns the bytes of a finished read. Errors: those of the disk, and `storage_corrupt`.
  result<shared_bytes> verified_bytes(const file_read& read);
  /// Adds bytes that were read in another way. Errors: `storage_corrupt`.
  result<void> add(const raft::snapshot_file& file, std::uint64_t offset, std::string_view bytes);

private:
  std::uint64_t file_ = 0;
  std::uint64_t hashed_bytes_ = 0;
  base::stream_hasher hasher_;
};

} // namespace quorate::driver
