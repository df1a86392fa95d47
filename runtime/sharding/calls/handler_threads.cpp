#include "runtime/sharding/calls/handler_threads.hpp"

#include "runtime/base/mutants.hpp"

namespace quorate::calls {

namespace {

/// The hard limit as a multiple of `threads_max`. Every ordinary call can be the start of a chain
/// of this many handlers within the process.
constexpr std::size_t hard_limit_factor = 8;

} // namespace

bool handler_threads::is_at_hard_limit() const noexcept {
  return running_count_ / hard_limit_factor >= threads_max_;
}

bool handler_threads::may_start(bool is_nested) const noexcept {
  if (!is_nested || mutated(mutant::nested_call_waits_for_its_caller))
    return running_count_ < threads_max_;
  return running_count_ - outstanding_calls_.size() < threads_max_ && !is_at_hard_limit();
}

bool handler_threads::is_exhausted() const noexcept {
  return outstanding_calls_.size() == running_count_ && is_at_hard_limit();
}

void handler_threads::on_handler_returned(started_call_id handler) {
  --running_count_;
  outstanding_calls_.erase(handler);
}

void handler_threads::on_nested_call_completed(started_call_id handler) {
  const auto found = outstanding_calls_.find(handler);
  if (found != outstanding_calls_.end() && --found->second == 0)
    outstanding_calls_.erase(found);
}

} // namespace quorate::calls
