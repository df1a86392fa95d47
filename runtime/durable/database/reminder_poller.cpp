#include "runtime/durable/database/reminder_poller.hpp"

#include "runtime/base/mutants.hpp"

#include <algorithm>

namespace quorate::durable {

void reminder_poller::restart() {
  listed_.clear();
  pass_.reset();
  next_pass_wall_ms_ = 0;
}

// -- listing --------------------------------------------------------------------------------------

std::uint64_t reminder_poller::page_due_ms() const noexcept {
  if (!is_active())
    return never;
  if (pass_)
    return listed_.size() < pass_->limit ? 0 : never;
  return listed_.empty() ? context_.now().steady_ms_at(next_pass_wall_ms_) : never;
}

std::uint64_t reminder_poller::due_ms() const noexcept {
  return is_in_flight_ || context_.access != database_access::full
           ? never
           : std::max(page_due_ms(), backoff_.not_before_ms());
}

void reminder_poller::advance() {
  const auto now_ms = context_.now_ms();
  needed_since_ms_ = page_due_ms() <= now_ms ? std::min(needed_since_ms_, now_ms) : never;
  if (!backoff_.may_send(now_ms) || now_ms < due_ms())
    return;
  if (!pass_)
    pass_ = {residents_.owned_partitions(),
             context_.now().wall_ms + context_.options.poll_interval_ms,
             context_.options.batch_keys_max};
  is_in_flight_ = true;
  context_.send(*pass_, [this](result<database_reply> reply) { on_page(std::move(reply)); });
}

void reminder_poller::on_page(result<database_reply> reply) {
  is_in_flight_ = false;
  if (!reply) {
    context_.report("Evicted reminders can't be listed", reply.error());
    return backoff_.record_failure(context_.now_ms());
  }
  backoff_.record_success();
  if (!pass_) // The poller has been restarted.
    return;
  needed_since_ms_ = never;
  pass_->cursor = std::move(reply->cursor);
  if (reply->reminders.size() < pass_->limit)
    next_pass_wall_ms_ = std::exchange(pass_, std::nullopt)->until_ms;
  for (auto& each : reply->reminders)
    if (!mutated(mutant::database_reminder_cursor_kept) || each.due_ms >= context_.now().wall_ms)
      listed_.push_back(std::move(each));
}

// -- waking ---------------------------------------------------------------------------------------

std::uint64_t reminder_poller::next_wakeup_ms() const noexcept {
  return listed_.empty() ? never : context_.now().steady_ms_at(listed_.front().due_ms);
}

std::optional<agenda::wakeup> reminder_poller::pop() {
  while (next_wakeup_ms() <= context_.now_ms()) {
    auto due = oldest();
    listed_.pop_front();
    if (residents_.may_be_evicted(due.entity))
      return due;
  }
  return std::nullopt;
}

agenda::wakeup reminder_poller::oldest() const {
  if (listed_.empty())
    return {{}, false, std::min(needed_since_ms_, context_.now_ms())};
  const auto& key = listed_.front().key;
  return {
    {context_.layout.shard_of(key), key}, false, std::min(next_wakeup_ms(), context_.now_ms())};
}

} // namespace quorate::durable
