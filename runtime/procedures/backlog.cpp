#include "runtime/procedures/backlog.hpp"

#include "runtime/base/limits.hpp"

#include <algorithm>
#include <utility>

namespace quorate::procedures {

bool backlog::is_full() const noexcept {
  return calls_.size() + writes_.size() >= limits::procedure_backlog_max
         || call_bytes_ + write_bytes_ >= limits::procedure_backlog_bytes_max;
}

bool backlog::holds_back(const held_write& what) const {
  return sessions_.count(what.name.session) != 0 || wanted_.of(what.writes);
}

void backlog::add(waiting_call what) {
  if (what.arrival == 0)
    what.arrival = ++arrivals_;
  due_at_ = calls_.empty() ? what.until : std::min(due_at_, what.until);
  wanted_.mark(what.reads, what.until);
  call_bytes_ += what.request.content.input.size() + what.reads.bytes();
  calls_.push_back(std::move(what));
}

void backlog::add(held_write what) {
  if (what.arrival == 0)
    what.arrival = ++arrivals_;
  sessions_.insert(what.name.session);
  write_bytes_ += what.command.size() + what.writes.bytes();
  writes_.push_back(std::move(what));
}

std::vector<waiting_call> backlog::take_calls() {
  wanted_ = {};
  call_bytes_ = 0;
  return std::exchange(calls_, {});
}

/// Goes through all that wait as they came, so that each write meets only what was before it.
std::vector<held_write> backlog::take_free_writes() {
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
    if (holds_back(write))
      add(std::move(write));
    else
      out.push_back(std::move(write));
  }
  for (; next != calls.end(); ++next)
    add(std::move(*next));
  return out;
}

} // namespace quorate::procedures
