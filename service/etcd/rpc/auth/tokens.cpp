#include "service/etcd/rpc/auth/tokens.hpp"

#include "service/etcd/rpc/auth/signed_tokens.hpp"

#include <utility>

namespace quorate::etcd {

namespace {

/// Maximum size of the token cache, equal to the cluster's token limit. An evicted token is looked
/// up again.
constexpr std::size_t cached_tokens_max = 65'536;

} // namespace

tokens::tokens(access_control access, const cluster& backend)
  : auth_(std::move(access)),
    ttl_(backend.token_ttl),
    ttl_with_margin_(ttl_ + ttl_ / 10),
    signer_(backend.jwt_signer) {
  // nop
}

result<std::string> tokens::issue(const principal& holder) {
  if (signer_ != nullptr)
    return signer_->sign(holder, ttl_);
  const auto requested_at = clock::now();
  auto token = auth_.issue_token(holder, ttl_with_margin_);
  if (token)
    add_to_cache(*token, {holder, ttl_with_margin_}, requested_at);
  return token;
}

std::optional<principal> tokens::find_cached_principal(const std::string& token) {
  const auto now = clock::now();
  std::unique_lock guard{mutex_};
  const auto found = cache_.find(token);
  if (found != cache_.end() && now < found->second.expires_at) {
    auto holder = found->second.holder;
    const bool is_due = signer_ == nullptr && !found->second.is_revoked
                        && found->second.expires_at - now < ttl_
                        && !std::exchange(found->second.is_renewing, true);
    guard.unlock();
    if (is_due)
      renew(token, holder);
    return holder;
  }
  guard.unlock();
  if (signer_ == nullptr)
    return std::nullopt;
  auto verified = signer_->verify(token);
  add_to_cache(token, verified, now);
  return std::move(verified.holder);
}

std::optional<std::string> tokens::authenticate_keep_alive(const std::string& token) {
  auto holder = find_cached_principal(token);
  if (holder && holder->by == proof::invalid && signer_ != nullptr)
    holder = signer_->verify(token, true).holder;
  if (!holder || holder->by == proof::invalid)
    return std::nullopt;
  const std::lock_guard guard{mutex_};
  if (const auto found = cache_.find(token); found != cache_.end() && found->second.is_revoked)
    found->second.expires_at = clock::now() + ttl_with_margin_;
  return std::move(holder->user);
}

void tokens::fetch_principal(const std::string& token, client::callback<principal> done) {
  auth_.find_token(token, [self = shared_from_this(), token, requested_at = clock::now(),
                           done = std::move(done)](const result<token_state>& found) {
    if (!found)
      return done(found.error());
    self->add_to_cache(token, *found, requested_at);
    done(self->find_cached_principal(token).value_or(found->holder));
  });
}

void tokens::add_to_cache(const std::string& token, const token_state& state,
                          clock::time_point requested_at) {
  const std::lock_guard guard{mutex_};
  if (state.holder.by == proof::invalid)
    return void(cache_.erase(token));
  if (cache_.size() >= cached_tokens_max)
    cache_.erase(cache_.begin());
  cache_.insert_or_assign(token,
                          cached_token{state.holder, requested_at + state.left, false, false});
}

/// Extends a simple token's lifetime in the cluster. If there is no leader, the token keeps its
/// current expiry, and its next use retries the renewal.
void tokens::renew(const std::string& token, const principal& holder) {
  auth_.prolong_token(
    token, holder, ttl_with_margin_,
    [self = shared_from_this(), token, holder,
     requested_at = clock::now()](const result<void>& done) {
      if (done)
        return self->add_to_cache(token, {holder, self->ttl_with_margin_}, requested_at);
      const std::lock_guard guard{self->mutex_};
      const auto found = self->cache_.find(token);
      if (found == self->cache_.end())
        return;
      found->second.is_renewing = false;
      found->second.is_revoked = done.error().code == errc::wrong_password;
      if (done.error().code == errc::auth_disabled)
        self->cache_.erase(found);
    });
}

} // namespace quorate::etcd
