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
constexpr bool is_greeting = std::is_same_v<T, hello> || std::is_same_v<T, hello_ack>;

/// A later minor version may say more behind what this one knows, in a greeting only: it is said
/// before the two know each other's version.
template <class T>
result<message> decoded_greeting(const frame& from) {
  T x{};
  base::decoder f{from.payload};
  const auto whole = f.value(x);
  if (!whole || from.minor <= version_minor) {
    auto done = f.finish();
    if (!done)
      return done.error();
  }
  return message{std::move(x)};
}

template <class T>
result<message> decoded(const frame& from) {
  if constexpr (is_greeting<T>) {
    return decoded_greeting<T>(from);
  } else {
    T x{};
    auto f = std::is_same_v<T, node_mail> ? base::decoder{from.payload.view()}
                                          : base::decoder{from.payload};
    if (!f.value(x) || f.bytes_left() > 0) {
      const auto tail = late_field_reader::open(f);
      if (!tail)
        return tail.error();
      if (auto done = tail->read(x); !done)
        return done.error();
    }
    return message{std::move(x)};
  }
}

using frame_decoder = result<message> (*)(const frame&);

result<message> unknown_kind(const frame& x) {
  return make_error(errc::malformed, "A frame is of kind "
                                       + std::to_string(static_cast<unsigned>(x.what))
                                       + ", which doesn't exist.");
}

template <std::size_t... Is>
frame_decoder decoder_for(kind what, std::index_sequence<Is...>) {
  frame_decoder out = unknown_kind;
  ((kind_for<std::variant_alternative_t<Is, message>> == what
      ? void(out = decoded<std::variant_alternative_t<Is, message>>)
      : void()),
   ...);
  return out;
}

// -- greetings ------------------------------------------------------------------------------------

error wrong(const std::string& what) {
  return make_error(errc::malformed, "A hello " + what + '.');
}

const hello* hello_in(const message& x) noexcept {
  if (const auto* ack = std::get_if<hello_ack>(&x))
    return std::get_if<hello>(&ack->answer);
  return std::get_if<hello>(&x);
}

} // namespace

kind kind_of(const message& x) noexcept {
  return std::visit([](const auto& each) { return kind_for<std::decay_t<decltype(each)>>; }, x);
}

template <class T>
result<void> write(frame_writer& to, const T& x) {
  auto& payload = to.begin(kind_for<T>);
  base::encoder f{payload};
  f.value(x);
  if constexpr (!is_greeting<T>)
    if (to.writes_late_fields())
      write_late_fields(payload, x);
  return to.finish();
}

#define QUORATE_WRITE(number, name, message, ...)                                                  \
  template result<void> write(frame_writer&, const message&);
QUORATE_WIRE_KINDS(QUORATE_WRITE)
#undef QUORATE_WRITE

result<void> write(frame_writer& to, const message& x) {
  return std::visit([&](const auto& each) { return write(to, each); }, x);
}

result<message> read(const frame& x) {
  auto found = decoder_for(x.what, std::make_index_sequence<std::variant_size_v<message>>{})(x);
  if (const auto* greeting = found ? hello_in(*found) : nullptr)
    if (const auto done = check(*greeting); !done)
      found = done.error();
  return found;
}

result<void> check(const hello& x) {
  const auto is_node = x.role == peer_role::node;
  if (x.versions.protocol_min == 0 || x.versions.protocol_min > x.versions.protocol_max)
    return wrong("names no range of protocols");
  if (x.name.empty() || x.name.size() > limits::name_bytes_max)
    return wrong("has a name of " + std::to_string(x.name.size()) + " bytes");
  if (x.cluster_name.size() > limits::name_bytes_max || (is_node && x.cluster_name.empty()))
    return wrong("has a cluster name of " + std::to_string(x.cluster_name.size()) + " bytes");
  if (x.address.size() > limits::name_bytes_max || is_node == x.address.empty())
    return wrong("has an address of " + std::to_string(x.address.size()) + " bytes");
  if (is_node != static_cast<bool>(x.storage) || (!is_node && !(x.boot == boot_number{})))
    return wrong("names a storage exactly if a node says it");
  if (x.limits.frame_bytes < limits::frame_payload_bytes_min)
    return wrong("takes frames of " + std::to_string(x.limits.frame_bytes) + " bytes only");
  if (x.limits.window_bytes < x.limits.frame_bytes)
    return wrong("has a window that is smaller than its frames");
  return {};
}

} // namespace quorate::wire
