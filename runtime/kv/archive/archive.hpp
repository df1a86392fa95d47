// Manages the history on one node's disk: indexes the chunks, writes new chunks and deletes old
// chunks.
//
// The cluster agrees only on where history starts (`store::oldest_retained_revision`). A node that
// lacks a chunk fetches it from other members (chunk_search.hpp). The archive is therefore never
// synced, and its failures never stop a node (docs/internals/adr/0032).
#pragma once

#include "messages/archive.hpp"
#include "runtime/kv/store.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace quorate::kv {

struct archive_settings {
  /// How long archived events are retained. If zero, this node writes no chunks, and as the leader
  /// it disables the archive for the cluster.
  std::uint64_t retention_ms = 0;
  /// Target size of a chunk, which takes about a millisecond to encode or decode.
  std::size_t chunk_bytes = std::size_t{1} << 20;
};

/// Thread safety: not thread-safe. Memory: 120 bytes for each chunk. Complexity: O(log chunks),
/// unless stated.
class archive {
public:
  explicit archive(archive_settings settings) : settings_(settings) {
    // nop
  }

  /// Registers the chunks found on disk. Must be called first, or nothing is written. O(chunks).
  void open(archive_contents found);
  /// Returns true if this node's archive has a nonzero disk quota and retention time.
  bool is_configured() const noexcept {
    return disk_quota_bytes_ != 0 && settings_.retention_ms != 0;
  }

  // -- writing ------------------------------------------------------------------------------------

  /// Resets the write position. Call when the store is replaced, or its archive is enabled or
  /// disabled.
  void start(const store& source, const fingerprint& cluster);
  /// Returns the first event that the store must retain for archiving, or nullopt if not archiving.
  std::optional<event_number> first_unarchived_event() const noexcept {
    return write_cursor_ ? std::optional{write_cursor_->number} : std::nullopt;
  }
  /// Returns true if enough events for a chunk have accumulated, or unarchived events were
  /// compacted.
  bool is_chunk_due(const store& source) const;
  /// Writes the next chunk; `is_chunk_due` must be true. If `has_disk_space` is false, skips the
  /// chunk's events instead. O(bytes).
  void write_chunk(const store& source, std::uint64_t log_time_ms, bool has_disk_space);

  // -- retention ----------------------------------------------------------------------------------

  /// Returns the revision to which the leader should compact to meet the age and size limits.
  /// O(chunks beyond the limits).
  revision compaction_target(std::uint64_t log_time_ms) const;
  /// Deletes compacted chunks. Also deletes uncompacted chunks that exceed the disk quota or twice
  /// the retention time.
  void delete_old_chunks(const store& source, std::uint64_t log_time_ms);
  /// Deletes all chunks, and writes no more until `start`.
  void stop_and_delete_chunks();
  void drop_all_chunks();
  /// Drops a chunk that is corrupt or missing.
  void drop_chunk(const chunk_descriptor& name);

  // -- reading ------------------------------------------------------------------------------------

  /// Returns the local chunk that contains `position`, or null.
  const chunk_descriptor* find_chunk(const history_position& position) const;
  /// Returns true if the event will be in a future chunk of this node.
  bool will_archive(const history_position& position) const {
    return write_cursor_ && !(position < write_cursor_->position);
  }
  void request_chunk_read(const chunk_descriptor& name) {
    disk_requests_.push_back({archive_io_request::operation::read_chunk, name, {}});
  }

  std::uint64_t used_bytes() const noexcept {
    return used_bytes_;
  }
  bool has_disk_requests() const noexcept {
    return !disk_requests_.empty();
  }
  std::vector<archive_io_request> take_disk_requests();

private:
  /// Identifies an event by its local number and by its cluster-wide position.
  struct event_cursor {
    event_number number = 0;
    history_position position;
  };
  using chunk_map = std::map<history_position, stored_chunk>;

  void add_chunk_to_index(const stored_chunk& next);
  chunk_map::iterator erase(chunk_map::iterator it);
  void advance_cursor(const store& source);

  archive_settings settings_;
  fingerprint cluster_;
  std::uint64_t disk_quota_bytes_ = 0;
  std::uint64_t used_bytes_ = 0;
  chunk_map chunks_; ///< Keyed by end position. No chunk contains another.
  /// Chunks found at startup. They are indexed once the cluster's fingerprint is known.
  std::vector<stored_chunk> unindexed_chunks_;
  std::optional<event_cursor> write_cursor_;
  std::vector<archive_io_request> disk_requests_;
};

} // namespace quorate::kv
