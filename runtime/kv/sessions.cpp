#include "runtime/kv/sessions.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::kv {

namespace {

void forget_records(step_done& x) {
  if (auto* put = std::get_if<put_done>(&x))
    put->previous.reset();
  else if (auto* erased = std::get_if<erase_done>(&x))
    erased->previous.clear();
  else if (auto* found = std::get_if<range_result>(&x))
    found->records.clear();
}

change_result refused_change(errc why) {
  change_result out;
  out.outcome = why;
  return out;
}

} // namespace

void sessions::open(session_id id, std::uint64_t log_time_ms, const std::string& owner) {
  QUORATE_CHECK(static_cast<bool>(id), "log_time_ms", log_time_ms);
  QUORATE_CHECK(!is_open(id), "id", id.value);
  advance(log_time_ms);
  if (open_.size() == limits::sessions_max)
    end(open_.find(by_activity_.begin()->second));
  session fresh;
  fresh.last_active = now_;
  fresh.owner = owner;
  if (!owner.empty())
    newest_kind_ = answer_kind::of_procedure;
  add(id, std::move(fresh));
  QUORATE_CHECK(open_.size() <= limits::sessions_max, "size", open_.size());
}

template <class Do>
sessions::turn sessions::take_turn(const numbered& command, std::uint64_t log_time_ms, Do now) {
  advance(log_time_ms);
  auto found = open_.find(command.session);
  if (found == open_.end() || (command.owner != nullptr && *command.owner != found->second.owner))
    return {errc::session_expired, nullptr};
  auto& [id, state] = *found;
  sum_ -= hash_of(id, state);
  answer_bytes_ -= state.answer_bytes;
  if (state.last_active != now_ && !mutated(mutant::session_ends_in_use)) {
    by_activity_.erase({state.last_active, id});
    state.last_active = now_;
    by_activity_.insert({now_, id});
  }
  const auto out = take_turn_in(state, command, std::move(now));
  sum_ += hash_of(id, state);
  answer_bytes_ += state.answer_bytes;
  QUORATE_CHECK(by_activity_.size() == open_.size(), "listed", by_activity_.size(), "open",
                open_.size());
  return out;
}

template <class Do>
sessions::turn sessions::take_turn_in(session& state, numbered command, Do now) {
  if (mutated(mutant::retry_forgets_answer) && state.answers.count(command.ack_below) != 0)
    ++command.ack_below;
  acknowledge(state, command.ack_below);
  if (command.sequence < state.low_water)
    return {errc::outcome_unknown, nullptr};
  const auto known = state.answers.find(command.sequence);
  if (known != state.answers.end() && !command.replaces_answer
      && !mutated(mutant::session_executes_again))
    return {errc::none, &known->second};
  if (std::optional<answer> made = now()) {
    remember(state, command.sequence, std::move(*made));
    keep_bounds(state);
  }
  return {};
}

write_result sessions::execute(session_write what, std::uint64_t log_time_ms, store& target,
                               const admission& as) {
  write_result out;
  const auto taken = take_turn({what.session, what.sequence, what.ack_below, as.owner}, log_time_ms,
                               [&] {
                                 if (as.refusal == errc::none)
                                   out = target.apply(std::move(what.content));
                                 else
                                   out.outcome = as.refusal;
                                 return answer_of(out);
                               });
  if (taken.refused != errc::none)
    out.outcome = taken.refused;
  return taken.known != nullptr ? repeat(*taken.known) : out;
}

template <class Do>
change_result sessions::execute_change(const numbered& command, std::uint64_t log_time_ms, Do now) {
  change_result out;
  newest_kind_ = std::max(newest_kind_, answer_kind::of_change);
  const auto taken = take_turn(command, log_time_ms, [&] {
    out = now();
    return answer_of(out);
  });
  if (taken.refused != errc::none)
    out.outcome = taken.refused;
  if (taken.known == nullptr)
    return out;
  auto again = base::decode<change_result>(taken.known->current.view());
  return again ? std::move(again).value() : out;
}

