// Signs and verifies JSON Web Tokens (RFC 7519) with etcd's claims `username`, `revision` and
// `exp`, using libjwt.
#pragma once

#include <quorate/access_control.hpp>
#include <quorate/etcd.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

namespace quorate::etcd {

/// Converts quorate's auth revision, which starts at 0, to etcd's, which starts at 1.
constexpr std::uint64_t to_etcd_auth_revision(std::uint64_t auth_revision) noexcept {
  return auth_revision + 1;
}

/// Thread safety: immutable.
class signed_tokens {
public:
  /// Loads the keys, or returns null if none is configured. Fails with `invalid_argument`, naming
  /// the file and the problem.
  static result<std::shared_ptr<const signed_tokens>> open(const token_options& options);

  /// Returns a JWT for `holder`. Fails with `invalid_argument` if there is no signing key.
  result<std::string> sign(const principal& holder, std::chrono::milliseconds ttl) const;
  /// Verifies the signature, algorithm and expiry. On failure, the returned holder is
  /// `proof::invalid`.
  token_state verify(const std::string& token, bool may_be_expired = false) const;

private:
  int jwt_algorithm_ = 0;
  std::string signing_key_;
  std::string verification_key_;
};

} // namespace quorate::etcd
