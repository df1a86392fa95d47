// Messages between the actors of one process, beside those of `messages/`. None of them leaves the
// process.
//
// Thread safety: plain values; a handle may be copied on any thread.
#pragma once

#include "quorate/storage.hpp"
#include "messages/controller.hpp"
#include "messages/kv.hpp"
#include "messages/ops.hpp"
#include "messages/storage.hpp"
#include "messages/watch.hpp"
#include "actors/framework/known_messages.hpp"
#include "runtime/client/caller.hpp"
#include "runtime/client/watch_client.hpp"
#include "runtime/storage/archive_disk.hpp"
#include "runtime/storage/paged_disk.hpp"

#include <caf/actor.hpp>

#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <variant>
#include <vector>

namespace quorate::actors {

// -- from an actor to itself ----------------------------------------------------------------------

/// Everything that waited in the mailbox before this was handled: now act on all of it at once.
struct flush {};

/// An actor that the receiver monitors has ended (`monitors`).
struct actor_ended {
  caf::actor_id id = 0;
  caf::error why;
};

/// The time `at_ms` has come. It also tells a newer alarm from an older one.
struct alarm {
  std::uint64_t at_ms = 0;
};

// -- time: a node and the ticker ------------------------------------------------------------------

/// A time that never comes.
inline constexpr auto never = std::numeric_limits<std::uint64_t>::max();

struct tick {};

/// The sender wants every tick (`at_ms` is 0), or one at that time. Replaces its last request.
struct request_ticks {
  std::uint64_t at_ms = 0;
};

struct stop_ticks {};

/// Answered by an `alarm` with this time, at the first beat after it.
struct request_alarm {
  std::uint64_t at_ms = 0;
};

/// Answered by `flush`, after the multiplexer has polled its sockets and timers.
struct request_flush {};

// -- storage: a node and the storage actor --------------------------------------------------------

/// One node's disk. It outlives the node.
struct disk {
  std::shared_ptr<storage::store> content;
  std::shared_ptr<storage::archive_disk> archive{}; ///< Null: it keeps no history.
  /// The same object as `content`, or null if that needs whole snapshots and loads the whole log.
  std::shared_ptr<storage::paged_disk> paged{};
};

/// Answered by `store_opened`, once the previous owner of the disk has closed it.
struct open_store {
  disk storage;
  storage::paging_options paging{};
};

struct store_opened {
  error failure;
  storage::recovered content;
  kv::archive_contents archive{};
  storage::paged_contents omitted{};
};

/// Answered by `storage::persisted`. Several may share one answer.
struct write_store {
  const storage::store* store = nullptr;
  std::vector<storage::write_batch> batches;
};

/// Each read among them is answered by a `kv::chunk_read_result`.
struct archive_orders {
  const storage::store* store = nullptr;
  std::vector<kv::archive_io_request> all;
};

/// Each request is answered by a `storage::io_result`.
struct io_requests {
  const storage::store* store = nullptr;
  std::vector<storage::io_request> all;
};

struct close_store {
  const storage::store* store = nullptr;
};

/// From a node to itself: try again to open the storage.
struct reopen {};

// -- the network within the process: nodes, clients and the hub -----------------------------------

/// The sender listens at this address from now on.
struct node_up {
  std::string address;
};

/// The sender, which listened there, has ended.
struct node_down {
  std::string address;
};

/// The node at that address: the next messages can be sent to it directly, not through the hub.
struct peer_found {
  std::string address;
  caf::actor node;
};

/// The connection to that address has closed. Requests that were sent there won't be answered.
struct peer_closed {
  std::string address;
  bool died = true; ///< The process at the other end has ended. Else it was silent, or the
                    ///< connection was cut.
};

// -- the network between processes: connections and the hub ---------------------------------------

/// The connection that the sender keeps to that address has ended.
struct link_down {
  std::string address;
  bool died = false; ///< As in `peer_closed`.
};

/// The sender has no connection, and nobody has sent it anything for a while. The hub answers by
/// `dismissed`.
struct link_unneeded {
  std::string address;
};

/// A request to this node alone, which nobody retries elsewhere. Answered by `node_call_reply`; if
/// another node forwards it, by what that one answers.
struct node_call {
  std::variant<ops::status_request, membership::provision_request, ops::joined_request,
               membership::forced_provision_request, wire::forward_request>
    request;
  std::uint64_t connect_ms_max = 0; ///< How long to wait for a connection; 0: until the attempt
                                    ///< fails.
};

struct node_call_reply {
  std::variant<error, node_status, ops::provision_reply, ops::joined_reply> answer;
};

/// Answered by the handle of the node at that address, or of the connection to it.
struct find_peer {
  std::string address;
};

/// The sender, an inbound connection, has finished its handshake.
struct peer_identified {};

/// Asks whether the node forwards a request to that address for a caller of that role. Answered by
/// `forwarding_decision`.
struct forwarding_question {
  std::string to;
  wire::peer_role role = wire::peer_role::client;
};

struct forwarding_decision {
  error refusal; ///< `none`: it does.
};

/// Closes the connection of a client, because the process may open fewer files than before. The
/// client can go to another node.
struct evict_client {};

// -- the end of a node in order -------------------------------------------------------------------

/// End in order: hand leadership over, say goodbye to the cluster, and wait for the disk.
struct stop_node {
  /// Gets the outcome of the hand-over when the node has ended, in whatever way. Dropped if the
  /// node had ended before.
  std::function<void(result<void>)> done;
};

// -- clients and nodes ----------------------------------------------------------------------------

/// One client of a `clients_actor`.
using client_id = strong<struct client_id_tag, std::uint64_t>;

struct client_request {
  client_id client{};
  std::uint64_t attempt = 0; ///< The reply has the same.
  client_side::request_content content;
  std::uint64_t deadline_ms = 0;      ///< When the client gives up.
  std::uint64_t connect_until_ms = 0; ///< When to refuse it if there is no connection yet; 0:
                                      ///< never.
  principal by{};
};

/// All requests that one actor sends to one node at a time.
struct client_requests {
  std::string to; ///< Set only if it goes through the hub, because the sender doesn't have the
                  ///< node's handle yet.
  std::vector<client_request> all;
};

struct client_reply {
  client_id client{};
  std::uint64_t attempt = 0;
  client_side::reply_content content;
};

/// Goes to the sender of the requests directly.
struct client_replies {
  std::vector<client_reply> all;
};

/// The sender has clients, and gets `nodes_changed` from now on.
struct client_up {};
struct client_down {};

/// Some addresses at which the cluster can be found.
struct nodes_changed {
  std::vector<std::string> addresses;
  std::string own; ///< The address of this process's only node; empty: it has none, or several.
};

/// Requests of one actor's watches to one node. Their ids are unique in the process.
struct watch_requests {
  std::string to; ///< As in `client_requests`.
  kv::watch_request_batch calls;
};

/// Goes to the sender of the requests directly.
struct watch_replies {
  std::string from; ///< The address to which the requests were sent.
  kv::watch_update_batch report;
};

// -- a node and its controller --------------------------------------------------------------------

struct controller_inputs {
  std::vector<membership::controller_input> inputs;
};

struct controller_outputs {
  std::vector<membership::controller_output> outputs;
};

/// The receiver isn't needed any more: it ends after the messages before this one.
struct dismissed {};

// -- users and their actors -----------------------------------------------------------------------

/// Adds a client.
struct open_client {
  client_id client{};
  client_side::caller_options options;
  std::uint64_t seed = 0; ///< For its random choices.
};

struct client_call {
  client_id client{};
  client_side::client_request request;
  std::function<void(client_side::client_reply)> done; ///< Called once, on a thread of the actor
                                                       ///< system.
  std::uint64_t at_most_ms = never; ///< How long the call may take; the client's own deadline may
                                    ///< be shorter.
  principal by{};
  client_side::cancellation_flag abandoned{};
};

/// Answers the client's pending calls, and forgets it.
struct close_client {
  client_id client{};
};

/// Begins a watch. Its id is unique among those of the receiver.
struct open_watch {
  client_id client{};
  kv::watch_begin request;
  bool progress = false;
  std::function<void(client_side::watch_notification)> callback; ///< Called on a thread of the
                                                                 ///< actor system.
  std::uint64_t at_most_ms = never; ///< How long it may take to begin, as above.
};

/// The user has processed the newest batch, and is ready for the next.
struct acknowledge_watch {
  kv::watch_id id{};
};

struct close_watch {
  kv::watch_id id{};
};

/// Asks for a progress update as soon as all changes up to `reached` were reported.
struct request_watch_progress {
  kv::watch_id id{};
  revision reached{};
};

} // namespace quorate::actors

