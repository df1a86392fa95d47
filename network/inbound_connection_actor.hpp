// A connection that another process has made to this one.
#pragma once

#include "network/connection_actor.hpp"
#include "network/inbound_limits.hpp"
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

/// Passes the peer's requests to this process's node, and sends it the answers. A message that the
/// peer's role doesn't allow ends the connection first (`wire::link`).
///
/// At most `calls_max` requests are under way; more are refused as `overloaded`. Large answers wait
/// here, sharing memory with the store, until the network has taken those before them. Nothing more
/// is read from a peer that doesn't read its answers, so it can't make this end keep more.
///
/// A connection that is for calls to the holders of shards goes on in the `call_network`. Until it
/// ends, this actor keeps its place among those that others have made.
///
/// Ends with its connection, or when it is `dismissed` because the node has ended; then the peer
/// gets that as the reason.
class inbound_connection_actor final : public connection_actor {
public:
  /// Takes over the socket.
  inbound_connection_actor(caf::actor_config& config, actors::process shared,
                           std::shared_ptr<const network_settings> network, caf::actor node,
                           caf::actor acceptor, std::shared_ptr<inbound_limits> limits, int socket);
  ~inbound_connection_actor() override;

  const char* name() const override;

  static constexpr std::size_t requests_max = 4'096;
  /// Bytes of values in answers that wait: they take memory beside the store if it changes
  /// meanwhile. Requests beyond that are refused, and may be repeated.
  static constexpr std::size_t waiting_bytes_max = std::size_t{64} << 20;

protected:
  caf::behavior make_behavior() override;
  error admit(const wire::hello& peer_hello) override;
  void on_open() override;
  void on_message(wire::message& received) override;
  void on_batch_end() override;
  void on_send_capacity() override;
  std::size_t queued_bytes() const noexcept override;
  void on_closed(wire::close_cause end, const error& reason) override;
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
  bool may_use_store(std::optional<wire::call_id> id);
  bool reserve_request_slot(wire::call_id id);

  // -- requests to other nodes (forwarding/inbound.cpp)
  bool unwrap_or_forward(wire::message& x);
  void forward(wire::call<wire::forward_request>& x);
  void forward(wire::call_id id, const std::string& address, wire::forwarded_request content);
  void handle(actors::watch_replies& x);
  void forward_watches(wire::forwarded_watches::requests_by_address calls);
  void cancel_forwarded_watches();
  void pass_to_node(kv::watch_calls& batch);
  void send_watch_updates();

  // -- calls to the holders of shards
  bool intercept_shard_call(wire::message& received);
  void hand_off_to_call_network();
  bool close_shard_calls();

  struct queued_reply {
    wire::call_id id{};
    client_side::reply_content content;
  };

  caf::actor node_;
  caf::actor acceptor_;
  const std::shared_ptr<inbound_limits> limits_;
  int socket_; ///< The socket until the base class has it; then -1.
  std::string local_address_;
  actors::client_requests requests_;                 ///< Requests of one read, for the node.
  std::deque<queued_reply> queued_replies_;          ///< Large answers that wait for room.
  std::size_t waiting_bytes_ = 0;                    ///< Bytes of values in `answers_`.
  std::deque<kv::watch_notification> watch_updates_; ///< Events that wait for room. They are few,
                                                     ///< because the node waits for
                                                     ///< acknowledgements.
  wire::forwarded_watches forwarded_watches_;
  std::map<std::string, caf::actor> watch_servers_; ///< The nodes that serve those watches, by
                                                    ///< address.
  std::optional<std::uint64_t> shard_caller_; ///< The connection is for the calls of that process.
  std::vector<wire::message> early_shard_calls_;       ///< Until another thread has the connection.
  std::shared_ptr<std::atomic<bool>> close_requested_; ///< Null: it hasn't.
  bool handshake_started_ = false;
  bool uses_store_ = false;
  bool refused_ = false; ///< The peer was refused for want of room: its other requests are ignored.
  std::size_t requests_in_flight_ = 0;
  std::uint64_t unauthorised_ = 0; ///< As last added to the process's count.
};

} // namespace quorate::network
