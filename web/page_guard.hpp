// Who may see a page while rights are on: known by HTTP's Basic scheme, or by a certificate.
#pragma once

#include "web/exchange.hpp"

#include <quorate/access_control.hpp>

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

namespace quorate::web {

/// Thread safety: `refusal` may be called from any thread that may wait.
class http_authorizer {
public:
  explicit http_authorizer(access_control auth) : auth_(std::move(auth)) {
    // nop
  }

  /// The answer in place of the page: 401, 403 or 503. None: it may be shown.
  std::optional<response> check_access(const request& incoming, clearance needed);
  /// The identity that the request claims. The store still has to authorize each call.
  principal identify(const request& incoming);

private:
  result<principal> log_in(const std::string& authorization);

  const access_control auth_;
  std::mutex mutex_; ///< Guards `known_`.
  /// By their header fields: a browser sends its password with each request, and hashing is slow.
  std::map<std::string, principal> login_cache_;
};

} // namespace quorate::web
