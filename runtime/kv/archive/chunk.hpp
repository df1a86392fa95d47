// A chunk: a run of history events, as stored on disk and sent between members
// (docs/internals/storage_format.md).
//
// Thread safety: not thread-safe, but a parsed chunk is immutable. Complexity: O(bytes).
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

/// One version of a key. `value` points into the chunk's bytes.
struct archived_key_version {
  std::string_view value;
  revision mod_revision{}; ///< Zero if the key is absent.
  revision create_revision{};
  std::uint64_t version = 0;
  lease_id lease{};

  explicit operator bool() const noexcept {
    return static_cast<bool>(mod_revision);
  }
};

/// Holds both the old and the new content, so that each chunk is self-contained.
struct archived_event {
  history_position position;
  std::string_view key;
  archived_key_version old_version;
  archived_key_version new_version;
};

/// Copies the value, so that the record doesn't pin the chunk in memory.
record record_of(std::string_view key, const archived_key_version& x, bool with_value = true);

class chunk {
public:
  /// Parses untrusted input. Errors: `malformed`.
  static result<chunk> parse(shared_bytes content);

  const chunk_descriptor& descriptor() const noexcept {
    return descriptor_;
  }
  const std::vector<archived_event>& events() const noexcept {
    return events_;
  }
  /// Returns the first event at or after `position`. O(log events).
  std::vector<archived_event>::const_iterator first_at_or_after(
    const history_position& position) const;

private:
  shared_bytes content_;
  chunk_descriptor descriptor_;
  std::vector<archived_event> events_;
};

class chunk_writer {
public:
  explicit chunk_writer(std::size_t bytes_expected);

  void add(const event& next, const key_version& after);
  std::size_t size() const noexcept {
    return bytes_.size();
  }
  /// Returns the encoded chunk. The writer must not be used afterwards.
  shared_bytes finish(const chunk_descriptor& name);

private:
  std::string bytes_;
};

} // namespace quorate::kv
