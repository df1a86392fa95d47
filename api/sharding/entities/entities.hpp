// The private state of the public `entities` class.
#pragma once

#include "quorate/entities.hpp"
#include "api/callbacks/callback_queue.hpp"
#include "api/sharding/entities/encoding.hpp"
#include "api/sharding/shards.hpp"

#include <caf/actor_system.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <string>

namespace quorate {

/// Sends messages to entities, wherever they run. All handles of the set share it.
///
/// Thread safety: all methods may be called from any thread, except `start_host` and `close`.
class entities::state : public std::enable_shared_from_this<entities::state> {
public:
  /// `callbacks` provides the threads for `on_lost`.
  state(caf::actor_system& system, std::shared_ptr<const entity_messages::state> known,
        const entities_options& options, std::shared_ptr<shards::state> set,
        std::shared_ptr<api::callback_queue> callbacks);

  void start_host(spawn_function spawn, const entities_options& options);
  /// Stops this process's entities. Later messages from this process fail with `shutting_down`.
  void close();

  caf::actor handle_for(std::string key);
  /// Forwards a message from the handle of `key` to the entity's owner.
  void send(const std::string& key, caf::mailbox_element& envelope);

  const quorate::shards& processes() const noexcept {
    return processes_;
  }
  const std::shared_ptr<api::shard_set_calls>& transport() const noexcept {
    return set_->calls();
  }
  const std::shared_ptr<const entity_messages::state>& messages() const noexcept {
    return messages_;
  }

private:
  client::callback<std::string> track_one_way(const std::string& key);
  void report_lost(const std::string& key, const error& reason);

  caf::actor_system& system_;
  const std::shared_ptr<const entity_messages::state> messages_;
  const std::chrono::milliseconds deadline_;
  const std::function<void(const std::string&, const error&)> on_lost_;
  const std::shared_ptr<api::callback_queue> callbacks_;
  const std::shared_ptr<shards::state> set_;
  const quorate::shards processes_;
  caf::actor host_; ///< Null: the process only sends messages.
};

} // namespace quorate
