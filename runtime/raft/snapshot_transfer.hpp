// The sender's and the receiver's state for a chunked snapshot transfer.
//
// A large snapshot in one message would delay heartbeats, so it is sent in chunks, a few in flight
// at a time. The receiver requests retransmission from the first missing offset. The snapshot takes
// effect only when it is complete, matches its checksum and is durable (thesis, 5.1 and 5.4).
//
// The receiver accepts only chunks that extend its data, and replies with `next_offset`, setting
// `gap` if the sender must rewind to it. After the last chunk it writes the snapshot and replies
// with `append_accepted`.
//
// With a paged disk, neither side holds the snapshot: the driver reads the sender's chunks from a
// file, and appends the receiver's pieces to a file.
//
// Thread safety: none; owned by the core. Complexity: O(bytes) once on each side, for the checksum;
// a chunk isn't copied by the sender.
#pragma once

#include "messages/raft.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/raft/ready.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::raft {

inline std::uint64_t image_bytes_of(const snapshot& x) noexcept {
  return x.file ? x.file.bytes : x.image.size();
}

/// Sends one snapshot to one peer. Shares ownership of the snapshot, so that newer snapshots can be
/// taken meanwhile.
class snapshot_sender {
public:
  struct flow_limits {
    std::size_t chunk_bytes = 1;
    std::size_t chunks_in_flight_max = 1;
  };

  snapshot_sender(std::shared_ptr<const snapshot> image, flow_limits limits, std::uint64_t now);

  log_position last_included() const noexcept {
    return image_->last;
  }
  const snapshot& source() const noexcept {
    return *image_;
  }
  /// Returns the number of bytes that the peer has acknowledged.
  std::uint64_t acked_bytes() const noexcept {
    return acked_bytes_;
  }
  /// Returns whether unsent chunks remain and the flow-control window allows another one.
  bool may_send_chunk() const noexcept;
  /// The chunk has no bytes if the snapshot is in a file.
  install_snapshot next_chunk(std::uint64_t round);

  /// Handles a reply in which the peer confirms all bytes before `offset`. `gap` means that the
  /// peer discarded the later chunks; with `offset` 0 it discarded everything, for example because
  /// the data was corrupt. A peer that started over may confirm fewer bytes than before. The
  /// heartbeat round echoed in `round` distinguishes that case from a delayed reply.
  void on_chunk_reply(std::uint64_t offset, bool gap, std::uint64_t round,
                      std::uint64_t now) noexcept;
  /// Retransmits the chunks in flight after an election timeout without progress. The timeout
  /// doubles with each retry, because the peer's disk may be slow.
  void retry_on_timeout(std::uint64_t now, std::uint64_t election_ticks) noexcept;

  std::string describe() const;

private:
  std::uint64_t total_bytes() const noexcept {
    return image_bytes_of(*image_);
  }
  void rewind_to(std::uint64_t offset) noexcept;

  std::shared_ptr<const snapshot> image_;
  std::shared_ptr<const configuration> config_;
  std::uint64_t checksum_ = 0;
  flow_limits limits_;
  std::uint64_t sent_bytes_ = 0;
  std::uint64_t acked_bytes_ = 0;
  std::uint64_t acked_round_ = 0; ///< The newest round that the peer has replied to.
  /// True once the last chunk is sent. Not derived from `sent_bytes_`, because even an empty
  /// snapshot needs one chunk.
  bool all_chunks_sent_ = false;
  std::uint64_t last_progress_tick_ = 0;
  std::uint64_t last_rewind_offset_ = 0; ///< The offset of the last reported gap.
  std::uint64_t last_rewind_tick_ = 0;
  std::uint32_t retries_since_progress_ = 0; ///< Retries since the last progress.
};

/// Assembles a snapshot from its chunks. If the leader changes, the new leader may continue the
/// same snapshot.
class snapshot_receiver {
public:
  enum class result : std::uint8_t {
    appended = 1,          ///< The chunk extends the received data.
    duplicate = 2,         ///< The chunk was already received.
    gap = 3,               ///< An earlier chunk is missing.
    complete = 4,          ///< The chunk completes the snapshot.
    checksum_mismatch = 5, ///< The snapshot is complete, but its checksum is wrong.
  };

  /// Initializes the receiver with the snapshot metadata of the chunk `first`. The chunk's data
  /// must still be passed to `add_chunk`. Unless the snapshot goes `to_file`, up to
  /// `reserve_bytes_max` are assembled without reallocation.
  explicit snapshot_receiver(const install_snapshot& first, std::uint64_t reserve_bytes_max = 0,
                             bool to_file = false);

  /// Returns whether `part` belongs to this snapshot.
  bool is_same_snapshot(const install_snapshot& part) const noexcept;
  result add_chunk(const install_snapshot& part);
  std::uint64_t size() const noexcept {
    return size_;
  }
  log_position last_included() const noexcept {
    return last_included_;
  }
  /// Returns the snapshot, which must be complete and stored.
  std::shared_ptr<const snapshot> finish();

  // -- a snapshot that goes to a file -------------------------------------------------------------

  bool has_pieces() const noexcept {
    return !pieces_.empty();
  }
  std::vector<snapshot_piece> take_pieces() {
    return std::exchange(pieces_, {});
  }
  /// Records that the disk has accepted `bytes`. `finished` is set once the file is durable.
  void on_stored(std::uint64_t bytes, const snapshot_file& finished) noexcept;
  /// Returns true if the sender must wait: the complete file isn't durable yet, or the disk lags by
  /// more than `unstored_bytes_max`.
  bool awaits_disk(std::uint64_t unstored_bytes_max) const noexcept;

private:
  void append_data(shared_bytes more);

  log_position last_included_;
  std::shared_ptr<const configuration> config_;
  std::uint64_t total_bytes_ = 0;
  std::uint64_t checksum_ = 0;
  std::uint64_t reserve_bytes_max_ = 0;
  bool to_file_ = false;
  std::uint64_t size_ = 0;
  std::uint64_t stored_bytes_ = 0;
  snapshot_file file_;
  std::vector<snapshot_piece> pieces_;
  std::string buffer_;
  shared_bytes single_chunk_; ///< The data of a snapshot that arrived in a single chunk.
  base::stream_hasher hasher_;
};

/// Returns whether the snapshot chunk's fields are consistent and within the limits.
bool well_formed(const install_snapshot& part, term sender_term,
                 std::uint64_t total_bytes_max = limits::snapshot_bytes_max) noexcept;

} // namespace quorate::raft
