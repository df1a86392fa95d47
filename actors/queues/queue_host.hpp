// Runs the `queues::queue_worker`s of a process inside its `participant_actor`.
//
// Thread safety: none; owned by the actor.
#pragma once

#include "runtime/client/queues/queue_worker.hpp"
#include "runtime/sharding/process_entry.hpp"

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace quorate::api {

/// Receives the events of one queue worker on behalf of the public API. The methods run in the
/// `participant_actor`, so they must not block.
class queue_worker_listener {
public:
  virtual ~queue_worker_listener() = default;

  /// Called once when the cluster accepts or refuses the worker, unless the worker drains first.
  virtual void on_joined(const result<void>& outcome) = 0;
  /// Starts and cancels job handlers and reports problems, as `effects` specifies. The host has
  /// already sent and removed `effects.requests`.
  virtual void apply_effects(queues::queue_worker::effects effects) = 0;
  /// Called after `apply_effects`, so that a new lease can't make a lost claim appear valid again.
  virtual void set_lease_valid_until(std::uint64_t boottime_ms) = 0;
  /// Called when the worker has drained. No other method is called afterwards.
  virtual void on_drained() = 0;
};

// -- messages to the actor ------------------------------------------------------------------------

struct join_queue {
  queues::worker_options options;
  std::shared_ptr<queue_worker_listener> listener;
};

struct drain_queue {
  std::shared_ptr<queue_worker_listener> listener; ///< Null: all workers.
};

struct handler_result {
  queues::attempt_id id{};
  result<std::string> outcome;
  kv::txn writes; ///< Has no blocks if there is nothing to commit with the result.
};

/// Tells the actor that job handlers have returned.
struct handlers_returned {
  std::shared_ptr<queue_worker_listener> listener;
  /// Returns all handler results collected so far. The actor calls it when it handles this message,
  /// so that results arriving meanwhile join the batch.
  std::function<std::vector<handler_result>()> take_handler_results;
};

class queue_host {
public:
  /// Sends a request. The actor passes the reply to `on_reply`, with the same worker and request
  /// id.
  using request_sender = std::function<void(std::uint64_t worker, queues::queue_worker::request_id,
                                            sharding::request)>;

  void add_worker(join_queue request);
  /// Drains the worker whose listener is `user`, or all workers if `user` is null.
  void drain(const queue_worker_listener* user);
  void on_handlers_returned(const handlers_returned& returned);
  void on_reply(std::uint64_t worker, queues::queue_worker::request_id id,
                sharding::store_response answer);

  /// Executes the pending effects of all workers, under the lease of `process`.
  void run_effects(const sharding::process_entry& process, const request_sender& send);
  std::uint64_t due_ms() const;
  bool empty() const noexcept {
    return workers_.empty();
  }
  /// Stops all workers. Called when the actor terminates.
  void close();

private:
  struct hosted_worker {
    std::string queue;
    std::shared_ptr<queue_worker_listener> listener;
    std::unique_ptr<queues::queue_worker> worker;
    bool is_draining = false;
    bool has_reported_join = false;
  };

  /// Returns whether an older worker of this process still exists for `queue`. A new worker must
  /// wait until that one has drained, because the leader tracks only one worker per queue and
  /// lease.
  bool has_older_worker(std::uint64_t number, const std::string& queue) const;

  std::map<std::uint64_t, hosted_worker> workers_;
  std::uint64_t last_worker_number_ = 0;
};

} // namespace quorate::api
