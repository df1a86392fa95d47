// Estimates the memory of a protobuf message before it is parsed. An empty nested message takes two
// bytes, but hundreds of bytes as an object.
//
// Services include quorate/protobuf.hpp instead.
#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/message.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace quorate::detail {

// NOLINTBEGIN(misc-no-recursion): the stream limits the nesting, as for protobuf's parser.

class protobuf_memory_estimator {
public:
  /// `bytes` may be malformed. The estimate then covers what the parser reads before it fails.
  protobuf_memory_estimator(const std::string& bytes, google::protobuf::MessageFactory& factory)
    : in_(reinterpret_cast<const std::uint8_t*>(bytes.data()), static_cast<int>(bytes.size())),
      factory_(factory) {
    // nop
  }

  /// Returns the size of the nested objects. Other values take a small multiple of their bytes.
  std::size_t estimate(const google::protobuf::Descriptor& type) {
    read_fields(&type);
    return total_;
  }

private:
  enum wire_type : std::uint32_t { varint, fixed64, sized, group_start, group_end };

  /// `type` is null for an unknown group.
  bool read_fields(const google::protobuf::Descriptor* type) {
    for (auto tag = in_.ReadTag(); tag != 0 && (tag & 7) != group_end; tag = in_.ReadTag())
      if (!read_field(nested_type_of(type, static_cast<int>(tag >> 3)), tag & 7))
        return false;
    return true;
  }

  bool read_field(const google::protobuf::Descriptor* nested, std::uint32_t wire) {
    if (std::uint64_t ignored = 0; wire == varint)
      return in_.ReadVarint64(&ignored);
    if (wire == group_start)
      return read_nested(nested);
    if (wire != sized)
      return in_.Skip(wire == fixed64 ? 8 : 4);
    const auto outer = in_.ReadLengthAndPushLimit();
    const bool is_valid = (nested == nullptr || read_nested(nested))
                          && in_.Skip(in_.BytesUntilLimit());
    in_.PopLimit(outer);
    return is_valid;
  }

  bool read_nested(const google::protobuf::Descriptor* type) {
    if (type != nullptr) {
      const auto [known, is_new] = object_bytes_.try_emplace(type);
      if (is_new)
        known->second = bytes_of_object(*type);
      total_ += known->second;
    }
    const bool is_valid = in_.IncrementRecursionDepth() && read_fields(type);
    in_.DecrementRecursionDepth();
    return is_valid;
  }

  /// A map's entry is a node of a hash table, and has no usable prototype.
  std::size_t bytes_of_object(const google::protobuf::Descriptor& type) const {
    constexpr std::size_t node_bytes = 96;
    const auto* empty = type.options().map_entry() ? nullptr : factory_.GetPrototype(&type);
    return empty != nullptr ? empty->SpaceUsedLong() : node_bytes;
  }

  static const google::protobuf::Descriptor* nested_type_of(
    const google::protobuf::Descriptor* type, int number) {
    if (type == nullptr)
      return nullptr;
    const auto* field = type->FindFieldByNumber(number);
    if (field == nullptr && type->IsExtensionNumber(number))
      field = type->file()->pool()->FindExtensionByNumber(type, number);
    return field != nullptr ? field->message_type() : nullptr;
  }

  google::protobuf::io::CodedInputStream in_;
  google::protobuf::MessageFactory& factory_;
  std::map<const google::protobuf::Descriptor*, std::size_t> object_bytes_;
  std::size_t total_ = 0;
};

// NOLINTEND(misc-no-recursion)

} // namespace quorate::detail
