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
class page_guard {
public:
  explicit page_guard(access_control rights) : rights_(std::move(rights)) {
    // nop
  }

  /// The answer in place of the page: 401, 403 or 503. None: it may be shown.
  std::optional<response> refusal(const request& asked, clearance needed);
  /// The identity that the request claims. The store still has to authorize each call.
  principal identify(const request& asked);

private:
  result<principal> log_in(const std::string& authorization);

  const access_control rights_;
  std::mutex mutex_; ///< Guards `known_`.
  /// By their header fields: a browser sends its password with each request, and hashing is slow.
  std::map<std::string, principal> known_;
};

} // namespace quorate::web
