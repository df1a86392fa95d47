#include "tests/sim/workers/call_checks.hpp"

#include "tests/sim/checks/violation.hpp"

#include <algorithm>

namespace quorate::sim {

namespace {

/// Tolerance for the processes' millisecond clocks.
constexpr micros clock_rounding_tolerance = ms(2);
/// The latency bound in a healed cluster, including a shard hand-off with both callbacks.
constexpr micros success_latency_max = seconds(3);

} // namespace

// -- caller side ----------------------------------------------------------------------------------

call_number call_checks::on_call_sent(worker_number sender, std::string key, micros until,
                                      micros now) {
  tracked_call tracked;
  tracked.sender = sender;
  tracked.key = std::move(key);
  tracked.sent_at = now;
  tracked.deadline = until;
  tracked.has_to_succeed = expects_success_;
  calls_.push_back(std::move(tracked));
  const auto out = calls_.size() - 1;
  deadlines_by_caller_[sender].emplace(until, out);
  return out;
}

void call_checks::on_call_completed(call_number id, const result<std::string>& answer,
                                    micros paused_until, micros now) {
  auto& tracked = call_at(id);
  require(!std::exchange(tracked.has_completed, true), "a call ends once", "call", id);
  deadlines_by_caller_[tracked.sender].erase({tracked.deadline, id});
  sim::require_in_time(now <= std::max(tracked.deadline, paused_until) + clock_rounding_tolerance,
                       "a call ends by its deadline", "call", id, "until", tracked.deadline, "now",
                       now);
  const auto outcome = answer ? errc::none : answer.error().code;
  if (tracked.has_to_succeed && expects_success_) {
    require(outcome == errc::none, "calls succeed in a healed cluster", "call", id, "outcome",
            to_string(answer ? error{} : answer.error()));
    sim::require_in_time(now <= tracked.sent_at + success_latency_max,
                         "calls succeed soon in a healed cluster", "call", id, "made",
                         tracked.sent_at, "now", now);
  }
  if (outcome == errc::outcome_unknown) {
    coverage_.hit(situation::call_unknown);
    return;
  }
  if (outcome != errc::none) {
    require(tracked.stage == phase::waiting, "a call that failed for certain was seen by nobody",
            "call", id, "error", to_string(answer.error()));
    tracked.may_start = false;
    return;
  }
  coverage_.hit(situation::call_answered);
  require(tracked.stage == phase::replied && *answer == std::to_string(id),
          "a call gets the answer of its handler", "call", id, "answer", *answer);
  require(tracked.owned_shard_at_reply, "an answer comes from whoever holds the shard", "call", id,
          "holder", tracked.owner, "shard", tracked.shard, "token", tracked.token.value);
}

void call_checks::require_graceful_drain(bool is_graceful, std::uint32_t shard) const {
  require(is_graceful || !expects_success_, "a hand-off kills no entity in a healed cluster",
          "shard", shard);
}

void call_checks::remove_caller(worker_number sender) {
  deadlines_by_caller_.erase(sender);
}

void call_checks::require_no_overdue_calls(worker_number sender, micros paused_until,
                                           micros now) const {
  const auto due = deadlines_by_caller_.find(sender);
  if (due == deadlines_by_caller_.end() || due->second.empty())
    return;
  const auto& [until, id] = *due->second.begin();
  sim::require_in_time(now <= std::max(until, paused_until) + clock_rounding_tolerance,
                       "a call ends by its deadline", "call", id, "until", until, "now", now);
}

// -- owner side -----------------------------------------------------------------------------------

void call_checks::require_call_may_start(const calls::started_call& started, micros now) {
  const auto& content = started.content;
  require(
    shard_checks_.may_still_assume_ownership(content.shard_number, content.fencing_token, now),
    "a call begins at whoever holds the shard", "call", std::string{content.input.view()}, "shard",
    content.shard_number, "token", content.fencing_token.value);
  require(now < ms(started.deadline_ms), "an expired call doesn't start", "call",
          std::string{content.input.view()});
}

void call_checks::record_start(call_number id, worker_number owner, std::uint32_t shard,
                               revision token) {
  auto& started = call_at(id);
  require(started.stage == phase::waiting, "a call is handled once", "call", id, "at", owner, "and",
          started.owner);
  require(started.may_start, "a call that failed for certain is seen by nobody", "call", id, "at",
          owner);
  started.stage = phase::running;
  started.owner = owner;
  started.shard = shard;
  started.token = token;
  running_handlers_.emplace(owner, id);
}

/// An owner whose lease was revoked may still start an old call. Its writes are fenced.
void call_checks::require_per_key_order(call_number id, micros now) {
  if (!shard_checks_.is_token_current(call_at(id).shard, call_at(id).token, now))
    return;
  const auto last = last_started_calls_.emplace(std::pair{call_at(id).sender, call_at(id).key}, id);
  require(last.second || last.first->second < id, "calls of one caller for one key stay in order",
          "call", id, "after", last.first->second);
  last.first->second = id;
}

void call_checks::on_entity_delivery(call_number id, worker_number owner, std::uint32_t shard,
                                     revision token, micros now) {
  record_start(id, owner, shard, token);
  require_per_key_order(id, now);
}

void call_checks::on_handler_returned(call_number id) {
  running_handlers_.erase({call_at(id).owner, id});
}

void call_checks::on_handler_started(call_number id, worker_number owner, std::uint32_t shard,
                                     revision token, micros now) {
  record_start(id, owner, shard, token);
  require_per_key_order(id, now);
  for (auto each = running_handlers_.lower_bound({owner, 0});
       each != running_handlers_.end() && each->first == owner; ++each) {
    const auto& other = call_at(each->second);
    require(!other.blocks_calls_for_key || other.key != call_at(id).key,
            "calls for one key begin one after the other", "call", id, "while", each->second);
  }
  call_at(id).blocks_calls_for_key = true;
}

void call_checks::on_key_released(call_number id) {
  call_at(id).blocks_calls_for_key = false;
}

void call_checks::on_handler_replied(call_number id, micros now) {
  auto& x = call_at(id);
  x.stage = phase::replied;
  x.blocks_calls_for_key = false;
  x.owned_shard_at_reply = shard_checks_.may_still_assume_ownership(x.shard, x.token, now);
  running_handlers_.erase({x.owner, id});
}

bool call_checks::has_running_handler(worker_number owner, std::uint32_t shard) const {
  return std::any_of(running_handlers_.lower_bound({owner, 0}),
                     running_handlers_.lower_bound({owner + 1, 0}),
                     [&](const auto& x) { return calls_.at(x.second).shard == shard; });
}

void call_checks::on_process_exit(worker_number id) {
  running_handlers_.erase(running_handlers_.lower_bound({id, 0}),
                          running_handlers_.lower_bound({id + 1, 0}));
  remove_caller(id);
}

bool call_checks::have_first_calls_completed(std::size_t count) const {
  return std::all_of(running_handlers_.begin(), running_handlers_.end(),
                     [count](const auto& x) { return x.second >= count; })
         && std::all_of(deadlines_by_caller_.begin(), deadlines_by_caller_.end(),
                        [count](const auto& of) {
                          return std::all_of(of.second.begin(), of.second.end(),
                                             [count](const auto& x) { return x.second >= count; });
                        });
}

} // namespace quorate::sim
