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
struct line {
  std::string sku;
  int count = 0;
};
template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, line& x) {
  return f(x.sku, x.count);
}

/// Has an `inspect` in the style of CAF 1.x.
struct nothing {};
template <class Inspector>
bool inspect(Inspector& f, nothing& x) {
  return f.object(x).pretty_name("nothing").fields();
}

struct order {
  std::vector<line> lines;
  std::optional<double> discount;
  color paint = color::green;
  std::pair<std::int64_t, bool> pair;
  std::vector<bool> flags;
  std::list<nothing> nothings;
  std::variant<int, std::string> one_of;
  std::chrono::milliseconds time{};
  std::chrono::system_clock::time_point placed_at;
  std::array<char, 3> bytes{};
  std::uint64_t large = 0;
  std::vector<order> parts;
};
template <class Inspector>
bool inspect(Inspector& f, order& x) { // NOLINT(misc-no-recursion): its parts are orders.
  const auto large = f.field(
    "large", [&x] { return x.large; }, [&x](std::uint64_t now) { x.large = now; });
  return f.object(x).fields(
    f.field("lines", x.lines), f.field("discount", x.discount).fallback(1.5),
    f.field("paint", x.paint).invariant([](color c) { return c != color{}; }),
    f.field("pair", x.pair), f.field("flags", x.flags), f.field("nothings", x.nothings),
    f.field("one_of", x.one_of), f.field("time", x.time), f.field("at", x.placed_at),
    f.field("bytes", x.bytes), large, f.field("parts", x.parts));
}

inline order full_order() {
  order sample;
  sample.lines = {{"tea", 2}, {"", -70'000}};
  sample.discount = 0.25;
  sample.paint = color::red;
  sample.pair = {std::numeric_limits<std::int64_t>::min(), true};
  sample.flags = {true, false, true};
  sample.nothings = {{}, {}};
  sample.one_of = "text";
  sample.time = std::chrono::milliseconds{-5};
  sample.bytes = {'a', 0, -1};
  sample.large = std::numeric_limits<std::uint64_t>::max();
  sample.parts = {order{}, sample};
  return sample;
}

} // namespace quorate::entity_tests
