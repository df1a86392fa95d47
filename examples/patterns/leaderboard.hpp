// A leaderboard: one table by player, and a second table as its index by score.
#pragma once

#include <quorate/durable.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace leaderboard {

struct board {
  QUORATE_SCHEMA("board", 1)
};

struct score {
  std::string player{};
  std::int64_t points = 0;
  QUORATE_SCHEMA("score", 1, player, points)
};
struct top {
  using reply = std::vector<score>;
  std::uint8_t count = 10;
  QUORATE_SCHEMA("top", 1, count)
};

inline constexpr quorate::entity_set<board, score, top> boards{"boards"};
inline constexpr quorate::table<std::string, score> by_player{"by_player"};
inline constexpr quorate::table<std::pair<std::int64_t, std::string>, score> by_points{"by_points"};

using entity = quorate::durable_entity<board>;

inline void on_score(entity& self, const score& latest) {
  if (const auto previous = self[by_player].get(latest.player))
    self[by_points].erase({previous->points, latest.player});
  self[by_player].put(latest.player, latest);
  self[by_points].put({latest.points, latest.player}, latest);
}

inline top::reply on_top(const entity& self, const top& request) {
  top::reply out;
  for (const auto& [key, each] : self[by_points].last(request.count))
    out.push_back(each);
  return out;
}

inline quorate::durable_behavior<board> behavior() {
  return quorate::durable_behavior<board>{}
    .use(by_player, by_points)
    .on<score>(on_score)
    .on_read<top>(on_top);
}

} // namespace leaderboard
