// The kinds of protobuf fields that etcd's five record types use. Avoids making every program that
// links quorate load libprotobuf.
//
// Thread safety: pure functions. Complexity: linear.
#pragma once

#include "runtime/schema/protobuf_wire.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::backup::protobuf {

using durable::protobuf::wire_type;

/// Appends a varint field, unless its value is zero.
inline void append_varint_field(std::string& to, std::uint64_t field, std::uint64_t x) {
  if (x != 0)
    durable::protobuf::append_field(to, {field, wire_type::varint, {x}});
}

/// Appends a length-delimited field even if it is empty, as nested messages require.
inline void append_message_field(std::string& to, std::uint64_t field, std::string_view x) {
  durable::protobuf::append_field(to, {field, wire_type::sized, {0, x}});
}

/// Appends a bytes field, unless its value is empty.
inline void append_bytes_field(std::string& to, std::uint64_t field, std::string_view x) {
  if (!x.empty())
    append_message_field(to, field, x);
}

/// Calls `visit(field, number, bytes)` for each field; the argument that doesn't apply is zero or
/// empty. Returns false if the message is malformed.
template <class Visit>
bool read_fields(std::string_view from, Visit visit) {
  while (!from.empty()) {
    durable::protobuf::wire_field field;
    if (!take_field(from, field))
      return false;
    visit(field.number, field.wire == wire_type::varint ? field.value.bits : 0, field.value.bytes);
  }
  return true;
}

} // namespace quorate::backup::protobuf
