// Which HTTP ports may call a set of durable entities (docs/http.md).
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

/// The ports that a set accepts, besides those of its own hosts.
enum class other_ports : std::uint8_t {
  /// All ports that name the set. A hook of the `durable_service` makes this `none`.
  automatic,
  with_credentials, ///< Ports that have checked the request's credentials.
  none,
};

/// @cond
namespace detail {

/// The numbers are part of the wire protocol.
enum class request_source : std::uint8_t {
  native = 0,
  own_port = 1,
  other_port = 2,
  other_port_without_credentials = 3,
};

/// The decoded names and values of a URL's query.
using query_parameters = std::vector<std::pair<std::string, std::string>>;

/// The facts about a request that an HTTP port sends to the entity's owner.
struct port_request {
  request_source source = request_source::native;
  query_parameters query{}; ///< Has the fields of a stream's message.
};

} // namespace detail
/// @endcond

} // namespace quorate
