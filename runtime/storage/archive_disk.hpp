// Where a node keeps the chunks of its history.
#pragma once

#include "messages/archive.hpp"

#include <optional>

namespace quorate::storage {

/// Nothing is promised, and nothing fails: a chunk that wasn't written whole is noticed by whoever
/// reads it, who then asks another member.
///
/// Thread safety: none. The thread of the node's `store` calls, while that is open.
class archive_disk {
public:
  archive_disk() = default;
  archive_disk(const archive_disk&) = delete;
  archive_disk& operator=(const archive_disk&) = delete;
  virtual ~archive_disk() = default;

  virtual kv::archive_contents list() = 0;
  virtual void write(const kv::chunk_name& name, const shared_bytes& content) = 0;
  /// Empty: it isn't there, or can't be read.
  virtual shared_bytes read(const kv::chunk_name& name) = 0;
  virtual void drop(const kv::chunk_name& name) = 0;

  std::optional<kv::chunk_read> execute(const kv::archive_io_request& order) {
    if (order.op == kv::archive_io_request::operation::read)
      return kv::chunk_read{order.name, read(order.name)};
    if (order.op == kv::archive_io_request::operation::write)
      write(order.name, order.content);
    else
      drop(order.name);
    return std::nullopt;
  }
};

} // namespace quorate::storage
