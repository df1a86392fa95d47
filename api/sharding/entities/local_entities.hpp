// The actors of the keys whose shards this process holds.
//
// A key's actor begins with the first message for it, and ends when it was quiet for some time, or
// when the shard moves. While one ends, the next message waits for that, and goes to the next one.
#pragma once

#include "quorate/entities.hpp"
#include "api/sharding/entities/encoding.hpp"
#include "runtime/sharding/calls/outbound_calls.hpp"

#include <caf/actor.hpp>
#include <caf/actor_system.hpp>

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace quorate {

/// What the entities of one shard have in common.
class entity::context {
public:
  context(shard held, const std::string& name, std::weak_ptr<entities::state> all)
    : held_(std::move(held)),
      origin_{name, held_.number},
      all_(std::move(all)) {
    // nop
  }
  const shard& held() const noexcept {
    return held_;
  }
  const calls::origin& origin() const noexcept {
    return origin_;
  }
  std::shared_ptr<entities::state> all() const {
    return all_.lock();
  }

private:
  const shard held_;
  const calls::origin origin_;
  const std::weak_ptr<entities::state> all_;
};

namespace api {

/// Of an actor of this process, if that is an entity.
std::shared_ptr<const entity::context> entity_of(const caf::strong_actor_ptr& actor);

/// A message that has arrived, and the call that brought it.
struct arrived_mail {
  incoming_call call;
  entity_mail mail;
};

/// An actor of a key.
struct live_entity {
  std::string key;
  caf::actor actor;
  std::uint64_t used_ms = 0;
  std::list<std::shared_ptr<live_entity>>::iterator place; ///< In the order of their last use.
  std::unique_ptr<arrived_mail> next; ///< For the actor after this one, which ends.
  bool ends = false;
  /// Answers that it owes. Not guarded.
  std::atomic<std::uint32_t> owed{0};
};

/// What all shards of a set share.
struct entity_settings {
  entity_settings(caf::actor_system& in, std::shared_ptr<const entity_messages::state> messages,
                  entities::spawn_function by)
    : host(in),
      known(std::move(messages)),
      spawn(std::move(by)) {
    // nop
  }

  caf::actor_system& host;
  const std::shared_ptr<const entity_messages::state> known;
  const entities::spawn_function spawn;
  std::uint64_t quiet_ms = 0;
  std::size_t actors_max = 0;
  std::atomic<std::size_t> actors{0};
};

/// The actors of one shard, from its begin to its end.
///
/// Thread safety: all methods may be called from any thread. Messages for one key come one after
/// the other.
class shard_entities : public std::enable_shared_from_this<shard_entities> {
public:
  shard_entities(std::shared_ptr<entity_settings> how,
                 std::shared_ptr<const entity::context> context)
    : how_(std::move(how)),
      context_(std::move(context)) {
    // nop
  }

  void receive(arrived_mail x);
  /// Ends those that are quiet for long enough. O(those).
  void end_quiet(std::uint64_t now_ms);
  /// Ends all, each behind the messages that it has got, and returns when they have ended.
  void end();
  /// Nothing of its actor runs any more.
  void on_ended(const std::shared_ptr<live_entity>& x);

private:
  result<std::shared_ptr<live_entity>> begin(std::string key);
  void hand_over(arrived_mail x, const std::shared_ptr<live_entity>& to);

  const std::shared_ptr<entity_settings> how_;
  const std::shared_ptr<const entity::context> context_;
  std::mutex mutex_; ///< Guards what follows, and the shard_entities.
  std::condition_variable empty_;
  std::unordered_map<std::string_view, std::shared_ptr<live_entity>> by_key_;
  std::list<std::shared_ptr<live_entity>> by_use_; ///< But for those that end. First: the oldest
                                                   ///< use.
  bool is_closed_ = false;
};

/// All shards of a set that this process holds.
///
/// Thread safety: all methods may be called from any thread.
class local_entities : public std::enable_shared_from_this<local_entities> {
public:
  local_entities(std::shared_ptr<entity_settings> how, std::string name,
                 std::weak_ptr<entities::state> all)
    : how_(std::move(how)),
      name_(std::move(name)),
      all_(std::move(all)) {
    // nop
  }

  void begin(const shard& one);
  void end(const shard& one);
  void receive(incoming_call call);
  /// False: there is nobody.
  bool end_quiet();

private:
  const std::shared_ptr<entity_settings> how_;
  const std::string name_;
  const std::weak_ptr<entities::state> all_;
  std::mutex mutex_; ///< Guards what follows.
  std::map<std::uint32_t, std::shared_ptr<shard_entities>> shards_;
  bool has_ticker_ = false;
};

} // namespace api
} // namespace quorate
