// Routes shard calls between a process's connections and the shard sets that it has joined.
#pragma once

#include "quorate/status.hpp"
#include "actors/client/auth/call_permits.hpp"
#include "actors/network/calls/call_connection.hpp"
#include "actors/process/seed.hpp"
#include "actors/sharding/calls/shard_set_calls.hpp"
#include "platform/task_pool.hpp"
#include "runtime/sharding/calls/shard_calls.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace quorate::api {

/// Outcome counters and a latency histogram for a process's shard calls.
class shard_call_metrics {
public:
  /// Upper bounds of the latency buckets, in microseconds. The last bucket is unbounded.
  static constexpr std::array<std::uint64_t, 7> bucket_bounds_us{
    100, 1'000, 10'000, 100'000, 1'000'000, 10'000'000, UINT64_MAX};

  void add(errc outcome, std::chrono::microseconds took);

  std::map<errc, std::uint64_t> counts_by_outcome() const;
  /// Returns the cumulative call count for each bucket of `bucket_bounds_us`.
  std::array<std::uint64_t, bucket_bounds_us.size()> latency_buckets() const;
  std::uint64_t total_latency_us() const noexcept {
    return total_latency_us_;
  }

private:
  std::atomic<std::uint64_t> success_count_{0};
  std::array<std::atomic<std::uint64_t>, bucket_bounds_us.size()> buckets_{};
  std::atomic<std::uint64_t> total_latency_us_{0};
  mutable std::mutex mutex_; ///< Guards `failure_counts_`.
  std::map<errc, std::uint64_t> failure_counts_;
};

/// Thread safety: all methods may be called from any thread.
class call_host final : public network::call_event_listener,
                        public std::enable_shared_from_this<call_host> {
public:
  struct settings {
    std::string process_name;
    std::string address; ///< The address for incoming calls. Empty if none are accepted.
    std::shared_ptr<network::call_transport> transport;
    std::weak_ptr<platform::task_pool> timer; ///< Owned by `api::system`.
    std::shared_ptr<call_permits> authorizer; ///< Null if callers need no authorization.
    bool has_tls = false; ///< Without TLS, names can't be verified, so all callers are anonymous.
  };

  explicit call_host(settings config) : settings_(std::move(config)) {
    // nop
  }

  const std::string& process_name() const noexcept {
    return settings_.process_name;
  }
  const std::string& address() const noexcept {
    return settings_.address;
  }
  network::call_transport& transport() const noexcept {
    return *settings_.transport;
  }
  void run_after(std::chrono::milliseconds delay, std::function<void()> task) {
    if (const auto timer = settings_.timer.lock())
      timer->run_after(delay, std::move(task));
  }
  /// Returns a number for a request that starts to wait. The numbers of a process ascend from a
  /// random start, and aren't zero.
  std::uint64_t next_waiter_number() noexcept {
    return ++last_waiter_number_;
  }
  shard_call_metrics& call_metrics() noexcept {
    return call_metrics_;
  }
  const shard_call_metrics& call_metrics() const noexcept {
    return call_metrics_;
  }

  std::shared_ptr<shard_set_calls> add_shard_set(shard_set_calls::settings config,
                                                 std::shared_ptr<callback_queue> callbacks);
  /// Routes incoming calls that name this shard set to `set`. Called once the process has joined
  /// the set.
  void route_incoming_calls_to(const std::shared_ptr<shard_set_calls>& set);
  void remove_shard_set(const shard_set_calls& set);
  /// Fails all outgoing calls and refuses later ones. Called when the process's actors stop.
  void close();
  /// Like `close`, but calls that were sent may still get their replies.
  void refuse_unsent_calls();
  bool is_closed() const noexcept {
    return is_closed_;
  }
  std::vector<std::shared_ptr<shard_set_calls>> joined_sets() const;
  /// Calls `shard_set_calls::update_state_machine` for each set.
  template <class Event>
  void update_all_sets(const Event& event) const {
    for (const auto& each : joined_sets())
      each->update_state_machine(event);
  }
  /// Returns the set to which calls for this name are routed, or null.
  std::shared_ptr<shard_set_calls> find_shard_set(const std::string& shards) const;

  struct caller {
    std::string name;
    std::shared_ptr<network::call_connection> connection; ///< Null after a disconnect.
    /// True if the caller is a client and not a node, so its calls must be authorized.
    bool is_client = false;
  };
  caller find_caller(calls::caller_id id) const;
  /// Returns the user of a caller's connection, which is invalid once that connection has closed.
  principal principal_of(calls::caller_id id) const;

  void on_open(const std::string& address) override;
  void on_silence(const std::string& address, bool is_silent) override;
  void on_closed(const std::string& address, const error& reason) override;
  void on_replies(std::vector<reply_or_refusal> batch) override;
  void on_caller_connected(calls::caller_id sender, const std::string& name, bool is_client,
                           std::shared_ptr<network::call_connection> connection) override;
  void on_requests(calls::caller_id sender, std::vector<wire::call<calls::request>> all) override;
  void on_caller_disconnected(calls::caller_id sender) override;

  /// Returns the set and key of each call whose handler is stuck, such as `carts/customer/17`.
  std::vector<std::string> stuck_calls() const;
  /// Returns how many nested calls the joined sets have rejected for lack of a thread.
  std::uint64_t starved_call_count() const;

private:
  std::shared_ptr<shard_set_calls> find_shard_set(wire::call_id id) const;
  void notify_observers(const std::string& address, sharding::connection_event event) const;
  using request_batch = std::vector<wire::call<calls::request>>;
  void dispatch_requests(calls::caller_id sender, request_batch batch,
                         const result<void>& permitted);

  const settings settings_;
  shard_call_metrics call_metrics_;
  std::atomic<bool> is_closed_{false};
  std::atomic<std::uint64_t> last_waiter_number_{draw_seed() / 2};
  mutable std::mutex mutex_; ///< Guards the members below.
  /// The joined shard sets by set number, which forms the high bits of each call id.
  std::map<std::uint64_t, std::weak_ptr<shard_set_calls>> shard_sets_by_number_;
  std::map<std::string, std::weak_ptr<shard_set_calls>> shard_sets_by_name_;
  std::map<calls::caller_id, caller> callers_;
  std::uint64_t last_set_number_ = 0;
};

/// Appends the process's shard call metrics to a node's counters.
void add_counters(std::vector<counter>& counters, const call_host& from);

} // namespace quorate::api
