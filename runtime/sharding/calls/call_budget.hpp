// Bounds the calls that a process holds in memory, without letting one hot key lock out the others.
// The main budget is first come, first served. Beyond it lies a reserve, of which each key gets
// only a small share.
//
// Thread safety: not thread-safe. Complexity: O(1) within the main budget.
#pragma once

#include "runtime/base/limits.hpp"

#include <cstddef>
#include <map>
#include <optional>
#include <string>

namespace quorate::calls {

class call_budget {
public:
  struct reservation {
    std::size_t bytes = 0;
    bool is_from_reserve = false;
  };

  /// Reserves capacity for a call. Returns nullopt if the call must be rejected.
  std::optional<reservation> acquire(const std::string& key, std::size_t bytes) {
    if (main_usage_.has_room(bytes, 1))
      return acquire_unconditionally(bytes);
    const auto share = reserve_usage_by_key_.find(key);
    if (!reserve_usage_.has_room(bytes, main_to_reserve_ratio)
        || (share != reserve_usage_by_key_.end()
            && !share->second.has_room(bytes, main_to_key_share_ratio)))
      return std::nullopt;
    reserve_usage_.add(bytes);
    reserve_usage_by_key_[key].add(bytes);
    return reservation{bytes, true};
  }

  /// Reserves capacity for a call that was admitted before. Never fails.
  reservation acquire_unconditionally(std::size_t bytes) noexcept {
    main_usage_.add(bytes);
    return {bytes, false};
  }

  void release(const std::string& key, reservation held) {
    (held.is_from_reserve ? reserve_usage_ : main_usage_).remove(held.bytes);
    if (!held.is_from_reserve)
      return;
    const auto share = reserve_usage_by_key_.find(key);
    share->second.remove(held.bytes);
    if (share->second.calls == 0)
      reserve_usage_by_key_.erase(share);
  }

  std::size_t call_count() const noexcept {
    return main_usage_.calls + reserve_usage_.calls;
  }

private:
  /// The reserve is a quarter of the main budget. One key's share of it is 1/1024 of the main
  /// budget, so the reserve serves at least 256 keys with small calls.
  static constexpr std::size_t main_to_reserve_ratio = 4;
  static constexpr std::size_t main_to_key_share_ratio = 1'024;

  struct usage {
    std::size_t calls = 0;
    std::size_t bytes = 0;

    bool has_room(std::size_t more, std::size_t divisor) const noexcept {
      return calls < limits::calls_in_flight_max / divisor
             && bytes + more <= limits::calls_in_flight_bytes_max / divisor;
    }
    void add(std::size_t size) noexcept {
      ++calls;
      bytes += size;
    }
    void remove(std::size_t size) noexcept {
      --calls;
      bytes -= size;
    }
  };

  usage main_usage_;
  usage reserve_usage_;
  std::map<std::string, usage> reserve_usage_by_key_; ///< Each key's usage of the reserve.
};

} // namespace quorate::calls
