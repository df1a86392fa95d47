#include "runtime/kv/sessions.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/records.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::kv {

namespace {

change_result refused_change(errc code) {
  change_result out;
  out.outcome = code;
  return out;
}

} // namespace

void sessions::open(session_id id, std::uint64_t log_time_ms, const std::string& owner) {
  QUORATE_CHECK(static_cast<bool>(id), "log_time_ms", log_time_ms);
  QUORATE_CHECK(!is_open(id), "id", id.value);
  advance_time(log_time_ms);
  if (open_sessions_.size() == limits::sessions_max)
    close(open_sessions_.find(sessions_by_last_use_.begin()->second));
  session fresh;
  fresh.last_active_ms = log_time_ms_;
  fresh.owner = owner;
  if (!owner.empty())
    highest_reply_kind_used_ = reply_kind::procedure;
  add(id, std::move(fresh));
  QUORATE_CHECK(open_sessions_.size() <= limits::sessions_max, "size", open_sessions_.size());
}

template <class Do>
sessions::dedup_result sessions::execute_once(const write_header& command,
                                              std::uint64_t log_time_ms, Do action) {
  advance_time(log_time_ms);
  auto found = open_sessions_.find(command.session);
  if (found == open_sessions_.end()
      || (command.required_session_owner != nullptr
          && *command.required_session_owner != found->second.owner))
    return {errc::session_expired, nullptr};
  auto& [id, state] = *found;
  hash_sum_ -= hash_of(id, state);
  cached_reply_bytes_ -= state.reply_bytes;
  if (state.last_active_ms != log_time_ms_ && !mutated(mutant::session_ends_in_use)) {
    sessions_by_last_use_.erase({state.last_active_ms, id});
    state.last_active_ms = log_time_ms_;
    sessions_by_last_use_.insert({log_time_ms_, id});
  }
  const auto out = execute_once_in_session(state, command, std::move(action));
  hash_sum_ += hash_of(id, state);
  cached_reply_bytes_ += state.reply_bytes;
  QUORATE_CHECK(sessions_by_last_use_.size() == open_sessions_.size(), "listed",
                sessions_by_last_use_.size(), "open", open_sessions_.size());
  return out;
}

template <class Do>
sessions::dedup_result sessions::execute_once_in_session(session& state, write_header command,
                                                         Do action) {
  if (mutated(mutant::retry_forgets_answer)
      && state.replies.count(command.acked_below_sequence) != 0)
    ++command.acked_below_sequence;
  drop_acknowledged_replies(state, command.acked_below_sequence);
  if (command.sequence < state.lowest_accepted_sequence)
    return {errc::outcome_unknown, nullptr};
  const auto known = state.replies.find(command.sequence);
  if (known != state.replies.end() && !command.replaces_cached_reply
      && !mutated(mutant::session_executes_again))
    return {errc::none, &known->second};
  if (std::optional<cached_reply> made = action()) {
    cache_reply(state, command.sequence, std::move(*made));
    enforce_cache_limits(state);
  }
  return {};
}

write_result sessions::execute(session_write session_request, std::uint64_t log_time_ms,
                               store& target, const write_authorization& authorization) {
  write_result out;
  const auto dedup = execute_once({session_request.session, session_request.sequence,
                                   session_request.ack_below, authorization.required_session_owner},
                                  log_time_ms, [&] {
                                    if (authorization.refusal == errc::none)
                                      out = target.apply(std::move(session_request.content));
                                    else
                                      out.outcome = authorization.refusal;
                                    return to_cached_reply(out);
                                  });
  if (dedup.error_code != errc::none)
    out.outcome = dedup.error_code;
  return dedup.cached != nullptr ? to_write_result(*dedup.cached) : out;
}

template <class Do>
std::optional<change_result> sessions::execute_change(const write_header& command,
                                                      std::uint64_t log_time_ms, Do action) {
  std::optional<change_result> out;
  highest_reply_kind_used_ = std::max(highest_reply_kind_used_, reply_kind::change_reply);
  const auto dedup = execute_once(command, log_time_ms, [&]() -> std::optional<cached_reply> {
    out = action();
    if (!out)
      return std::nullopt;
    return to_cached_reply(*out);
  });
  if (dedup.error_code != errc::none)
    out = refused_change(dedup.error_code);
  if (dedup.cached != nullptr) {
    auto again = base::decode<change_result>(dedup.cached->payload.view());
    out = again ? std::move(again).value() : change_result{};
  }
  return out;
}

change_result sessions::execute(session_change session_request, std::uint64_t log_time_ms,
                                store& target, const write_authorization& authorization) {
  base::work_budget unlimited;
  return *execute(std::move(session_request), log_time_ms, target, authorization, {}, unlimited);
}

