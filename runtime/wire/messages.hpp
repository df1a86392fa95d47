// Encodes and decodes frame payloads. Each frame kind carries one message type, encoded as in
// runtime/base/encoder.hpp.
//
//   std::string buffer;
//   frame_writer out{buffer, peer_takes};
//   result<void> done = write(out, node_mail{...});
//   result<message> got = read(frame);
//
// Thread safety: free functions without shared state.
#pragma once

#include "quorate/result.hpp"
#include "quorate/status.hpp"
#include "messages/kv.hpp"
#include "messages/membership.hpp"
#include "messages/node.hpp"
#include "messages/ops.hpp"
#include "messages/store.hpp"
#include "messages/watch.hpp"
#include "messages/wire.hpp"
#include "runtime/wire/frame.hpp"

#include <variant>

namespace quorate::wire {

template <class None, class... Ts>
struct variant_without_first {
  using type = std::variant<Ts...>;
};

/// Every message that travels between processes, in the order of `QUORATE_WIRE_KINDS`.
#define QUORATE_ALTERNATIVE(number, name, message, ...) , message
using message = variant_without_first<void QUORATE_WIRE_KINDS(QUORATE_ALTERNATIVE)>::type;
#undef QUORATE_ALTERNATIVE

/// The frame kind that carries messages of type `T`.
template <class T>
constexpr kind kind_for = T::has_no_kind;

#define QUORATE_KIND_FOR(number, name, message, ...)                                               \
  template <>                                                                                      \
  inline constexpr kind kind_for<message> = kind::name;
QUORATE_WIRE_KINDS(QUORATE_KIND_FOR)
#undef QUORATE_KIND_FOR

/// Returns the frame kind of a message.
kind kind_of(const message& x) noexcept;

/// Appends a frame with one of the alternatives of `message`. Errors: `invalid_argument` if it
/// exceeds the peer's limit; the buffer is then unchanged. Complexity: linear in the bytes
/// appended.
template <class T>
result<void> write(frame_writer& writer, const T& content);
result<void> write(frame_writer& to, const message& x);

/// Decodes an untrusted frame. Errors: `malformed`, with the position of the problem.
///
/// Checks only the encoding; the receiver validates the content. The exception is `hello`, which is
/// validated here (`check`) because all later checks rely on it.
///
/// Byte strings in calls share the frame's payload. Byte strings in `node_mail` are copied, because
/// a long-lived entry or value would otherwise pin a whole append in memory.
///
/// Complexity: linear in the payload.
result<message> read(const frame& x);

/// Checks that a `hello` has the fields its role requires, within their limits. Errors:
/// `malformed`.
result<void> check(const hello& peer);

} // namespace quorate::wire
