// What a store's image has, in the order of revisions. Keys and values stay in the image, so that
// takes 64 bytes for each of them, and no second store.
//
// Thread safety: none. Complexity: O(n log n) to load, and O(n + events * log n) to go through it.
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
  /// What a key got at a revision.
  struct change {
    std::string_view key{};
    revision rev{};
    revision created{}; ///< None: it was erased, and the rest is empty.
    std::uint64_t version = 0;
    std::string_view value{};
    lease_id lease{};
  };

  /// Of a store with history. What `in` reads outlives this. False: `in` says why.
  bool load(base::decoder& in);

  /// The values from before history began, and then its events as they happened.
  void for_each(const std::function<void(const change&)>& visit) const;

  revision current() const noexcept {
    return current_;
  }
  revision readable_from() const noexcept {
    return readable_from_;
  }
  /// None: there is no change at all.
  revision newest_change() const noexcept;
  /// Their times, in milliseconds.
  const std::map<lease_id, std::uint64_t>& leases() const noexcept {
    return leases_;
  }

private:
  struct event {
    std::string_view key{};
    revision rev{};
    bool erased = false;
  };

  bool load_leases(base::decoder& in);
  bool load_value(base::decoder& in, std::string_view key);
  bool load_keys(base::decoder& in);
  bool load_events(base::decoder& in);
  /// Null: there is none.
  const change* value_of(const event& put) const;

  revision current_{};
  revision readable_from_{};
  revision events_from_{};
  std::map<lease_id, std::uint64_t> leases_;
  std::deque<change> values_; ///< Present and earlier ones, by revision and key.
  std::deque<event> events_;
};

} // namespace quorate::kv
