// Entities (virtual actors): one actor per key, in the process that owns the key's shard. For
// services that are written with CAF; link `quorate::caf`.
//
//   auto carts = quorate::entities::join(client, host, "carts", messages, cart);
//   self->request(carts->at("customer/17"), 1s, add_item{"tea", 2}).then(…);
//
// examples/cart/main.cpp is a complete service, and docs/shards.md states the guarantees.
#pragma once

#include <caf/actor.hpp>
#include <caf/actor_system.hpp>
#include <caf/error.hpp>
#include <quorate/client.hpp>
#include <quorate/entities/messages.hpp>
#include <quorate/entities/stop_reason.hpp>
#include <quorate/errc.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>
#include <quorate/shard.hpp>
#include <quorate/shards.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>

namespace quorate {

/// The context that an entity's actor receives when it is spawned. Cheap to copy.
class QUORATE_EXPORT entity {
public:
  /// Returns the entity's key.
  const std::string& key() const noexcept {
    return key_;
  }
  /// Returns the entity's shard. Use its `still_held` condition to fence writes.
  const shard& owned_shard() const noexcept;
  /// Returns a handle to another entity of the same entity set.
  caf::actor at(std::string key) const;

  /// Asks quorate to stop this actor, which receives an `exit_msg` once it has sent its outstanding
  /// replies. Messages that arrive meanwhile go to the key's next actor. Idempotent.
  void passivate() const;
  /// Returns why quorate has sent the `exit_msg`; for use in an exit handler, or in `on_exit`.
  quorate::stop_reason stop_reason() const noexcept;

  class QUORATE_LOCAL context;
  entity(std::string key, std::shared_ptr<const context> within)
    : key_(std::move(key)),
      context_(std::move(within)) {
    // nop
  }

private:
  std::string key_;
  std::shared_ptr<const context> context_;
};

/// Options of `entities::join`.
struct entities_options {
  shards_options shards{}; ///< The options of the underlying shard set.
  /// The idle timeout: an actor that has received no message for this long, and has no reply
  /// outstanding, is passivated. The next message for its key spawns a new actor.
  std::chrono::milliseconds quiet_time = std::chrono::minutes{2};
  /// The delivery timeout of a message; zero: the client's request timeout. If the sender's own
  /// timeout in `request` is shorter, the message may still arrive after it.
  std::chrono::milliseconds deadline{};
  /// The maximum number of actors in this process. A message for a further key passivates the least
  /// recently used entity, or fails with `overloaded` if all entities stay busy.
  std::size_t actors_max = 1'000'000;
  /// Called for each one-way message that is or may be lost, including when its handler is missing,
  /// throws or returns an error. Runs on any thread, and must not block.
  std::function<void(const std::string& key, const error& reason)> on_lost{};
  /// How long a passivation waits for the actor's outstanding replies before it sends the
  /// `exit_msg`. An unanswered request, such as a long poll, delays a shard hand-off by this time.
  /// Limited to a third of `shards_options::patience`.
  std::chrono::milliseconds drain_timeout = std::chrono::seconds{3};
  /// How many actors handle their `exit_msg` at a time, so that their writes don't overload the
  /// store. The other actors wait, and that wait doesn't count towards `shards_options::patience`.
  /// Actors that are stuck for a second don't count towards this limit.
  std::size_t exit_handlers_max = 1'024;
};

/// A set of entities. All processes that join under the same name share the keys, and each process
/// hosts the actors of its shards.
///
/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class QUORATE_EXPORT entities {
public:
  /// Spawns the actor of a key when its first message arrives. Must not block: the actor loads its
  /// own state.
  using spawn_function = std::function<caf::actor(const entity&)>;

  /// Joins the set `name`. `host` must outlive the result. Errors: those of `shards::join`;
  /// `invalid_argument`, including when two messages have the same name.
  static result<entities> join(const client& store, caf::actor_system& host, std::string name,
                               const entity_messages& messages, spawn_function spawn,
                               const entities_options& options = {});

  /// Joins with `actor`, a function that CAF can spawn: `caf::behavior cart(caf::event_based_actor*
  /// self, quorate::entity me)`, or the same with a `caf::stateful_actor`.
  template <class Function,
            class = std::enable_if_t<!std::is_invocable_v<Function&, const entity&>>>
  static result<entities> join(const client& store, caf::actor_system& host, std::string name,
                               const entity_messages& messages, Function actor,
                               const entities_options& options = {}) {
    return join(store, host, std::move(name), messages,
                spawn_function{[&host, actor = std::move(actor)](const entity& me) -> caf::actor {
                  return host.spawn(actor, me);
                }},
                options);
  }

  class QUORATE_LOCAL state;
  explicit entities(std::shared_ptr<state> implementation);
  entities(entities&&) noexcept;
  entities& operator=(entities&&) noexcept;
  /// Stops this process's actors, and hands its shards to other processes. Returns when each
  /// one-way message from this process is handled or reported to `on_lost`. An exit handler that
  /// fails or is killed is logged to standard error, and makes a later `node::stop` fail.
  ~entities();

  /// Returns a location-transparent handle, which stays valid when the entity moves, stops or
  /// restarts. Cheap to create. Messages from one sender arrive in order.
  caf::actor at(std::string key) const;

  /// Returns the underlying shard set, for queries about ownership.
  const quorate::shards& sharding() const noexcept;

private:
  std::shared_ptr<state> state_;
};

/// Converts an error to the CAF error that a requesting actor receives: `deadline_exceeded` becomes
/// `request_timeout`, `outcome_unknown` becomes `request_receiver_down`, and all others become
/// `runtime_error`. The text is `to_string(reason)`.
QUORATE_EXPORT caf::error to_caf_error(const error& reason);

/// Returns the code of an error from `to_caf_error`, or `none` for any other error.
QUORATE_EXPORT errc errc_of(const caf::error& reason);

} // namespace quorate
