#include "api/sharding/calls/call_permits.hpp"

#include "runtime/sharding/keys.hpp"

#include <iterator>

namespace quorate::api {

namespace {

/// Maximum total size of a caller's requests that may be queued for authorization, which takes one
/// round trip to the leader.
constexpr std::size_t queued_request_bytes_max = std::size_t{64} << 20;

} // namespace

void call_permits::authorize(calls::caller_id caller, const std::string& user, request_batch batch,
                             const decision_callback& done) {
  const permit_key key{caller, batch.front().content.shard_set_name};
  std::unique_lock guard{mutex_};
  const auto [entry, is_new] = permits_.try_emplace(key);
  auto& known = entry->second;
  if (const bool is_permitted = known.revocation_watch != nullptr;
      is_permitted || known.queued_bytes > queued_request_bytes_max) {
    guard.unlock();
    return done(std::move(batch), is_permitted ? result<void>{} : make_error(errc::overloaded));
  }
  for (auto& each : batch) {
    known.queued_bytes += sizeof each + each.content.key.size() + each.content.input.size()
                          + each.content.metadata.size();
    known.queued_requests.push_back(std::move(each));
  }
  guard.unlock();
  if (!is_new)
    return;
  // This key is never written, so the watch only ever reports its cancellation.
  store_.on_behalf_of(has_tls_ ? principal{proof::certificate, user} : principal{proof::none})
    .watch(only(sharding::shard_keys{key.second}.prefix() + "call"), {},
           client::callback<watch>{[weak = weak_from_this(), key, done](result<watch> begun) {
             if (const auto self = weak.lock())
               self->on_watch_opened(key, std::move(begun), done);
           }});
}

/// Passes the queued requests to `done`. The permit becomes active only once the queue is empty, so
/// that new requests can't overtake queued ones.
void call_permits::on_watch_opened(const permit_key& key, result<watch> begun,
                                   const decision_callback& done) {
  const auto verdict = begun ? result<void>{} : begun.error();
  const auto revocation_watch = begun ? std::make_shared<watch>(std::move(*begun)) : nullptr;
  for (;;) {
    std::unique_lock guard{mutex_};
    const auto entry = permits_.find(key);
    if (entry == permits_.end())
      return;
    if (entry->second.queued_requests.empty()) {
      if (revocation_watch == nullptr)
        return void(permits_.erase(entry));
      entry->second.revocation_watch = revocation_watch;
      break;
    }
    auto next = std::exchange(entry->second, {}).queued_requests;
    guard.unlock();
    done(std::move(next), verdict);
  }
  revoke_on_watch_event(key, *revocation_watch);
}

/// Drops the permit on any watch event, so that the next request is authorized again.
void call_permits::revoke_on_watch_event(const permit_key& key, watch& revocation_watch) {
  revocation_watch.next([weak = weak_from_this(), key](const result<std::vector<watch_update>>&) {
    const auto self = weak.lock();
    if (self == nullptr)
      return;
    decltype(permits_)::node_type ended; // Destroyed after the lock is released.
    const std::lock_guard guard{self->mutex_};
    ended = self->permits_.extract(key);
  });
}

void call_permits::remove_caller(calls::caller_id caller) {
  decltype(permits_) ended; // Destroyed after the lock is released.
  const std::lock_guard guard{mutex_};
  for (auto next = permits_.lower_bound({caller, {}});
       next != permits_.end() && next->first.first == caller;)
    ended.insert(permits_.extract(next++));
}

} // namespace quorate::api
