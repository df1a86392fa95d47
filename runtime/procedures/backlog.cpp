#include "runtime/procedures/backlog.hpp"

#include "runtime/base/limits.hpp"

#include <algorithm>
#include <utility>

namespace quorate::procedures {

bool backlog::is_full() const noexcept {
  return calls_.size() + writes_.size() >= limits::procedure_backlog_max
         || call_bytes_ + write_bytes_ >= limits::procedure_backlog_bytes_max;
}

bool backlog::blocks(const held_write& write) const {
  return sessions_.count(write.name.session) != 0 || read_keys_.marked_until(write.writes);
}

void backlog::add(waiting_call call) {
  if (call.arrival == 0)
    call.arrival = ++arrivals_;
  due_at_ = calls_.empty() ? call.awaited_index : std::min(due_at_, call.awaited_index);
  read_keys_.mark(call.reads, call.awaited_index);
  call_bytes_ += call.request.content.input.size() + call.reads.bytes();
  calls_.push_back(std::move(call));
}

void backlog::add(held_write write) {
  if (write.arrival == 0)
    write.arrival = ++arrivals_;
  sessions_.insert(write.name.session);
  write_bytes_ += write.command.size() + write.writes.bytes();
  writes_.push_back(std::move(write));
}

std::vector<waiting_call> backlog::take_calls() {
  read_keys_ = {};
  call_bytes_ = 0;
  return std::exchange(calls_, {});
}

/// Replays the backlog in arrival order, so that only earlier requests can block a write.
std::vector<held_write> backlog::take_unblocked_writes() {
  std::vector<held_write> out;
  if (writes_.empty())
    return out;
  auto calls = take_calls();
  auto next = calls.begin();
  sessions_.clear();
  write_bytes_ = 0;
  for (auto& write : std::exchange(writes_, {})) {
    for (; next != calls.end() && next->arrival < write.arrival; ++next)
      add(std::move(*next));
    if (blocks(write))
      add(std::move(write));
    else
      out.push_back(std::move(write));
  }
  for (; next != calls.end(); ++next)
    add(std::move(*next));
  return out;
}

} // namespace quorate::procedures