QUORATE_MESSAGES_AFTER(messages, signals)
QUORATE_MESSAGE(signals, quorate::actors::flush)
QUORATE_MESSAGE(signals, quorate::actors::actor_ended)
QUORATE_MESSAGE(signals, quorate::actors::alarm)
QUORATE_MESSAGE(signals, quorate::actors::tick)
QUORATE_MESSAGE(signals, quorate::actors::request_ticks)
QUORATE_MESSAGE(signals, quorate::actors::stop_ticks)
QUORATE_MESSAGE(signals, quorate::actors::request_alarm)
QUORATE_MESSAGE(signals, quorate::actors::request_flush)
QUORATE_MESSAGE(signals, quorate::actors::open_store)
QUORATE_MESSAGE(signals, quorate::actors::store_opened)
QUORATE_MESSAGE(signals, quorate::actors::write_store)
QUORATE_MESSAGE(signals, quorate::actors::archive_orders)
QUORATE_MESSAGE(signals, quorate::kv::chunk_read_result)
QUORATE_MESSAGE(signals, quorate::actors::io_requests)
QUORATE_MESSAGE(signals, quorate::storage::io_result)
QUORATE_MESSAGE(signals, quorate::actors::close_store)
QUORATE_MESSAGE(signals, quorate::actors::reopen)
QUORATE_MESSAGE(signals, quorate::actors::node_up)
QUORATE_MESSAGE(signals, quorate::actors::node_down)
QUORATE_MESSAGE(signals, quorate::actors::peer_found)
QUORATE_MESSAGE(signals, quorate::actors::peer_closed)
QUORATE_MESSAGE(signals, quorate::actors::link_down)
QUORATE_MESSAGE(signals, quorate::actors::link_unneeded)
QUORATE_MESSAGE(signals, quorate::actors::node_call)
QUORATE_MESSAGE(signals, quorate::actors::node_call_reply)
QUORATE_MESSAGE(signals, quorate::actors::find_peer)
QUORATE_MESSAGE(signals, quorate::actors::peer_identified)
QUORATE_MESSAGE(signals, quorate::actors::forwarding_question)
QUORATE_MESSAGE(signals, quorate::actors::forwarding_decision)
QUORATE_MESSAGE(signals, quorate::actors::evict_client)
QUORATE_MESSAGE(signals, quorate::actors::client_requests)
QUORATE_MESSAGE(signals, quorate::actors::client_replies)
QUORATE_MESSAGE(signals, quorate::actors::client_up)
QUORATE_MESSAGE(signals, quorate::actors::client_down)
QUORATE_MESSAGE(signals, quorate::actors::nodes_changed)
QUORATE_MESSAGE(signals, quorate::actors::controller_inputs)
QUORATE_MESSAGE(signals, quorate::actors::controller_outputs)
QUORATE_MESSAGE(signals, quorate::actors::dismissed)
QUORATE_MESSAGE(signals, quorate::actors::open_client)
QUORATE_MESSAGE(signals, quorate::actors::client_call)
QUORATE_MESSAGE(signals, quorate::actors::close_client)
QUORATE_MESSAGE(signals, quorate::actors::watch_requests)
QUORATE_MESSAGE(signals, quorate::actors::watch_replies)
QUORATE_MESSAGE(signals, quorate::actors::open_watch)
QUORATE_MESSAGE(signals, quorate::actors::acknowledge_watch)
QUORATE_MESSAGE(signals, quorate::actors::close_watch)
QUORATE_MESSAGE(signals, quorate::actors::request_watch_progress)
QUORATE_MESSAGE(signals, quorate::actors::stop_node)
QUORATE_MESSAGES_END(signals)
