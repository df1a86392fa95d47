// The final status of an RPC, shared by gRPC and the JSON gateway.
#pragma once

#include <functional>
#include <string>

namespace quorate::etcd {

/// The standard gRPC status codes.
enum class status_code : int {
  ok = 0,
  cancelled = 1,
  unknown = 2,
  invalid_argument = 3,
  deadline_exceeded = 4,
  not_found = 5,
  already_exists = 6,
  permission_denied = 7,
  resource_exhausted = 8,
  failed_precondition = 9,
  aborted = 10,
  out_of_range = 11,
  unimplemented = 12,
  internal = 13,
  unavailable = 14,
  unauthenticated = 16,
};

struct outcome {
  status_code code = status_code::ok;
  std::string message; ///< Clients match some of these messages exactly.

  explicit operator bool() const noexcept {
    return code == status_code::ok;
  }
};

/// Called once, on any thread, when the response is complete.
using done_callback = std::function<void(outcome)>;

} // namespace quorate::etcd
