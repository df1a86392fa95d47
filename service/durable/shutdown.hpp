// The graceful shutdown of a durable service, which hung user code can't block.
#pragma once

#include "service/durable/entity_server.hpp"
#include "service/lifecycle.hpp"

#include <quorate/durable.hpp>
#include <quorate/queue.hpp>

#include <algorithm>
#include <chrono>
#include <deque>
#include <memory>

namespace quorate::service {

struct service_parts {
  std::deque<durable_entities> sets;
  std::deque<queue_workers> workers;
  std::unique_ptr<entity_server> server;
};

/// Limits a timeout to a year, so that sums and deadlines can't overflow.
inline std::chrono::milliseconds bounded_timeout(std::chrono::milliseconds timeout) {
  return std::clamp<std::chrono::milliseconds>(timeout, {}, std::chrono::hours{24 * 365});
}

/// Drains the port, lets the running jobs finish or time out, and hands off all sets. If other user
/// code then outlasts `patience`, logs that; a service that owns its process also stops the node,
/// and exits with code 1.
void stop_service_parts(lifecycle& process, std::chrono::milliseconds patience,
                        service_parts parts);

} // namespace quorate::service
