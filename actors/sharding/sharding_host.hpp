// The sharding, presence, lease and queue state that all clients of a process share.
#pragma once

#include "quorate/client.hpp"
#include "quorate/result.hpp"
#include "actors/client/leases/local_leases.hpp"
#include "actors/durable/turn_queue.hpp"
#include "actors/framework/mail.hpp"
#include "actors/process/callbacks/problem_log.hpp"

#include <caf/actor.hpp>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace quorate::api {

class call_host;
class crash_reporter;
class shard_set_listener;
class shared_set;

/// Gives access to the process's `participant_actor`, which it starts on first use. May outlive the
/// actor system.
///
/// Thread safety: all methods may be called from any thread.
class sharding_host {
public:
  struct settings {
    std::string name;                            ///< The process name.
    std::chrono::milliseconds lease_ttl{};       ///< The TTL of the process's lease.
    std::chrono::milliseconds request_timeout{}; ///< The default timeout for users' calls.
    std::string address; ///< The address for incoming shard calls. Empty if none are accepted.
  };

  sharding_host(settings config, std::shared_ptr<call_host> calls,
                std::function<caf::actor()> start)
    : options_(std::move(config)),
      call_host_(std::move(calls)),
      start_actor_(std::move(start)) {
    // nop
  }

  const settings& options() const noexcept {
    return options_;
  }

  const std::shared_ptr<call_host>& shard_call_host() const noexcept {
    return call_host_;
  }

  /// Only one durable entity's delivery that is suspected of a crash runs in the process.
  turn_queue& suspect_turns() const noexcept {
    return *suspect_turns_;
  }

  /// Returns the reporter that the process's durable hosts share.
  std::shared_ptr<crash_reporter> shared_crash_reporter();

  /// Returns what the handles of the durable set `name` share. `process` is a client of this host.
  std::shared_ptr<shared_set> shared_durable_set(const std::shared_ptr<client::state>& process,
                                                 const std::string& name);

  problem_log& problems() const noexcept {
    return *problems_;
  }

  local_leases& leases() noexcept {
    return leases_;
  }

  /// Sends a message, starting the actor if necessary. Returns false after shutdown.
  template <class Message>
  bool send(Message message) {
    const std::lock_guard guard{mutex_};
    if (refuses_new_work_)
      return false;
    if (start_actor_)
      actor_ = std::exchange(start_actor_, nullptr)();
    if (actor_)
      actors::anon_send(actor_, std::move(message));
    return static_cast<bool>(actor_);
  }

  /// Like `send`, but doesn't start the actor.
  template <class Message>
  bool send_if_started(Message message) {
    const std::lock_guard guard{mutex_};
    if (actor_)
      actors::anon_send(actor_, std::move(message));
    return static_cast<bool>(actor_);
  }

  /// This process's metrics for one shard set.
  struct shard_counts {
    std::uint64_t acquired_total = 0;
    std::uint64_t owned_count = 0;
    std::vector<std::uint32_t> stuck_shards;
  };
  /// Applies `change` to the metrics of the set `shards`.
  template <class Change>
  void update_shard_counts(const std::string& shards, Change change) {
    const std::lock_guard guard{counts_mutex_};
    change(shard_counts_[shards]);
  }
  std::map<std::string, shard_counts> shard_counts_by_set() const {
    const std::lock_guard guard{counts_mutex_};
    return shard_counts_;
  }

  /// This process's metrics for one queue.
  struct job_counts {
    std::uint64_t done_total = 0;
    std::uint64_t failed_total = 0; ///< Counts attempts, not jobs.
    std::uint64_t running = 0;
    std::uint64_t problems_total = 0;
    std::uint64_t unfinished = 0;     ///< Attempts that run, or whose results are unconfirmed.
    std::uint64_t orphaned_total = 0; ///< Attempts that ended with the process's lease.
  };
  template <class Change>
  void update_job_counts(const std::string& queue, Change change) {
    const std::lock_guard guard{counts_mutex_};
    change(job_counts_[queue]);
    job_counts_changed_.notify_all();
  }
  std::map<std::string, job_counts> job_counts_by_queue() const {
    const std::lock_guard guard{counts_mutex_};
    return job_counts_;
  }

  /// Restarts the timeouts of the set's hand-off, because its paced passivation makes progress.
  void extend_hand_off(const shard_set_listener& set);
  /// Calls `wait`, which returns false after a timeout, again for as long as a hand-off has been
  /// extended meanwhile. Returns the last result.
  template <class Wait>
  bool await_hand_off(Wait wait) const {
    for (;;) {
      const auto before = hand_off_extensions_.load();
      if (wait())
        return true;
      if (hand_off_extensions_ == before)
        return false;
    }
  }

  /// Drains the queue workers, hands off the shards, and revokes the process's lease. Fails if a
  /// job is abandoned, or if a shard's callback threw or timed out. Failing to revoke the lease,
  /// for example without a quorum, is not an error, because the lease expires anyway.
  result<void> shut_down(std::chrono::milliseconds job_timeout);

  /// Returns false once the process's node or client has stopped.
  bool accepts_work();
  /// Makes `send` and new shard calls fail, because the process's node stops.
  void refuse_new_work();

  /// Releases the actor, prevents it from starting, and fails outgoing shard calls.
  void close();

private:
  result<void> hand_off_and_leave(bool has_running_jobs);
  std::uint64_t sum_job_counts(std::uint64_t job_counts::*count) const;

  const settings options_;
  const std::shared_ptr<call_host> call_host_;
  const std::shared_ptr<turn_queue> suspect_turns_ = std::make_shared<turn_queue>();
  const std::shared_ptr<problem_log> problems_ = std::make_shared<problem_log>();
  local_leases leases_;
  std::atomic<std::uint64_t> hand_off_extensions_{0};
  std::mutex mutex_; ///< Guards the members below.
  std::function<caf::actor()> start_actor_;
  caf::actor actor_;
  bool refuses_new_work_ = false;
  std::weak_ptr<crash_reporter> crash_reporter_;
  std::map<std::string, std::weak_ptr<shared_set>> durable_sets_;
  std::condition_variable job_counts_changed_;
  mutable std::mutex counts_mutex_; ///< Guards the two maps below.
  std::map<std::string, shard_counts> shard_counts_;
  std::map<std::string, job_counts> job_counts_;
};

} // namespace quorate::api
