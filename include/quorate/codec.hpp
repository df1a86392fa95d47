// Makes a type storable without changing it (docs/types.md).
//
//   template <>
//   struct quorate::codec<money> {
//     using stored = std::int64_t;
//     static stored encode(const money& x) { return x.cents(); }
//     static quorate::result<money> decode(stored cents) { return money::from_cents(cents); }
//   };
#pragma once

#include <quorate/result.hpp>

#include <type_traits>

namespace quorate {

/// A specialization converts `T` to a supported type, whose bytes, JSON and rules for changes then
/// apply. It takes precedence over all other ways to store `T`, and **must precede every use of `T`
/// with quorate**. `T` must be default-constructible and assignable.
///
/// | Member | Meaning |
/// |---|---|
/// | `stored` | The supported type |
/// | `encode(const T&)` | Returns a `stored` or its `result`; the same for equal values |
/// | `decode(stored)` | Returns a `T` or its `result`; gets input from callers |
/// | `name()`, `version` | Needed by a state, row, message or job, unless `stored` has a schema |
/// | `reply` | Optional: the reply to a message |
/// | `decoded_bytes(const stored&)` | Optional: the memory that `decode` would allocate |
///
/// The functions are static, and may run on any thread. An exception counts as an error. `Enable`
/// lets one specialization cover a family of types.
template <class T, class Enable = void>
struct codec {};

namespace fields {

template <class T>
using stored_as = typename codec<T>::stored;

template <class T, class = void>
inline constexpr bool has_codec = false;
template <class T>
inline constexpr bool has_codec<T, std::void_t<stored_as<T>>> = true;

template <class T, class = void>
inline constexpr bool has_named_codec = false;
template <class T>
inline constexpr bool has_named_codec<T, std::void_t<decltype(codec<T>::name())>> = true;

template <class T, class = void>
inline constexpr bool has_sized_codec = false;
template <class T>
inline constexpr bool has_sized_codec<T, std::void_t<decltype(&codec<T>::decoded_bytes)>> = true;

} // namespace fields

} // namespace quorate
