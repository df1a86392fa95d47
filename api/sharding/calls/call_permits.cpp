#include "api/sharding/calls/call_permits.hpp"

#include "runtime/client/sharding/keys.hpp"

#include <iterator>

namespace quorate::api {

namespace {

/// Of one caller's requests that wait for a verdict, which takes one round trip to the leader.
constexpr std::size_t unjudged_bytes_max = std::size_t{64} << 20;

} // namespace

void call_permits::check(calls::caller_id by, const std::string& user, requests all,
                         const on_verdict& done) {
  const caller_of_set which{by, all.front().content.shards};
  std::unique_lock guard{mutex_};
  const auto [place, is_new] = permits_.try_emplace(which);
  auto& known = place->second;
  if (const bool is_permitted = known.lasts != nullptr;
      is_permitted || known.waiting_bytes > unjudged_bytes_max) {
    guard.unlock();
    return done(std::move(all), is_permitted ? result<void>{} : make_error(errc::overloaded));
  }
  for (auto& each : all) {
    known.waiting_bytes += sizeof each + each.content.key.size() + each.content.input.size();
    known.waiting.push_back(std::move(each));
  }
  guard.unlock();
  if (!is_new)
    return;
  // Nobody writes this key, so the watch says nothing but that it has ended.
  store_.on_behalf_of(has_tls_ ? principal{proof::certificate, user} : principal{proof::none})
    .watch(only(sharding::shard_keys{which.second}.prefix() + "call"), {},
           client::callback<watch>{[weak = weak_from_this(), which, done](result<watch> begun) {
             if (const auto self = weak.lock())
               self->on_begun(which, std::move(begun), done);
           }});
}

/// What comes meanwhile waits behind what is passed on, so all stays in order.
void call_permits::on_begun(const caller_of_set& which, result<watch> begun,
                            const on_verdict& done) {
  const auto verdict = begun ? result<void>{} : begun.error();
  const auto lasts = begun ? std::make_shared<watch>(std::move(*begun)) : nullptr;
  for (;;) {
    std::unique_lock guard{mutex_};
    const auto place = permits_.find(which);
    if (place == permits_.end())
      return;
    if (place->second.waiting.empty()) {
      if (lasts == nullptr)
        return void(permits_.erase(place));
      place->second.lasts = lasts;
      break;
    }
    auto next = std::exchange(place->second, {}).waiting;
    guard.unlock();
    done(std::move(next), verdict);
  }
  end_with(which, *lasts);
}

/// Whatever the watch says, the next request asks anew.
void call_permits::end_with(const caller_of_set& which, watch& lasts) {
  lasts.next([weak = weak_from_this(), which](const result<std::vector<watch_update>>&) {
    const auto self = weak.lock();
    if (self == nullptr)
      return;
    decltype(permits_)::node_type ended; // Destroyed without the lock.
    const std::lock_guard guard{self->mutex_};
    ended = self->permits_.extract(which);
  });
}

void call_permits::forget(calls::caller_id by) {
  decltype(permits_) ended; // Destroyed without the lock.
  const std::lock_guard guard{mutex_};
  for (auto next = permits_.lower_bound({by, {}});
       next != permits_.end() && next->first.first == by;)
    ended.insert(permits_.extract(next++));
}

} // namespace quorate::api
