// Reports a procedure call that crashes or blocks its node, so that the next leader doesn't run it.
//
// A procedure runs on the thread that also serves the node's connections. So the report is sent by
// another thread, on connections of its own.
#pragma once

#include "actors/network/network_settings.hpp"
#include "runtime/procedures/catalog.hpp"

#include <chrono>
#include <memory>

namespace quorate::api {

/// Wraps the procedures with a watchdog, whose thread lives as long as the result. Returns null for
/// a null table. Only one procedure may run at a time.
std::shared_ptr<const procedures::table> wrap_with_watchdog(
  const std::shared_ptr<const procedures::table>& registered,
  std::shared_ptr<const network::network_settings> network,
  std::chrono::milliseconds election_timeout);

} // namespace quorate::api
