#include "tests/sim/workers/call_checks.hpp"

#include "tests/sim/checks/violation.hpp"

#include <algorithm>

namespace quorate::sim {

namespace {

/// Processes count in milliseconds.
constexpr micros rounding = ms(2);
/// In a healed cluster, also for one whose shard moves: its user ends it, and another one begins
/// it.
constexpr micros success_at_most = seconds(3);

} // namespace

// -- of the caller --------------------------------------------------------------------------------------------------

call_number call_checks::makes(worker_number by, std::string key, micros until, micros now) {
  call x;
  x.by = by;
  x.key = std::move(key);
  x.made = now;
  x.until = until;
  x.has_to_succeed = expects_success_;
  calls_.push_back(std::move(x));
  const auto out = calls_.size() - 1;
  due_[by].emplace(until, out);
  return out;
}

void call_checks::ends(call_number which, const result<std::string>& answer, micros still_until,
                       micros now) {
  auto& x = at(which);
  require(!std::exchange(x.has_ended, true), "a call ends once", "call", which);
  due_[x.by].erase({x.until, which});
  sim::require_in_time(now <= std::max(x.until, still_until) + rounding,
                       "a call ends by its deadline", "call", which, "until", x.until, "now", now);
  const auto outcome = answer ? errc::none : answer.error().code;
  // It went to a process that had given its shards back, and has ended without reading it.
  const bool met_an_end = outcome == errc::outcome_unknown && x.is == phase::waits
                          && x.made <= last_end_ + ms(100);
  if (x.has_to_succeed && expects_success_ && !met_an_end) {
    require(outcome == errc::none, "calls succeed in a healed cluster", "call", which, "outcome",
            to_string(answer ? error{} : answer.error()));
    sim::require_in_time(now <= x.made + success_at_most, "calls succeed soon in a healed cluster",
                         "call", which, "made", x.made, "now", now);
  }
  if (outcome == errc::outcome_unknown) {
    situations_.hit(situation::call_unknown);
    return;
  }
  if (outcome != errc::none) {
    require(x.is == phase::waits, "a call that failed for certain was seen by nobody", "call",
            which, "error", to_string(answer.error()));
    x.may_begin = false;
    return;
  }
  situations_.hit(situation::call_answered);
  require(x.is == phase::answered && *answer == std::to_string(which),
          "a call gets the answer of its handler", "call", which, "answer", *answer);
  require(x.was_held, "an answer comes from whoever holds the shard", "call", which, "holder", x.at,
          "shard", x.shard, "token", x.token.value);
}

void call_checks::forget(worker_number by) {
  due_.erase(by);
}

void call_checks::require_in_time(worker_number by, micros still_until, micros now) const {
  const auto due = due_.find(by);
  if (due == due_.end() || due->second.empty())
    return;
  const auto& [until, which] = *due->second.begin();
  sim::require_in_time(now <= std::max(until, still_until) + rounding,
                       "a call ends by its deadline", "call", which, "until", until, "now", now);
}

// -- of the holder --------------------------------------------------------------------------------------------------

void call_checks::require_may_start(const calls::started_call& started, micros now) {
  const auto& content = started.content;
  require(shards_.may_be_held(content.number, content.token, now),
          "a call begins at whoever holds the shard", "call", std::string{content.input.view()},
          "shard", content.number, "token", content.token.value);
  require(now < ms(started.deadline_ms), "an expired call doesn't start", "call",
          std::string{content.input.view()});
}

void call_checks::record_start(call_number id, worker_number owner, std::uint32_t shard,
                               revision token) {
  auto& started = at(id);
  require(started.is == phase::waits, "a call is handled once", "call", id, "at", owner, "and",
          started.at);
  require(started.may_begin, "a call that failed for certain is seen by nobody", "call", id, "at",
          owner);
  started.is = phase::runs;
  started.at = owner;
  started.shard = shard;
  started.token = token;
  running_.emplace(owner, id);
}

void call_checks::require_order(call_number id) {
  const auto last = last_begun_.emplace(std::pair{at(id).by, at(id).key}, id);
  require(last.second || last.first->second < id, "calls of one caller for one key stay in order",
          "call", id, "after", last.first->second);
  last.first->second = id;
}

void call_checks::reaches_entity(call_number id, worker_number owner, std::uint32_t shard,
                                 revision token, micros now) {
  record_start(id, owner, shard, token);
  if (shards_.is_held(shard, token, now))
    require_order(id);
}

void call_checks::handler_returns(call_number id) {
  running_.erase({at(id).at, id});
}

void call_checks::begins(call_number which, worker_number by, std::uint32_t shard, revision token) {
  record_start(which, by, shard, token);
  require_order(which);
  for (auto each = running_.lower_bound({by, 0}); each != running_.end() && each->first == by;
       ++each) {
    const auto& other = at(each->second);
    require(!other.holds_key || other.key != at(which).key,
            "calls for one key begin one after the other", "call", which, "while", each->second);
  }
  at(which).holds_key = true;
}

void call_checks::lets_next_begin(call_number which) {
  at(which).holds_key = false;
}

void call_checks::answers(call_number which, micros now) {
  auto& x = at(which);
  x.is = phase::answered;
  x.holds_key = false;
  x.was_held = shards_.may_be_held(x.shard, x.token, now);
  running_.erase({x.at, which});
}

bool call_checks::has_running_handler(worker_number owner, std::uint32_t shard) const {
  return std::any_of(running_.lower_bound({owner, 0}), running_.lower_bound({owner + 1, 0}),
                     [&](const auto& x) { return calls_.at(x.second).shard == shard; });
}

void call_checks::died(worker_number which, micros now) {
  last_end_ = now;
  running_.erase(running_.lower_bound({which, 0}), running_.lower_bound({which + 1, 0}));
  forget(which);
}

bool call_checks::have_ended(std::size_t first) const {
  return std::all_of(running_.begin(), running_.end(),
                     [first](const auto& x) { return x.second >= first; })
         && std::all_of(due_.begin(), due_.end(), [first](const auto& of) {
              return std::all_of(of.second.begin(), of.second.end(),
                                 [first](const auto& x) { return x.second >= first; });
            });
}

} // namespace quorate::sim
