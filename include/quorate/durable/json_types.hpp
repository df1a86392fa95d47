// Field types and declarations for the JSON of durable entities (docs/durable-http.md).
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
  using time_point::time_point;

  constexpr timestamp() = default;
  /// Rounds down to microseconds.
  template <class Duration>
  constexpr timestamp(std::chrono::time_point<clock, Duration> time)
    : time_point(std::chrono::floor<duration>(time)) {
    // nop
  }
};

/// Bytes, which are base64 text in JSON. They are stored like a `std::string`, so a field may
/// change from one type to the other.
struct blob : std::string {
  using std::string::basic_string;

  blob() = default;
  blob(std::string bytes) noexcept : std::string(std::move(bytes)) {
    // nop
  }
};

namespace fields {

template <>
struct is_system_time<timestamp> : std::true_type {};
template <>
struct is_text<blob> : std::true_type {};

/// The details of these types in a layout.
inline constexpr std::string_view timestamp_detail = "@1/1000000T";
inline constexpr std::string_view blob_detail = "base64";

template <class T, class = void>
inline constexpr std::string_view required_fields_of{};
template <class T>
inline constexpr std::string_view required_fields_of<
  T, std::void_t<decltype(T::quorate_required())>> = T::quorate_required();

} // namespace fields

} // namespace quorate
