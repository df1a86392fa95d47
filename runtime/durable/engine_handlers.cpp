// The part of `engine` that takes a task from the mailbox through its handler, and stages its
// changes.
#include "runtime/base/debug_check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/durable/engine.hpp"
#include "runtime/queues/transitions.hpp"
#include "runtime/sharding/calls/started_call.hpp"

namespace quorate::durable {

namespace {

/// Bounds the handler calls that one failed commit rolls back.
constexpr std::size_t staged_per_entity_max = 1'024;

result<void> check_outputs(const handler_result& outcome) {
  if (outcome.output_count() > limits::durable_outputs_max)
    return make_error(
      errc::too_many_keys,
      "A handler call is limited to 128 messages and jobs, including cancelled questions.");
  for (const auto& each : outcome.messages) {
    if (each.set.empty() || each.set.size() > limits::name_bytes_max)
      return make_error(errc::invalid_argument,
                        "The name of an entity set must have 1 to 255 bytes.");
    if (auto valid = check_request_keys(each.key, {}); !valid)
      return valid;
  }
  return queues::check_distinct_names(outcome.jobs);
}

/// Returns whether a refusal is a complete outcome: an asker or a caller gets it, or the reminder
/// repeats.
bool may_be_refused(const delivery& handled, const question_view& questions) {
  if (questions.answered && !questions.is_late && !questions.answered->reply_id.empty())
    return true;
  const auto content = handled.open();
  return content.kind == kv::envelope_kind::question
         || content.kind == kv::envelope_kind::periodic_reminder
         || content.kind == kv::envelope_kind::cron_reminder;
}

} // namespace

// -- starting handlers ----------------------------------------------------------------------------

/// The replies of many woken requests may exceed the limit that `request` enforces.
bool engine::is_ready(const activation& entity) const {
  const bool is_limited = entity.is_cautious
                          || mailboxes_.request_bytes() >= options_.staged_bytes_max;
  const bool is_purging = entity.rows.needs_purge()
                          || (!entity.staged.empty()
                              && entity.staged.front().origin == task::source::purge);
  return entity.is_loaded && !entity.is_running && !is_purging
         && entity.staged.size() < (is_limited ? 1 : staged_per_entity_max);
}

bool engine::has_request(const activation& entity) const {
  if (entity.mailbox.empty() || wakeups_.holds_request(entity, control_.is_paused))
    return false;
  const auto lookup = entity.lookups.find(entity.mailbox.front().idempotency_key);
  return lookup == entity.lookups.end() || !lookup->second.read;
}

bool engine::may_run_parked(const activation& entity) const {
  return !control_.is_paused && now().steady_ms >= entity.parked_retry_ms;
}

/// The woken requests and questions come first. Other requests and deliveries take turns.
engine::turn engine::next_turn(activation& entity) {
  if (!is_ready(entity))
    return turn::none;
  const auto* question = may_run_parked(entity) ? entity.parked.first_due() : nullptr;
  const auto request_turn = has_request(entity) ? turn::request : turn::none;
  if (waiters::is_request_next(entity, question) && !wakeups_.is_expired(entity))
    return request_turn;
  if (question == nullptr && entity.prefers_request && request_turn != turn::none)
    return request_turn;
  if (wakeups_.has_delivery(entity, control_.is_paused))
    return turn::delivery;
  return question == nullptr ? request_turn : turn::none;
}

std::optional<invocation> engine::next_invocation() {
  while (has_runnable()) {
    auto* entity = find(runnable_.front());
    runnable_.pop_front();
    if (entity == nullptr)
      continue;
    entity->is_scheduled = false;
    const auto taken = next_turn(*entity);
    const bool takes_delivery = taken == turn::delivery;
    if (takes_delivery ? !entity->wakeup->deliveries.front().is_parked_question()
                       : taken == turn::request && !entity->mailbox.front().wait.has_waited())
      entity->prefers_request = takes_delivery;
    if (takes_delivery ? prepare_delivery(*entity)
                       : taken == turn::request && prepare_request(*entity)) {
      entity->is_running = true;
      entity->started_ms = now().steady_ms;
      entity->is_delivering = takes_delivery;
      const auto& next = entity->mailbox.front();
      auto envelope = takes_delivery ? next.content.open() : kv::envelope{};
      auto message = takes_delivery ? envelope.content : next.content.message;
      const auto trace = takes_delivery ? envelope.traceparent : next.traceparent;
      if (entity->decoded != nullptr && !entity->decoded->is_of(entity->state))
        entity->decoded = nullptr;
      invocation out{entity->id,
                     entity->location.second,
                     entity->token,
                     entity->state,
                     std::move(message),
                     next.idempotency_key,
                     now().wall_ms,
                     std::move(envelope),
                     next.type_index,
                     writer_.next_unique_id(),
                     next.call,
                     view_questions(*entity),
                     parse_traceparent(trace),
                     next.origin == task::source::reminder,
                     entity->rows.view(),
                     std::move(entity->decoded),
                     entity->reminders,
                     std::string{base::tracestate_in(trace)},
                     next.caller.value_or(""),
                     history_.has_payloads()};
      monitor_.on_started(out, next, now());
      return out;
    }
    advance(*entity);
  }
  return std::nullopt;
}

/// Returns whether the first request needs its handler. Otherwise removes it from the mailbox.
bool engine::prepare_request(activation& entity) {
  auto& next = entity.mailbox.front();
  const auto fail = [&](error reason) {
    mailboxes_.complete(entity, entity.mailbox, std::move(reason));
    return false;
  };
  if (now().steady_ms >= next.deadline_ms)
    return fail(
      make_error(errc::deadline_exceeded, "The request expired in the entity's mailbox."));
  if (now().steady_ms >= next.start_by_ms || monitor_.would_finish_late(next, now().steady_ms)) {
    ++counts_.refused_total;
    return fail(calls::waited_too_long_error());
  }
  if (next.idempotency_key.empty())
    return !waiters_.settle_request(entity);
  const auto& earlier = entity.lookups.at(next.idempotency_key).reply;
  if (!earlier)
    return fail(earlier.error());
  const auto* deferred_id = earlier->empty() && !mutated(mutant::durable_deferred_request_repeated)
                              ? entity.questions.replies().find_request(next.idempotency_key)
                              : nullptr;
  if (!earlier->empty() || deferred_id != nullptr) {
    answer_repetition(entity, deferred_id);
    return false;
  }
  if (next.wait.awaits_reply) // A former owner may also get here, so the caller tries again.
    return fail(make_error(errc::outcome_unknown, "The request's reply is no longer stored."));
  return !waiters_.settle_request(entity);
}

/// Moves the next delivery to the mailbox, and returns true if it needs its handler.
bool engine::prepare_delivery(activation& entity) {
  auto& waiting = entity.wakeup->deliveries;
  const auto refusal = std::exchange(waiting.front().refusal, std::nullopt);
  const bool is_poison = !refusal && wakeups_.admit(entity) == crash_guard::verdict::poison;
  entity.mailbox.splice(entity.mailbox.begin(), waiting, waiting.begin());
  if (refusal) {
    stage_failed_attempt(entity, *refusal);
  } else if (is_poison) {
    const bool is_held = options_.attempts_max == 0 && !entity.mailbox.front().content.is_timeout();
    stage_failed_attempt(
      entity,
      make_error(errc::handler_failed,
                 "Its process has crashed too often while the handler was running; crashes_max is "
                   + std::to_string(options_.crashes_max)
                   + ". After a fix, run 'quorate entity retry'."),
      is_held ? failure_outcome::hold : failure_outcome::dead_letter);
  }
  return !refusal && !is_poison && !waiters_.settle_delivery(entity);
}

// -- staging results ------------------------------------------------------------------------------

void engine::finished(activation_id id, handler_result outcome) {
  monitor_.on_returned(id, now().steady_ms);
  guard_.end_abandoned(id);
  auto* entity = find(id);
  if (entity == nullptr)
    return;
  entity->is_running = false;
  entity->decoded = std::move(outcome.decoded);
  if (std::exchange(entity->is_delivering, false))
    guard_.leave(entity->location, true);
  for (auto& each : outcome.problems)
    effects_.problems.push_back(
      {entity->location.second, std::move(each), false, outcome.traceparent});
  if (std::exchange(entity->is_result_stale, false))
    return advance(*entity);
  const bool is_delivery = entity->mailbox.front().origin != task::source::request;
  if (outcome.failure.code == errc::not_ready && !entity->mailbox.front().content.is_expiry()) {
    park(*entity, outcome);
    return advance(*entity);
  }
  if (sql_ && refuse_early(*entity, outcome))
    return advance(*entity);
  auto changes = apply(*entity, outcome);
  if (!changes) {
    if (outcome.failure.code == errc::none)
      outcome.kind = failure_kind::invalid_action;
    auto failure = changes.error();
    failure.message.resize(
      base::truncate_utf8(failure.message, limits::job_error_text_bytes_max).size());
    changes = std::move(failure);
  }
  if (outcome.report != nullptr && outcome.kind != failure_kind::unknown_type) {
    outcome.report->failure = changes ? error{} : changes.error();
    entity->mailbox.front().report = outcome.report;
  }
  if (!changes || !changes->empty() || !entity->mailbox.front().idempotency_key.empty())
    record(*entity, outcome, changes ? nullptr : &changes.error());
  if (is_delivery)
    finish_delivery(*entity, outcome, std::move(changes));
  else
    finish_request(*entity, outcome, std::move(changes));
  advance(*entity);
}

/// The record enters the history when the task completes without an error of the store.
void engine::record(activation& entity, const handler_result& outcome, const error* failure) const {
  if (history_.is_enabled())
    entity.mailbox.front().record = record_call(entity, outcome, failure, now().wall_ms);
}

void engine::park(activation& entity, const handler_result& outcome) {
  ++counts_.waits_total;
  if (const auto& handled = entity.mailbox.front(); handled.origin == task::source::request)
    waiters_.park_request(entity, outcome, std::max(control_.modified, entity.token),
                          shards_.at(entity.location.first).is_draining);
  else if (handled.content.open().kind == kv::envelope_kind::question)
    waiters_.park_question(entity, outcome);
  else
    stage_failed_attempt(
      entity, make_error(errc::invalid_argument,
                         "Its handler waits, but only a request or a question may wait."));
}

void engine::finish_request(activation& entity, const handler_result& outcome,
                            result<change_set> changes) {
  const auto failure = changes ? error{} : changes.error();
  if (outcome.kind != failure_kind::attempt || failure.code == errc::handler_failed)
    report(entity, "A request failed", failure, outcome.traceparent);
  const bool is_mistake = outcome.kind == failure_kind::invalid_action;
  auto& handled = entity.mailbox.front();
  if (outcome.kind != failure_kind::attempt && !is_mistake) {
    if (handled.record != nullptr) // An unreadable state is what an operator looks for.
      history_.add(entity.location.second, std::move(handled.record));
    return mailboxes_.complete(entity, entity.mailbox, failure);
  }
  if (changes && outcome.defers != nullptr) {
    mailboxes_.set_reply(handled, write_deferral(outcome.defers->idempotency_key));
    return stage(entity, std::move(*changes));
  }
  const auto code = is_mistake && handled.hides_mistakes ? errc::handler_failed : failure.code;
  mailboxes_.set_reply(
    handled, write_record(reply_record{handled.request_hash, static_cast<std::uint16_t>(code),
                                       changes ? outcome.reply : failure.message}));
  auto staged = std::move(changes).value_or(change_set{});
  if (const auto& key = handled.idempotency_key; !key.empty() && !is_mistake) {
    shared_bytes stored{bind_reply(handled.caller, handled.reply)};
    staged.writes.push_back({keys_.key(folder::reply, entity.location.second, key), stored, true});
    entity.lookups.at(key).reply = std::move(stored);
  }
  stage(entity, std::move(staged));
}

void engine::finish_delivery(activation& entity, const handler_result& outcome,
                             result<change_set> changes) {
  const auto reply = changes ? result<shared_bytes>{outcome.reply} : changes.error();
  const auto code = changes ? errc::none : changes.error().code;
  auto& handled = entity.mailbox.front();
  // A failed attempt would move the expiry, and requests would then see the expired state.
  const bool is_expiry = handled.content.is_expiry();
  const bool is_refused = !is_expiry && (code == errc::refused || code == errc::not_found);
  if (is_refused && !may_be_refused(handled.content, view_questions(entity))
      && !mutated(mutant::durable_refused_message_dropped))
    return stage_failed_attempt(entity, changes.error(), failure_outcome::dead_letter);
  if (is_refused) {
    handler_result refusal{.deferred_outcome = reply};
    changes = apply(entity, refusal);
  }
  if (changes) {
    if (is_refused || outcome.defers == nullptr)
      outbox_.add_reply(entity.location.second, handled.content, reply, *changes, outcome);
    return stage(entity, std::move(*changes));
  }
  const auto kind = is_expiry ? failure_kind::unknown_type : outcome.kind;
  if (kind == failure_kind::permanent)
    return stage_failed_attempt(entity, changes.error(), failure_outcome::dead_letter);
  if (kind != failure_kind::unknown_type || mutated(mutant::durable_unknown_type_uses_attempts))
    return stage_failed_attempt(entity, changes.error());
  report(entity, describe_delivery(handled, "waits for a process that can handle it"),
         changes.error(), outcome.traceparent);
  wakeups_.postpone(entity, handled, options_.unknown_type_retry_ms);
  mailboxes_.complete(entity, entity.mailbox, shared_bytes{});
}

/// Returns the writes of the messages and jobs, and records where each question is.
result<change_set> engine::write_outputs(const activation& entity, handler_result& outcome) {
  if (const auto valid = check_outputs(outcome); !valid)
    return valid.error();
  change_set changes;
  changes.jobs = outcome.jobs;
  for (const auto& each : outcome.messages) {
    changes.writes.push_back(outbox_.send(
      each.set, each.key,
      {each.question_tag.empty() ? kv::envelope_kind::message : kv::envelope_kind::question,
       options_.set, entity.location.second, each.layout, each.message, each.question_tag, 0, 0,
       each.question_id, !each.question_id.empty(), false, outcome.traceparent}));
    for (auto& question : outcome.questions)
      if (question.id == each.question_id)
        question.record.inbox_id = id_in(changes.writes.back().key);
  }
  auto bytes = changes.bytes();
  const auto prefix_bytes = outcome.rows.empty() ? 0 : keys_.rows(entity.location.second).size();
  for (const auto& [key, value] : outcome.rows.puts)
    bytes += prefix_bytes + key.size() + value.size();
  if (bytes > limits::durable_output_bytes_max)
    return make_error(
      errc::value_too_large,
      "The messages, jobs and rows of a handler call are limited to 4 MiB together.");
  return changes;
}

/// Applies a handler's result to the activation, and returns the writes. Changes nothing on error.
result<change_set> engine::apply(activation& entity, handler_result& outcome) {
  if (outcome.failure.code != errc::none)
    return outcome.failure;
  const auto questions = view_questions(entity);
  entity.questions.list_cancellations(questions, outcome);
  auto changes = write_outputs(entity, outcome);
  auto rows = changes ? entity.rows.prepare(outcome, options_.erased_rows_max) : changes.error();
  if (!rows)
    return rows.error();
  auto& handled = entity.mailbox.front();
  const bool has_existed = entity.exists();
  if (const auto valid = entity.questions.prepare(questions, now().wall_ms, options_.timers_max,
                                                  outcome);
      !valid)
    return valid.error();
  if (const auto repeated = repeat_reminder(handled, outcome); !repeated)
    return repeated.error();
  if (const auto cancelled = cancel_dead_letters(entity, outcome, *changes); !cancelled)
    return cancelled.error();
  if (const auto changed = change_record(entity, outcome, *rows, *changes); !changed)
    return changed.error();
  changes->is_visible = rows->has_changes() || outcome.erases || questions.answered
                        || !outcome.questions.empty() || !outcome.cancelled_questions.empty();
  const auto reply_id = link_questions(questions, outcome);
  entity.questions.apply(keys_.asker(entity.location.second), questions, outcome, *changes);
  if (!reply_id.empty())
    apply_deferral(entity, questions, reply_id, outcome, *changes);
  handled.changes_rows = rows->has_changes() || rows->changes_status;
  if (handled.changes_rows)
    entity.rows.apply(keys_.rows(entity.location.second), std::move(*rows), *changes);
  for (const auto& change : outcome.reminders)
    entity.dead_reminders.erase(change.reminder);
  if (outcome.erases && !handled.content.is_expiry())
    entity.dead_reminders.clear();
  for (const auto& each : outcome.messages)
    if (each.set != options_.set)
      reader_.check_receiver(each.set, now().steady_ms);
  if (handled.origin == task::source::inbox)
    remove_message(entity, handled.inbox_key, *changes);
  write_state(entity, outcome, *changes);
  handled.erases = outcome.erases && (has_existed || entity.questions.has_orphans());
  if (handled.erases)
    waiters_.add_erasure_notice(entity, *changes);
  if (handled.erases && changes->empty()) // The handler has restored the same state.
    write_reminders(entity, *changes);
  entity.passivates = outcome.passivates;
  return changes;
}

void engine::write_state(activation& entity, handler_result& outcome, change_set& changes) {
  const bool is_forced = outcome.renews_json && sql_;
  if (!outcome.state || (!is_forced && *outcome.state == entity.state))
    return;
  entity.state = std::move(*outcome.state);
  changes.writes.push_back({keys_.key(folder::state, entity.location.second), entity.state});
  changes.is_visible = true;
}

/// Moves the first task out of the mailbox. Even a task without changes waits for earlier commits,
/// because its reply may reveal their changes.
void engine::stage(activation& entity, change_set changes) {
  auto& handled = entity.mailbox.front();
  QUORATE_DEBUG_CHECK(entity.is_loaded && !entity.is_running, "key", entity.location.second);
  handled.has_changes = !changes.empty();
  if (!handled.has_changes
      && (entity.staged.empty() || mutated(mutant::durable_reply_before_commit)))
    return mailboxes_.complete(entity, entity.mailbox, handled.reply);
  const bool is_visible = changes.is_visible;
  if (handled.has_changes) {
    set_next_timeout(entity, changes);
    end_abandoned(entity, changes);
    changes.activation = entity.id;
    changes.shard = {entity.location.first, entity.token};
    changes.may_use_reserve = handled.origin == task::source::inbox
                              || (handled.erases && entity.parked.has_erasure_notice());
    if (sql_)
      claim_reserve(entity, changes);
    if (handled.origin == task::source::reminder
        && entity.reminders->memory_bytes() >= options_.held_reminder_bytes_min)
      writer_.hold(std::move(changes), now().steady_ms);
    else
      writer_.stage(std::move(changes));
  }
  entity.staged.splice(entity.staged.end(), entity.mailbox, entity.mailbox.begin());
  if (handled.has_changes)
    waiters_.on_staged(entity, handled, is_visible);
}

} // namespace quorate::durable
