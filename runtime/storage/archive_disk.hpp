// The storage interface for a node's history chunks.
#pragma once

#include "messages/archive.hpp"

#include <optional>

namespace quorate::storage {

/// Best effort: gives no durability guarantee and reports no errors. A reader detects an incomplete
/// chunk, and fetches it from another member.
///
/// Thread safety: not thread-safe. Called on the thread of the node's `store`, while the store is
/// open.
class archive_disk {
public:
  archive_disk() = default;
  archive_disk(const archive_disk&) = delete;
  archive_disk& operator=(const archive_disk&) = delete;
  virtual ~archive_disk() = default;

  virtual kv::archive_contents list() = 0;
  virtual void write(const kv::chunk_descriptor& name, const shared_bytes& content) = 0;
  /// Returns empty bytes if the chunk is missing or unreadable.
  virtual shared_bytes read(const kv::chunk_descriptor& name) = 0;
  virtual void drop(const kv::chunk_descriptor& name) = 0;

  std::optional<kv::chunk_read_result> execute(const kv::archive_io_request& order) {
    if (order.op == kv::archive_io_request::operation::read_chunk)
      return kv::chunk_read_result{order.chunk, read(order.chunk)};
    if (order.op == kv::archive_io_request::operation::write_chunk)
      write(order.chunk, order.content);
    else
      drop(order.chunk);
    return std::nullopt;
  }
};

} // namespace quorate::storage
