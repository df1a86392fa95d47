// The actor that runs a process's `sharding::participant` and queue workers, and connects them to a
// client and a clock.
#pragma once

#include "quorate/result.hpp"
#include "actors/client/client_handle.hpp"
#include "actors/client/lease_signals.hpp"
#include "actors/framework/actor.hpp"
#include "actors/framework/signals.hpp"
#include "actors/network/resolver.hpp" // This file's CAF type ids follow the resolver's.
#include "actors/queues/queue_host.hpp"
#include "actors/sharding/entities/signals.hpp"
#include "runtime/sharding/calls/outbound_calls.hpp"
#include "runtime/sharding/participant.hpp"

#include <caf/actor.hpp>
#include <caf/message_handler.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace quorate::api {

/// Receives the events of one joined shard set on behalf of the public API. The methods run in the
/// `participant_actor`, so they must not block.
class shard_set_listener {
public:
  virtual ~shard_set_listener() = default;

  /// Runs the user's callback, then calls `returned` with whether the callback failed.
  virtual void run_shard_event_callback(const sharding::shard_event& event,
                                        std::function<void(bool)> returned) = 0;
  /// Sets the `boottime` until which the process's lease is certainly valid. Zero means that the
  /// process has no lease.
  virtual void set_lease_valid_until(std::uint64_t ms) = 0;
  virtual void set_status(const sharding::shard_set_status& status) = 0;
  /// Reports the shards whose owner changed. The first call reports all current owners.
  /// `shard_count` changes only in a process that follows the hosts' count.
  virtual void update_owners(
    std::uint32_t shard_count,
    std::vector<std::pair<std::uint32_t, std::optional<sharding::known_owner>>>) = 0;
  /// Called when the process at `address`, which was reported as unreachable, has left the shard
  /// set.
  virtual void on_unreachable_process_left(const std::string& address) = 0;
  /// Opens a connection for shard calls. The outcome arrives as a `report_connection`.
  virtual void connect(const sharding::host_endpoint& host) = 0;
};

// -- messages -------------------------------------------------------------------------------------

struct join_shards {
  sharding::shard_options options;
  std::shared_ptr<shard_set_listener> listener;
};

struct drain_shards {
  const shard_set_listener* listener = nullptr;
  bool is_closing = false; ///< True if the public `shards` object is being destroyed.
};

/// Reports that a paced hand-off makes progress, which restarts its timeout.
struct extend_hand_off {
  const shard_set_listener* listener = nullptr;
};

/// Subscribes to changes of shard owners, which are reported through `update_owners`.
struct subscribe_to_owners {
  const shard_set_listener* listener = nullptr;
};

struct report_reachability {
  const shard_set_listener* listener = nullptr;
  calls::reachability_change owner_reachability;
};

struct report_connection {
  const shard_set_listener* listener = nullptr;
  std::string address;
  sharding::connection_event event{};
};

struct report_failed_request {
  const shard_set_listener* listener = nullptr;
  errc code = errc::none;
};

struct report_health {
  const shard_set_listener* listener = nullptr;
  sharding::shard_key_kind kind{};
  std::optional<std::string> value;
};

/// Announces this process with `value` until an `end_presence` message. `done` is called once other
/// processes can see the value, or with an error if the process's name is taken.
struct begin_presence {
  std::uint64_t id = 0;
  std::string value;
  std::function<void(result<void>)> done;
};
struct end_presence {
  std::uint64_t id = 0;
};

/// Starts a graceful shutdown.
struct shut_down_participant {
  /// Called once all shard callbacks have returned or timed out.
  std::function<void(result<void>)> on_handed_off;
  /// Called once the leases are revoked, or the store has stopped responding.
  std::function<void(result<void>)> on_lease_revoked;
};

struct participant_reply {
  sharding::request_id id{};
  client_side::client_reply reply;
};

struct queue_poll_reply {
  std::uint64_t worker = 0;
  queues::queue_worker::request_id id{};
  client_side::client_reply reply;
};

