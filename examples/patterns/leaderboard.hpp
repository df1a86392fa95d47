// A leaderboard: each player is an entity, and an index orders them by their points.
#pragma once

#include <quorate/durable.hpp>

#include <cstddef>
#include <cstdint>

namespace leaderboard {

struct score {
  std::int64_t points = 0;
  QUORATE_SCHEMA("score", 1, points)
};

inline constexpr quorate::entity_set<score, score> players{"players"};
inline constexpr quorate::entity_index<std::int64_t> by_points{players, "by_points"};

inline quorate::durable_behavior<score> behavior() {
  return quorate::durable_behavior<score>{}
    .on<score>([](auto& self, const score& latest) { self.state() = latest; })
    .index(by_points, [](const score& x) { return x.points; });
}

inline quorate::page_options top(std::size_t count) {
  return {{}, count, true};
}

} // namespace leaderboard
