// The tokens that an endpoint makes, and those that it has seen: a request with a known one goes to
// the store at once. Whether the password behind it still counts is for the store to judge.
#pragma once

#include "etcd/rpc/cluster.hpp"

#include <quorate/access_control.hpp>

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>

namespace quorate::etcd {

/// A simple token that is used is given 1.1 times its time whenever a tenth of that has passed. So
/// it lives for its time after its last use, at any endpoint, and costs few entries.
///
/// Thread safety: all methods may be called from any thread.
class tokens : public std::enable_shared_from_this<tokens> {
public:
  tokens(access_control rights, const cluster& backend);

  /// Waits for the cluster.
  result<std::string> issue(const principal& holder);

  /// None: the cluster has to be asked, by `look_up`.
  std::optional<principal> holder_of(const std::string& token);
  void look_up(const std::string& token, client::callback<principal> done);

  /// The user of a token that is good for keep-alives even if it is not for other requests: a JWT
  /// that has expired, or a simple token that a new password has revoked while this endpoint knew
  /// it. Counts as a use of a simple token. None: as `holder_of`.
  std::optional<std::string> use_for_keep_alive(const std::string& token);

private:
  using clock = std::chrono::steady_clock;
  struct cached_token {
    principal holder;
    clock::time_point expires_at;
    bool is_renewing = false;
    bool is_revoked = false; ///< The store refuses `holder`, so only keep-alives extend it.
  };

  void add_to_cache(const std::string& token, const token_state& state,
                    clock::time_point requested_at);
  void renew(const std::string& token, const principal& holder);

  const access_control auth_;
  const std::chrono::milliseconds ttl_;
  const std::chrono::milliseconds granted_ttl_;
  const std::shared_ptr<const signed_tokens> signer_;
  std::mutex mutex_; ///< Guards `known_`.
  std::unordered_map<std::string, cached_token> cache_;
};

} // namespace quorate::etcd
