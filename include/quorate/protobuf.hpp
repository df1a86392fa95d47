// Makes each generated protobuf message a state, row, message, reply, job or field (docs/types.md).
// Uses the service's own protobuf, and passes only bytes and text to the library.
//
//   QUORATE_PROTOBUF(bank::Deposit, bank::Balance)
//   QUORATE_PROTOBUF(bank::Follow, quorate::event_list<bank::Entry>)
//
//   constexpr quorate::entity_set<bank::Account, bank::Deposit, bank::Follow> accounts{"accounts"};
#pragma once

#include <google/protobuf/arena.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/message.h>
#include <quorate/codec.hpp>
#include <quorate/durable/names.hpp>
#include <quorate/durable/protobuf_description.hpp>
#include <quorate/durable/protobuf_memory.hpp>
#include <quorate/durable/protobuf_ranges.hpp>
#include <quorate/durable/table.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <type_traits>

/// `QUORATE_PROTOBUF(message, reply)` declares the reply to a message or a job. It goes into the
/// global namespace, and **must precede every use of the message with quorate**.
#define QUORATE_PROTOBUF(message, ...)                                                             \
  /* Within the struct, quorate's names would hide those of the service. */                        \
  __VA_ARGS__ quorate_reply_to(::quorate::detail::reply_type<message>*);                           \
  template <>                                                                                      \
  struct quorate::detail::reply_type<message> {                                                    \
    using type = decltype(::quorate_reply_to(static_cast<reply_type*>(nullptr)));                  \
  };

namespace quorate {

namespace detail {

/// Sorts the maps, so that equal messages have equal bytes.
inline std::string serialize_protobuf(const google::protobuf::Message& message) {
  std::string out(message.ByteSizeLong(), '\0');
  {
    google::protobuf::io::ArrayOutputStream buffer{out.data(), static_cast<int>(out.size())};
    google::protobuf::io::CodedOutputStream stream{&buffer};
    stream.SetSerializationDeterministic(true);
    message.SerializeWithCachedSizes(&stream);
  }
  return out;
}

/// Accepts missing `required` fields, which the state of each new entity has.
inline result<void> parse_protobuf(const std::string& bytes, google::protobuf::Message& message) {
  const auto* problem =
    !message.ParsePartialFromString(bytes)
      ? " can't be parsed. Its strings must be UTF-8, and its nesting is limited to 100 levels."
    : !protobuf_range_checker{bytes}.fits(message.GetDescriptor())
      ? " has an integer that is too large for its field in this release, or that its enum lacks."
      : nullptr;
  if (problem == nullptr)
    return {};
  return error{errc::invalid_argument,
               "The protobuf message " + std::string{message.GetTypeName()} + problem};
}

} // namespace detail

/// Stores a message in protobuf's binary format, under its full name.
template <class Message>
struct codec<Message, std::enable_if_t<std::is_base_of_v<google::protobuf::Message, Message>>> {
  using stored = fields::formatted_text<detail::protobuf_format<Message>>;
  static constexpr std::uint32_t version = 1;
  /// Bytes from another build of protobuf may differ, which costs one needless write.
  static constexpr bool has_canonical_bytes = true;

  static std::string name() {
    return std::string{Message::descriptor()->full_name()};
  }
  static result<stored> encode(const Message& message) {
    stored out{detail::serialize_protobuf(message)};
    // protobuf serializes some messages that it then refuses to parse.
    google::protobuf::Arena arena;
    if (const auto parsed = detail::parse_protobuf(out, *message.New(&arena)); !parsed)
      return parsed.error();
    return out;
  }
  static std::size_t decoded_bytes(const std::string& bytes) {
    auto& factory = *Message::GetReflection()->GetMessageFactory();
    return detail::protobuf_memory_estimator{bytes, factory}.estimate(*Message::descriptor());
  }
  static result<Message> decode(const std::string& bytes) {
    Message out;
    if (const auto parsed = detail::parse_protobuf(bytes, out); !parsed)
      return parsed.error();
    return out;
  }
};

} // namespace quorate
