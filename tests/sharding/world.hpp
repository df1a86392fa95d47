// Simulates the processes of a shard set on one real store, with seeded delays, lost replies and
// faults, and checks every user callback. Cluster failures are covered by the main simulator.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/kv/watches.hpp"
#include "runtime/sharding/participant.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate::sharding {

/// The delays and faults injected into simulated shard callbacks.
struct callback_faults {
  std::uint64_t callback_duration_ms_max = 5;
  std::uint64_t hang_percent = 0; ///< Percentage of callbacks that exceed their timeout.
  std::uint64_t fail_percent = 0;
};

struct world_options {
  std::uint32_t shard_count = 16;
  std::uint64_t ttl_ms = 3'000;
  std::uint64_t lost_reply_percent = 0; ///< The share of replies that are lost.
  callback_faults callback_behavior;
};

class world;

/// A shard for which `on_begin` was called.
struct running_shard {
  revision token{};
  lease_id lease{}; ///< The lease under which the shard was claimed.
};

/// One incarnation of a simulated process.
class process {
public:
  process(world& sim, std::string name, const shard_options& options);

  /// Starts to release all shards.
  void drain();
  /// Pauses the process. Its events are delayed until it resumes.
  void freeze(std::uint64_t for_ms);
  /// Partitions the process from the store for the given time.
  void partition(std::uint64_t for_ms);
  /// Closes the connection for shard calls to `address`, and fails all later attempts.
  void lose_connection(const std::string& address);
  /// Sets whether all shard callbacks of this process fail.
  void set_callbacks_fail(bool is_broken) noexcept {
    callbacks_fail_ = is_broken;
  }
  /// Passes an event to the participant, and performs the effects.
  void apply_participant_event(const std::function<void(participant&)>& event) {
    event(participant_);
    run_effects();
  }
  /// Fails all watches of this process with `compacted`, as happens after a restore from a backup.
  void fail_watches_as_compacted();

  const std::string& name() const noexcept {
    return name_;
  }
  const participant& participant_state() const noexcept {
    return participant_;
  }
  /// Returns the shards that the application is running.
  const std::map<std::uint32_t, running_shard>& running_shards() const noexcept {
    return running_shards_;
  }
  bool is_drained() const;
  std::size_t request_count() const noexcept {
    return request_count_;
  }
  shard_set_id joined_set_id() const noexcept {
    return joined_set_id_;
  }

private:
  friend class world;

  void on_wakeup_timer();
  void report_connection(const std::string& address, connection_event event);
  void run_effects();
  using reply_handler = std::function<void(process&, store_response)>;
  void send(const request& sent, const reply_handler& then);
  void simulate_callback(const participant::user_callback& callback);
  void finish_callback(const participant::user_callback& x, bool failed);

  world& world_;
  std::string name_;
  participant participant_;
  shard_set_id joined_set_id_;
  kv::watcher_id watcher_;
  bool is_alive_ = true;
  bool is_draining_ = false;
  bool callbacks_fail_ = false;
  std::set<kv::watch_id> watches_;
  std::set<std::string> unreachable_addresses_;
  std::uint64_t frozen_until_ms_ = 0;
  std::uint64_t partitioned_until_ms_ = 0;
  std::uint64_t wakeup_ms_ = never;
  std::map<std::uint32_t, running_shard> running_shards_;
  std::size_t request_count_ = 0;
};

class world {
public:
  world(std::uint64_t seed, world_options options);

  process& start(const std::string& name, std::uint32_t weight = 1);
  process& start(const std::string& name, const shard_options& options);
  /// Kills the process without a graceful shutdown.
  void kill(const std::string& name);
  bool has_process(const std::string& name) const {
    return processes_.count(name) != 0;
  }
  process& process_named(const std::string& name) {
    return *processes_.at(name);
  }
  std::vector<std::string> process_names() const;

  /// Stops injecting lost replies and callback faults.
  void stop_faults() noexcept {
    options_.lost_reply_percent = options_.callback_behavior
                                    .hang_percent = options_.callback_behavior.fail_percent = 0;
  }
  /// Lets the store refuse all further writes with `storage_full`.
  void fill_disk() noexcept {
    is_disk_full_ = true;
  }
  /// Dumps all keys and values, for failure messages.
  std::string dump_store() const;

  /// Writes directly to the store, as an operator's command would.
  void write(kv::txn_step step);

  void run_for(std::uint64_t ms);
  /// Runs until `condition` holds. Returns the elapsed time, or nullopt on timeout.
  std::optional<std::uint64_t> run_until(const std::function<bool()>& condition,
                                         std::uint64_t timeout_ms);
  /// Returns whether all shards are running and evenly distributed.
  bool are_shards_balanced() const;

  std::uint64_t now_ms() const noexcept {
    return now_us_ / 1'000;
  }
  base::random& rng() noexcept {
    return rng_;
  }
  kv::store& store() noexcept {
    return store_;
  }
  /// Returns the total number of `on_begin` calls.
  std::size_t shard_start_count() const noexcept {
    return shard_start_count_;
  }
  /// Returns the encoded size of all requests, replies and events so far.
  std::size_t bytes_transferred() const noexcept {
    return bytes_transferred_;
  }
  std::size_t request_count() const noexcept {
    return request_count_;
  }

private:
  friend class process;

  void schedule(std::uint64_t delay_us, std::function<void()> action);
  void schedule(const process& target, std::uint64_t delay_us,
                std::function<void(process&)> action);
  store_response execute_and_count_bytes(const request& sent);
  store_response execute_on_store(const request& sent);
  void deliver_watch_events();
  void expire_leases();
  void check_exclusive_shard_start(const process& owner, std::uint32_t number, revision token);

  world_options options_;
  base::random rng_;
  kv::store store_;
  kv::watches watches_;
  std::map<lease_id, std::uint64_t> lease_expiry_ms_; ///< The expiry times at the leader.
  std::map<std::string, std::unique_ptr<process>> processes_;
  std::vector<std::unique_ptr<process>> dead_processes_;
  std::multimap<std::uint64_t, std::function<void()>> scheduled_actions_;
  std::map<kv::watcher_id, process*> watchers_;
  /// The delivery time of each watcher's latest event. Later events are never scheduled before it.
  std::map<kv::watcher_id, std::uint64_t> last_delivery_us_;
  std::map<std::uint32_t, revision> newest_tokens_by_shard_;
  bool is_disk_full_ = false;
  std::uint64_t now_us_ = 1'000'000;
  std::uint64_t last_watcher_id_ = 0;
  std::size_t shard_start_count_ = 0;
  std::size_t bytes_transferred_ = 0;
  std::size_t request_count_ = 0;
};

} // namespace quorate::sharding
