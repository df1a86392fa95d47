// Every kind of frame, one a row. The enumeration, the type `message`, who may send what, and which
// build knows it follow from here.
//
// To add one, add a row at the end, with a new minor version and feature level if the last release
// doesn't know it. Numbers are part of the protocol: they are never changed or used again.
//
// Thread safety: constant data.
#pragma once

#include "messages/calls.hpp"
#include "messages/wire.hpp"

#include <cstdint>
#include <string_view>

namespace quorate::wire {

/// What a frame is for, which says from which end of a connection it comes.
enum class frame_purpose : std::uint8_t {
  greeting,       ///< The first frame of either end, and only that.
  upkeep,         ///< Of either end, about the connection itself.
  message,        ///< From the end that connected; not answered.
  own_request,    ///< From the end that connected, and for the node that is asked only.
  shared_request, ///< Likewise, but another node may forward it.
  answer,         ///< From the end that was connected to.
};

/// Since when frames of a kind exist.
struct introduction {
  std::uint8_t minor;          ///< Minor version of the wire, which the header names.
  std::uint16_t feature_level; ///< That the `hello` of a build names which knows the kind.
};

inline constexpr introduction in_1_0{0, 1};
inline constexpr introduction in_1_1{1, 3};
inline constexpr introduction in_1_2{2, 4};

/// row(number, name, message, purpose, the least that its sender has to be, introduction)
// clang-format off
#define QUORATE_WIRE_KINDS(row)                                                                    \
  row(1, hello, hello, greeting, client, in_1_0)                                                   \
  row(2, hello_ack, hello_ack, greeting, client, in_1_0)                                           \
  row(3, heartbeat, heartbeat, upkeep, client, in_1_0)                                             \
  row(4, closing, closing, upkeep, client, in_1_0)                                                 \
  row(16, node_mail, node_mail, message, node, in_1_0)                                             \
  row(32, call_refused, call_refused, answer, node, in_1_0)                                        \
  row(33, kv_request, call<kv::request>, shared_request, client, in_1_0)                           \
  row(34, kv_reply, call<kv::reply>, answer, node, in_1_0)                                         \
  row(35, reconfigure_request, call<membership::reconfigure_request>, shared_request,              \
      operator_, in_1_0)                                                                           \
  row(36, reconfigure_reply, call<membership::reconfigure_reply>, answer, node, in_1_0)            \
  row(37, provision_request, call<membership::provision_request>, own_request, operator_, in_1_0)  \
  row(38, provision_reply, call<ops::provision_reply>, answer, node, in_1_0)                       \
  row(39, status_request, call<ops::status_request>, shared_request, client, in_1_0)               \
  row(40, status_reply, call<node_status>, answer, node, in_1_0)                                   \
  row(41, joined_request, call<ops::joined_request>, own_request, operator_, in_1_0)               \
  row(42, joined_reply, call<ops::joined_reply>, answer, node, in_1_0)                             \
  row(43, question, call<ops::question>, shared_request, client, in_1_0)                           \
  row(44, question_reply, call<ops::question_reply>, answer, node, in_1_0)                         \
  row(45, nodes_request, call<ops::nodes_request>, shared_request, client, in_1_0)                 \
  row(46, nodes_reply, call<ops::nodes_reply>, answer, node, in_1_0)                               \
  row(47, transfer_request, call<ops::transfer_request>, shared_request, operator_, in_1_0)        \
  row(48, transfer_reply, call<ops::transfer_reply>, answer, node, in_1_0)                         \
  row(49, store_request, call<kv::store_request>, shared_request, client, in_1_1)                  \
  row(50, store_reply, call<kv::store_reply>, answer, node, in_1_1)                                \
  row(51, watch_calls, kv::watch_calls, message, client, in_1_1)                                   \
  row(52, watch_report, kv::watch_report, answer, node, in_1_1)                                    \
  row(53, forced_provision_request, call<membership::forced_provision_request>, own_request,       \
      operator_, in_1_1)                                                                           \
  row(54, forward_request, call<forward_request>, own_request, client, in_1_2)                     \
  row(55, forwarded_request, call<forwarded_request>, own_request, node, in_1_2)                   \
  row(56, calls_opening, calls::open_channel, message, client, in_1_2)                                  \
  row(57, shard_request, call<calls::request>, own_request, client, in_1_2)                        \
  row(58, shard_reply, call<calls::reply>, answer, node, in_1_2)
// clang-format on

enum class kind : std::uint8_t {
#define QUORATE_ENUMERATOR(number, name, ...) name = number,
  QUORATE_WIRE_KINDS(QUORATE_ENUMERATOR)
#undef QUORATE_ENUMERATOR
};

struct kind_info {
  std::string_view name{}; ///< The enumerator's own; empty: this build doesn't know the number.
  frame_purpose purpose = frame_purpose::greeting;
  peer_role least_role = peer_role::node;
  introduction since = in_1_0;
};

/// O(1).
const kind_info& info_of(kind x) noexcept;

/// Empty for a number that this build doesn't know.
std::string_view to_string(kind x) noexcept;

/// Whether a frame of this kind asks for an answer.
bool is_request(kind x) noexcept;

/// Whether nodes forward requests of that kind. All others are about the node that is asked itself.
bool is_forwardable(kind x) noexcept;

/// Whether a frame of this kind may come from a peer of this role that has connected.
///
/// A node may send all requests: the service in its process uses its connections. Anybody may ask a
/// node to forward a request, which is then judged itself.
bool may_send(peer_role role, kind x) noexcept;

/// Whether a frame of this kind may come from a node that was connected to: replies, and what ends
/// the connection. Its mail comes on a connection that it has made.
bool acceptor_may_send(kind x) noexcept;

} // namespace quorate::wire
