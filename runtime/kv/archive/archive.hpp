// The history on one node's disk: which chunks are there, which are cut next, and which go.
//
// The cluster agrees only on where history begins (`store::kept_from`). No node promises to have
// all of it: what one lacks, it gets from another (chunk_search.hpp). So nothing here is synced,
// and no failure of it stops a node (docs/adr/0032).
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
  /// For how long events are kept. Zero: this node writes none, and ends the archive if it leads.
  std::uint64_t retention_ms = 0;
  /// Of events, at which a chunk is complete: a millisecond to cut or to read.
  std::size_t chunk_bytes = std::size_t{1} << 20;
};

/// Thread safety: none. Memory: 120 bytes for each chunk. Complexity: O(log chunks), unless stated.
class archive {
public:
  explicit archive(archive_settings settings) : settings_(settings) {
    // nop
  }

  /// What the disk has. Before anything else; without it, nothing is written. O(chunks).
  void open(archive_contents found);
  /// Whether this node would write.
  bool is_usable() const noexcept {
    return bytes_max_ != 0 && settings_.retention_ms != 0;
  }

  // -- writing ------------------------------------------------------------------------------------

  /// The store is another one, or its archive has begun or ended.
  void start(const store& source, const fingerprint& cluster);
  /// The first event that the store has to keep for it. None: it isn't writing.
  std::optional<event_number> first_unarchived() const noexcept {
    return next_ ? std::optional{next_->number} : std::nullopt;
  }
  /// Whether enough has happened for a chunk, or events have left the memory that are in none.
  bool is_chunk_due(const store& source) const;
  /// Cuts the next chunk, which is due. Without `has_room`, its events are lost. O(bytes).
  void write_chunk(const store& source, std::uint64_t log_time_ms, bool has_disk_space);

  // -- what goes ----------------------------------------------------------------------------------

  /// For the leader: the revision before which all is too old, or too much. O(such chunks).
  revision compaction_target(std::uint64_t log_time_ms) const;
  /// Drops what nobody can read any more. What a leader hasn't compacted goes as well, if it is
  /// twice too old or beyond the disk's share.
  void trim(const store& source, std::uint64_t log_time_ms);
  /// Drops all, and writes no more until `begin`.
  void stop();
  void drop_all();
  /// That chunk is damaged, or isn't there.
  void drop(const chunk_name& name);

  // -- reading ------------------------------------------------------------------------------------

  /// The chunk with the event at that position; null: this disk has none.
  const chunk_name* find(const history_position& position) const;
  /// Whether that event is yet to be cut.
  bool will_archive(const history_position& position) const {
    return next_ && !(position < next_->position);
  }
  void read(const chunk_name& name) {
    disk_requests_.push_back({archive_io_request::operation::read, name, {}});
  }

  std::uint64_t bytes() const noexcept {
    return bytes_;
  }
  bool has_disk_requests() const noexcept {
    return !disk_requests_.empty();
  }
  std::vector<archive_io_request> take_disk_requests();

private:
  /// One event, as the store numbers it and as all replicas do.
  struct cursor {
    event_number number = 0;
    history_position position;
  };
  using chunks = std::map<history_position, stored_chunk>;

  void add(const stored_chunk& next);
  chunks::iterator erase(chunks::iterator it);
  void advance_cursor(const store& source);

  archive_settings settings_;
  fingerprint cluster_;
  std::uint64_t bytes_max_ = 0;
  std::uint64_t bytes_ = 0;
  chunks chunks_;                           ///< By their ends. None lies within another.
  std::vector<stored_chunk> found_on_disk_; ///< Until the cluster is known.
  std::optional<cursor> next_;
  std::vector<archive_io_request> disk_requests_;
};

} // namespace quorate::kv
