// This process's connection to one node in another process.
#pragma once

#include "actors/network/connection_actor.hpp"
#include "actors/network/resolver.hpp"
#include "actors/node/reply_batches.hpp"
#include "runtime/base/random.hpp"

#include <caf/actor_control_block.hpp>
#include <caf/response_promise.hpp>

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::network {

/// Returns a refusal for every watch that `batch` creates, as if sent by the node at address
/// `from`.
actors::watch_replies make_watch_refusals(std::string from, const kv::watch_request_batch& batch,
                                          const error& reason);

/// A proxy for the node at one address: accepts the same messages and requests as a local node.
/// Connects on demand, with exponential backoff after failures. The actor outlives its connections,
/// so its handle stays valid until it has been unused for `unused_actor_timeout_ms`; the hub then
/// stops it, and spawns another when needed.
///
/// - `node_mail` that can't be sent now is dropped; consensus retransmits. While connecting, up to
///   `connect_queue_max` messages are queued.
/// - `client_requests` and `node_call` get the node's reply, `unreachable` with a reason, or the
///   error with which the node refused the connection. Client requests in flight when a connection
///   closes get no reply; the hub notifies their senders (`link_down`).
/// - `watch_requests` get `watch_replies` in the same way.
/// - Requests with large values are queued until earlier output has been written, and are not sent
///   after their deadline.
///
/// While the peer is silent (`wire::silence_ms`), new requests of clients are refused and watches
/// are cancelled, so that clients use other nodes. Requests in flight wait for the link's timeout.
///
/// Closes a connection that has been idle for `idle_timeout_ms`.
class outbound_connection_actor final : public connection_actor {
public:
  outbound_connection_actor(caf::actor_config& config, actors::process shared,
                            std::shared_ptr<const network_settings> network, std::string address,
                            std::uint64_t seed);

  const char* name() const override;

  /// Maximum number of messages queued while connecting: enough for a starting node's first
  /// messages and a batch of requests.
  static constexpr std::size_t connect_queue_max = 1'024;
  /// Maximum number of node-to-node messages queued while connecting. The limit is low, because a
  /// Raft append can be 4 MiB.
  static constexpr std::size_t queued_node_messages_max = 16;
  /// Maximum number of requests that await a reply.
  static constexpr std::size_t pending_requests_max = 65'536;
  /// Maximum total size of the values in requests that wait for send capacity. Callers keep their
  /// own copy of each request for retries.
  static constexpr std::size_t unsent_bytes_max = std::size_t{32} << 20;
  /// The reconnect backoff doubles up to the maximum, with jitter.
  static constexpr std::uint64_t backoff_ms_min = 50;
  static constexpr std::uint64_t backoff_ms_max = 2'000;
  /// The backoff for Raft messages while nothing listens at the address. Such an attempt costs the
  /// peer nothing, and a member that restarts has no leader until the next attempt.
  static constexpr std::uint64_t raft_backoff_ms = 100;
  /// Maximum backoff for a client that a node refused as overloaded: thousands may reconnect, and
  /// each attempt costs the node a handshake.
  static constexpr std::uint64_t overloaded_backoff_ms_max = 16'000;
  static constexpr std::uint64_t idle_timeout_ms = 60'000;
  /// How long this actor stays alive while it is disconnected and unused. The timeout is short to
  /// limit the number of actors: a leader may contact thousands of nodes that are down. The actor
  /// never stops before its reconnect backoff has elapsed.
  static constexpr std::uint64_t unused_actor_timeout_ms = 500;

protected:
  caf::behavior make_behavior() override;
  void on_connected() override;
  void on_open() override;
  void on_message(wire::message& received) override;
  void on_receive_batch_end() override;
  void on_send_capacity() override;
  void on_closed(wire::close_cause cause, const error& reason) override;
  void on_alarm() override;
  void on_exit() override;

private:
  using connection_actor::handle;

  /// A request that awaits its reply. The reply goes to the actor `reply_to` if that is set, and
  /// otherwise to `promise`.
  struct pending_request {
    caf::strong_actor_ptr reply_to;
    actors::client_id client{};
    std::uint64_t attempt = 0;
    caf::response_promise promise;
    /// True if an inbound connection forwarded the request. If this connection closes, such a
    /// request must be failed explicitly, because the hub doesn't notify inbound connections.
    bool is_forwarded = false;
  };
  struct queued_client_requests {
    caf::strong_actor_ptr reply_to;
    actors::client_requests batch;
  };
  struct queued_node_call {
    caf::response_promise promise;
    actors::node_call request;
    std::uint64_t connect_deadline_ms = 0; ///< When to give up if there is no connection; 0: never.
  };
  struct unsent_request {
    caf::strong_actor_ptr reply_to;
    actors::client_request request;
  };
  struct queued_watch_requests {
    caf::strong_actor_ptr reply_to;
    kv::watch_request_batch calls;
  };
  using queued_item = std::variant<node_mail, queued_client_requests, queued_node_call,
                                   queued_watch_requests>;

  void send_message(const node_mail& message);
  void handle(actors::client_requests& requests);
  void send_or_queue(const caf::strong_actor_ptr& reply_to, actors::client_request& outgoing);
  void send_request(const caf::strong_actor_ptr& reply_to, actors::client_request& x);
  caf::response_promise handle(actors::node_call& request);
  void send_node_call(const caf::response_promise& promise, const actors::node_call& request);
  bool dial_and_check_queue_space();
  bool is_peer_silent();
  error silent_peer_error() const;
  void refuse_queued_requests(const error& reason);
  void refuse(const caf::strong_actor_ptr& reply_to, const actors::client_request& x,
              const error& reason);

  // -- request forwarding (forwarding/outbound.cpp)
  void track_connect_deadline(const actors::client_requests& requests);
  void track_connect_deadline(std::uint64_t until_ms);
  void set_dial_alarm();
  void refuse_overdue_requests();
  void fail_forwarded_requests();

  // -- watches (outbound_replies.cpp)
  void handle(actors::watch_requests& x);
  void send_watch_requests(const caf::strong_actor_ptr& reply_to,
                           const kv::watch_request_batch& batch);
  void cancel_watches();
  void abandon_watches();
  void refuse(const caf::strong_actor_ptr& reply_to, const kv::watch_request_batch& batch,
              const error& reason);
  void handle(kv::watch_update_batch& report);

  void dial();
  void on_resolved(resolved_address& found);
  void connect_to_next_address();
  void on_connect_failed(const error& reason);
  void back_off(const error& reason);
  void request_stop_if_unused();
  void shut_down();
  error error_for_callers(error reason) const;

  // -- replies (outbound_replies.cpp)
  void deliver_reply(wire::call_id id, client_side::reply_content content);
  void deliver_reply(wire::call_id id, actors::node_call_reply content);
  pending_request* find_pending_request(wire::call_id id);

  const std::string address_;
  base::random rng_;
  bool dialing_ = false; ///< True from the look-up of the address to the end of the handshake.
  std::uint64_t dial_deadline_ms_ = actors::never; ///< Deadline of the current connection attempt.
  /// The earliest connect deadline of all queued requests.
  std::uint64_t earliest_queued_deadline_ms_ = actors::never;
  std::shared_ptr<pending_dns_lookup> dns_lookup_;          ///< The most recent DNS lookup.
  std::vector<platform::socket_address> untried_addresses_; ///< Addresses still to try, in reverse
                                                            ///< order.
  std::uint64_t backoff_ms_ = backoff_ms_min;
  std::uint64_t next_dial_ms_ = 0;
  /// When a Raft message may start an attempt before `next_dial_ms_`.
  std::uint64_t next_raft_dial_ms_ = actors::never;
  bool has_connected_ = false; ///< The current attempt has reached the handshake.
  /// When the peer counts as silent if the current connection attempt has no result by then.
  std::uint64_t dial_silent_at_ms_ = actors::never;
  bool was_peer_silent_ = false; ///< The last connection or attempt ended in silence.
  bool has_clients_ = false;
  error last_failure_;
  std::uint64_t last_used_ms_ = 0; ///< When this actor was last used.
  std::deque<queued_item> connect_queue_;
  std::size_t queued_node_message_count_ = 0;
  std::deque<unsent_request> unsent_requests_; ///< Large requests that wait for send capacity.
  std::size_t unsent_bytes_ = 0;               ///< Bytes of values in `unsent_requests_`.
  std::uint64_t next_request_id_ = 1;
  std::unordered_map<wire::call_id, pending_request> pending_requests_;
  /// The watches open at the remote node, each with the actor that receives its events.
  std::map<kv::watch_id, caf::strong_actor_ptr> watches_;
  actors::reply_batches replies_;
};

} // namespace quorate::network