struct participant_watch_update {
  kv::watch_id id{};
  client_side::watch_notification update;
};

struct shard_callback_returned {
  sharding::shard_set_id set{};
  std::uint32_t shard_number = 0;
  bool failed = false;
};

// -- the actor ------------------------------------------------------------------------------------

class participant_actor final : public actors::event_actor {
public:
  /// `on_end` is called when the actor terminates.
  participant_actor(caf::actor_config& config, sharding::process_entry_options options,
                    std::uint64_t seed, std::shared_ptr<client_handle> handle,
                    std::function<void()> on_end);

  const char* name() const override;

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  using completion_callbacks = std::vector<std::function<void(result<void>)>>;

  caf::message_handler sharding_message_handlers();
  caf::message_handler queue_message_handlers();
  void schedule_flush();
  void run_effects();
  void send(sharding::request_id id, sharding::request request);
  void run_queue_workers();
  void open_watch(kv::watch_begin request);
  sharding::shard_set_id set_id_of(const shard_set_listener* user) const;
  void notify_listeners(const sharding::participant::effects& effects);
  void run_shard_callback(const sharding::participant::user_callback& x);
  void report_owner_changes(sharding::shard_set_id id, const std::vector<std::uint32_t>& moved);
  static void notify_waiters_if_done(completion_callbacks& waiting,
                                     const std::optional<result<void>>& outcome);
  void set_alarm();

  sharding::participant participant_;
  queue_host queue_host_;
  const std::shared_ptr<client_handle> client_;
  std::function<void()> on_terminated_;
  std::map<sharding::shard_set_id, std::shared_ptr<shard_set_listener>> set_listeners_;
  /// Maps the participant's watch ids to process-wide ids.
  std::unordered_map<kv::watch_id, kv::watch_id> client_watch_ids_;
  completion_callbacks presence_waiters_;
  completion_callbacks hand_off_waiters_;
  completion_callbacks lease_revoked_waiters_;
  std::uint64_t alarm_due_ms_ = actors::never;
  bool flush_scheduled_ = false;
};

} // namespace quorate::api

QUORATE_MESSAGES_AFTER(resolver, worker_environment)
QUORATE_MESSAGE(worker_environment, quorate::api::join_shards)
QUORATE_MESSAGE(worker_environment, quorate::api::drain_shards)
QUORATE_MESSAGE(worker_environment, quorate::api::extend_hand_off)
QUORATE_MESSAGE(worker_environment, quorate::api::subscribe_to_owners)
QUORATE_MESSAGE(worker_environment, quorate::api::begin_presence)
QUORATE_MESSAGE(worker_environment, quorate::api::end_presence)
QUORATE_MESSAGE(worker_environment, quorate::api::shut_down_participant)
QUORATE_MESSAGE(worker_environment, quorate::api::participant_reply)
QUORATE_MESSAGE(worker_environment, quorate::api::participant_watch_update)
QUORATE_MESSAGE(worker_environment, quorate::api::shard_callback_returned)
QUORATE_MESSAGE(worker_environment, quorate::api::join_queue)
QUORATE_MESSAGE(worker_environment, quorate::api::drain_queue)
QUORATE_MESSAGE(worker_environment, quorate::api::handlers_returned)
QUORATE_MESSAGE(worker_environment, quorate::api::queue_poll_reply)
QUORATE_MESSAGE(worker_environment, quorate::api::report_reachability)
QUORATE_MESSAGE(worker_environment, quorate::api::entity_input_ready)
QUORATE_MESSAGE(worker_environment, quorate::api::passivate_entity)
QUORATE_MESSAGE(worker_environment, quorate::api::message_bounced)
QUORATE_MESSAGE(worker_environment, quorate::api::entity_terminated)
QUORATE_MESSAGE(worker_environment, quorate::api::report_connection)
QUORATE_MESSAGE(worker_environment, quorate::api::report_failed_request)
QUORATE_MESSAGE(worker_environment, quorate::api::report_health)
QUORATE_MESSAGES_END(worker_environment)
