// Whether nodes can run in an actor system of the service's.
#pragma once

#include "quorate/result.hpp"

#include <caf/fwd.hpp>

namespace quorate::api {

/// Errors: `invalid_argument`, if its actors or its sockets don't run by themselves, or if it has
/// no sockets.
result<void> can_host(caf::actor_system& host);

} // namespace quorate::api
