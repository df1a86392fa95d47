// The shard calls of a simulated process: `calls::shard_calls` wired as in the API, users that
// repeatedly call a few keys, and handlers with random delays.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/sharding/calls/shard_calls.hpp"
#include "runtime/sharding/host_monitor.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/workers/call_checks.hpp"
#include "tests/sim/workers/call_connections.hpp"
#include "tests/sim/workers/worker_entities.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::sim {

struct call_profile {
  std::uint64_t call_interval_ms_max = 100; ///< Maximum delay between a user's calls.
  std::uint64_t deadline_ms_max = 2'000;
  std::uint64_t handler_ms_max = 20;
  /// The percentage of handlers that take up to `slow_handler_ms_max`.
  std::uint64_t slow_handler_percent = 0;
  std::uint64_t slow_handler_ms_max = 0;
  std::uint64_t nested_call_percent = 0; ///< The percentage of handlers that make a nested call.
  std::uint64_t release_key_early_percent = 0;
  /// True if the hand-off timeout is long enough for handlers to finish their nested calls.
  bool handoff_awaits_nested_calls = false;
  std::uint64_t no_reply_percent = 0; ///< The percentage of handlers that return without a reply.
  /// Maximum number of calls that a user sends for one key at a time.
  std::uint64_t calls_per_burst_max = 1;
  std::size_t mailbox_max = limits::calls_in_flight_max;
  std::size_t handler_threads_max = SIZE_MAX;
  std::optional<entity_profile> entities; ///< If unset, plain handlers serve the calls.
};

class worker_calls final : public call_peer {
public:
  struct host_process {
    std::string process_name;
    worker_number incarnation_number = 0;
    std::string shard_set_name; ///< The name of the shard set.
    sharding::shard_layout layout;
    std::uint64_t callback_timeout_ms = 0;
    std::uint64_t lease_ms = 0;
    std::function<void(const calls::reachability_change&)> report_reachability;
    std::function<void(std::function<void()>)> run_when_active;
    std::function<micros()> paused_until; ///< Returns the end of the process's latest pause.
    std::function<void(const std::string&, sharding::connection_event)> report_connection;
  };

  worker_calls(world& sim_world, base::random rng, const call_profile& profile, call_checks& checks,
               call_connections& lines, host_process host);

  /// Starts generating calls.
  void begin();
  void stop_injecting_faults();
  /// Runs `fault` once, after the next call has arrived and before the process handles the call.
  void inject_before_next_request(std::function<void()> fault) {
    pending_fault_ = std::move(fault);
  }
  /// Stops generating calls.
  void stop() noexcept {
    stopped_ = true;
  }
  /// Returns whether no outgoing call is in flight.
  bool is_idle() const noexcept {
    return outgoing_calls_.empty();
  }
  /// Called when the process exits.
  void on_process_exit();
  void disconnect_callers() {
    connections_.disconnect_callers(*this);
  }
  void isolate(micros duration) {
    connections_.isolate(*this, duration);
  }

  // -- shards of the process ----------------------------------------------------------------------------------------

  void prepare_shard(std::uint32_t shard, revision token) {
    calls_.inbound().prepare_shard(shard, token);
  }
  void activate_shard(std::uint32_t shard, revision token) {
    calls_.inbound().activate_shard(shard, token);
  }
  /// Drains the shard, and calls `then` once none of its calls is running.
  void drain(std::uint32_t shard, stop_reason reason, std::function<void(bool)> then);
  void on_shard_lost(std::uint32_t shard) {
    calls_.inbound().on_shard_lost(shard);
  }
  void stop_probing(const std::string& address) {
    calls_.outbound().stop_probing(address);
  }
  void set_lease_valid_until(std::uint64_t ms) {
    calls_.inbound().set_lease_valid_until(ms);
  }
  void on_owner_changed(std::uint32_t shard, std::optional<calls::owner_endpoint> has) {
    calls_.set_owner(shard, std::move(has), now_ms());
  }

  // -- time ---------------------------------------------------------------------------------------------------------

  /// Performs pending effects, and returns whether there were any.
  bool run_once();
  void tick() {
    calls_.tick(now_ms());
  }
  /// Checks that no call or hand-off is overdue.
  void require_nothing_overdue() const;
  std::uint64_t due_ms() const {
    return std::min(calls_.due_ms(), entities_ ? entities_->due_ms() : calls::never);
  }

  // -- connections --------------------------------------------------------------------------------------------------

  void run_when_active(std::function<void()> task) override {
    host_.run_when_active(std::move(task));
  }
  /// Like `call_network`, shares one connection to an address among its users.
  void connect(const std::string& address);
  void on_open(const std::string& address) override;
  void on_closed(const std::string& address, const error& reason) override;
  void on_reply(wire::call<calls::reply> x) override {
    calls_.outbound().on_reply(x.id, std::move(x.content), now_ms());
  }
  void on_refused(wire::call_refused x) override;
  void on_request(calls::caller_id sender, wire::call<calls::request> request) override;
  void on_caller_disconnected(calls::caller_id sender) override {
    calls_.on_disconnect(sender);
  }

private:
  /// Runs when an outgoing call completes.
  using continuation = std::function<void()>;
  struct outgoing_call {
    call_number number = 0;
    continuation on_completed;
    std::optional<nested_caller> origin;
  };

  struct shard_hand_off {
    micros started_at = 0;
    std::function<void(bool)> on_finished;
  };

  void schedule_next_call();
  void start_shard_call(std::uint64_t key, std::optional<nested_caller> from, continuation then);
  void make_nested_call(const nested_caller& from, continuation then);
  void on_call_completed(const calls::outbound_calls::completed_call& completed);
  void finish_call(const outgoing_call& ended, const result<shared_bytes>& outcome);
  void on_drained(calls::drained_shard shard);
  bool start_handlers();
  void run_call_handler(const calls::started_call& started);
  void send_reply(calls::started_call_id run, call_number number);
  std::uint64_t now_ms() const {
    return world_.now() / 1'000;
  }

  world& world_;
  base::random rng_;
  call_profile profile_;
  call_checks& call_checks_;
  call_connections& connections_;
  host_process host_;
  std::function<void()> pending_fault_;
  const calls::inbound_options inbound_options_;
  calls::shard_calls calls_;
  std::map<std::string, bool> is_open_by_address_; ///< False while connecting.
  std::map<wire::call_id, outgoing_call> outgoing_calls_;
  /// Shards whose hand-off waits for their running calls to finish.
  std::map<std::uint32_t, shard_hand_off> draining_shards_;
  std::optional<worker_entities> entities_;
  std::map<calls::started_call_id, call_number> withheld_replies_; ///< Replies withheld until the
                                                                   ///< cluster heals.
  bool stopped_ = false;
  bool faults_stopped_ = false;
};

} // namespace quorate::sim
