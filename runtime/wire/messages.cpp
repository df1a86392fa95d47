#include "runtime/wire/messages.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/wire/late_fields.hpp"

#include <cstddef>
#include <string>
#include <type_traits>
#include <utility>

namespace quorate::wire {

namespace {

static_assert(membership::this_build.protocol_max == version_major,
              "the protocol's version is the wire's major version");

// -- decoding -------------------------------------------------------------------------------------

template <class T>
constexpr bool is_handshake_message = std::is_same_v<T, hello> || std::is_same_v<T, hello_ack>;

/// Decodes a handshake message. Tolerates trailing bytes from a newer minor version, because the
/// handshake is sent before the two sides know each other's version.
template <class T>
result<message> decode_handshake(const frame& from) {
  T content{};
  base::decoder f{from.payload};
  const auto whole = f.value(content);
  if (!whole || from.minor <= version_minor) {
    auto done = f.finish();
    if (!done)
      return done.error();
  }
  return message{std::move(content)};
}

template <class T>
result<message> decode_payload(const frame& from) {
  if constexpr (is_handshake_message<T>) {
    return decode_handshake<T>(from);
  } else {
    T content{};
    auto f = std::is_same_v<T, node_mail> ? base::decoder{from.payload.view()}
                                          : base::decoder{from.payload};
    if (!f.value(content) || f.bytes_left() > 0) {
      const auto tail = late_field_reader::parse(f);
      if (!tail)
        return tail.error();
      if (auto done = tail->read(content); !done)
        return done.error();
    }
    return message{std::move(content)};
  }
}

using frame_decoder = result<message> (*)(const frame&);

result<message> reject_unknown_kind(const frame& x) {
  return make_error(errc::malformed, "A frame is of kind "
                                       + std::to_string(static_cast<unsigned>(x.type))
                                       + ", which doesn't exist.");
}

template <std::size_t... Is>
frame_decoder decoder_for(kind type, std::index_sequence<Is...>) {
  frame_decoder out = reject_unknown_kind;
  ((kind_for<std::variant_alternative_t<Is, message>> == type
      ? void(out = decode_payload<std::variant_alternative_t<Is, message>>)
      : void()),
   ...);
  return out;
}

// -- handshakes -----------------------------------------------------------------------------------

error malformed_hello(const std::string& problem) {
  return make_error(errc::malformed, "A hello " + problem + '.');
}

const hello* find_hello(const message& x) noexcept {
  if (const auto* ack = std::get_if<hello_ack>(&x))
    return std::get_if<hello>(&ack->answer);
  return std::get_if<hello>(&x);
}

} // namespace

kind kind_of(const message& x) noexcept {
  return std::visit([](const auto& each) { return kind_for<std::decay_t<decltype(each)>>; }, x);
}

template <class T>
result<void> write(frame_writer& writer, const T& content) {
  auto& payload = writer.begin(kind_for<T>);
  base::encoder f{payload};
  f.value(content);
  if constexpr (!is_handshake_message<T>)
    write_late_fields(payload, content);
  return writer.finish();
}

#define QUORATE_WRITE(number, name, message, ...)                                                  \
  template result<void> write(frame_writer&, const message&);
QUORATE_WIRE_KINDS(QUORATE_WRITE)
#undef QUORATE_WRITE

result<void> write(frame_writer& to, const message& x) {
  return std::visit([&](const auto& each) { return write(to, each); }, x);
}

result<message> read(const frame& x) {
  auto found = decoder_for(x.type, std::make_index_sequence<std::variant_size_v<message>>{})(x);
  if (const auto* greeting = found ? find_hello(*found) : nullptr)
    if (const auto done = check(*greeting); !done)
      found = done.error();
  return found;
}

result<void> check(const hello& peer) {
  const auto is_node = peer.role == peer_role::node;
  if (peer.versions.protocol_min == 0 || peer.versions.protocol_min > peer.versions.protocol_max)
    return malformed_hello("names no range of protocols");
  if (peer.name.empty() || peer.name.size() > limits::name_bytes_max)
    return malformed_hello("has a name of " + std::to_string(peer.name.size()) + " bytes");
  if (peer.cluster_name.size() > limits::name_bytes_max || (is_node && peer.cluster_name.empty()))
    return malformed_hello("has a cluster name of " + std::to_string(peer.cluster_name.size())
                           + " bytes");
  if (peer.address.size() > limits::name_bytes_max || is_node == peer.address.empty())
    return malformed_hello("has an address of " + std::to_string(peer.address.size()) + " bytes");
  if (is_node != static_cast<bool>(peer.storage) || (!is_node && !(peer.boot == boot_number{})))
    return malformed_hello("names a storage exactly if a node says it");
  if (peer.limits.frame_bytes < limits::frame_payload_bytes_min)
    return malformed_hello("takes frames of " + std::to_string(peer.limits.frame_bytes)
                           + " bytes only");
  if (peer.limits.window_bytes < peer.limits.frame_bytes)
    return malformed_hello("has a window that is smaller than its frames");
  return {};
}

} // namespace quorate::wire
