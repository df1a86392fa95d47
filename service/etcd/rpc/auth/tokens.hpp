// Issues and caches auth tokens, so that a request with a known token needs no lookup. The store
// checks whether the token's password is still current.
#pragma once

#include "service/etcd/rpc/cluster.hpp"

#include <quorate/access_control.hpp>

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>

namespace quorate::etcd {

/// A simple (non-JWT) token is granted 1.1 times its TTL, and is renewed on use once less than one
/// TTL remains. It thus lasts a full TTL after its last use on any endpoint, while renewals write
/// few log entries.
///
/// Thread safety: all methods may be called from any thread.
class tokens : public std::enable_shared_from_this<tokens> {
public:
  tokens(access_control access, const cluster& backend);

  /// Issues a token for `holder`. May block on the cluster.
  result<std::string> issue(const principal& holder);

  /// Returns the token's user, or `nullopt` on a cache miss, after which the caller should use
  /// `fetch_principal`.
  std::optional<principal> find_cached_principal(const std::string& token);
  void fetch_principal(const std::string& token, client::callback<principal> done);

  /// Returns the token's user for a keep-alive. Also accepts an expired JWT, or a cached simple
  /// token that a password change revoked. Counts as a use of a simple token. Returns `nullopt` for
  /// an uncached or invalid token.
  std::optional<std::string> authenticate_keep_alive(const std::string& token);

private:
  using clock = std::chrono::steady_clock;
  struct cached_token {
    principal holder;
    clock::time_point expires_at;
    bool is_renewing = false;
    /// True if a password change revoked the token. Only lease keep-alives still extend this cache
    /// entry.
    bool is_revoked = false;
  };

  void add_to_cache(const std::string& token, const token_state& state,
                    clock::time_point requested_at);
  void renew(const std::string& token, const principal& holder);

  const access_control auth_;
  const std::chrono::milliseconds ttl_;
  const std::chrono::milliseconds ttl_with_margin_;
  const std::shared_ptr<const signed_tokens> signer_;
  std::mutex mutex_; ///< Guards `cache_`.
  std::unordered_map<std::string, cached_token> cache_;
};

} // namespace quorate::etcd
