// The requests of the dashboard's page `/data`, which lists and changes jobs and durable entities
// with the viewer's permissions (docs/monitoring.md).
#pragma once

#include "platform/task_thread.hpp"
#include "service/log.hpp"
#include "web/http_authorizer.hpp"

#include <quorate/client.hpp>

#include <array>
#include <atomic>
#include <cstddef>

namespace quorate::service {

/// Has its own threads, so that a slow listing doesn't delay `/metrics`.
///
/// Thread safety: `accept` may be called from any thread.
class data_browser {
public:
  /// `store` must be a client obtained from a node. `log` receives each change, unless it is null.
  data_browser(client store, web::http_authorizer& authorizer, service_log* log);

  /// Handles a request to `/data/list`, `/data/names` or `/data/change`. Doesn't block.
  void accept(const web::exchange_ptr& exchange);

private:
  web::response handle(const web::request& request);

  const client store_;
  web::http_authorizer& authorizer_;
  service_log* const log_;
  std::atomic<std::size_t> unfinished_requests_{0};
  std::array<platform::task_thread, 2> threads_; ///< For reads, and for changes.
};

} // namespace quorate::service