std::optional<change_result> sessions::execute(session_change session_request,
                                               std::uint64_t log_time_ms, store& target,
                                               const write_authorization& authorization,
                                               const txn_limits& limits,
                                               base::work_budget& budget) {
  return execute_change({session_request.session, session_request.sequence,
                         session_request.ack_below, authorization.required_session_owner},
                        log_time_ms, [&]() -> std::optional<change_result> {
                          if (authorization.refusal != errc::none)
                            return refused_change(authorization.refusal);
                          return target.execute(std::move(session_request.content), limits, budget);
                        });
}

void sessions::cache_result(session_id id, std::uint64_t sequence, const change_result& completed) {
  auto& state = open_sessions_.at(id);
  hash_sum_ -= hash_of(id, state);
  cached_reply_bytes_ -= state.reply_bytes;
  cache_reply(state, sequence, to_cached_reply(completed));
  enforce_cache_limits(state);
  hash_sum_ += hash_of(id, state);
  cached_reply_bytes_ += state.reply_bytes;
}

void sessions::execute(const session_trim& limit) {
  while (memory_bytes() > limit.memory_bytes_max)
    close(open_sessions_.find(sessions_by_last_use_.begin()->second));
}

change_result sessions::execute(const auth::session_change& session_request,
                                std::uint64_t log_time_ms,
                                const std::function<change_result()>& apply_change,
                                const write_authorization& authorization) {
  return *execute_change({session_request.session, session_request.sequence,
                          session_request.ack_below, authorization.required_session_owner},
                         log_time_ms, [&] {
                           return authorization.refusal == errc::none
                                    ? apply_change()
                                    : refused_change(authorization.refusal);
                         });
}

std::optional<procedure_reply> sessions::execute(session_procedure call, log_index index,
                                                 std::uint64_t log_time_ms, store& target,
                                                 const write_authorization& authorization) {
  highest_reply_kind_used_ = reply_kind::procedure;
  const bool is_outdated = call.computed_at_index < last_invalidation_index_
                           && !mutated(mutant::procedure_builds_on_refused_writes);
  bool has_unapplied_writes = !call.writes.blocks.empty();
  std::optional<procedure_reply> out;
  const auto action = [&]() -> std::optional<cached_reply> {
    if (is_outdated)
      return std::nullopt;
    auto refused = authorization.refusal;
    if (refused == errc::none && has_unapplied_writes)
      refused = target.execute(std::move(call.writes)).outcome;
    has_unapplied_writes = has_unapplied_writes && refused != errc::none;
    if (refused != errc::none)
      call.output = {refused, std::string{message_of(refused)}};
    out = procedure_reply{errc::none, target.current_revision(), std::move(call.output)};
    if (mutated(mutant::procedure_answer_not_kept))
      return std::nullopt;
    return to_cached_reply(*out);
  };
  const auto dedup = execute_once({call.session, call.sequence, call.ack_below,
                                   authorization.required_session_owner,
                                   call.replaces_provisional_reply},
                                  log_time_ms, action);
  // Later procedure runs may have read this entry's unapplied writes, so invalidate them. If this
  // entry is itself outdated, those runs are already invalid.
  if (has_unapplied_writes && !is_outdated)
    last_invalidation_index_ = index;
  if (dedup.error_code != errc::none)
    return procedure_reply{dedup.error_code, {}, {}};
  if (dedup.cached == nullptr)
    return out;
  if (dedup.cached->kind != reply_kind::procedure) // The client reused a sequence number.
    return procedure_reply{errc::outcome_unknown, {}, {}};
  return base::decode<procedure_reply>(dedup.cached->payload.view()).value();
}

bool sessions::is_owned_by_user(session_id id, const std::string& owner) const {
  const auto found = open_sessions_.find(id);
  return found != open_sessions_.end() && found->second.owner == owner;
}

bool sessions::would_execute(session_id id, std::uint64_t sequence) const {
  const auto found = open_sessions_.find(id);
  return found != open_sessions_.end() && sequence >= found->second.lowest_accepted_sequence
         && found->second.replies.count(sequence) == 0;
}

sessions::cached_reply sessions::to_cached_reply(const write_result& item) {
  cached_reply out;
  out.outcome = item.outcome;
  out.rev = item.at;
  out.has_payload = item.current.has_value();
  if (out.has_payload)
    out.payload = *item.current;
  return out;
}

/// If the result is too large to cache, drops its key-value records. A retrying client can read the
/// records at the result's revision.
sessions::cached_reply sessions::to_cached_reply(const change_result& applied) {
  cached_reply out;
  out.kind = reply_kind::change_reply;
  // A result whose records were never built is cached like a result whose records are dropped here.
  out.outcome = applied.outcome == errc::response_lost ? errc::none : applied.outcome;
  out.rev = applied.at_revision;
  out.has_payload = true;
  auto bytes = base::encode(applied);
  if (bytes.size() > limits::cached_reply_bytes_max) {
    auto stripped = applied;
    stripped.outcome = errc::response_lost;
    strip_records(stripped.results);
    bytes = base::encode(stripped);
  }
  out.payload = std::move(bytes);
  return out;
}

