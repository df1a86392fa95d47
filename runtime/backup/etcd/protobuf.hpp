// The subset of protobuf's wire format that etcd's five record types use. Avoids making every
// program that links quorate load libprotobuf.
//
// Thread safety: pure functions. Complexity: linear.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::backup::protobuf {

enum wire_type : std::uint8_t { varint = 0, fixed64 = 1, length_delimited = 2, fixed32 = 5 };

inline void append_varint(std::string& to, std::uint64_t x) {
  for (; x >= 0x80; x >>= 7)
    to += static_cast<char>(x | 0x80);
  to += static_cast<char>(x);
}

/// Appends a varint field, unless its value is zero.
inline void append_varint_field(std::string& to, std::uint64_t field, std::uint64_t x) {
  if (x == 0)
    return;
  append_varint(to, field << 3 | varint);
  append_varint(to, x);
}

/// Appends a length-delimited field even if it is empty, as nested messages require.
inline void append_message_field(std::string& to, std::uint64_t field, std::string_view x) {
  append_varint(to, field << 3 | length_delimited);
  append_varint(to, x.size());
  to += x;
}

/// Appends a bytes field, unless its value is empty.
inline void append_bytes_field(std::string& to, std::uint64_t field, std::string_view x) {
  if (!x.empty())
    append_message_field(to, field, x);
}

inline std::optional<std::uint64_t> consume_varint(std::string_view& from) {
  std::uint64_t out = 0;
  for (unsigned shift = 0; shift < 64 && !from.empty(); shift += 7) {
    const std::uint64_t byte = static_cast<unsigned char>(from.front());
    from.remove_prefix(1);
    out |= (byte & 0x7f) << shift;
    if (byte < 0x80)
      return out;
  }
  return std::nullopt;
}

/// Calls `visit(field, number, bytes)` for each field; the argument that doesn't apply is zero or
/// empty. Returns false if the message is malformed.
template <class Visit>
bool read_fields(std::string_view from, Visit visit) {
  while (!from.empty()) {
    const auto tag = consume_varint(from);
    if (!tag)
      return false;
    const auto type = *tag & 7;
    std::optional<std::uint64_t> number;
    if (type == varint || type == length_delimited)
      number = consume_varint(from);
    else if (type == fixed64 || type == fixed32)
      number = type == fixed64 ? 8 : 4;
    const std::uint64_t length = type == varint ? 0 : number.value_or(0);
    if (!number || length > from.size())
      return false;
    visit(*tag >> 3, type == varint ? *number : 0, from.substr(0, length));
    from.remove_prefix(length);
  }
  return true;
}

} // namespace quorate::backup::protobuf
