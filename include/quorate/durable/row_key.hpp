// The stored form of a row's key. The bytes sort like the keys, and this format never changes.
//
// Each part of a key is a letter for its type, and its value:
//
//   u, i, t, d   an unsigned or signed integer, a `timestamp`, or a `double`: eight bytes, the
//                highest first, with the sign adjusted so that they sort
//   s            a string, in which each zero byte is followed by 0xFF, and then a zero byte
#pragma once

#include <quorate/durable/json_types.hpp>
#include <quorate/entities/fields.hpp>

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>

namespace quorate::detail {

inline constexpr std::uint64_t key_sign_bit = std::uint64_t{1} << 63;

template <class Part>
constexpr char key_letter_of() {
  if constexpr (std::is_enum_v<Part>) {
    return key_letter_of<std::underlying_type_t<Part>>();
  } else if constexpr (std::is_integral_v<Part>) { // The sign of `char` depends on the platform.
    return std::is_signed_v<Part> && !std::is_same_v<Part, char> ? 'i' : 'u';
  } else if constexpr (std::is_same_v<Part, timestamp>) {
    return 't';
  } else if constexpr (std::is_same_v<Part, double>) {
    return 'd';
  } else {
    static_assert(fields::is_text<Part>::value,
                  "quorate: a table's key must be an integer, an enum, a double, a timestamp, a "
                  "string, or a pair or tuple of these.");
    return 's';
  }
}

/// Returns the number whose bytes are stored.
template <class Part>
std::uint64_t key_bits_of(Part part) noexcept {
  if constexpr (std::is_enum_v<Part>) {
    return key_bits_of(static_cast<std::underlying_type_t<Part>>(part));
  } else if constexpr (std::is_same_v<Part, timestamp>) {
    return key_bits_of(part.time_since_epoch().count());
  } else if constexpr (std::is_same_v<Part, double>) {
    std::uint64_t bits = 0;
    if (part != 0) // Both zeros are one key.
      std::memcpy(&bits, &part, sizeof(bits));
    return (bits & key_sign_bit) != 0 ? ~bits : bits | key_sign_bit;
  } else if constexpr (key_letter_of<Part>() == 'i') {
    return static_cast<std::uint64_t>(std::int64_t{part}) ^ key_sign_bit;
  } else {
    return static_cast<std::conditional_t<std::is_same_v<Part, char>, unsigned char, Part>>(part);
  }
}

/// The reverse of `key_bits_of`, if the value fits into a `Part`.
template <class Part>
Part key_part_from(std::uint64_t bits) noexcept {
  if constexpr (std::is_enum_v<Part>) {
    return static_cast<Part>(key_part_from<std::underlying_type_t<Part>>(bits));
  } else if constexpr (std::is_same_v<Part, timestamp>) {
    return timestamp{timestamp::duration{key_part_from<std::int64_t>(bits)}};
  } else if constexpr (std::is_same_v<Part, double>) {
    bits = (bits & key_sign_bit) != 0 ? bits ^ key_sign_bit : ~bits;
    double out = 0;
    std::memcpy(&out, &bits, sizeof(out));
    return out;
  } else {
    return static_cast<Part>(key_letter_of<Part>() == 'i' ? bits ^ key_sign_bit : bits);
  }
}

// NOLINTBEGIN(misc-no-recursion): once for each level of a type.

/// Returns the letters of the key's parts.
template <class Key>
std::string row_key_layout() {
  if constexpr (fields::is_tuple<Key>::value)
    return std::apply(
      [](const auto&... parts) {
        return (std::string{} + ... + row_key_layout<std::decay_t<decltype(parts)>>());
      },
      Key{});
  else
    return {key_letter_of<Key>()};
}

template <class Key>
void write_row_key(const Key& key, std::string& out) {
  if constexpr (fields::is_tuple<Key>::value) {
    std::apply([&out](const auto&... parts) { (write_row_key(parts, out), ...); }, key);
  } else if constexpr (key_letter_of<Key>() == 's') {
    out += 's';
    for (const char each : key)
      out.append(1, each).append(each == '\0' ? "\xFF" : "");
    out += '\0';
  } else {
    out += key_letter_of<Key>();
    for (int shift = 56; shift >= 0; shift -= 8)
      out += static_cast<char>(key_bits_of(key) >> shift);
  }
}

/// Removes the key from the start of `in`. Returns false if `in` doesn't start with a `Key`.
template <class Key>
bool read_row_key(std::string_view& in, Key& key) {
  if constexpr (fields::is_tuple<Key>::value) {
    return std::apply([&in](auto&... parts) { return (read_row_key(in, parts) && ...); }, key);
  } else if constexpr (key_letter_of<Key>() == 's') {
    for (std::size_t next = 1; next < in.size() && in.front() == 's'; ++next) {
      if (in[next] == '\0' && in.substr(next + 1, 1) != "\xFF") {
        in.remove_prefix(next + 1);
        return true;
      }
      key += in[next];
      next += in[next] == '\0' ? 1 : 0;
    }
    return false;
  } else {
    constexpr std::size_t size = 9;
    if (in.size() < size || in.front() != key_letter_of<Key>())
      return false;
    std::uint64_t bits = 0;
    for (const char each : in.substr(1, size - 1))
      bits = bits << 8U | static_cast<unsigned char>(each);
    in.remove_prefix(size);
    key = key_part_from<Key>(bits);
    return key_bits_of(key) == bits;
  }
}

// NOLINTEND(misc-no-recursion)

} // namespace quorate::detail
