// Authorizes HTTP requests while auth is enabled, by Basic authentication or a client certificate.
#pragma once

#include "service/http/exchange.hpp"

#include <quorate/access_control.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace quorate::web {

/// Returns a client whose requests time out early enough for a login to get status 503 before
/// monitoring systems give up. The timeout outlasts a typical election.
client with_login_timeout(const client& store);

/// Returns the user name of Basic authentication, which may be false, or an empty string.
std::string claimed_user(const request& incoming);

/// Returns the response for a failed authorization: 401, 403 or 503.
response access_error_response(const error& failure);

/// Fails closed: if no node can tell whether auth is enabled, a request gets status 503. The two
/// exceptions are described at `set_has_cluster` and `refresh_auth_state`.
///
/// Thread safety: all methods may be called from any thread. `authorize` and `check_access` block.
class http_authorizer {
public:
  explicit http_authorizer(access_control auth) : auth_(std::move(auth)) {
    // nop
  }

  /// Returns the identity of an admitted request. The store still has to authorize each operation.
  result<principal> authorize(const request& incoming, clearance needed);
  /// Returns the identity that `authorize` would check without a login. Doesn't block, and verifies
  /// nothing.
  principal presumed_identity(const request& incoming);
  /// Returns the error response, or nullopt if access is allowed.
  std::optional<response> check_access(const request& incoming, clearance needed);

  /// A node that has never been in a cluster has no users and no data, so it admits all requests.
  void set_has_cluster(bool has_cluster) noexcept {
    has_cluster_ = has_cluster;
  }
  /// Queries, without blocking, whether auth is enabled. If auth was disabled at the last reply,
  /// requests are admitted during an outage, as a member admits them by its own replica. Call every
  /// second while there is a leader, or never.
  void refresh_auth_state();

private:
  enum class auth_state : std::uint8_t { unknown, disabled, enabled };

  result<principal> authorize_by_password(const std::string& authorization, bool needs_rights,
                                          clearance needed);
  result<access_status> admit(const principal& identity, clearance needed);
  std::optional<principal> find_cached_login(const std::string& authorization);
  result<principal> log_in(const std::string& authorization, std::uint64_t auth_revision);

  const access_control auth_;
  std::atomic<bool> has_cluster_{true};
  /// Shared with the callback of `refresh_auth_state`, which alone may set `disabled`.
  const std::shared_ptr<std::atomic<auth_state>>
    last_auth_state_ = std::make_shared<std::atomic<auth_state>>(auth_state::unknown);
  std::mutex mutex_; ///< Guards the following members.
  /// Caches successful logins, keyed by the Authorization header, because browsers send the
  /// password with every request and hashing it is slow.
  std::map<std::string, principal> login_cache_;
  /// The headers whose passwords were wrong at `refused_logins_revision_` of the auth state.
  std::set<std::string> refused_logins_;
  std::uint64_t refused_logins_revision_ = 0;
  /// Concurrent requests with the same Authorization header share one login.
  std::map<std::string, std::shared_future<result<principal>>> logins_in_flight_;
  /// After a login has timed out, others fail immediately until this time, so that they don't
  /// queue.
  std::chrono::steady_clock::time_point logins_fail_until_;
  error login_failure_;
};

} // namespace quorate::web
