// The caller of a request to an entity, and the rules that depend on that caller (ADR 57).
//
// Thread safety: values, and functions without shared state.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/durable/ports.hpp"
#include "quorate/result.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::durable {

/// A request's caller. Empty for an anonymous HTTP caller. Unset for a node or an operator that
/// names no caller, which is trusted, because it could name any caller.
using caller_name = std::optional<std::string>;

/// Accompanies a shard call.
struct caller_info {
  std::string caller{};
  detail::port_request port{};
  bool is_relayed = false;   ///< The connection's peer is a host that has passed the call on.
  bool allows_stale = false; ///< See `request_options`.
  /// The name in the client certificate of the request's connection. Empty for any other peer.
  std::string client{};

  caller_name name() const {
    return port.source == detail::request_source::native && caller.empty() ? caller_name{} : caller;
  }
};

/// Returns an empty text if all fields have their defaults.
std::string write_caller_info(const caller_info& x);
/// Accepts any input. Errors: `malformed`, and those of `check_caller`.
result<caller_info> read_caller_info(std::string_view bytes);

/// Returns the `caller_info` that a relay passes on for a client's call.
std::string with_client(std::string_view bytes, const std::string& client);
/// Makes the `client`, if there is one, the request's caller. Errors: `permission_denied` if that
/// client has named another caller.
result<void> confine_to_client(caller_info& from);

/// Errors: `invalid_argument`.
result<void> check_caller(std::string_view name);
/// Errors: `permission_denied`.
result<void> check_source(detail::request_source source, other_ports accepted);

/// Returns the stored form of an encoded `reply_record` that only `caller` may get.
std::string bind_reply(const caller_name& caller, const shared_bytes& reply);
/// Returns the encoded `reply_record` in a stored reply, which an earlier release may have stored
/// without a caller. Errors: `invalid_argument` if the reply
/// belongs to another caller; `malformed`.
result<shared_bytes> reply_for(const caller_name& caller, const shared_bytes& stored);

} // namespace quorate::durable
