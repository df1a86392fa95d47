#include "runtime/schema/protobuf_wire.hpp"

#include <cstddef>

namespace quorate::durable::protobuf {

namespace {

std::size_t fixed_size(wire_type wire) {
  return wire == wire_type::fixed64 ? 8 : wire == wire_type::fixed32 ? 4 : 0;
}

bool take_varint(std::string_view& in, std::uint64_t& bits) {
  bits = 0;
  for (int shift = 0; shift < 64 && !in.empty(); shift += 7) {
    const auto byte = static_cast<unsigned char>(in.front());
    in.remove_prefix(1);
    bits |= std::uint64_t{byte & 0x7fU} << shift;
    if (byte < 0x80)
      return true;
  }
  return false;
}

bool take_tag(std::string_view& in, wire_field& field) {
  std::uint64_t tag = 0;
  const bool is_valid = take_varint(in, tag);
  field = {tag >> 3, static_cast<wire_type>(tag & 7)};
  return is_valid && field.number != 0;
}

bool take_group(std::string_view& in, wire_value& value) {
  const auto start = in;
  for (std::size_t open_groups = 1; open_groups > 0;) {
    value.bytes = start.substr(0, start.size() - in.size());
    wire_field inner;
    if (!take_tag(in, inner))
      return false;
    if (inner.wire == wire_type::group_start)
      ++open_groups;
    else if (inner.wire == wire_type::group_end)
      --open_groups;
    else if (!take_value(in, inner.wire, inner.value))
      return false;
  }
  return true;
}

void append_varint(std::string& out, std::uint64_t bits) {
  for (; bits >= 0x80; bits >>= 7)
    out += static_cast<char>(0x80 | (bits & 0x7f));
  out += static_cast<char>(bits);
}

void append_tag(std::string& out, std::uint64_t number, wire_type wire) {
  append_varint(out, number << 3 | static_cast<std::uint64_t>(wire));
}

} // namespace

bool take_value(std::string_view& in, wire_type wire, wire_value& value) {
  value = {};
  if (wire == wire_type::varint)
    return take_varint(in, value.bits);
  std::uint64_t size = fixed_size(wire);
  if ((wire == wire_type::sized ? !take_varint(in, size) : size == 0) || size > in.size())
    return false;
  if (wire == wire_type::sized)
    value.bytes = in.substr(0, size);
  for (std::size_t i = 0; i < fixed_size(wire); ++i)
    value.bits |= std::uint64_t{static_cast<unsigned char>(in[i])} << (8 * i);
  in.remove_prefix(size);
  return true;
}

bool take_field(std::string_view& in, wire_field& field) {
  return take_tag(in, field)
         && (field.wire == wire_type::group_start ? take_group(in, field.value)
                                                  : take_value(in, field.wire, field.value));
}

void append_field(std::string& out, const wire_field& field) {
  append_tag(out, field.number, field.wire);
  if (field.wire == wire_type::varint)
    append_varint(out, field.value.bits);
  if (field.wire == wire_type::sized)
    append_varint(out, field.value.bytes.size());
  for (std::size_t i = 0; i < fixed_size(field.wire); ++i)
    out += static_cast<char>(field.value.bits >> (8 * i));
  out += field.value.bytes;
  if (field.wire == wire_type::group_start)
    append_tag(out, field.number, wire_type::group_end);
}

} // namespace quorate::durable::protobuf
