// What the two ends of a connection between processes say to each other, beside the messages that
// they carry for others: who they are, that they live, and that they end.
#pragma once

#include "quorate/bytes.hpp"
#include "messages/enum_bounds.hpp"
#include "messages/inspect.hpp"
#include "messages/kv.hpp"
#include "messages/principal.hpp"
#include "messages/store.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <type_traits>
#include <variant>

namespace quorate::wire {

/// As what somebody connects, which says what may be asked of the other end.
enum class peer_role : std::uint8_t {
  node = 1,      ///< Speaks consensus, and only under its own name.
  client = 2,    ///< Uses the store.
  operator_ = 3, ///< Changes membership, too.
};

/// What the sender of a `hello` takes on this connection. The other end stays within it.
struct link_limits {
  std::uint64_t frame_bytes = 0;  ///< The longest payload of a frame.
  std::uint64_t window_bytes = 0; ///< Bytes under way to it, before it has read any of them.
};

/// The first frame of whoever connects. Answered by `hello_ack`.
struct hello {
  node_versions versions; ///< The protocol is the wire's major version (docs/internals/wire.md).
  std::string cluster_name;
  fingerprint cluster; ///< None: a node that isn't registered, or a client that takes any.
  peer_role role = peer_role::client;
  std::string name;    ///< Of the node, client or operator.
  std::string address; ///< Where a node is reached; empty for others.
  storage_id storage;  ///< Of a node; none for others.
  boot_number boot;    ///< Likewise.
  link_limits limits;
};

/// The first frame of whoever was connected to: its own `hello` if it takes the connection, else
/// why it doesn't, and it closes.
struct hello_ack {
  std::variant<error, hello> answer;
};

/// "I live", when there was nothing else to say for a while. Not answered: the other end says so by
/// itself.
struct heartbeat {};

/// The last frame of a connection that ends in order. What was asked and not answered may have
/// happened.
struct closing {
  error why; ///< `none`: it isn't needed any more.
  /// From the end that accepted the connection: how many shard calls it has read. It reads no more,
  /// so the later calls never started.
  std::optional<std::uint64_t> received_calls{};
};

/// Tells a caller's request from its others on the same connection, until it is answered.
using call_id = strong<struct call_id_tag, std::uint64_t>;

/// A request of a client or operator, or the reply to it, which bears the same id.
template <class Content>
struct call {
  call_id id{};
  Content content;
  principal by{}; ///< Of requests to the store only.
};

/// In place of a reply: the other end didn't pass the request on.
struct call_refused {
  call_id id{};
  error why;
};

/// A request as it stands in a frame of its own. Whoever forwards it doesn't read it.
struct enclosed_request {
  std::uint8_t kind = 0;
  shared_bytes payload;
};

/// Its sender doesn't reach the node that the request is for: the receiver is to forward it.
struct forward_request {
  std::string to; ///< Address of the node that is to answer.
  enclosed_request request;
};

/// A request that a node forwards, with the role and the name that its caller has proven there.
struct forwarded_request {
  peer_role role = peer_role::client;
  std::string name;
  enclosed_request request;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, link_limits> inspect(Inspector& f, link_limits& x) {
  return f.object(x).fields(f.field("frame_bytes", x.frame_bytes),
                            f.field("window_bytes", x.window_bytes));
}

template <class Inspector>
inspected<Inspector, hello> inspect(Inspector& f, hello& x) {
  return f.object(x).fields(f.field("versions", x.versions),
                            f.field("cluster_name", x.cluster_name), f.field("cluster", x.cluster),
                            f.field("role", x.role), f.field("name", x.name),
                            f.field("address", x.address), f.field("storage", x.storage),
                            f.field("boot", x.boot), f.field("limits", x.limits));
}

template <class Inspector>
inspected<Inspector, hello_ack> inspect(Inspector& f, hello_ack& x) {
  return f.object(x).fields(f.field("answer", x.answer));
}

template <class Inspector>
inspected<Inspector, heartbeat> inspect(Inspector& f, heartbeat& x) {
  return f.object(x).fields();
}

template <class Inspector>
inspected<Inspector, closing> inspect(Inspector& f, closing& x) {
  return f.object(x).fields(f.field("why", x.why));
}

template <class Visitor>
void late_fields(Visitor& f, closing& x) {
  f(1, x.received_calls);
}

template <class Inspector, class Content>
inspected<Inspector, call<Content>> inspect(Inspector& f, call<Content>& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("content", x.content));
}

template <class Content>
inline constexpr bool
  is_for_store = std::is_same_v<Content, kv::request> || std::is_same_v<Content, kv::store_request>;

/// See runtime/wire/late_fields.hpp.
template <class Visitor, class Content, class = std::enable_if_t<is_for_store<Content>>>
void late_fields(Visitor& f, call<Content>& x) {
  f(200, x.by);
}

template <class Content>
bool has_usual_late_fields(const call<Content>& x) noexcept {
  return is_trusted(x.by) && x.by.user.empty() && x.by.revision == 0 && !x.by.needs_rights;
}

template <class Inspector>
inspected<Inspector, call_refused> inspect(Inspector& f, call_refused& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("why", x.why));
}

template <class Inspector>
inspected<Inspector, enclosed_request> inspect(Inspector& f, enclosed_request& x) {
  return f.object(x).fields(f.field("kind", x.kind), f.field("payload", x.payload));
}

template <class Inspector>
inspected<Inspector, forward_request> inspect(Inspector& f, forward_request& x) {
  return f.object(x).fields(f.field("to", x.to), f.field("request", x.request));
}

template <class Inspector>
inspected<Inspector, forwarded_request> inspect(Inspector& f, forwarded_request& x) {
  return f.object(x).fields(f.field("role", x.role), f.field("name", x.name),
                            f.field("request", x.request));
}

} // namespace quorate::wire

namespace quorate::base {

template <>
struct enum_bounds<wire::peer_role>
  : contiguous_enum_range<wire::peer_role, wire::peer_role::node, wire::peer_role::operator_> {};

} // namespace quorate::base
