// Durable entities: virtual actors whose state is kept in the cluster's store. One handler call is
// one atomic, fenced transaction, and its reply is sent when that transaction is durable.
//
//   quorate::durable_behavior<counter> behavior;
//   behavior.on<add>([](auto& self, const add& x) { return self.state().value += x.amount; });
//   auto counters = quorate::durable_entities::join(client, "counters", behavior);
//   auto value = counters->request("visits", add{1}, {"request-17"});
//
// examples/saga is a complete service, and docs/durable.md states the guarantees.
#pragma once

#include <quorate/client.hpp>
#include <quorate/durable/behavior.hpp>
#include <quorate/durable/history.hpp>
#include <quorate/durable/index.hpp>
#include <quorate/durable/names.hpp>
#include <quorate/durable/ports.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>
#include <quorate/shards.hpp>
#include <quorate/trace.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate {

class entity_database;

namespace detail {

/// Passes `failure` to `done` on a thread of the library, as a refused request does.
QUORATE_EXPORT void post_failure(const client& store, error failure,
                                 std::function<void(error)> done);

/// The types of a request. Only `make_request_type` creates one.
struct request_type {
  const type_description& message;
  const type_description& reply;
};

QUORATE_EXPORT const request_type& make_request_type(const type_description& message,
                                                     const type_description& reply);

template <class Message>
const request_type& request_type_of() {
  static const auto& out = make_request_type(description_of<Message>(),
                                             description_of<reply_to<Message>>());
  return out;
}

/// Returns a callback for a tagged reply.
template <class Message>
client::callback<std::string> decoding(client::callback<reply_to<Message>> done) {
  return [callback = std::move(done)](const result<std::string>& reply) {
    if (callback)
      callback(read_reply<reply_to<Message>>(reply));
  };
}

} // namespace detail

/// Options of `durable_entities::join`.
struct durable_options {
  /// The options of the underlying shard set, whose hash is always `shard_hash::mixed`.
  shards_options shards{};
  /// An entity that has been idle for this long is passivated: it leaves the process's cache.
  std::chrono::milliseconds idle_timeout = std::chrono::minutes{2};
  /// The memory for idle entities. Beyond it, the least recently used entity is passivated.
  std::size_t cache_bytes_max = std::size_t{256} << 20;
  /// Handlers pause while uncommitted writes occupy this much memory. Requests fail with
  /// `overloaded` while unanswered requests occupy as much.
  std::size_t staged_bytes_max = std::size_t{64} << 20;
  /// How long the reply to a request with an idempotency key is stored; at least one second.
  /// Zero: for a day while memory allows, and for at least ten minutes.
  std::chrono::milliseconds idempotency_retention{};
  /// A reminder, or a message from an entity, is dead-lettered after this many failed attempts, so
  /// that later messages pass it. Zero: it is retried until it succeeds or an operator removes it.
  std::uint32_t attempts_max = 0;
  /// The delay after the first failed attempt. It doubles up to `longest_backoff`.
  std::chrono::milliseconds first_backoff = std::chrono::seconds{1};
  std::chrono::milliseconds longest_backoff = std::chrono::minutes{10};
  /// Receives failed and waiting deliveries, exceptions, stuck handlers, unreadable state, refused
  /// writes, and mistakes in schemas and handlers. `key` is empty if no single entity
  /// is concerned. May block. Without this callback, they are logged
  /// (`node::set_problem_log`).
  std::function<void(const std::string& key, const error& reason)> on_problem{};
  /// A reminder or message whose handler crashes its process waits for an operator after this many
  /// crashes, or one more (docs/durable-operations.md). At least 3, because it takes two crashes to
  /// find the suspects.
  std::uint32_t crashes_max = 4;
  /// Keeps the set's states, rows, reminders and stored replies only in this database
  /// (docs/postgres.md). The set then has 64 shards, whatever `shards.count` says.
  std::shared_ptr<entity_database> database{};
  /// Called once for each handler call whose outcome is durable, for example to export a span.
  /// Each call then gets its own span id. May block, but calls beyond 10,000 waiting calls are
  /// dropped, which is reported as a problem.
  std::function<void(const committed_call&)> on_committed_call{};
  /// The number of requests, and that of questions, that may wait for one entity. More fail with
  /// `overloaded`, as do requests while all waiting requests occupy `staged_bytes_max`.
  std::size_t waiters_max = 16'384;
  /// The HTTP ports of other services that may call the set. Other requests get the status 403.
  other_ports accepted_ports = other_ports::automatic;
  history_options history{}; ///< For `read_entity_history`, and for the log.
};

