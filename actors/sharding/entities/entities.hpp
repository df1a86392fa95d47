// The private state of the public `entities` class.
#pragma once

#include "quorate/entities.hpp"
#include "actors/process/callbacks/callback_queue.hpp"
#include "actors/sharding/entities/encoding.hpp"
#include "actors/sharding/shards.hpp"

#include <caf/actor_system.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <string>

namespace quorate {

/// Sends messages to entities in any process. Shared by all entity handles of one `entities`
/// object.
///
/// Thread safety: all methods may be called from any thread, except `start_host_actor` and `close`.
class entities::state : public std::enable_shared_from_this<entities::state> {
public:
  state(const client& store, caf::actor_system& system,
        std::shared_ptr<const entity_messages::state> known, const entities_options& options,
        std::shared_ptr<shards::state> set);

  void start_host_actor(spawn_function spawn, const entities_options& options);
  /// Stops this process's entities. Later messages from this process fail with `shutting_down`.
  void close();

  void extend_hand_off();
  void log_failed_exits(const sharding::failed_exits& failures) const;

  caf::actor make_entity_handle(std::string key);
  /// Forwards a message from the handle of `key` to the entity's owner.
  void send(const std::string& key, caf::mailbox_element& envelope);

  const quorate::shards& public_shards() const noexcept {
    return public_shards_;
  }
  const std::shared_ptr<api::shard_set_calls>& transport() const noexcept {
    return shard_set_->calls();
  }
  const std::shared_ptr<const entity_messages::state>& message_types() const noexcept {
    return message_types_;
  }

private:
  client::callback<std::string> track_one_way_message(const std::string& key);
  void report_lost_message(const std::string& key, const error& reason);

  const std::shared_ptr<client::state> client_;
  caf::actor_system& system_;
  const std::shared_ptr<const entity_messages::state> message_types_;
  const std::chrono::milliseconds call_timeout_;
  const std::function<void(const std::string&, const error&)> on_message_lost_;
  const std::shared_ptr<api::callback_queue> callback_queue_;
  const std::shared_ptr<shards::state> shard_set_;
  const quorate::shards public_shards_;
  caf::actor host_actor_; ///< Null if this process hosts no entities and only sends messages.
};

} // namespace quorate
