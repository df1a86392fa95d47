// What is in a frame: each kind is one message, in the encoding of runtime/base/encoder.hpp.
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
struct variant_of {
  using type = std::variant<Ts...>;
};

/// Every message that travels between processes, in the order of `QUORATE_WIRE_KINDS`.
#define QUORATE_ALTERNATIVE(number, name, message, ...) , message
using message = variant_of<void QUORATE_WIRE_KINDS(QUORATE_ALTERNATIVE)>::type;
#undef QUORATE_ALTERNATIVE

/// The kind of a message's type.
template <class T>
constexpr kind kind_for = T::has_no_kind;

#define QUORATE_KIND_FOR(number, name, message, ...)                                               \
  template <>                                                                                      \
  inline constexpr kind kind_for<message> = kind::name;
QUORATE_WIRE_KINDS(QUORATE_KIND_FOR)
#undef QUORATE_KIND_FOR

/// Which frames a message stands in.
kind kind_of(const message& x) noexcept;

/// Appends a frame with `x`, which is one of the alternatives of `message`. Errors, of which
/// nothing is left in the buffer: `invalid_argument` if it is longer than the peer takes.
/// Complexity: linear in the bytes appended.
template <class T>
result<void> write(frame_writer& writer, const T& content);
result<void> write(frame_writer& to, const message& x);

/// The message in a frame. Takes any frame. Errors: `malformed`, with a sentence that says where.
///
/// What it says is well formed by its type; whether it makes sense is for those to judge whom it is
/// for. Only a `hello` is judged here (`check`), because everything rests on it.
///
/// Byte strings of calls share the frame's payload. Those of `node_mail` are copies: a log and a
/// store keep single entries and values for long, and each would keep a whole append in memory.
///
/// Complexity: linear in the payload.
result<message> read(const frame& x);

/// Whether a `hello` says what its role has to say, within bounds. Errors: `malformed`.
result<void> check(const hello& peer);

} // namespace quorate::wire
