// The interface between the store services and their node.
//
// Each service in this folder implements one feature of the store and owns that feature's state.
// The driver routes requests and events to the services. Through this context, a service can query
// the node, use its replica, and queue replies and messages. It can't change the node's identity or
// lifecycle, and it never calls the driver. A constructor names the other services that a service
// uses; these dependencies have no cycles.
//
// Thread safety: not thread-safe. A context is a cheap handle, and each service holds a copy.
#pragma once

#include "runtime/driver/local_node.hpp"
#include "runtime/driver/outbox.hpp"
#include "runtime/machine/memory.hpp"

#include <cstdint>
#include <set>
#include <string>
#include <utility>

namespace quorate::driver {

class store_context {
public:
  store_context(const local_node& node, outbox& output) noexcept : node_(node), outbox_(output) {}

  // -- identity, clocks and role; see `local_node` ------------------------------------------------

  const options& settings() const noexcept {
    return node_.settings;
  }
  const fingerprint& cluster() const noexcept {
    return node_.marker.cluster;
  }
  raft::replica self() const noexcept {
    return node_.self();
  }
  std::uint64_t now_ms() const noexcept {
    return node_.now_ms;
  }
  std::uint64_t awake_ms() const noexcept {
    return node_.awake_ms;
  }
  /// Returns the cluster's Unix time, which may jump.
  std::uint64_t wall_ms() const noexcept {
    return node_.wall_clock.now_ms();
  }
  bool is_wall_time_confirmed() const noexcept {
    return node_.wall_clock.is_confirmed();
  }
  bool is_wall_time_disputed() const noexcept {
    return node_.wall_clock.is_disputed();
  }
  std::uint64_t election_timeout_ms() const noexcept {
    return node_.election_timeout_ms();
  }
  bool leads() const noexcept {
    return node_.leads();
  }
  bool has_log() const noexcept {
    return node_.replica != nullptr;
  }
  bool has_disk_space() const noexcept {
    return node_.space.local_space() == disk_room::enough;
  }
  bool is_any_disk_low() const noexcept {
    return !node_.space.all_have_enough_space();
  }
  const leader_contact& last_leader_contact() const noexcept {
    return node_.last_leader_contact;
  }
  std::string address_of(node_id id) const {
    return node_.address_of(id);
  }
  std::set<std::string> replica_addresses() const {
    return node_.replica_addresses();
  }
  error not_leader() const {
    return node_.not_leader();
  }

  /// Returns the term of this node's leadership, even before it is established, or none.
  quorate::term elected_in() const noexcept {
    return node_.leadership ? node_.leadership->elected_term() : quorate::term{};
  }

  // -- the replica; these functions require a log -------------------------------------------------

  replica& local_replica() noexcept {
    return *node_.replica;
  }
  const replica& local_replica() const noexcept {
    return *node_.replica;
  }
  const raft::core& core() const noexcept {
    return node_.replica->core;
  }
  const machine::machine& state() const noexcept {
    return node_.replica->state;
  }
  const kv::store& store() const noexcept {
    return state().store();
  }
  /// Returns the limit for `machine::memory_bytes`; zero means unlimited.
  std::uint64_t memory_limit() const noexcept {
    return machine::effective_memory_limit(state(), settings().memory_limit_bytes);
  }
  std::uint64_t log_time_ms() const {
    return node_.log_time_ms();
  }
  std::uint64_t heartbeat_ms() const {
    return node_.heartbeat_ms();
  }
  error check_disk_space() const {
    return node_.check_disk_space();
  }
  bool can_use_disk_reserve() const {
    return node_.can_use_disk_reserve();
  }

  /// Returns whether the replica has applied the entry that admitted it with its current log.
  bool has_applied_admission() const;

  /// Appends a command to the log without any checks.
  result<raft::log_position> propose(shared_bytes&& command) {
    return local_replica().core.propose({std::move(command)}, log_time_ms());
  }

  /// Starts a read-index round for a client's read, or refuses the request. The driver passes the
  /// read back to its service once the confirmed index is applied.
  void await_read_index(request_token token, pending_read&& read,
                        const raft::read_witness& witness = {});

  // -- output -------------------------------------------------------------------------------------

  void respond(request_token token, reply_body&& body, std::uint64_t not_after_ms = 0) {
    outbox_.respond(token, std::move(body), not_after_ms);
  }
  void refuse(request_token token, error reason);
  void count_refusal(errc code) {
    outbox_.stats().count(code);
  }

  /// Queues a message. Call it only from handlers that the driver runs while the node is online.
  void send(const std::string& address, node_message&& message) {
    outbox_.send(address, std::move(message));
  }

private:
  const local_node& node_;
  outbox& outbox_;
};

/// Wraps an error in the reply type that also carries the error's revision over the wire.
kv::store_reply to_store_refusal(const error& reason);

kv::store_reply to_range_reply(result<kv::range_result> found, revision store_revision);

} // namespace quorate::driver
