// The effects that the driver must carry out, accumulated over any number of calls to the core.
#pragma once

#include "messages/raft.hpp"
#include "messages/storage.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

namespace quorate::raft {

/// An id that the driver chooses for a read, returned with the result.
using read_token = strong<struct read_token_tag, std::uint64_t>;

/// A confirmed read, which may be served as soon as the state machine has applied `index`.
struct read_state {
  read_token token{};
  log_index index{};
};

/// Received bytes to append to a snapshot file. Offset 0 starts a new file.
struct snapshot_piece {
  std::uint64_t offset = 0;
  std::uint64_t total_bytes = 0;
  shared_bytes bytes;
};

/// A request to read entries from disk for a peer; answered by `core::on_log_page`.
struct log_page_request {
  node_id peer{};
  log_index first{};
  log_index last{};
};

/// The driver processes the fields in this order: install the snapshot, apply the entries, start
/// the write, send the messages, serve the reads. No step has to wait for the disk: the core holds
/// back messages until their write is durable, and hands out only entries that are committed *and*
/// locally durable.
struct ready {
  /// A received snapshot that is durable, or null. It must replace the state machine's state before
  /// `committed` is applied.
  std::shared_ptr<const snapshot> snapshot_to_install;
  /// Entries to apply in order, before the next call to the core.
  std::vector<entry> committed;
  /// A write to persist and acknowledge with `core::persisted`. Several writes may be in flight.
  std::optional<storage::write_batch> write;
  /// Messages to send; delivery need not be reliable. With a paged disk, the driver must fill in
  /// the bytes of each `install_snapshot` from `core::file_of`.
  std::vector<envelope> messages;
  /// Confirmed reads.
  std::vector<read_state> reads;
  /// Reads that can't be confirmed, usually after a loss of leadership. They may be retried at
  /// another node.
  std::vector<read_token> failed_reads;
  /// The driver must take a snapshot: a follower lags behind the log, and no usable snapshot is in
  /// memory. Stays set until `core::compact`.
  bool snapshot_needed = false;
  /// True if the role, the term or the known leader has changed; see `core::current_status`.
  bool leadership_changed = false;
  /// Only with a paged disk. The driver reports its progress by `core::on_snapshot_stored`.
  std::vector<snapshot_piece> received_pieces;
  std::vector<log_page_request> log_page_requests;

  bool empty() const noexcept {
    return !snapshot_to_install && committed.empty() && !write && messages.empty() && reads.empty()
           && failed_reads.empty() && !snapshot_needed && !leadership_changed
           && received_pieces.empty() && log_page_requests.empty();
  }
};

} // namespace quorate::raft