change_result sessions::execute(session_change what, std::uint64_t log_time_ms, store& target,
                                const admission& as, std::size_t erased_at_once) {
  return execute_change({what.session, what.sequence, what.ack_below, as.owner}, log_time_ms, [&] {
    return as.refusal == errc::none ? target.execute(std::move(what.content), erased_at_once)
                                    : refused_change(as.refusal);
  });
}

/// The true answer is no shorter, so the same ones are forgotten as if it had been known at once.
void sessions::complete(session_id id, std::uint64_t sequence, const change_result& with) {
  auto& state = open_.at(id);
  sum_ -= hash_of(id, state);
  answer_bytes_ -= state.answer_bytes;
  remember(state, sequence, answer_of(with));
  keep_bounds(state);
  sum_ += hash_of(id, state);
  answer_bytes_ += state.answer_bytes;
}

change_result sessions::execute(const auth::session_change& what, std::uint64_t log_time_ms,
                                const std::function<change_result()>& change, const admission& as) {
  return execute_change({what.session, what.sequence, what.ack_below, as.owner}, log_time_ms, [&] {
    return as.refusal == errc::none ? change() : refused_change(as.refusal);
  });
}

std::optional<procedure_reply> sessions::execute(session_procedure call, log_index index,
                                                 std::uint64_t log_time_ms, store& target,
                                                 const admission& as) {
  newest_kind_ = answer_kind::of_procedure;
  const bool is_outdated = call.computed_at < last_refused_procedure_
                           && !mutated(mutant::procedure_builds_on_refused_writes);
  bool lacks_writes = !call.writes.blocks.empty();
  std::optional<procedure_reply> out;
  const auto now = [&]() -> std::optional<answer> {
    if (is_outdated)
      return std::nullopt;
    auto refused = as.refusal;
    if (refused == errc::none && lacks_writes)
      refused = target.execute(std::move(call.writes)).outcome;
    lacks_writes = lacks_writes && refused != errc::none;
    if (refused != errc::none)
      call.answer = {refused, std::string{sentence(refused)}};
    out = procedure_reply{errc::none, target.current(), std::move(call.answer)};
    if (mutated(mutant::procedure_answer_not_kept))
      return std::nullopt;
    return answer_of(*out);
  };
  const auto taken = take_turn(
    {call.session, call.sequence, call.ack_below, as.owner, call.replaces_answer}, log_time_ms,
    now);
  // Whoever has seen the writes of an outdated entry is outdated already.
  if (lacks_writes && !is_outdated)
    last_refused_procedure_ = index;
  if (taken.refused != errc::none)
    return procedure_reply{taken.refused, {}, {}};
  if (taken.known == nullptr)
    return out;
  if (taken.known->kind != answer_kind::of_procedure) // Its client has used one number twice.
    return procedure_reply{errc::outcome_unknown, {}, {}};
  return base::decode<procedure_reply>(taken.known->current.view()).value();
}

bool sessions::belongs_to(session_id id, const std::string& owner) const {
  const auto found = open_.find(id);
  return found != open_.end() && found->second.owner == owner;
}

bool sessions::would_execute(session_id id, std::uint64_t sequence) const {
  const auto found = open_.find(id);
  return found != open_.end() && sequence >= found->second.low_water
         && found->second.answers.count(sequence) == 0;
}

sessions::answer sessions::answer_of(const write_result& x) {
  answer out;
  out.outcome = x.outcome;
  out.at = x.at;
  out.has_current = x.current.has_value();
  if (out.has_current)
    out.current = *x.current;
  return out;
}

/// What it has read is left out if that is too much: whoever repeats it reads at its revision.
sessions::answer sessions::answer_of(change_result change) {
  answer out;
  out.kind = answer_kind::of_change;
  out.outcome = change.outcome;
  out.at = change.at;
  out.has_current = true;
  auto bytes = base::encode(change);
  if (bytes.size() > limits::cached_reply_bytes_max) {
    change.outcome = errc::answer_forgotten;
    for (auto& block : change.done.blocks)
      for (auto& step : block.steps)
        forget_records(step);
    bytes = base::encode(change);
  }
  out.current = std::move(bytes);
  return out;
}

