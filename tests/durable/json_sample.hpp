// A message with each kind of field that JSON can express.
#pragma once

#include "quorate/durable/schema.hpp"

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <variant>
#include <vector>

namespace quorate::json_tests {

enum class size : std::uint8_t { small, large = 5 };

struct gift_card {
  std::string code = "none";
  QUORATE_SCHEMA("gift-card", 1, code)
};

struct sample { // NOLINT(misc-no-recursion)
  using reply = sample;
  int count = 1;
  std::int64_t id = 0;
  std::uint64_t mask = 0;
  std::int8_t tiny = 0;
  bool is_gift = false;
  float weight = 0;
  std::string text{};
  size box = size::small;
  std::optional<int> limit = 3;
  std::chrono::milliseconds delay{};
  std::map<std::string, int> items{};
  std::unordered_map<int, size> sizes{};
  std::map<std::pair<int, int>, bool> grid{};
  std::set<std::uint16_t> ports{};
  std::variant<int, gift_card> payment{};
  std::vector<sample> parts{};
  QUORATE_SCHEMA("sample", 1, count, id, mask, tiny, is_gift, weight, text, box, limit, delay,
                 items, sizes, grid, ports, payment, parts)
};

/// A message with the types whose JSON is text, and with required fields.
struct upload {
  using reply = upload;
  std::string name{};
  blob content{};
  timestamp taken{};
  std::chrono::system_clock::time_point seen{};
  std::chrono::time_point<std::chrono::system_clock, std::chrono::seconds> day{};
  std::vector<std::uint8_t> digest{};
  std::optional<int> owner{};
  QUORATE_SCHEMA("upload", 1, name, content, taken, seen, day, digest, owner)
  QUORATE_REQUIRED(name, owner)
};

/// Has no default value, in the form that the conversion writes.
inline constexpr const char* full_sample_json =
  R"({"count":-2,"id":"-9223372036854775808","mask":"18446744073709551615","tiny":-128,)"
  R"("is_gift":true,"weight":0.25,"text":"é\u0000","box":"large","limit":null,"delay":"1500",)"
  R"("items":{"a/b":1,"tea":2},"sizes":{"-7":"large"},"grid":[[[1,2],true]],"ports":[80,443],)"
  R"("payment":{"gift-card":{"code":"x"}},"parts":[]})";

} // namespace quorate::json_tests
