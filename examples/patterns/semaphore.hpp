// A semaphore whose permits expire, because a holder may crash.
#pragma once

#include <quorate/durable.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <string>

namespace semaphore {

inline constexpr std::size_t permit_count = 2;
inline constexpr std::chrono::minutes permit_ttl{5};

struct permits {
  std::map<std::string, quorate::timestamp> expiries{}; ///< By holder.
  QUORATE_SCHEMA("permits", 1, expiries)
};

/// Also renews the holder's permit.
struct acquire {
  std::string holder{};
  QUORATE_SCHEMA("acquire", 1, holder)
};
struct release {
  std::string holder{};
  QUORATE_SCHEMA("release", 1, holder)
};

inline constexpr quorate::entity_set<permits, acquire, release> semaphores{"semaphores"};

using entity = quorate::durable_entity<permits>;

inline quorate::result<void> on_acquire(entity& self, const acquire& request) {
  auto& held = self->expiries;
  if (held.count(request.holder) == 0 && held.size() >= permit_count) {
    const auto is_earlier = [](const auto& a, const auto& b) { return a.second < b.second; };
    const auto oldest = std::min_element(held.begin(), held.end(), is_earlier);
    if (oldest->second > self.now())
      return self.wait_until(oldest->second);
    held.erase(oldest);
  }
  held[request.holder] = self.now() + permit_ttl;
  return {};
}

inline quorate::durable_behavior<permits> behavior() {
  return quorate::durable_behavior<permits>{}
    .on<acquire>(on_acquire)
    .on<release>(
      [](entity& self, const release& request) { self->expiries.erase(request.holder); });
}

} // namespace semaphore
