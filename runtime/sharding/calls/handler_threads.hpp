// Limits the handlers of a shard set that run at a time, without letting a handler hold the thread
// that its own nested call needs.
//
// An ordinary call starts while fewer than `threads_max` handlers run. For a nested call, handlers
// that wait for a call of their own don't count, up to a hard limit. So a nested call waits only
// for a handler that is working, and must be refused if there is none.
//
// Thread safety: not thread-safe. Complexity: O(log waiting handlers).
#pragma once

#include "runtime/sharding/calls/started_call.hpp"

#include <cstddef>
#include <map>

namespace quorate::calls {

class handler_threads {
public:
  explicit handler_threads(std::size_t threads_max) noexcept : threads_max_(threads_max) {
    // nop
  }

  bool may_start(bool is_nested) const noexcept;
  /// Returns whether the hard limit is reached, and every handler waits for a call.
  bool is_exhausted() const noexcept;

  void on_handler_started() noexcept {
    ++running_count_;
  }
  void on_handler_returned(started_call_id handler);
  /// The handler must be running.
  void on_nested_call_started(started_call_id handler) {
    ++outstanding_calls_[handler];
  }
  /// The handler may have returned meanwhile.
  void on_nested_call_completed(started_call_id handler);

private:
  bool is_at_hard_limit() const noexcept;

  std::size_t threads_max_;
  std::size_t running_count_ = 0;
  std::map<started_call_id, std::size_t> outstanding_calls_; ///< Only of waiting handlers.
};

} // namespace quorate::calls
