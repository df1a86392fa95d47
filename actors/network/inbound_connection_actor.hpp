// A connection that another process has made to this one.
#pragma once

#include "actors/network/connection_actor.hpp"
#include "actors/network/inbound_limits.hpp"
#include "actors/network/resolver.hpp"
#include "runtime/wire/forwarded_watches.hpp"

#include <caf/actor.hpp>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::network {

/// Passes the peer's requests to the local node, and sends back the replies. A message that the
/// peer's role doesn't permit closes the connection before it gets here (`wire::link`).
///
/// At most `requests_in_flight_max` requests are in flight; more are refused as `overloaded`. Large
/// replies queue here, sharing memory with the store, until earlier replies have been written.
/// Reading stops while the peer doesn't read its replies. `port_budgets` bound the memory of all
/// connections together.
///
/// A connection for shard calls is handed to the `call_network`. This actor holds the connection's
/// inbound slot until the connection closes.
///
/// The actor terminates with its connection, or when it is `dismissed` because the node has
/// stopped, which it reports to the peer.
class inbound_connection_actor final : public connection_actor {
public:
  /// Takes ownership of the socket.
  inbound_connection_actor(caf::actor_config& config, actors::process shared,
                           std::shared_ptr<const network_settings> network, caf::actor node,
                           caf::actor acceptor, std::shared_ptr<inbound_limits> limits, int socket);
  ~inbound_connection_actor() override;

  const char* name() const override;

  static constexpr std::size_t requests_in_flight_max = 4'096;
  /// Maximum total size of the values in queued replies. A queued reply keeps its values in memory
  /// even after the store has overwritten them. Requests beyond the limit are refused, and may be
  /// retried.
  static constexpr std::size_t queued_reply_bytes_max = std::size_t{64} << 20;

protected:
  caf::behavior make_behavior() override;
  error admit(const wire::hello& peer_hello) override;
  void on_open() override;
  void on_message(wire::message& received) override;
  void on_receive_batch_end() override;
  void on_send_capacity() override;
  std::size_t queued_bytes() const noexcept override;
  void on_closed(wire::close_cause cause, const error& reason) override;
  void on_exit() override;

private:
  using connection_actor::handle;

  void pass_to_node(node_mail& message);
  template <class Content>
  void pass_to_node(wire::call<Content>& incoming);
  template <class Reply, class Content>
  void request_from_node(wire::call<Content>& incoming);
  void handle(actors::client_replies& replies);
  template <class Content>
  void send_reply(wire::call_id id, Content content);
  template <class Content>
  void send_reply(wire::call_id id, base::boxed<Content> content);
  bool admit_store_client(std::optional<wire::call_id> id);
  bool reserve_request_slot(wire::call_id id);

  // -- requests to other nodes (forwarding/inbound.cpp)
  bool unwrap_or_forward(wire::message& x);
  void forward(wire::call<wire::forward_request>& x);
  void forward(wire::call_id id, const std::string& address, wire::forwarded_request content);
  void handle(actors::watch_replies& x);
  void forward_watches(wire::forwarded_watches::requests_by_address calls);
  void cancel_forwarded_watches();
  void pass_to_node(kv::watch_request_batch& batch);
  void send_watch_updates();

  // -- shard calls
  bool intercept_shard_call(wire::message& received);
  void hand_off_to_call_network();
  bool close_if_handed_off();
  void close_link(error reason);

  struct queued_reply {
    wire::call_id id{};
    client_side::reply_content content;
  };

  caf::actor node_;
  caf::actor acceptor_;
  const std::shared_ptr<inbound_limits> limits_;
  /// The socket's file descriptor, or -1 after the base class has taken ownership of it.
  int socket_;
  std::string local_address_;
  std::string source_address_; ///< The peer's IP address.
  /// Set once the handshake needs DNS to confirm `source_address_`.
  std::shared_ptr<pending_dns_lookup> source_lookup_;
  /// Requests from the current socket read, batched for the node.
  actors::client_requests request_batch_;
  std::deque<queued_reply> queued_replies_; ///< Large replies that wait for send capacity.
  std::size_t queued_reply_bytes_ = 0;      ///< Bytes of values in `queued_replies_`.
  /// Watch updates that wait for send capacity. The queue is short, because the node waits for
  /// acknowledgements.
  std::deque<kv::watch_notification> watch_updates_;
  wire::forwarded_watches forwarded_watches_;
  /// The nodes that serve the forwarded watches, by address.
  std::map<std::string, caf::actor> watch_servers_;
  /// The calling process, if this connection is for shard calls.
  std::optional<std::uint64_t> shard_caller_id_;
  /// Shard calls received before the hand-off to the `call_network`.
  std::vector<wire::message> shard_calls_before_handoff_;
  /// Setting this flag tells the `call_network` to close the connection. Null until the connection
  /// is handed to the `call_network`.
  std::shared_ptr<std::atomic<bool>> close_requested_;
  bool handshake_started_ = false;
  bool is_store_client_ = false;
  /// True if the peer was refused because the client quota is exhausted. Its further requests are
  /// ignored.
  bool is_over_quota_ = false;
  std::size_t requests_in_flight_ = 0;
  /// The number of this connection's unauthorized messages that have already been added to the
  /// process-wide metric.
  std::uint64_t reported_unauthorized_count_ = 0;
};

} // namespace quorate::network
