// Writes the layout of a protobuf message. With it, the library checks changes and converts to and
// from JSON, also in a process without the message's code. docs/internals/storage_format.md has the
// grammar.
//
// Services include quorate/protobuf.hpp instead.
#pragma once

#include <google/protobuf/descriptor.h>
#include <quorate/durable/description.hpp>
#include <quorate/durable/protobuf_ranges.hpp>

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <map>
#include <string>
#include <variant>
#include <vector>

namespace quorate::detail {

class protobuf_describer {
public:
  static std::string describe(const google::protobuf::Descriptor* root) {
    protobuf_describer self;
    self.index_of(root);
    std::string types;
    for (std::size_t index = 0; index < self.types_.size(); ++index) { // The list grows.
      const auto next = self.types_[index];
      types += index == 0 ? "" : ",";
      types += std::visit([&self](const auto* x) { return self.layout(*x); }, next);
    }
    return "s{" + std::string{fields::blob_detail} + "}(" + types + ')';
  }

  /// Returns nothing unless the program contains a message with that full name.
  static std::string find(const std::string& name) {
    const auto* found = google::protobuf::DescriptorPool::generated_pool()->FindMessageTypeByName(
      name);
    return found != nullptr ? describe(found) : "";
  }

private:
  using named_type = std::variant<const google::protobuf::Descriptor*,
                                  const google::protobuf::EnumDescriptor*>;
  using members_by_number = std::map<std::uint32_t, std::string>;

  std::string index_of(named_type type) {
    const auto [known, is_new] = indexes_.emplace(type, types_.size());
    if (is_new)
      types_.push_back(type);
    return std::to_string(known->second);
  }

  std::string layout(const google::protobuf::Descriptor& message) {
    members_by_number members;
    for (int i = 0; i < message.field_count(); ++i)
      members[static_cast<std::uint32_t>(message.field(i)->number())] = layout(*message.field(i));
    const auto extensions = message.extension_range_count() > 0
                              ? std::to_string(first_extension_of(message))
                              : "";
    return std::string{message.full_name()} + ":P" + extensions + reserved_names(message)
           + join(members);
  }

  std::string layout(const google::protobuf::FieldDescriptor& field) {
    std::string out{field.name()};
    if (field.json_name() != field.name())
      out += '|' + escape_member_name(std::string{field.json_name()});
    out += field.is_map() ? ":M" : field.is_repeated() ? ":R" : ":F";
    out += std::to_string(field.number()) + '{' + std::string{field.type_name()};
    if (field.message_type() != nullptr)
      out += '#' + index_of(field.message_type());
    if (field.enum_type() != nullptr)
      out += '#' + index_of(field.enum_type());
    if (const auto* oneof = field.real_containing_oneof())
      out += '@' + std::string{oneof->name()};
    const auto flags = (field.has_presence() ? 1 : 0) + (is_closed_enum(field) ? 2 : 0);
    const auto value = field.is_repeated() ? "" : default_of(field);
    return out + "}(A" + (flags != 0 ? std::to_string(flags) : "")
           + (value.empty() || value == "0" ? "" : '{' + escape_member_name(value) + '}') + ')';
  }

  static std::string default_of(const google::protobuf::FieldDescriptor& field) {
    using type = google::protobuf::FieldDescriptor;
    const auto bits_of = [](double value) {
      std::uint64_t bits = 0;
      std::memcpy(&bits, &value, sizeof bits);
      return std::to_string(bits);
    };
    switch (field.cpp_type()) {
    case type::CPPTYPE_INT32:
      return std::to_string(field.default_value_int32());
    case type::CPPTYPE_INT64:
      return std::to_string(field.default_value_int64());
    case type::CPPTYPE_UINT32:
      return std::to_string(field.default_value_uint32());
    case type::CPPTYPE_UINT64:
      return std::to_string(field.default_value_uint64());
    case type::CPPTYPE_DOUBLE:
      return bits_of(field.default_value_double());
    case type::CPPTYPE_FLOAT:
      return bits_of(static_cast<double>(field.default_value_float()));
    case type::CPPTYPE_BOOL:
      return field.default_value_bool() ? "1" : "0";
    case type::CPPTYPE_ENUM:
      return std::to_string(field.default_value_enum()->number());
    case type::CPPTYPE_STRING: // The prefix tells the text "0" from the number.
      return field.default_value_string().empty() ? ""
                                                  : 's' + std::string{field.default_value_string()};
    case type::CPPTYPE_MESSAGE:
      break;
    }
    return {};
  }

  static int first_extension_of(const google::protobuf::Descriptor& message) {
#if GOOGLE_PROTOBUF_VERSION >= 4024000
    return message.extension_range(0)->start_number();
#else
    return message.extension_range(0)->start;
#endif
  }

  /// A reserved name declares the rename of a field or an enumerator.
  template <class Type>
  static std::string reserved_names(const Type& type) {
    std::string out;
    for (int i = 0; i < type.reserved_name_count(); ++i)
      out += (i == 0 ? '{' : ' ') + escape_member_name(std::string{type.reserved_name(i)});
    return out.empty() ? out : out + '}';
  }

  /// Of several aliases, the first is written in JSON, so it is the last name in the layout.
  static std::string layout(const google::protobuf::EnumDescriptor& type) {
    members_by_number members;
    for (int i = 0; i < type.value_count(); ++i) {
      const auto number = static_cast<std::uint32_t>(type.value(i)->number());
      auto& member = members[number];
      member.insert(0, std::string{type.value(i)->name()}
                         + (member.empty() ? ":=" + std::to_string(number) : "|"));
    }
    return std::string{type.full_name()} + ":E" + reserved_names(type) + join(members);
  }

  static std::string join(const members_by_number& members) {
    std::string out;
    for (const auto& member : members)
      out += (out.empty() ? "" : ",") + member.second;
    return '(' + out + ')';
  }

  std::vector<named_type> types_;
  std::map<named_type, std::size_t> indexes_;
};

template <class Message>
struct protobuf_format {
  static constexpr layout_finder find_layout = protobuf_describer::find;

  static std::string layout() {
    return protobuf_describer::describe(Message::descriptor());
  }
};

} // namespace quorate::detail
