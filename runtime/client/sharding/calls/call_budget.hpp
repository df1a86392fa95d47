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
  struct ticket {
    std::size_t bytes = 0;
    bool is_from_reserve = false;
  };

  /// Reserves capacity for a call. Returns nullopt if the call must be rejected.
  std::optional<ticket> acquire(const std::string& key, std::size_t bytes) {
    if (main_.has_room(bytes, 1))
      return reacquire(bytes);
    const auto share = by_key_.find(key);
    if (!reserve_.has_room(bytes, reserve_divisor)
        || (share != by_key_.end() && !share->second.has_room(bytes, key_divisor)))
      return std::nullopt;
    reserve_.add(bytes);
    by_key_[key].add(bytes);
    return ticket{bytes, true};
  }

  /// Reserves capacity for a call that was admitted before. Never fails.
  ticket reacquire(std::size_t bytes) noexcept {
    main_.add(bytes);
    return {bytes, false};
  }

  void release(const std::string& key, ticket held) {
    (held.is_from_reserve ? reserve_ : main_).remove(held.bytes);
    if (!held.is_from_reserve)
      return;
    const auto share = by_key_.find(key);
    share->second.remove(held.bytes);
    if (share->second.calls == 0)
      by_key_.erase(share);
  }

  std::size_t calls() const noexcept {
    return main_.calls + reserve_.calls;
  }

private:
  /// The reserve is a quarter of the main budget, and serves at least 256 keys with small calls.
  static constexpr std::size_t reserve_divisor = 4;
  static constexpr std::size_t key_divisor = 1'024;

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

  usage main_;
  usage reserve_;
  std::map<std::string, usage> by_key_; ///< Each key's usage of the reserve.
};

} // namespace quorate::calls
