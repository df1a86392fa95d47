// Builds a store from its snapshot, one record at a time. store_image.cpp describes the formats.
#pragma once

#include "runtime/base/decoder.hpp"
#include "runtime/kv/store.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace quorate::kv {

/// Accepts untrusted input. Call `step` until `is_complete`.
///
/// Thread safety: not thread-safe. Complexity: each step is linear in the size of one record.
class store_loader {
public:
  /// Reads one record from `in`, or verifies one record after all have been read. On failure,
  /// records the error in `in` and returns false. If `in.is_truncated()`, the step has had no
  /// effect, and may be repeated with more input.
  bool step(base::decoder& in);

  bool is_complete() const noexcept {
    return phase_ == phase::complete;
  }

  /// Returns the store. An incomplete store may only be freed.
  store take() {
    return std::move(store_);
  }

private:
  enum class phase : std::uint8_t {
    header,
    keys_without_history,
    leases,
    keys,
    events,
    running_sums,
    verify_keys,
    verify_tombstones,
    complete,
  };

  bool read_header(base::decoder& in);
  bool read_archive_bounds(base::decoder& in);
  bool read_key_without_history(base::decoder& in);
  bool read_lease(base::decoder& in);
  bool read_key(base::decoder& in);
  bool add_key(base::decoder& in, std::string&& key, key_version&& content);
  bool read_event(base::decoder& in);
  bool verify_key(base::decoder& in, const key_entry& entry);
  const key_entry* next_entry_of(const key_map& keys);
  bool enter(phase next) noexcept {
    phase_ = next;
    return true;
  }

  store store_;
  phase phase_ = phase::header;
  std::uint64_t remaining_records_ = 0; ///< In a phase whose records are counted in advance.
  revision newest_event_revision_{};
  event_number next_event_ = 1;
  std::optional<key_map::const_iterator> last_verified_;
};

} // namespace quorate::kv
