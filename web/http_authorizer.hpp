// Authorizes HTTP requests while auth is enabled, by Basic authentication or a client certificate.
#pragma once

#include "web/exchange.hpp"

#include <quorate/access_control.hpp>

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace quorate::web {

/// Thread safety: `check_access` may be called from any thread that may block.
class http_authorizer {
public:
  explicit http_authorizer(access_control auth) : auth_(std::move(auth)) {
    // nop
  }

  /// Returns the error response (401, 403 or 503), or nullopt if access is allowed.
  std::optional<response> check_access(const request& incoming, clearance needed);
  /// Returns the identity that the request claims. The store still has to authorize each operation.
  principal identify(const request& incoming);

private:
  result<principal> log_in(const std::string& authorization);

  const access_control auth_;
  std::mutex mutex_; ///< Guards `login_cache_`.
  /// Caches successful logins, keyed by the Authorization header, because browsers send the
  /// password with every request and hashing it is slow.
  std::map<std::string, principal> login_cache_;
};

} // namespace quorate::web
