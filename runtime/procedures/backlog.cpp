#include "runtime/procedures/backlog.hpp"

#include "runtime/base/limits.hpp"

#include <algorithm>
#include <utility>

namespace quorate::procedures {

bool backlog::is_full() const noexcept {
  return calls_.size() + writes_.size() >= limits::procedure_backlog_max
         || call_bytes_ + write_bytes_ >= limits::procedure_backlog_bytes_max;
}

bool backlog::blocks_write(const deferred_write& write) const {
  return sessions_with_queued_writes_.count(write.id.session) != 0
         || read_keys_.in_use_until_index(write.write_set);
}

void backlog::add(waiting_call call) {
  if (call.arrival_order == 0)
    call.arrival_order = ++arrival_counter_;
  lowest_awaited_index_ = calls_.empty() ? call.awaited_index
                                         : std::min(lowest_awaited_index_, call.awaited_index);
  read_keys_.mark_in_use(call.read_set, call.awaited_index);
  call_bytes_ += call.request.content.input.size() + call.read_set.bytes();
  calls_.push_back(std::move(call));
}

void backlog::add(deferred_write write) {
  if (write.arrival_order == 0)
    write.arrival_order = ++arrival_counter_;
  sessions_with_queued_writes_.insert(write.id.session);
  write_bytes_ += write.command.size() + write.write_set.bytes();
  writes_.push_back(std::move(write));
}

std::vector<waiting_call> backlog::take_calls() {
  read_keys_ = {};
  call_bytes_ = 0;
  return std::exchange(calls_, {});
}

/// Replays the backlog in arrival order, so that only earlier requests can block a write.
std::vector<deferred_write> backlog::take_unblocked_writes() {
  std::vector<deferred_write> out;
  if (writes_.empty())
    return out;
  auto calls = take_calls();
  auto next = calls.begin();
  sessions_with_queued_writes_.clear();
  write_bytes_ = 0;
  for (auto& write : std::exchange(writes_, {})) {
    for (; next != calls.end() && next->arrival_order < write.arrival_order; ++next)
      add(std::move(*next));
    if (blocks_write(write))
      add(std::move(write));
    else
      out.push_back(std::move(write));
  }
  for (; next != calls.end(); ++next)
    add(std::move(*next));
  return out;
}

} // namespace quorate::procedures
