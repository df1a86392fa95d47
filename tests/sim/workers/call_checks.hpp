// Checks the guarantees of shard calls, from what callers and handlers observe and from shard
// ownership in the log.
//
// Thread safety: not thread-safe. Errors: a failed check throws `violation`.
#pragma once

#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "runtime/sharding/calls/started_call.hpp"
#include "tests/sim/cluster/events.hpp"
#include "tests/sim/runner/coverage.hpp"
#include "tests/sim/workers/shard_checks.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::sim {

/// A global sequence number that identifies a call, and is also its input.
using call_number = std::uint64_t;

class call_checks {
public:
  call_checks(shard_checks& shards, coverage& situations)
    : shard_checks_(shards),
      coverage_(situations) {
    // nop
  }

  /// Sets whether calls must succeed promptly, as in a healed cluster. Deadlines are checked either
  /// way.
  void expect_success(bool expects) noexcept {
    expects_success_ = expects;
  }

  // -- caller side --------------------------------------------------------------------------------

  call_number on_call_sent(worker_number sender, std::string key, micros until, micros now);
  /// Allows this call to fail even though the cluster has healed.
  void allow_failure(call_number id) {
    call_at(id).has_to_succeed = false;
  }
  /// Checks a call's result. `paused_until` is the end of the caller's latest pause.
  void on_call_completed(call_number id, const result<std::string>& answer, micros paused_until,
                         micros now);
  /// Stops tracking the deadlines of this process's calls.
  void remove_caller(worker_number sender);
  /// Checks that none of the process's calls is overdue. The process must not be paused.
  void require_no_overdue_calls(worker_number sender, micros paused_until, micros now) const;

  // -- owner side ---------------------------------------------------------------------------------

  /// Called when a call is dequeued for execution.
  void require_call_may_start(const calls::started_call& started, micros now);
  /// Records that an entity received a call. Order is checked only while the shard is still owned,
  /// because an actor may process a message after its shard has moved; its writes are then fenced.
  void on_entity_delivery(call_number id, worker_number owner, std::uint32_t shard, revision token,
                          micros now);
  /// Records that the handler has returned, possibly without replying.
  void on_handler_returned(call_number id);
  bool has_running_handler(worker_number owner, std::uint32_t shard) const;
  void on_handler_started(call_number id, worker_number at, std::uint32_t shard, revision token,
                          micros now);
  void on_key_released(call_number id);
  /// Records the handler's reply.
  void on_handler_replied(call_number id, micros now);
  void on_process_exit(worker_number id);
  void require_graceful_drain(bool is_graceful, std::uint32_t shard) const;

  /// How many calls were made.
  std::size_t sent_call_count() const noexcept {
    return calls_.size();
  }
  /// Returns whether the oldest `count` calls have completed for both caller and handler.
  bool have_first_calls_completed(std::size_t count) const;

private:
  enum class phase { waiting, running, replied };
  struct tracked_call {
    worker_number sender = 0;
    std::string key;
    micros sent_at = 0;
    micros deadline = 0;
    bool has_to_succeed = false;
    bool has_completed = false;
    bool may_start = true; ///< False once the caller was told that the call did not run.
    phase stage = phase::waiting;
    worker_number owner = 0; ///< The process that handled the call.
    std::uint32_t shard = 0;
    revision token{};
    bool blocks_calls_for_key = false;
    /// True if the handler's process could still believe that it owned the shard when it replied.
    bool owned_shard_at_reply = false;
  };

  void record_start(call_number id, worker_number owner, std::uint32_t shard, revision token);
  void require_per_key_order(call_number id, micros now);
  tracked_call& call_at(call_number id) {
    return calls_.at(id);
  }

  shard_checks& shard_checks_;
  coverage& coverage_;
  bool expects_success_ = false;
  std::vector<tracked_call> calls_;
  /// The most recently started call for each caller and key.
  std::map<std::pair<worker_number, std::string>, call_number> last_started_calls_;
  /// The (owner, call) pairs of all running handlers.
  std::set<std::pair<worker_number, call_number>> running_handlers_;
  /// For each caller, its outstanding calls ordered by deadline.
  std::map<worker_number, std::set<std::pair<micros, call_number>>> deadlines_by_caller_;
};

} // namespace quorate::sim