/// Options of `durable_entities::request`.
struct request_options {
  /// All requests to one entity with this key take effect once, and get the same reply or handler
  /// error. Such a request is retried automatically until its timeout. Empty: at-most-once.
  std::string idempotency_key{};
  /// Zero: the client's request timeout. A request that still waits by then fails with `not_ready`,
  /// or with `outcome_unknown` if its handler has deferred the reply.
  std::chrono::milliseconds timeout{};
  std::string traceparent{}; ///< See quorate/trace.hpp. An invalid value is ignored.
  /// The owner refuses the request with `invalid_argument`, unless its handler is from `on_read` or
  /// `stream`. In return, it is retried automatically until its timeout, and stores nothing.
  bool only_reads = false;
  /// Called once if the handler makes the request wait. Must not block. Its argument ends the wait
  /// early with `not_ready`, and may be called at any time, from any thread. The wait for a
  /// deferred reply ends 5 s later, with `outcome_unknown`.
  std::function<void(std::function<void()> stop_waiting)> on_wait{};
  /// Saves a round trip if the handler usually waits. `on_wait` is then called before the handler.
  bool expects_wait = false;
  /// Called once before the request is sent. Must not block. Its argument declares that the caller
  /// has left, and may be called at any time, from any thread. A request that is held up in a queue
  /// then fails with `overloaded`; any other request continues.
  std::function<void(std::function<void()> cancel)> on_start{};
  /// The handler's `self.caller()`: a name that this process has verified. The request fails with
  /// `invalid_argument` if another caller has used its idempotency key. Without a name, a node or
  /// an operator gets any caller's stored reply. A process with a client certificate always calls
  /// under that certificate's name, and gets `permission_denied` for another name.
  std::string caller{};
  std::string tracestate{}; ///< Accompanies a valid `traceparent`.
  /// @cond
  detail::port_request port{};
  /// @endcond
  /// A request that changes nothing is answered without a quorum. It sees only committed state, but
  /// may miss the latest changes if its owner hasn't yet noticed the loss of the shard.
  bool allows_stale = false;
};

/// A handler's answer to `durable_entities::request_json`.
struct json_reply {
  std::string json{}; ///< The reply; `{}` for a message without a reply. Empty after a `failure`.
  error failure{};    ///< The error or refusal that the handler has returned, or `handler_failed`.
};

/// A message that callers may send as JSON.
struct exposed_message {
  std::string name{};
  std::string request_schema{}; ///< A schema object of OpenAPI 3.0, as JSON text.
  std::string reply_schema{};
  /// The same schemas, but with a `$ref` to `#/components/schemas/NAME` for each struct.
  std::string request_reference{};
  std::string reply_reference{};
  std::map<std::string, std::string> components{}; ///< The schemas of those structs, by name.
  bool is_stream = false;                          ///< See `durable_behavior::stream`.
};

/// The result of `durable_entities::find_exposure`.
enum class message_exposure : std::uint8_t {
  unknown, ///< No host has published its messages.
  none,
  request,
  stream, ///< Also as a stream.
};

/// The result of `durable_entities::diagnose_request`.
enum class request_fault : std::uint8_t {
  other,
  unknown_message, ///< No running host exposes the message.
  rolling_upgrade, ///< A host with another release than the entity's owner accepts the request.
};

