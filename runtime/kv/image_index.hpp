// Indexes a store's snapshot image by revision, without building a second store. Keys and values
// stay in the image; the index needs 64 bytes per value.
//
// Thread safety: not thread-safe. Complexity: O(n log n) to load, and O(n + events * log n) to
// iterate.
#pragma once

#include "quorate/types.hpp"
#include "runtime/base/decoder.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string_view>

namespace quorate::kv {

class image_index {
public:
  /// A put or deletion of one key.
  struct change {
    std::string_view key{};
    revision rev{};
    /// Zero if the change is a deletion. The fields below are then unset, too.
    revision create_revision{};
    std::uint64_t version = 0;
    std::string_view value{};
    lease_id lease{};
  };

  /// Without history, the index is that of a store that was compacted after its last write.
  explicit image_index(bool with_history) : with_history_(with_history) {}

  /// Loads the snapshot of a store with history. The input must outlive the index. On failure,
  /// returns false and records the error in `in`.
  bool load(base::decoder& in);

  /// Visits the values that predate the history, then all events in order.
  void for_each(const std::function<void(const change&)>& visit) const;

  revision current_revision() const noexcept {
    return current_revision_;
  }
  revision oldest_readable_revision() const noexcept {
    return oldest_readable_revision_;
  }
  /// Returns the revision of the newest change, or zero if there are no changes.
  revision newest_change_revision() const noexcept;
  /// Returns each lease's TTL in milliseconds.
  const std::map<lease_id, std::uint64_t>& leases() const noexcept {
    return lease_ttls_ms_;
  }

private:
  struct event {
    std::string_view key{};
    revision rev{};
    bool is_deletion = false;
  };

  bool load_leases(base::decoder& in);
  bool load_value(base::decoder& in, std::string_view key);
  bool load_keys(base::decoder& in);
  bool load_events(base::decoder& in);
  /// Returns the value that `put` wrote, or null if it is missing.
  const change* find_written_value(const event& put) const;

  bool with_history_;
  revision current_revision_{};
  revision oldest_readable_revision_{};
  revision first_event_revision_{};
  std::map<lease_id, std::uint64_t> lease_ttls_ms_;
  std::deque<change> values_; ///< Current and past values, sorted by revision and key.
  std::deque<event> events_;
};

} // namespace quorate::kv
