// History that has left the memory: what a node asks of its disk for it, and of other members.
//
// All of it needs feature level 4.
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

/// A place between two events, the same on all replicas.
struct history_position {
  revision at_revision{};
  std::uint64_t skip = 0; ///< Behind so many events of that revision.

  friend bool operator<(const history_position& a, const history_position& b) {
    return std::tie(a.at_revision, a.skip) < std::tie(b.at_revision, b.skip);
  }
  friend bool operator==(const history_position& a, const history_position& b) {
    return a.at_revision == b.at_revision && a.skip == b.skip;
  }
};

/// Names a chunk: all events between two positions. Each node cuts its own.
struct chunk_name {
  fingerprint cluster{};
  history_position from;
  history_position to;
  std::uint64_t log_time_ms = 0; ///< When it was cut: none of its events is newer.

  /// Whether the event behind that position is in it.
  bool contains(const history_position& position) const {
    return !(position < from) && position < to;
  }
};

// -- a node and its disk --------------------------------------------------------------------------

struct stored_chunk {
  chunk_name name;
  std::uint64_t bytes = 0;
};

/// What a node finds when it starts.
struct archive_contents {
  std::vector<stored_chunk> chunks;
  std::uint64_t bytes_max = 0; ///< Of all chunks. Zero: there is no disk for them.
};

/// Carried out in order. Only `read` is answered, by a `chunk_read`.
struct archive_io_request {
  enum class operation : std::uint8_t { write, read, drop };

  operation op = operation::read;
  chunk_name name;
  shared_bytes content; ///< Of `write`.
};

struct chunk_read {
  chunk_name name;
  shared_bytes content; ///< Whatever the disk had; empty: nothing.
};

// -- between members ------------------------------------------------------------------------------

/// "My clients expect a long history." Said to the leader now and then.
struct archive_wish {};

/// "My disk lacks the events from there on."
struct chunk_request {
  history_position from;
};

struct chunk_reply {
  history_position from; ///< As it was asked.
  shared_bytes content;  ///< Empty: this disk lacks them, too.
};

struct archive_message {
  fingerprint cluster;
  raft::replica from;
  std::variant<archive_wish, chunk_request, chunk_reply> content;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, history_position> inspect(Inspector& f, history_position& x) {
  return f.object(x).fields(f.field("at", x.at_revision), f.field("skip", x.skip));
}

template <class Inspector>
inspected<Inspector, chunk_name> inspect(Inspector& f, chunk_name& x) {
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