sessions::cached_reply sessions::to_cached_reply(const procedure_reply& item) {
  cached_reply out;
  out.kind = reply_kind::procedure;
  out.rev = item.at_revision;
  out.has_payload = true;
  out.payload = base::encode(item);
  return out;
}

write_result sessions::to_write_result(const cached_reply& cached) {
  write_result result;
  result.outcome = cached.outcome;
  result.at = cached.rev;
  if (cached.has_payload)
    result.current = cached.payload;
  return result;
}

// -- a session's reply cache ----------------------------------------------------------------------

void sessions::cache_reply(session& state, std::uint64_t sequence, cached_reply cached) {
  cached.hash = hash_of(sequence, cached);
  state.reply_bytes += cached.payload.size();
  state.reply_hash_sum += cached.hash;
  auto [it, added] = state.replies.try_emplace(sequence);
  if (!added) {
    state.reply_bytes -= it->second.payload.size();
    state.reply_hash_sum -= it->second.hash;
  }
  it->second = std::move(cached);
}

void sessions::evict_oldest_reply(session& state) {
  QUORATE_CHECK(!state.replies.empty(), "low_water", state.lowest_accepted_sequence);
  auto first = state.replies.begin();
  state.reply_bytes -= first->second.payload.size();
  state.reply_hash_sum -= first->second.hash;
  state.lowest_accepted_sequence = std::max(state.lowest_accepted_sequence, first->first + 1);
  state.replies.erase(first);
}

void sessions::drop_acknowledged_replies(session& state, std::uint64_t ack_below) {
  while (!state.replies.empty() && state.replies.begin()->first < ack_below)
    evict_oldest_reply(state);
  state.lowest_accepted_sequence = std::max(state.lowest_accepted_sequence, ack_below);
}

void sessions::enforce_cache_limits(session& state) {
  // This loop never evicts the last remaining reply, because any single reply is smaller than
  // `reply_cache_bytes_max`.
  while (state.replies.size() > limits::session_replies_max
         || state.reply_bytes > reply_cache_bytes_max)
    evict_oldest_reply(state);
  QUORATE_CHECK(!state.replies.empty(), "low_water", state.lowest_accepted_sequence);
  QUORATE_CHECK(state.replies.begin()->first >= state.lowest_accepted_sequence, "low_water",
                state.lowest_accepted_sequence);
}

// -- all sessions ---------------------------------------------------------------------------------

void sessions::advance_time(std::uint64_t log_time_ms) {
  log_time_ms_ = std::max(log_time_ms_, log_time_ms);
  while (!sessions_by_last_use_.empty()
         && log_time_ms_ - sessions_by_last_use_.begin()->first >= limits::session_idle_ms_max)
    close(open_sessions_.find(sessions_by_last_use_.begin()->second));
}

void sessions::close(session_map::iterator it) {
  QUORATE_CHECK(it != open_sessions_.end(), "open", open_sessions_.size());
  hash_sum_ -= hash_of(it->first, it->second);
  cached_reply_bytes_ -= it->second.reply_bytes;
  auto listed = sessions_by_last_use_.erase({it->second.last_active_ms, it->first});
  QUORATE_CHECK(listed == 1, "id", it->first.value);
  open_sessions_.erase(it);
}

void sessions::add(session_id id, session&& content) {
  hash_sum_ += hash_of(id, content);
  cached_reply_bytes_ += content.reply_bytes;
  sessions_by_last_use_.insert({content.last_active_ms, id});
  bool added = open_sessions_.try_emplace(id, std::move(content)).second;
  QUORATE_CHECK(added, "id", id.value);
}

// -- hashes ---------------------------------------------------------------------------------------

std::uint64_t sessions::hash_of(std::uint64_t sequence, const cached_reply& cached) {
  base::hasher result;
  result.add(sequence);
  result.add(static_cast<std::uint64_t>(cached.outcome));
  result.add(cached.rev.value);
  result.add(std::uint64_t{cached.has_payload});
  result.add(cached.payload.view());
  if (cached.kind != reply_kind::write_reply) // Keeps the hash compatible with 0.1.0.
    result.add(static_cast<std::uint64_t>(cached.kind));
  return result.value();
}

std::uint64_t sessions::hash_of(session_id id, const session& state) {
  base::hasher result;
  result.add(id.value);
  result.add(state.last_active_ms);
  result.add(state.lowest_accepted_sequence);
  result.add(state.replies.size());
  result.add(state.reply_hash_sum);
  if (!state.owner.empty()) // Keeps the hash compatible with 0.2.0.
    result.add(state.owner);
  return result.value();
}

std::uint64_t sessions::state_hash() const {
  base::hasher result;
  result.add(hash_sum_);
  result.add(open_sessions_.size());
  result.add(log_time_ms_);
  if (last_invalidation_index_) // Keeps the hash compatible with 0.2.0.
    result.add(last_invalidation_index_.value);
  return result.value();
}

} // namespace quorate::kv
