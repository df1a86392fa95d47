// Reads and writes protobuf's binary format, without a schema.
//
// Thread safety: functions without shared state. They accept any input.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::durable::protobuf {

enum class wire_type : std::uint8_t { varint, fixed64, sized, group_start, group_end, fixed32 };

/// Without bits and bytes, this is the default of any type.
struct wire_value {
  std::uint64_t bits = 0;
  std::string_view bytes{}; ///< The content of a sized value or a group.
};

struct wire_field {
  std::uint64_t number = 0;
  wire_type wire = wire_type::varint;
  wire_value value{};
};

/// Take a value without a tag, which can't be a group, or a field from the start of `in`.
bool take_value(std::string_view& in, wire_type wire, wire_value& value);
bool take_field(std::string_view& in, wire_field& field);

void append_field(std::string& out, const wire_field& field);

} // namespace quorate::durable::protobuf
