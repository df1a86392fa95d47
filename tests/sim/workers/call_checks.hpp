// What is promised about calls to the holders of shards: by what callers and handlers see, and by
// the log, which says who holds what.
//
// Thread safety: none. Errors: a broken promise is a `violation`.
#pragma once

#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "runtime/client/sharding/calls/started_call.hpp"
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

/// Names a call over all processes, in the order in which they are made; it is the call's input.
using call_number = std::uint64_t;

class call_checks {
public:
  call_checks(shard_checks& shards, coverage& situations)
    : shards_(shards),
      situations_(situations) {
    // nop
  }

  /// From now on nothing fails any more, so calls succeed, and soon; or only the latter, if
  /// processes leave.
  void expect_success(bool expects) noexcept {
    expects_success_ = expects;
  }

  // -- of the caller ------------------------------------------------------------------------------------------------

  call_number on_call_sent(worker_number sender, std::string key, micros until, micros now);
  /// The call may fail although the cluster has healed.
  void allow_failure(call_number id) {
    call_at(id).has_to_succeed = false;
  }
  /// `still_until`: when the caller last went on after it had stood still.
  void on_call_completed(call_number id, const result<std::string>& answer, micros paused_until,
                         micros now);
  /// Its process waits for no answer any more.
  void remove_caller(worker_number sender);
  /// None of its calls is late. It doesn't stand still.
  void require_in_time(worker_number sender, micros paused_until, micros now) const;

  // -- of the holder ------------------------------------------------------------------------------------------------

  /// The call leaves its queue.
  void require_may_start(const calls::started_call& started, micros now);
  /// An actor may take a delivered message after its shard has moved. Its writes are fenced then.
  void on_entity_delivery(call_number id, worker_number owner, std::uint32_t shard, revision token,
                          micros now);
  /// The handler has returned, perhaps without a reply.
  void on_handler_returned(call_number id);
  bool has_running_handler(worker_number owner, std::uint32_t shard) const;
  void on_handler_started(call_number id, worker_number at, std::uint32_t shard, revision token);
  void on_key_released(call_number id);
  /// The handler has answered.
  void on_handler_replied(call_number id, micros now);
  void on_process_exit(worker_number id, micros now);

  /// How many calls were made.
  std::size_t count() const noexcept {
    return calls_.size();
  }
  /// Whether nobody waits for one of the first so many, or handles it.
  bool have_completed(std::size_t first) const;

private:
  enum class phase { waiting, running, replied };
  struct call {
    worker_number sender = 0;
    std::string key;
    micros sent_at = 0;
    micros deadline = 0;
    bool has_to_succeed = false;
    bool has_completed = false;
    bool may_begin = true; ///< Its caller wasn't told that nobody has seen it.
    phase stage = phase::waiting;
    worker_number owner = 0; ///< Its holder.
    std::uint32_t shard = 0;
    revision token{};
    bool holds_key = false;
    bool was_owned = false; ///< When it was answered.
  };

  void record_start(call_number id, worker_number owner, std::uint32_t shard, revision token);
  void require_order(call_number id);
  call& call_at(call_number id) {
    return calls_.at(id);
  }

  shard_checks& shards_;
  coverage& situations_;
  bool expects_success_ = false;
  micros last_exit_ = 0; ///< Of a process.
  std::vector<call> calls_;
  std::map<std::pair<worker_number, std::string>, call_number> last_begun_; ///< By caller and key.
  std::set<std::pair<worker_number, call_number>> running_;                 ///< By holder.
  std::map<worker_number, std::set<std::pair<micros, call_number>>> due_;   ///< By caller.
};

} // namespace quorate::sim
