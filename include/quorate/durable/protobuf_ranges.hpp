// Finds the numbers that protobuf's parser changes: it truncates those of a field that another
// release has widened, and replaces a value that a closed enum lacks by the default. Without this
// check, a handler would get the changed value.
//
// Services include quorate/protobuf.hpp instead.
#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/coded_stream.h>

#include <cstdint>
#include <string>

namespace quorate::detail {

/// Returns whether the field is an enum that takes only the numbers of its enumerators.
inline bool is_closed_enum(const google::protobuf::FieldDescriptor& field) {
#if GOOGLE_PROTOBUF_VERSION >= 4023000
  return field.legacy_enum_field_treated_as_closed();
#else
  return field.enum_type() != nullptr
         && field.file()->syntax() == google::protobuf::FileDescriptor::SYNTAX_PROTO2;
#endif
}

// NOLINTBEGIN(misc-no-recursion): protobuf's parser has limited the nesting.

class protobuf_range_checker {
public:
  /// protobuf's parser must have accepted `bytes`.
  explicit protobuf_range_checker(const std::string& bytes)
    : in_(reinterpret_cast<const std::uint8_t*>(bytes.data()), static_cast<int>(bytes.size())) {
    // nop
  }

  /// Reads a message or a group. `type` is null for an unknown group.
  bool fits(const google::protobuf::Descriptor* type) {
    for (auto tag = in_.ReadTag(); tag != 0 && (tag & 7) != group_end; tag = in_.ReadTag())
      if (!field_fits(type != nullptr ? type->FindFieldByNumber(static_cast<int>(tag >> 3))
                                      : nullptr,
                      tag & 7))
        return false;
    return true;
  }

private:
  using field_type = google::protobuf::FieldDescriptor;
  enum wire_type : std::uint32_t { varint, fixed64, sized, group_start, group_end };

  static bool is(const field_type* field, field_type::Type type) {
    return field != nullptr && field->type() == type;
  }
  static bool is_signed32(const field_type* field) {
    return is(field, field_type::TYPE_INT32) || is(field, field_type::TYPE_ENUM);
  }
  static bool is_unsigned32(const field_type* field) {
    return is(field, field_type::TYPE_UINT32) || is(field, field_type::TYPE_SINT32);
  }

  bool field_fits(const field_type* field, std::uint32_t wire) {
    if (wire == varint)
      return integer_fits(field);
    if (wire == group_start)
      return fits(is(field, field_type::TYPE_GROUP) ? field->message_type() : nullptr);
    if (wire != sized)
      return in_.Skip(wire == fixed64 ? 8 : 4);
    if (std::uint32_t size = 0; is(field, field_type::TYPE_STRING))
      return in_.ReadVarint32(&size) && in_.Skip(static_cast<int>(size));
    const auto outer = in_.ReadLengthAndPushLimit();
    bool is_valid = !is(field, field_type::TYPE_MESSAGE) || fits(field->message_type());
    if ((is_signed32(field) || is_unsigned32(field)) && field->is_repeated())
      while (is_valid && in_.BytesUntilLimit() > 0)
        is_valid = integer_fits(field);
    is_valid = is_valid && in_.Skip(in_.BytesUntilLimit());
    in_.PopLimit(outer);
    return is_valid;
  }

  bool integer_fits(const field_type* field) {
    std::uint64_t bits = 0;
    if (!in_.ReadVarint64(&bits))
      return false;
    if (bits <= INT32_MAX && !is(field, field_type::TYPE_ENUM))
      return true;
    if (is_signed32(field))
      return static_cast<std::int64_t>(bits) == static_cast<std::int32_t>(bits)
             && (!is_closed_enum(*field)
                 || field->enum_type()->FindValueByNumber(static_cast<int>(bits)) != nullptr);
    return !is_unsigned32(field) || bits <= UINT32_MAX;
  }

  google::protobuf::io::CodedInputStream in_;
};

// NOLINTEND(misc-no-recursion)

} // namespace quorate::detail
