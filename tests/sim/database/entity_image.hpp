// All parts of an entity that a handler of `simulate_database` sees.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <tuple>

namespace quorate::sim {

struct entity_image {
  static constexpr const char* row_key = "table/row";

  std::string state{};                              ///< Empty: the entity has no state.
  std::map<std::string, std::uint64_t> reminders{}; ///< Due times, by name.
  std::string row{}; ///< The value of `row_key`; empty if it is absent.

  friend bool operator==(const entity_image& a, const entity_image& b) {
    return std::tie(a.state, a.reminders, a.row) == std::tie(b.state, b.reminders, b.row);
  }
  friend bool operator<(const entity_image& a, const entity_image& b) {
    return std::tie(a.state, a.reminders, a.row) < std::tie(b.state, b.reminders, b.row);
  }
  std::string text() const {
    auto out = '[' + state;
    for (const auto& [name, due_ms] : reminders)
      out += ' ' + name + '@' + std::to_string(due_ms);
    return out + (row.empty() ? "" : " row " + row) + ']';
  }
};

using entity_images = std::map<std::string, entity_image>;

} // namespace quorate::sim
