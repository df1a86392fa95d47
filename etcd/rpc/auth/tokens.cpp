#include "etcd/rpc/auth/tokens.hpp"

#include "etcd/rpc/auth/signed_tokens.hpp"

#include <utility>

namespace quorate::etcd {

namespace {

/// As many as the cluster keeps. One that is forgotten is looked up again.
constexpr std::size_t known_tokens_max = 65'536;

} // namespace

tokens::tokens(access_control rights, const cluster& of)
  : rights_(std::move(rights)),
    ttl_(of.token_ttl),
    granted_(ttl_ + ttl_ / 10),
    signer_(of.signer) {
  // nop
}

result<std::string> tokens::issue(const principal& holder) {
  if (signer_ != nullptr)
    return signer_->sign(holder, ttl_);
  const auto asked = clock::now();
  auto token = rights_.issue_token(holder, granted_);
  if (token)
    remember(*token, {holder, granted_}, asked);
  return token;
}

std::optional<principal> tokens::holder_of(const std::string& token) {
  const auto now = clock::now();
  std::unique_lock guard{mutex_};
  const auto found = known_.find(token);
  if (found != known_.end() && now < found->second.ends) {
    auto holder = found->second.holder;
    const bool is_due = signer_ == nullptr && !found->second.is_revoked
                        && found->second.ends - now < ttl_
                        && !std::exchange(found->second.is_being_prolonged, true);
    guard.unlock();
    if (is_due)
      prolong(token, holder);
    return holder;
  }
  guard.unlock();
  if (signer_ == nullptr)
    return std::nullopt;
  auto verified = signer_->verify(token);
  remember(token, verified, now);
  return std::move(verified.holder);
}

std::optional<std::string> tokens::use_for_keep_alive(const std::string& token) {
  auto holder = holder_of(token);
  if (holder && holder->by == proof::invalid && signer_ != nullptr)
    holder = signer_->verify(token, true).holder;
  if (!holder || holder->by == proof::invalid)
    return std::nullopt;
  const std::lock_guard guard{mutex_};
  if (const auto found = known_.find(token); found != known_.end() && found->second.is_revoked)
    found->second.ends = clock::now() + granted_;
  return std::move(holder->user);
}

void tokens::look_up(const std::string& token, client::callback<principal> done) {
  rights_.find_token(token, [self = shared_from_this(), token, asked = clock::now(),
                             done = std::move(done)](const result<token_state>& found) {
    if (!found)
      return done(found.error());
    self->remember(token, *found, asked);
    done(self->holder_of(token).value_or(found->holder));
  });
}

void tokens::remember(const std::string& token, const token_state& x, clock::time_point asked) {
  const std::lock_guard guard{mutex_};
  if (x.holder.by == proof::invalid)
    return void(known_.erase(token));
  if (known_.size() >= known_tokens_max)
    known_.erase(known_.begin());
  known_.insert_or_assign(token, known_token{x.holder, asked + x.left, false, false});
}

/// Without a leader, it keeps the time that it has, and its next use tries again.
void tokens::prolong(const std::string& token, const principal& holder) {
  rights_.prolong_token(
    token, holder, granted_,
    [self = shared_from_this(), token, holder, asked = clock::now()](const result<void>& done) {
      if (done)
        return self->remember(token, {holder, self->granted_}, asked);
      const std::lock_guard guard{self->mutex_};
      const auto found = self->known_.find(token);
      if (found == self->known_.end())
        return;
      found->second.is_being_prolonged = false;
      found->second.is_revoked = done.error().code == errc::wrong_password;
      if (done.error().code == errc::rights_disabled)
        self->known_.erase(found);
    });
}

} // namespace quorate::etcd
