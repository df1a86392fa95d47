// The requests of the dashboard's page `/data`, which lists and changes jobs and durable entities
// with the viewer's permissions (docs/monitoring.md).
#pragma once

#include "service/json_api/json_router.hpp"
#include "service/serving_state.hpp"

#include <quorate/client.hpp>
#include <quorate/service/log.hpp>

namespace quorate::service {

/// Has its own threads, so that a slow listing doesn't delay `/metrics`.
///
/// Thread safety: `accept` may be called from any thread.
class data_browser {
public:
  static constexpr const char* paths[] = {"/data/names", "/data/list", "/data/change"};

  /// `store` must be a client obtained from a node. `log` receives each change. The pointers may be
  /// null; otherwise they must outlive this object.
  data_browser(const client& store, serving_state* serving, service_log* log);

  /// Handles a request to one of the `paths`. Doesn't block.
  void accept(const web::exchange_ptr& exchange) {
    router_.accept(exchange);
  }

private:
  json_router router_;
};

} // namespace quorate::service
