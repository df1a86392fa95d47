// Serves a service's own operations at the entities' port (docs/backend.md).
//
// Thread safety: functions without shared state.
#pragma once

#include "service/json_api/json_call.hpp"

#include <quorate/service/operation.hpp>

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace quorate::service {

struct served_operations {
  std::vector<service_operation> all{};
  std::optional<service_client> service{}; ///< Set if there are operations.
};

/// Errors: `invalid_argument`, also if an operation's path is taken, or is one of the `pages`.
result<std::vector<exposed_message>> describe_operations(
  const std::vector<service_operation>& operations, const std::vector<std::string>& pages);

/// Returns the tagged reply. An exception or an invalid cookie is `handler_failed`.
result<std::string> run_operation(const service_operation& operation, operation_call& call,
                                  std::string_view tagged);

/// `log` gets the failures whose text the caller must not see.
json_route operation_route(const service_operation& operation, const service_client& service,
                           std::function<void(const error&)> log);

} // namespace quorate::service
