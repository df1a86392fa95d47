// The user's end of a set of entities.
#pragma once

#include "quorate/entities.hpp"
#include "api/callbacks/call_queue.hpp"
#include "api/sharding/entities/encoding.hpp"

#include <caf/actor_system.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <shared_mutex>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

/// The way to all entities, wherever they live. Their handles share it.
///
/// Thread safety: all methods may be called from any thread.
class entities::state : public std::enable_shared_from_this<entities::state> {
public:
  /// `users`: on whose threads `on_lost` is called.
  state(caf::actor_system& host, std::shared_ptr<const entity_messages::state> known,
        const entities_options& how, std::shared_ptr<api::call_queue> users)
    : host_(host),
      known_(std::move(known)),
      deadline_(how.deadline),
      on_lost_(how.on_lost),
      users_(std::move(users)) {
    // nop
  }

  /// The first actors may send before `join` has returned: their messages wait for this.
  void set_shards(quorate::shards joined);
  const quorate::shards& processes() const {
    return *shards_;
  }
  /// Ends this process's entities. Whoever has a handle hears `shutting_down` from now on.
  void end();

  caf::actor at(std::string key);
  struct outgoing_mail {
    std::string key;
    std::string bytes;
    client::callback<std::string> done;
    std::shared_ptr<const entity::context> by; ///< Null: it wasn't sent by an entity.
  };
  void send(outgoing_mail x);
  void lose(const std::string& key, const error& why);
  const entity_messages::state& known() const noexcept {
    return *known_;
  }

private:
  void pass_on(outgoing_mail x) const;

  caf::actor_system& host_;
  const std::shared_ptr<const entity_messages::state> known_;
  const std::chrono::milliseconds deadline_;
  const std::function<void(const std::string&, const error&)> on_lost_;
  const std::shared_ptr<api::call_queue> users_;
  std::shared_mutex mutex_; ///< Guards what follows.
  std::optional<quorate::shards> shards_;
  bool has_ended_ = false;
  std::vector<outgoing_mail> early_;
};

} // namespace quorate
