#include "actors/client/auth/call_permits.hpp"

#include "runtime/kv/internal_keys.hpp"
#include "runtime/sharding/keys.hpp"

namespace quorate::api {

namespace {

/// Limits the requests of a user that wait for an authorization, which takes up to one round trip
/// to the leader.
constexpr std::size_t waiting_request_bytes_max = std::size_t{64} << 20;
/// Each permit has a watch. At this number, all permits are obtained again.
constexpr std::size_t call_permits_max = 16'384;

} // namespace

bool call_permits::has_permit(const principal& user, const std::string& set) const {
  const std::lock_guard guard{mutex_};
  const auto found = permits_.find(key_of(user, set));
  return found != permits_.end() && found->second.revocation_watch != nullptr;
}

void call_permits::authorize(const principal& user, const std::string& set, std::size_t bytes,
                             decision_callback done) {
  const auto key = key_of(user, set);
  permit_map evicted; // Destroyed after the lock is released.
  std::unique_lock guard{mutex_};
  if (permits_.size() >= call_permits_max)
    evicted = take_granted_permits();
  const auto [entry, is_new] = permits_.try_emplace(key);
  auto& known = entry->second;
  if (const bool is_permitted = known.revocation_watch != nullptr;
      is_permitted || known.waiting_bytes > waiting_request_bytes_max) {
    guard.unlock();
    return done(is_permitted ? result<void>{} : make_error(errc::overloaded));
  }
  known.waiting_bytes += bytes;
  known.waiting.push_back(std::move(done));
  guard.unlock();
  if (!is_new)
    return;
  watch_options options;
  options.interruptions = policy_ == on_interruption::revoke;
  store_.on_behalf_of(user).watch(
    only(sharding::shard_keys{set}.prefix() + std::string{kv::call_key_suffix}), options,
    client::callback<watch>{[weak = weak_from_this(), key](result<watch> opened) {
      if (const auto self = weak.lock())
        self->on_watch_opened(key, std::move(opened));
    }});
}

/// The caller holds the lock.
call_permits::permit_map call_permits::take_granted_permits() {
  permit_map out;
  for (auto next = permits_.begin(); next != permits_.end();)
    if (const auto current = next++; current->second.revocation_watch != nullptr)
      out.insert(permits_.extract(current));
  return out;
}

/// The permit becomes active only once no callback waits, so that new requests can't overtake.
void call_permits::on_watch_opened(const permit_key& key, result<watch> opened) {
  const auto decision = opened ? result<void>{} : opened.error();
  const auto revocation_watch = opened ? std::make_shared<watch>(std::move(*opened)) : nullptr;
  for (;;) {
    std::unique_lock guard{mutex_};
    auto& pending = permits_.at(key);
    if (pending.waiting.empty()) {
      if (revocation_watch == nullptr)
        return void(permits_.erase(key));
      pending.revocation_watch = revocation_watch;
      break;
    }
    const auto next = std::exchange(pending, {}).waiting;
    guard.unlock();
    for (const auto& done : next)
      done(decision);
  }
  revoke_on_watch_event(key, revocation_watch);
}

/// The key is never written, so the watch reports only its end or an interruption.
void call_permits::revoke_on_watch_event(const permit_key& key,
                                         const std::shared_ptr<watch>& revocation_watch) {
  revocation_watch->next([weak = weak_from_this(), key, own = std::weak_ptr{revocation_watch}](
                           const result<std::vector<watch_update>>&) {
    const auto self = weak.lock();
    const auto ended = own.lock(); // Destroyed after the lock is released.
    if (self == nullptr || ended == nullptr)
      return;
    const std::lock_guard guard{self->mutex_};
    if (const auto found = self->permits_.find(key);
        found != self->permits_.end() && found->second.revocation_watch == ended)
      self->permits_.erase(found);
  });
}

} // namespace quorate::api
