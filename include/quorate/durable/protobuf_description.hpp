// Writes the layout of a protobuf message. With it, the library checks changes and converts to and
// from JSON, also in a process without the message's code. docs/internals/storage_format.md has the
// grammar.
//
// Services include quorate/protobuf.hpp instead.
#pragma once

#include <google/protobuf/descriptor.h>
#include <quorate/durable/description.hpp>

#include <cstddef>
#include <cstdint>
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
    return std::string{message.full_name()} + ":P" + join(members);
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
    return out + '}';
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
    return std::string{type.full_name()} + ":E" + join(members);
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
