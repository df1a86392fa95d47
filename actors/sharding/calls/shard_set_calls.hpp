// A process's outgoing and incoming calls for one shard set. Connects `calls::shard_calls` to a
// clock, the network, and threads for user handlers.
#pragma once

#include "quorate/shard.hpp"
#include "quorate/status.hpp"
#include "actors/client/lease_signals.hpp"
#include "actors/network/calls/call_connection.hpp"
#include "actors/process/callbacks/callback_queue.hpp"
#include "actors/process/callbacks/wait_group.hpp"
#include "actors/sharding/calls/call_attributes.hpp"
#include "actors/sharding/calls/call_origin.hpp"
#include "actors/sharding/calls/host_loop.hpp"
#include "runtime/sharding/calls/shard_calls.hpp"
#include "runtime/sharding/entities/entity_table.hpp"
#include "runtime/sharding/host_monitor.hpp"

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace quorate::api {

class call_host;

/// Builds the public `shard` struct for a shard that this process owns.
shard make_shard(const std::string& set_name, std::uint32_t number, revision token);

/// Thread safety: all methods may be called from any thread.
class shard_set_calls : public host_loop<shard_set_calls> {
public:
  using reply_callback = std::function<void(result<std::string>)>;

  struct settings {
    calls::inbound_options inbound;
    std::uint64_t lease_ttl_ms = 0;
    /// The user's handler for incoming calls. Null if entities handle the calls, or if this process
    /// accepts none.
    std::function<void(incoming_call)> on_call;
    std::function<void(calls::reachability_change)> on_reachability_change;
  };

  /// Call ids start at `first_id`. `callbacks` provides the threads for `on_call`.
  shard_set_calls(settings options, std::shared_ptr<call_host> host, std::uint64_t first_id,
                  std::shared_ptr<callback_queue> callbacks);

  /// Calls `event(state_machine, now_ms)` under the lock, and performs the effects.
  template <class Event>
  void update_state_machine(Event event) {
    update([&](std::uint64_t now_ms) { event(state_machine_, now_ms); });
  }

  std::uint32_t shard_of(std::string_view key) const noexcept {
    return sharding::shard_layout{shard_count_, options().layout.hash}.shard_of(key);
  }
  /// Sets the shard count for outgoing calls. Only inside `update_state_machine`.
  void set_shard_count_locked(std::uint32_t count) {
    if (shard_count_.exchange(count) != count)
      state_machine_.outbound().change_layout({count, options().layout.hash});
  }

  void start_call(std::string key, std::string input, std::chrono::milliseconds timeout,
                  reply_callback done, call_attributes attributes);
  void complete_call(calls::started_call_id id, result<std::string> reply,
                     std::uint64_t handler_started_ms = 0);
  /// For a handler that has a queue of its own. Must be called before the join.
  void set_cancellation_observer(std::function<void(calls::cancelled_call)> observer) {
    const std::lock_guard guard{mutex_};
    cancellation_observer_ = std::move(observer);
  }
  void unblock_key(calls::started_call_id id);

  /// Starts accepting calls for a shard, after its `on_begin` has returned.
  void activate_shard(shard owned);
  /// Stops a shard, and calls `then` once it has no running calls or entities. `then` receives true
  /// if all of them stopped gracefully.
  void drain_shard(std::uint32_t number, stop_reason reason, std::function<void(bool)> then);

  // -- entities -------------------------------------------------------------------------------------

  /// Sets the function that wakes the entity host when there is new input. After a wakeup, it isn't
  /// called again until `apply_entity_output`. Must be set before joining the shard set.
  void set_entity_wakeup(std::function<void()> wake) {
    wake_entities_ = std::move(wake);
  }
  calls::entity_input take_entity_input();
  void apply_entity_output(calls::entity_output output, const sharding::entity_table& table);

  /// Returns the counter of sent one-way messages that are not yet handled or reported as lost.
  wait_group& pending_one_way_messages() noexcept {
    return pending_one_way_messages_;
  }
  /// Waits briefly until pending one-way messages, such as those sent by stopping entities, have
  /// reached the shards' new owners.
  void await_one_way_messages();
  /// Counts a lost one-way message, and returns the new total.
  std::uint64_t count_lost_message() noexcept {
    return ++lost_message_count_;
  }

  // -- the whole set --------------------------------------------------------------------------------

  const call_host& host() const noexcept {
    return *host_;
  }
  const calls::inbound_options& options() const noexcept {
    return settings_.inbound;
  }
  void add_counters(std::vector<counter>& counters);
  /// Adds further counters to those of the set. Must be called before the join.
  void set_counter_source(std::function<void(std::vector<counter>&)> source) {
    const std::lock_guard guard{mutex_};
    counter_source_ = std::move(source);
  }
  using connection_observer = std::function<void(const std::string&, sharding::connection_event)>;
  void set_connection_observer(connection_observer observer);
  void notify_connection_observer(const std::string& address, sharding::connection_event event);
  /// Fails all pending and future outbound calls with `shutting_down`.
  void close_outbound();
  /// Fails the outbound calls, redirects the queued inbound calls, and waits for running handlers.
  void close();

private:
  friend host_loop;

  struct pending_call {
    reply_callback done;
    std::chrono::steady_clock::time_point started_at;
    errc (*error_in_reply)(std::string_view) = nullptr; ///< See `call_attributes`.
    bool is_waiting = false;
  };
  /// Effects that are collected under the lock and performed after it is released.
  struct deferred_effects {
    std::vector<std::shared_ptr<network::call_connection>> connections_to_flush;
    std::vector<std::pair<pending_call, result<shared_bytes>>> completed_calls;
    std::vector<std::function<void()>> notifications;
    bool should_delay_flush = false; ///< True if more messages are likely to follow soon.
  };
  struct ready_handler {
    calls::started_call call;
    shard owned;
    calls::started_call_id id = call.id;
  };

  // -- for `host_loop`
  static constexpr bool accepts_events() noexcept {
    return true;
  }
  static std::uint64_t start_event() {
    return actors::boottime_ms();
  }
  deferred_effects take_effects(std::uint64_t now_ms);
  std::uint64_t due_ms() const {
    return state_machine_.due_ms();
  }
  void on_timer(std::uint64_t now_ms) {
    state_machine_.tick(now_ms);
  }
  bool has_ready_handler();
  std::optional<ready_handler> take_handler(std::uint64_t now_ms);
  void on_handler_returned(const ready_handler& handler) {
    state_machine_.inbound().on_handler_returned(handler.id);
  }
  void perform(deferred_effects deferred, bool needs_thread);
  void run_handler(ready_handler& handler);
  void run_after(std::chrono::milliseconds delay, std::function<void()> callback);

  bool apply_effects_locked(calls::shard_calls::effects todo, deferred_effects& deferred,
                            std::uint64_t now_ms);
  void send(calls::outbound_calls::outgoing_call& request, deferred_effects& deferred,
            std::uint64_t now_ms);
  template <class Answer>
  void send_reply(calls::caller_id to, const Answer& x, deferred_effects& deferred);

  const settings settings_;
  const std::shared_ptr<call_host> host_;
  const std::shared_ptr<callback_queue> callback_queue_;
  std::function<void()> wake_entities_;
  wait_group pending_one_way_messages_;
  std::atomic<std::uint64_t> lost_message_count_{0};
  std::atomic<std::uint32_t> shard_count_{settings_.inbound.layout.count};

  // The lock guards the members below.
  calls::shard_calls state_machine_;
  connection_observer connection_observer_;
  std::function<void(std::vector<counter>&)> counter_source_;
  std::function<void(calls::cancelled_call)> cancellation_observer_;
  std::unordered_map<std::uint64_t, pending_call> pending_calls_; ///< By call id.
  std::size_t waiting_count_ = 0;                                 ///< Among the `pending_calls_`.
  std::map<std::uint32_t, shard> shards_;
  std::map<std::uint32_t, std::function<void(bool)>> drain_callbacks_;
  bool entities_await_replies_ = false;
  sharding::entity_counts entity_counts_;
  bool is_closed_ = false;
};

} // namespace quorate::api
