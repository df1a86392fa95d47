// The routes of producers and workers in other languages (docs/queues.md).
#pragma once

#include "platform/task_pool.hpp"
#include "service/json_api/json_router.hpp"
#include "service/queues/long_polls.hpp"

#include <quorate/client.hpp>

#include <memory>

namespace quorate::service {

/// The dependencies of the routes. They must outlive the router's `stop`.
struct queue_api {
  client store; ///< A client obtained from a node.
  json_router& router;
  std::shared_ptr<long_polls> polls = std::make_shared<long_polls>();
  platform::task_pool timer{"q.queue-timer"};
};

void add_queue_routes(queue_api& api);

} // namespace quorate::service