/// A set of durable entities. All processes that join under the same name share the keys, and each
/// process runs the handlers for its shards.
///
/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class QUORATE_EXPORT durable_entities {
public:
  /// Joins the set `name` as a host, which needs a process with a node. Errors: those of
  /// `shards::join`; `invalid_argument`, also if a type's fields conflict with those that the set
  /// has recorded for its name and version, or the host lacks the set's database;
  /// `database_unavailable` while a new set can't reach its database, or until an operator has run
  /// the command that the message names.
  template <class State>
  static result<durable_entities> join(const client& store, const std::string& name,
                                       const durable_behavior<State>& behavior,
                                       const durable_options& options = {}) {
    return join_program(store, name, behavior.to_program(), options);
  }
  /// Also fails with `invalid_argument` unless the behavior handles each of the set's messages.
  template <class State, class... Messages>
  static result<durable_entities> join(const client& store,
                                       const entity_set<State, Messages...>& set,
                                       const durable_behavior<State>& behavior,
                                       const durable_options& options = {}) {
    return join_program(store, std::string{set.name}, behavior.template to_program<Messages...>(),
                        options);
  }
  /// Joins only to send requests, which also works with a remote client. The process uses the
  /// hosts' shard count, and follows when it changes; `shard_count` applies only while the set has
  /// none. Errors: those of `shards::join`.
  ///
  /// A process may connect many times, also before or after it joins as a host. The handles share
  /// their connections, and none delays the host's hand-off. A handle's requests continue after its
  /// destruction while other handles of the set exist.
  static result<durable_entities> connect(const client& store, const std::string& name,
                                          std::uint32_t shard_count = shards_options{}.count);

  class QUORATE_LOCAL state;
  explicit durable_entities(std::shared_ptr<state> implementation);
  durable_entities(durable_entities&&) noexcept;
  durable_entities& operator=(durable_entities&&) noexcept;
  /// Completes the accepted requests, hands off the shards, and waits for running handlers.
  ~durable_entities();

  /// Sends a request to the entity `key`, and blocks until its changes are durable.
  ///
  /// Errors: the handler's own; `handler_failed` if it threw; `malformed` if the owner can't read
  /// the message or the state, or has other fields for the message or the reply; `memory_full`;
  /// `database_unavailable`; `not_ready`; those of `shards::call`. After `outcome_unknown` the
  /// request may have taken effect, after any other error this attempt has not. A handler must not
  /// make requests; it sends messages.
  template <class Message>
  result<reply_to<Message>> request(const std::string& key, const Message& message,
                                    const request_options& options = {}) const {
    return detail::read_reply<reply_to<Message>>(send_and_wait(
      key, detail::request_type_of<Message>(), detail::write_message(message), options));
  }
  /// Calls `done` with the reply instead of blocking. `done` must not block; in a CAF actor, pass
  /// `await_in` or `then_in`.
  template <class Message>
  void request(const std::string& key, const Message& message, const request_options& options,
               client::callback<reply_to<Message>> done) const {
    send(key, detail::request_type_of<Message>(), detail::write_message(message), options,
         detail::decoding<Message>(std::move(done)));
  }

  /// Sends a request to an entity of an `entity_set`, which must be this set.
  template <class Message, class... Listed>
  result<reply_to<Message>> request(const entity_ref<Listed...>& receiver, const Message& message,
                                    const request_options& options = {}) const {
    detail::require_listed<Message, Listed...>();
    return detail::read_reply<reply_to<Message>>(
      send_and_wait(receiver.key, detail::request_type_of<Message>(),
                    for_set(receiver.set, detail::write_message(message)), options));
  }

  /// Likewise, but calls `done` instead of blocking.
  template <class Message, class... Listed>
  void request(const entity_ref<Listed...>& receiver, const Message& message,
               const request_options& options, client::callback<reply_to<Message>> done) const {
    detail::require_listed<Message, Listed...>();
    send(receiver.key, detail::request_type_of<Message>(),
         for_set(receiver.set, detail::write_message(message)), options,
         detail::decoding<Message>(std::move(done)));
  }

  /// Returns a page of one of this set's indexes, which reflects each change that was committed
  /// before this call. Blocks. Errors: `not_ready` if the index isn't filled, or hasn't caught up,
  /// within the timeout; `invalid_argument`; those of `request`.
  template <class Key>
  result<index_page<Key>> list(const index_range<Key>& range,
                               const page_options& options = {}) const {
    return detail::read_index_page<Key>(list_entries(range.bounds, options));
  }

  /// Sends an exposed message by its name, as JSON. The entity's owner converts the message and the
  /// reply, so the caller needs no types. Errors: `invalid_argument`, which names the field;
  /// `malformed` if the owner doesn't expose the message; those of `request`, except the handler's.
  result<json_reply> request_json(const std::string& key, const std::string& message,
                                  std::string_view json, const request_options& options = {}) const;
  /// Calls `done` instead of blocking. `done` must not block.
  void request_json(const std::string& key, const std::string& message, std::string_view json,
                    const request_options& options, client::callback<json_reply> done) const;
  /// Returns the messages that this host's behavior exposes; none after `connect`.
  std::vector<exposed_message> exposed_messages() const;

  /// Returns how the running hosts expose the message of that name. Blocks.
  result<message_exposure> find_exposure(const std::string& message) const;
  /// Returns why `request_json` has failed with `failure`. Blocks.
  result<request_fault> diagnose_request(const std::string& key, const std::string& message,
                                         std::string_view json, const error& failure) const;

  /// Returns the set's name.
  const std::string& name() const noexcept;

  /// Hands off this process's shards, as the destructor does, but doesn't wait for a hung handler.
  /// The process can still send requests. Drain all sets before you destroy the first set.
  void drain();

  /// Returns the underlying shard set, for queries about ownership.
  const quorate::shards& sharding() const noexcept;

  /// @cond
  // The methods without their types, for `service::durable_service` and its client.
  void send(std::string key, const detail::request_type& type, result<std::string> message,
            const request_options& options, client::callback<std::string> done) const;
  result<std::string> send_and_wait(std::string key, const detail::request_type& type,
                                    result<std::string> message,
                                    const request_options& options) const;
  std::vector<result<std::string>> send_to_all(const std::vector<std::string>& keys,
                                               const detail::request_type& type,
                                               const result<std::string>& message,
                                               const request_options& options) const;
  result<detail::index_entries> list_entries(const detail::index_bounds& range,
                                             const page_options& options) const;
  static result<durable_entities> join_program(const client& store, const std::string& name,
                                               detail::durable_program program,
                                               const durable_options& options);
  /// @endcond

private:
  /// Returns `message`, unless `set` is another set's name.
  result<std::string> for_set(std::string_view set, result<std::string> message) const;

  std::shared_ptr<state> state_;
};

} // namespace quorate
