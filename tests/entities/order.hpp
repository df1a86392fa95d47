// A message with each kind of field that can be sent to an entity.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <limits>
#include <list>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::entity_tests {

enum class color : std::int16_t { red = -300, green = 3 };

/// Has an `inspect` in the style of CAF 0.17.
struct order_line {
  std::string sku;
  int count = 0;
};
template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, order_line& x) {
  return f(x.sku, x.count);
}

/// Has an `inspect` in the style of CAF 1.x.
struct empty_struct {};
template <class Inspector>
bool inspect(Inspector& f, empty_struct& x) {
  return f.object(x).pretty_name("nothing").fields();
}

struct order {
  std::vector<order_line> lines;
  std::optional<double> discount;
  color enum_field = color::green;
  std::pair<std::int64_t, bool> pair;
  std::vector<bool> flags;
  std::list<empty_struct> empty_structs;
  std::variant<int, std::string> variant_field;
  std::chrono::milliseconds time{};
  std::chrono::system_clock::time_point placed_at;
  std::array<char, 3> bytes{};
  std::uint64_t large_number = 0;
  std::vector<order> sub_orders;
};
template <class Inspector>
bool inspect(Inspector& f, order& x) { // NOLINT(misc-no-recursion): its parts are orders.
  const auto large = f.field(
    "large", [&x] { return x.large_number; }, [&x](std::uint64_t now) { x.large_number = now; });
  return f.object(x).fields(
    f.field("lines", x.lines), f.field("discount", x.discount).fallback(1.5),
    f.field("paint", x.enum_field).invariant([](color c) { return c != color{}; }),
    f.field("pair", x.pair), f.field("flags", x.flags), f.field("nothings", x.empty_structs),
    f.field("one_of", x.variant_field), f.field("time", x.time), f.field("at", x.placed_at),
    f.field("bytes", x.bytes), large, f.field("parts", x.sub_orders));
}

inline order make_fully_populated_order() {
  order sample;
  sample.lines = {{"tea", 2}, {"", -70'000}};
  sample.discount = 0.25;
  sample.enum_field = color::red;
  sample.pair = {std::numeric_limits<std::int64_t>::min(), true};
  sample.flags = {true, false, true};
  sample.empty_structs = {{}, {}};
  sample.variant_field = "text";
  sample.time = std::chrono::milliseconds{-5};
  sample.bytes = {'a', 0, -1};
  sample.large_number = std::numeric_limits<std::uint64_t>::max();
  sample.sub_orders = {order{}, sample};
  return sample;
}

} // namespace quorate::entity_tests
