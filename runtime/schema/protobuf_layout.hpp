// Interprets the layout of a protobuf message, which is called its *schema* here. The schema's
// members are all message types and enums that the message can contain, starting with its own type.
// quorate/durable/protobuf_description.hpp writes it.
//
// Thread safety: values, and functions without shared state. All functions accept any input.
#pragma once

#include "runtime/schema/layout.hpp"
#include "runtime/schema/protobuf_wire.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace quorate::durable::protobuf {

inline constexpr layout_kind enum_type{'E'};
inline constexpr layout_kind singular_field{'F'};
inline constexpr layout_kind repeated_field{'R'};
inline constexpr layout_kind map_field{'M'}; ///< Its type is that of an entry.

/// The limit of protobuf's own parser.
inline constexpr std::size_t depth_max = 100;
/// In JSON, this field has the bytes of all fields that the schema lacks, as base64.
inline constexpr std::string_view unknown_fields_name = "@unknown";

enum class value_kind : std::uint8_t {
  unknown,
  boolean,
  signed_integer,
  zigzag_integer,
  unsigned_integer,
  enumeration,
  real,
  string,
  bytes,
  message,
};

/// A field's parsed detail, `type[#target][@oneof]`, and its attributes. Must not outlive the
/// field.
struct field_type {
  std::string_view name{};
  value_kind kind = value_kind::unknown;
  wire_type wire = wire_type::varint;
  int bits = 0;
  std::size_t target = SIZE_MAX; ///< The index of a message type or an enum in the schema.
  std::string_view oneof{};
  bool has_attributes = false;     ///< Release 0.7.0 records none of the following members.
  bool has_presence = true;        ///< An unset field differs from one that has its default.
  bool is_closed = false;          ///< An enum that takes only the numbers of its enumerators.
  std::string_view default_text{}; ///< Empty for zero, and for an empty string.
};

field_type type_of(const layout& field);
std::string to_detail(const field_type& type);

/// Returns a message type or an enum, or else an unknown type.
const layout& type_at(const layout& schema, std::size_t index) noexcept;
/// Returns a field or an enumerator, or else an unknown type. O(log members).
const layout& member_numbered(const layout& type, std::uint64_t number) noexcept;
inline bool exists(const layout& member) noexcept {
  return member.kind != layout_kind::unknown;
}
/// Returns whether a message type or an enum reserves one of the names of `member`.
bool reserves_name_of(const layout& type, const layout& member);
/// Returns whether a message type leaves a field's number to extensions.
inline bool is_extension(const layout& type, std::uint64_t number) noexcept {
  return type.number != 0 && number >= type.number;
}
/// Returns a type's full name, or the JSON name of a field or an enumerator.
std::string name_of(const layout& member);

/// The JSON of protobuf's well-known types.
enum class json_shape : std::uint8_t {
  regular,
  first_field, ///< A wrapper, `Struct` or `ListValue`.
  timestamp,
  duration,
  field_mask,
  value,
  null,
  any,
};

json_shape shape_of(const layout& type);
/// Returns whether `null` is a value of the type, instead of an absent field.
bool has_null(const layout& type);
/// Returns whether a `Timestamp` or a `Duration` is within the limits of its type.
bool is_valid_time(json_shape shape, std::int64_t seconds, std::int64_t nanos) noexcept;

/// The schemas of the messages that one value has packed into an `Any`.
class packed_schemas {
public:
  /// `outer` is the value's own schema.
  explicit packed_schemas(const layout& outer) noexcept : find_layout_(outer.find_layout) {
    // nop
  }

  /// Returns an unknown type if the process lacks the message.
  const layout& find(std::string_view type_url);

private:
  detail::layout_finder find_layout_;
  std::map<std::string, layout> by_name_;
};

} // namespace quorate::durable::protobuf