sessions::answer sessions::answer_of(const procedure_reply& x) {
  answer out;
  out.kind = answer_kind::of_procedure;
  out.at = x.at;
  out.has_current = true;
  out.current = base::encode(x);
  return out;
}

write_result sessions::repeat(const answer& x) {
  write_result result;
  result.outcome = x.outcome;
  result.at = x.at;
  if (x.has_current)
    result.current = x.current;
  return result;
}

// -- the answers of one session -------------------------------------------------------------------

void sessions::remember(session& where, std::uint64_t sequence, answer what) {
  what.hash = hash_of(sequence, what);
  where.answer_bytes += what.current.size();
  where.answers_sum += what.hash;
  auto [place, added] = where.answers.try_emplace(sequence);
  if (!added) {
    where.answer_bytes -= place->second.current.size();
    where.answers_sum -= place->second.hash;
  }
  place->second = std::move(what);
}

void sessions::forget_first(session& where) {
  QUORATE_CHECK(!where.answers.empty(), "low_water", where.low_water);
  auto first = where.answers.begin();
  where.answer_bytes -= first->second.current.size();
  where.answers_sum -= first->second.hash;
  where.low_water = std::max(where.low_water, first->first + 1);
  where.answers.erase(first);
}

void sessions::acknowledge(session& where, std::uint64_t ack_below) {
  while (!where.answers.empty() && where.answers.begin()->first < ack_below)
    forget_first(where);
  where.low_water = std::max(where.low_water, ack_below);
}

void sessions::keep_bounds(session& where) {
  // The newest answer always fits: a value is smaller than `answer_bytes_max`.
  while (where.answers.size() > limits::session_replies_max
         || where.answer_bytes > answer_bytes_max)
    forget_first(where);
  QUORATE_CHECK(!where.answers.empty(), "low_water", where.low_water);
  QUORATE_CHECK(where.answers.begin()->first >= where.low_water, "low_water", where.low_water);
}

// -- all sessions ---------------------------------------------------------------------------------

void sessions::advance(std::uint64_t log_time_ms) {
  now_ = std::max(now_, log_time_ms);
  while (!by_activity_.empty() && now_ - by_activity_.begin()->first >= limits::session_idle_ms_max)
    end(open_.find(by_activity_.begin()->second));
}

void sessions::end(map::iterator which) {
  QUORATE_CHECK(which != open_.end(), "open", open_.size());
  sum_ -= hash_of(which->first, which->second);
  answer_bytes_ -= which->second.answer_bytes;
  auto listed = by_activity_.erase({which->second.last_active, which->first});
  QUORATE_CHECK(listed == 1, "id", which->first.value);
  open_.erase(which);
}

void sessions::add(session_id id, session&& content) {
  sum_ += hash_of(id, content);
  answer_bytes_ += content.answer_bytes;
  by_activity_.insert({content.last_active, id});
  bool added = open_.try_emplace(id, std::move(content)).second;
  QUORATE_CHECK(added, "id", id.value);
}

// -- hashes ---------------------------------------------------------------------------------------

std::uint64_t sessions::hash_of(std::uint64_t sequence, const answer& x) {
  base::hasher result;
  result.add(sequence);
  result.add(static_cast<std::uint64_t>(x.outcome));
  result.add(x.at.value);
  result.add(std::uint64_t{x.has_current});
  result.add(x.current.view());
  if (x.kind != answer_kind::of_write) // Else it is the hash of 0.1.0.
    result.add(static_cast<std::uint64_t>(x.kind));
  return result.value();
}

std::uint64_t sessions::hash_of(session_id id, const session& x) {
  base::hasher result;
  result.add(id.value);
  result.add(x.last_active);
  result.add(x.low_water);
  result.add(x.answers.size());
  result.add(x.answers_sum);
  if (!x.owner.empty()) // Else it is the hash of 0.2.0.
    result.add(x.owner);
  return result.value();
}

std::uint64_t sessions::state_hash() const {
  base::hasher result;
  result.add(sum_);
  result.add(open_.size());
  result.add(now_);
  if (last_refused_procedure_) // Else it is the hash of 0.2.0.
    result.add(last_refused_procedure_.value);
  return result.value();
}

} // namespace quorate::kv
