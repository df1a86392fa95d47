// The table of frame kinds. It defines the `kind` enumeration, the `message` variant, the roles
// that may send each kind, and the version that introduced it.
//
// To add a kind, append a row with a new minor version, and send it only to peers whose `hello` has
// the new feature level. The numbers are part of the protocol, and are never changed or reused.
//
// Thread safety: constant data.
#pragma once

#include "messages/calls.hpp"
#include "messages/wire.hpp"

#include <cstdint>
#include <string_view>

namespace quorate::wire {

/// A frame's purpose, which determines which side may send it.
enum class frame_purpose : std::uint8_t {
  handshake,      ///< Each side's first frame.
  control,        ///< Connection management, from either side.
  message,        ///< A one-way message from the side that opened the connection.
  direct_request, ///< A request for the receiving node itself, which can't be forwarded.
  routed_request, ///< A request that may be forwarded to another node.
  reply,          ///< A reply from the side that accepted the connection.
};

/// row(number, name, message, purpose, minimum sender role, minor version that introduced it)
// clang-format off
#define QUORATE_WIRE_KINDS(row)                                                                    \
  row(1, hello, hello, handshake, client, 0)                                                       \
  row(2, hello_ack, hello_ack, handshake, client, 0)                                               \
  row(3, heartbeat, heartbeat, control, client, 0)                                                 \
  row(4, closing, closing, control, client, 0)                                                     \
  row(16, node_mail, node_mail, message, node, 0)                                                  \
  row(32, call_refused, call_refused, reply, node, 0)                                              \
  row(33, kv_request, call<kv::request>, routed_request, client, 0)                                \
  row(34, kv_reply, call<kv::reply>, reply, node, 0)                                               \
  row(35, reconfigure_request, call<membership::reconfigure_request>, routed_request,              \
      operator_, 0)                                                                                \
  row(36, reconfigure_reply, call<membership::reconfigure_reply>, reply, node, 0)                  \
  row(37, provision_request, call<membership::provision_request>, direct_request, operator_, 0)    \
  row(38, provision_reply, call<ops::provision_reply>, reply, node, 0)                             \
  row(39, status_request, call<ops::status_request>, routed_request, client, 0)                    \
  row(40, status_reply, call<node_status>, reply, node, 0)                                         \
  row(41, joined_request, call<ops::joined_request>, direct_request, operator_, 0)                 \
  row(42, joined_reply, call<ops::joined_reply>, reply, node, 0)                                   \
  row(43, question, call<ops::question>, routed_request, client, 0)                                \
  row(44, question_reply, call<ops::question_reply>, reply, node, 0)                               \
  row(45, nodes_request, call<ops::nodes_request>, routed_request, client, 0)                      \
  row(46, nodes_reply, call<ops::nodes_reply>, reply, node, 0)                                     \
  row(47, transfer_request, call<ops::transfer_request>, routed_request, operator_, 0)             \
  row(48, transfer_reply, call<ops::transfer_reply>, reply, node, 0)                               \
  row(49, store_request, call<kv::store_request>, routed_request, client, 1)                       \
  row(50, store_reply, call<kv::store_reply>, reply, node, 1)                                      \
  row(51, watch_calls, kv::watch_request_batch, message, client, 1)                                \
  row(52, watch_report, kv::watch_update_batch, reply, node, 1)                                    \
  row(53, forced_provision_request, call<membership::forced_provision_request>, direct_request,    \
      operator_, 1)                                                                                \
  row(54, forward_request, call<forward_request>, direct_request, client, 2)                       \
  row(55, forwarded_request, call<forwarded_request>, direct_request, node, 2)                     \
  row(56, calls_opening, calls::open_channel, message, client, 2)                                  \
  row(57, shard_request, call<calls::request>, direct_request, client, 2)                          \
  row(58, shard_reply, call<calls::reply>, reply, node, 2)
// clang-format on

enum class kind : std::uint8_t {
#define QUORATE_ENUMERATOR(number, name, ...) name = number,
  QUORATE_WIRE_KINDS(QUORATE_ENUMERATOR)
#undef QUORATE_ENUMERATOR
};

struct frame_kind_info {
  std::string_view name{}; ///< The enumerator's name; empty for an unknown number.
  frame_purpose purpose = frame_purpose::handshake;
  peer_role min_sender_role = peer_role::node;
  std::uint8_t minor = 0; ///< The minor version that introduced the kind; frame headers have it.
};

/// Returns the properties of a frame kind. O(1).
const frame_kind_info& info_of(kind x) noexcept;

/// Returns the name of a frame kind, or an empty string if this build doesn't know the kind.
std::string_view to_string(kind x) noexcept;

/// Returns whether a frame of this kind expects a reply.
bool is_request(kind x) noexcept;

/// Returns whether nodes forward requests of this kind. Other requests concern the receiving node
/// itself.
bool is_forwardable(kind x) noexcept;

/// Returns whether a dialing peer with this role may send a frame of this kind.
///
/// A node may send every kind of request, because an application that embeds the node uses the
/// node's connections. Any peer may request forwarding; the enclosed request is then checked
/// separately.
bool may_send(peer_role role, kind x) noexcept;

/// Returns whether the node that accepted a connection may send this kind of frame on it: only
/// replies and connection management. For its own `node_mail`, that node opens a separate
/// connection.
bool acceptor_may_send(kind x) noexcept;

} // namespace quorate::wire
