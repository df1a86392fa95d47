// A piece of the history as it stands on a disk, or goes to another member
// (docs/storage_format.md).
//
// Thread safety: none; a chunk that was read is immutable. Complexity: O(bytes).
#pragma once

#include "quorate/result.hpp"
#include "messages/archive.hpp"
#include "messages/txn.hpp"
#include "runtime/kv/history.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::kv {

/// What a key had or got, within the bytes of a chunk.
struct archived_content {
  std::string_view value;
  revision modified{}; ///< None: no value.
  revision created{};
  std::uint64_t version = 0;
  lease_id lease{};

  explicit operator bool() const noexcept {
    return static_cast<bool>(modified);
  }
};

/// It has both sides, so that no reader needs another chunk.
struct archived_event {
  history_position position; ///< In front of it.
  std::string_view key;
  archived_content before;
  archived_content after;
};

/// With a copy of the value, which doesn't keep the chunk in memory.
record record_of(std::string_view key, const archived_content& x, bool with_value = true);

class chunk {
public:
  /// Takes any input: `malformed`.
  static result<chunk> read(shared_bytes content);

  const chunk_name& name() const noexcept {
    return name_;
  }
  const std::vector<archived_event>& events() const noexcept {
    return events_;
  }
  /// The first event at that position or behind it. O(log events).
  std::vector<archived_event>::const_iterator first_at_or_after(
    const history_position& position) const;

private:
  shared_bytes content_;
  chunk_name name_;
  std::vector<archived_event> events_;
};

class chunk_writer {
public:
  explicit chunk_writer(std::size_t bytes_expected);

  void add(const event& next, const content& after);
  std::size_t size() const noexcept {
    return bytes_.size();
  }
  /// The last call.
  shared_bytes finish(const chunk_name& name);

private:
  std::string bytes_;
};

} // namespace quorate::kv
