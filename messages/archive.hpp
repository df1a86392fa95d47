// Messages with which a node stores and fetches archived history, on its own disk or from other
// members.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/types.hpp"
#include "messages/inspect.hpp"
#include "messages/raft.hpp"

#include <cstdint>
#include <tuple>
#include <variant>
#include <vector>

namespace quorate::kv {

/// A position between two events in the store's history. Positions are identical on all replicas.
struct history_position {
  revision at_revision{};
  /// The number of events of `at_revision` that precede the position.
  std::uint64_t event_offset = 0;

  friend bool operator<(const history_position& a, const history_position& b) {
    return std::tie(a.at_revision, a.event_offset) < std::tie(b.at_revision, b.event_offset);
  }
  friend bool operator==(const history_position& a, const history_position& b) {
    return a.at_revision == b.at_revision && a.event_offset == b.event_offset;
  }
};

/// Identifies an archive chunk, which holds all history events between two positions. Each node
/// chooses its own chunk boundaries.
struct chunk_descriptor {
  fingerprint cluster{};
  history_position from;
  history_position to;
  std::uint64_t log_time_ms = 0; ///< Creation time of the chunk; none of its events is newer.

  /// Returns whether the chunk contains the event that follows `position`.
  bool contains(const history_position& position) const {
    return !(position < from) && position < to;
  }
};

// -- a node and its disk --------------------------------------------------------------------------

struct stored_chunk {
  chunk_descriptor descriptor;
  std::uint64_t size_bytes = 0;
};

/// The chunks that a node finds on disk at startup.
struct archive_contents {
  std::vector<stored_chunk> chunks;
  /// Limit on the total size of all chunks. Zero: the node has no archive storage.
  std::uint64_t bytes_max = 0;
};

/// A request to the archive storage. Requests execute in order. Only `read_chunk` has a reply,
/// which is a `chunk_read_result`.
struct archive_io_request {
  enum class operation : std::uint8_t { write_chunk, read_chunk, drop_chunk };

  operation op = operation::read_chunk;
  chunk_descriptor chunk;
  shared_bytes content; ///< Only for `write_chunk`.
};

struct chunk_read_result {
  chunk_descriptor chunk;
  shared_bytes content; ///< The unverified bytes from disk; empty if the chunk is missing.
};

// -- between members ------------------------------------------------------------------------------

/// Asks the leader to archive compacted history. A member sends this message periodically while its
/// clients expect a long history.
struct archive_wish {};

/// Requests the events starting at `from`, which are missing from the sender's disk.
struct chunk_request {
  history_position from;
};

struct chunk_reply {
  history_position from; ///< Copied from the request.
  shared_bytes content;  ///< Empty if the replying member doesn't have the events either.
};

struct archive_message {
  fingerprint cluster;
  raft::replica from;
  std::variant<archive_wish, chunk_request, chunk_reply> content;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, history_position> inspect(Inspector& f, history_position& x) {
  return f.object(x).fields(f.field("at", x.at_revision), f.field("skip", x.event_offset));
}

template <class Inspector>
inspected<Inspector, chunk_descriptor> inspect(Inspector& f, chunk_descriptor& x) {
  return f.object(x).fields(f.field("cluster", x.cluster), f.field("from", x.from),
                            f.field("to", x.to), f.field("log_time_ms", x.log_time_ms));
}

template <class Inspector>
inspected<Inspector, archive_wish> inspect(Inspector& f, archive_wish& x) {
  return f.object(x).fields();
}

template <class Inspector>
inspected<Inspector, chunk_request> inspect(Inspector& f, chunk_request& x) {
  return f.object(x).fields(f.field("from", x.from));
}

template <class Inspector>
inspected<Inspector, chunk_reply> inspect(Inspector& f, chunk_reply& x) {
  return f.object(x).fields(f.field("from", x.from), f.field("content", x.content));
}

template <class Inspector>
inspected<Inspector, archive_message> inspect(Inspector& f, archive_message& x) {
  return f.object(x).fields(f.field("cluster", x.cluster), f.field("from", x.from),
                            f.field("content", x.content));
}

} // namespace quorate::kv
