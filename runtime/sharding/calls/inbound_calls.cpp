#include "runtime/sharding/calls/inbound_calls.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>

namespace quorate::calls {

namespace {

error lost() {
  return make_error(errc::outcome_unknown,
                    "The process that handled the call has since lost the shard.");
}

std::size_t bytes_of(const request& x) {
  return x.key.size() + x.input.size();
}

} // namespace

// -- the process's shards -------------------------------------------------------------------------

void inbound_calls::prepare(std::uint32_t number, revision token) {
  shards_held_[number] = {token, false};
}

void inbound_calls::begin(std::uint32_t number, revision token) {
  const auto held = shards_held_.find(number);
  if (held != shards_held_.end() && held->second.token == token)
    held->second.has_begun = true;
}

void inbound_calls::end(std::uint32_t number, bool is_lost, std::uint64_t now_ms) {
  shards_held_.erase(number);
  for (auto next = busy_.lower_bound({number, {}});
       next != busy_.end() && next->first.first == number; ++next)
    for (const auto& each : std::exchange(next->second, {})) {
      drop(each);
      refuse(each, refusal_of(each.what, now_ms));
    }
  for (auto& [id, x] : running_)
    if (is_lost && x.key.first == number)
      lose(x);
}

void inbound_calls::set_valid_until(std::uint64_t ms) {
  valid_until_ms_ = ms;
  if (ms != 0)
    return;
  shards_held_.clear();
  for (auto& [id, x] : running_)
    lose(x);
}

void inbound_calls::lose(run& x) {
  if (mutated(mutant::lost_holder_answers))
    return;
  if (!std::exchange(x.is_answered, true))
    effects_.answers.push_back({x.by, {x.id, {lost()}}});
}

// -- callers --------------------------------------------------------------------------------------

/// `none`: this process holds the shard, as the caller means it.
error inbound_calls::refusal_of(const request& what, std::uint64_t now_ms) const {
  const auto held = shards_held_.find(what.number);
  const bool is_meant = held != shards_held_.end() && held->second.token == what.token;
  const bool is_valid = now_ms < valid_until_ms_ || mutated(mutant::call_begins_at_a_former_holder);
  if (is_meant && held->second.has_begun && is_valid)
    return {};
  return make_error(errc::unreachable, "The called process doesn't currently own shard "
                                         + std::to_string(what.number) + " of '" + shards_ + "'.");
}

void inbound_calls::refuse(const waiting& x, error why) {
  auto& round = refused_rounds_[{x.by, x.what.number}];
  round = std::max(round, x.what.round);
  effects_.refusals.push_back({x.by, {x.id, std::move(why)}});
}

void inbound_calls::received(caller_id by, wire::call_id id, request what, std::uint64_t now_ms) {
  waiting x{by, id, std::move(what), 0};
  x.until_ms = now_ms + std::min(x.what.at_most_ms, never - now_ms);
  if (auto why = refusal_of(x.what, now_ms); why.code != errc::none)
    return refuse(x, std::move(why));
  const auto round = refused_rounds_.find({by, x.what.number});
  if (round != refused_rounds_.end() && x.what.round <= round->second
      && !mutated(mutant::refused_call_overtaken))
    return refuse(x, make_error(errc::unreachable, "An earlier call was refused."));
  const auto busy = busy_.find({x.what.number, x.what.key});
  if (busy == busy_.end())
    return start(std::move(x), now_ms);
  if (waiting_ >= limits::calls_under_way_max
      || waiting_bytes_ + bytes_of(x.what) > limits::calls_under_way_bytes_max)
    return refuse(x, make_error(errc::overloaded, "Too many calls are queued at the owner."));
  ++waiting_;
  waiting_bytes_ += bytes_of(x.what);
  busy->second.push_back(std::move(x));
}

void inbound_calls::drop(const waiting& x) {
  --waiting_;
  waiting_bytes_ -= bytes_of(x.what);
}

void inbound_calls::on_gone(caller_id by) {
  for (auto& [key, all] : busy_) {
    const auto gone = std::stable_partition(all.begin(), all.end(),
                                            [by](const waiting& x) { return x.by != by; });
    std::for_each(gone, all.end(), [this](const waiting& x) { drop(x); });
    all.erase(gone, all.end());
  }
  for (auto& [id, x] : running_)
    x.is_answered = x.is_answered || x.by == by;
  refused_rounds_.erase(refused_rounds_.lower_bound({by, 0}),
                        refused_rounds_.lower_bound({caller_id{by.value + 1}, 0}));
}

// -- the user -------------------------------------------------------------------------------------

void inbound_calls::start(waiting x, std::uint64_t now_ms) {
  const run_id id{++last_run_};
  key_of_shard key{x.what.number, x.what.key};
  busy_.try_emplace(key);
  ++running_in_[x.what.number];
  running_.emplace_hint(running_.end(), id, run{x.by, x.id, std::move(key), now_ms, true, false});
  effects_.begun_calls.push_back({id, x.by, std::move(x.what)});
}

/// What is late ends here: if it were refused, its caller might send it again, behind others.
void inbound_calls::start_next(const key_of_shard& key, std::uint64_t now_ms) {
  const auto busy = busy_.find(key);
  while (!busy->second.empty()) {
    auto next = std::move(busy->second.front());
    busy->second.pop_front();
    drop(next);
    if (now_ms >= next.until_ms)
      effects_.answers.push_back(
        {next.by,
         {next.id,
          {make_error(errc::deadline_exceeded, "Earlier calls for the key took too long.")}}});
    else if (auto why = refusal_of(next.what, now_ms); why.code != errc::none)
      refuse(next, std::move(why));
    else
      return start(std::move(next), now_ms);
  }
  busy_.erase(busy);
}

void inbound_calls::let_next_begin(run_id which, std::uint64_t now_ms) {
  const auto found = running_.find(which);
  if (found == running_.end() || !std::exchange(found->second.holds_key, false))
    return;
  const auto key = found->second.key;
  start_next(key, now_ms);
}

void inbound_calls::handled(run_id which, reply answer, std::uint64_t now_ms) {
  const auto found = running_.find(which);
  if (found == running_.end())
    return;
  auto x = std::move(found->second);
  running_.erase(found);
  const auto number = x.key.first;
  if (const auto count = running_in_.find(number); --count->second == 0)
    running_in_.erase(count);
  const bool is_holder = now_ms < valid_until_ms_ || mutated(mutant::lost_holder_answers);
  if (!x.is_answered)
    effects_.answers.push_back({x.by, {x.id, is_holder ? std::move(answer) : reply{lost()}}});
  if (x.holds_key)
    start_next(x.key, now_ms);
}

std::vector<std::string> inbound_calls::hanging(std::uint64_t for_ms, std::uint64_t now_ms) const {
  std::set<std::string> out;
  for (const auto& [id, x] : running_)
    if (now_ms - std::min(now_ms, x.since_ms) >= for_ms)
      out.insert(x.key.second);
  return {out.begin(), out.end()};
}

} // namespace quorate::calls
