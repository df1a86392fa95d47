// Authenticates the requests of all JSON APIs, and authorizes the calls to entities. Only a login
// waits for a thread.
#pragma once

#include "platform/task_pool.hpp"
#include "service/http/http_authorizer.hpp"
#include "service/json_api/callback_gate.hpp"

#include <quorate/access_control.hpp>
#include <quorate/client.hpp>

#include <functional>
#include <memory>
#include <string>

namespace quorate::service {

/// Thread safety: `authorize` may be called from any thread, and doesn't block.
class access_check {
public:
  using decision_callback = std::function<void(principal, const result<void>& permitted)>;

  /// `store` must be a client obtained from a node. `gate` must be closed before the destructor.
  access_check(const client& store, std::shared_ptr<callback_gate> gate);

  /// Calls `done` with the user, if that is verified, and the decision, unless the gate has closed.
  /// With an empty `set`, any user is admitted, and the store authorizes each operation.
  void authorize(const web::exchange_ptr& exchange, const std::string& set, decision_callback done);

private:
  void log_in(const web::exchange_ptr& exchange, const std::string& set,
              const decision_callback& done);

  const access_control auth_;
  web::http_authorizer authorizer_;
  const std::shared_ptr<callback_gate> gate_;
  platform::task_pool logins_; ///< Declared last, because its tasks use the other members.
};

} // namespace quorate::service
