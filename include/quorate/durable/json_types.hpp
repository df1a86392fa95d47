// Field types and declarations for the JSON of durable entities (docs/http.md).
//
//   struct upload {
//     std::string name;
//     quorate::blob content;     // "aGk="
//     quorate::timestamp taken;  // "2027-06-01T12:00:00.25Z"
//     QUORATE_SCHEMA("upload", 1, name, content, taken)
//     QUORATE_REQUIRED(name, content)
//   };
#pragma once

#include <quorate/entities/field_kinds.hpp>

#include <chrono>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

/// `QUORATE_REQUIRED(fields...)` goes into the public part of a struct. A JSON request that lacks
/// one of these fields is refused. The list isn't stored, so a release may change it.
#define QUORATE_REQUIRED(...)                                                                      \
  static constexpr ::std::string_view quorate_required() {                                         \
    return #__VA_ARGS__;                                                                           \
  }                                                                                                \
  auto quorate_required_fields() const {                                                           \
    return ::std::tie(__VA_ARGS__);                                                                \
  }

namespace quorate {

/// A time in microseconds, which is RFC 3339 text in JSON.
struct timestamp : std::chrono::time_point<std::chrono::system_clock, std::chrono::microseconds> {
  constexpr timestamp() = default;
  constexpr explicit timestamp(const duration& since_epoch) : time_point(since_epoch) {
    // nop
  }
  /// Rounds down to microseconds.
  template <class Duration>
  constexpr timestamp(std::chrono::time_point<clock, Duration> time)
    : time_point(std::chrono::floor<duration>(time)) {
    // nop
  }
};

/// Bytes, which are base64 text in JSON.
struct blob : std::string {
  using std::string::basic_string;

  blob() = default;
  blob(std::string bytes) noexcept : std::string(std::move(bytes)) {
    // nop
  }
};

namespace fields {

/// Bytes in a format that the library can convert to JSON. `Format` provides their layout.
template <class Format>
struct formatted_text : std::string {
  using format = Format;

  formatted_text() = default;
  explicit formatted_text(std::string bytes) noexcept : std::string(std::move(bytes)) {
    // nop
  }
};

template <class T>
inline constexpr bool is_formatted_text = false;
template <class Format>
inline constexpr bool is_formatted_text<formatted_text<Format>> = true;
template <class Format>
struct is_text<formatted_text<Format>> : std::true_type {};

template <>
struct is_system_time<timestamp> : std::true_type {};
template <>
struct is_text<blob> : std::true_type {};

/// The details of these types in a layout.
inline constexpr std::string_view timestamp_detail = "@1/1000000T";
inline constexpr std::string_view blob_detail = "base64";
inline constexpr std::string_view json_detail = "json";

struct json_format {
  static constexpr auto find_layout = nullptr;

  static std::string layout() {
    return "s{" + std::string{json_detail} + '}';
  }
};

template <class T, class = void>
inline constexpr std::string_view required_fields_of{};
template <class T>
inline constexpr std::string_view required_fields_of<
  T, std::void_t<decltype(T::quorate_required())>> = T::quorate_required();

} // namespace fields

/// A string with the text of one JSON value, which appears in JSON as that value. An empty string
/// appears as `null`. The `codec` of a JSON library's document stores this type.
using raw_json = fields::formatted_text<fields::json_format>;

} // namespace quorate
