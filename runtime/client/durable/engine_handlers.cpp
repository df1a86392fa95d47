// The part of `engine` that takes a task from the mailbox through its handler to the commit.
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/shard_of.hpp"
#include "runtime/client/durable/engine.hpp"
#include "runtime/queues/transitions.hpp"

#include <set>

namespace quorate::durable {

namespace {

/// Bounds the handler calls that one failed commit rolls back.
constexpr std::size_t staged_per_entity_max = 1'024;

std::uint64_t request_hash(const task& request) {
  return request.idempotency_key.empty() ? 0 : sharding::fnv1a(request.content.message.view());
}

result<void> check_outputs(const handler_result& outcome) {
  if (outcome.messages.size() + outcome.jobs.size() > limits::durable_outputs_max)
    return make_error(errc::too_many_keys, "A handler call is limited to 128 messages and jobs.");
  for (const auto& each : outcome.messages) {
    if (each.set.empty() || each.set.size() > limits::name_bytes_max)
      return make_error(errc::invalid_argument,
                        "The name of an entity set must have 1 to 255 bytes.");
    if (auto valid = check_request_keys(each.key, {}); !valid)
      return valid;
  }
  return {};
}

} // namespace

// -- starting handlers ----------------------------------------------------------------------------

bool engine::can_start(const activation& entity) const {
  if (!entity.is_loaded || entity.is_running || entity.mailbox.empty()
      || entity.staged.size() >= (entity.is_cautious ? 1 : staged_per_entity_max))
    return false;
  const auto lookup = entity.lookups.find(entity.mailbox.front().idempotency_key);
  return lookup == entity.lookups.end() || !lookup->second.read;
}

std::optional<invocation> engine::next_invocation() {
  while (has_runnable()) {
    auto* entity = find(runnable_.front());
    runnable_.pop_front();
    if (entity == nullptr)
      continue;
    entity->is_scheduled = false;
    if (!can_start(*entity))
      continue;
    const auto& next = entity->mailbox.front();
    if (next.origin == task::source::request ? prepare_request(*entity)
                                             : prepare_delivery(*entity)) {
      entity->is_running = true;
      const auto deadline_ms = now_.steady_ms + options_.handler_timeout_ms;
      handler_deadlines_.emplace(entity->id, deadline_ms);
      stuck_check_ms_ = std::min(stuck_check_ms_, deadline_ms);
      return invocation{entity->id,           entity->location.second, entity->token, entity->state,
                        next.content.message, next.idempotency_key,    now_.wall_ms};
    }
    advance(*entity);
  }
  return std::nullopt;
}

/// Returns whether the first request needs its handler. Otherwise removes it from the mailbox.
bool engine::prepare_request(activation& entity) {
  auto& next = entity.mailbox.front();
  const auto fail = [&](error reason) {
    complete(entity, entity.mailbox, std::move(reason));
    return false;
  };
  if (now_.steady_ms >= next.deadline_ms)
    return fail(
      make_error(errc::deadline_exceeded, "The request expired in the entity's mailbox."));
  if (next.idempotency_key.empty())
    return true;
  const auto& earlier = entity.lookups.at(next.idempotency_key).reply;
  if (!earlier)
    return fail(earlier.error());
  if (earlier->empty())
    return true;
  const auto record = read_record<reply_record>(earlier->view());
  if (!record)
    return fail(record.error());
  if (record->request_hash != request_hash(next))
    return fail(
      make_error(errc::invalid_argument,
                 "The idempotency key was already used for a different request to this entity."));
  next.reply = *earlier;
  stage(entity, {});
  return false;
}

void engine::report_stuck_handlers() {
  stuck_check_ms_ = never;
  for (auto& [id, deadline_ms] : handler_deadlines_) {
    if (now_.steady_ms >= deadline_ms) {
      deadline_ms = never;
      if (const auto* entity = find(id))
        report(*entity, "The entity is unavailable",
               make_error(errc::deadline_exceeded, "Its handler hasn't returned in time."));
    }
    stuck_check_ms_ = std::min(stuck_check_ms_, deadline_ms);
  }
}

// -- staging results ------------------------------------------------------------------------------

void engine::finished(activation_id id, handler_result outcome) {
  handler_deadlines_.erase(id);
  auto* entity = find(id);
  if (entity == nullptr)
    return;
  entity->is_running = false;
  if (std::exchange(entity->is_result_stale, false))
    return advance(*entity);
  auto& handled = entity->mailbox.front();
  auto applied = apply(*entity, outcome);
  auto failure = applied ? error{} : applied.error();
  failure.message.resize(
    queues::truncate_utf8(failure.message, limits::job_error_text_bytes_max).size());
  auto changes = std::move(applied).value_or(change_set{});
  if (handled.origin != task::source::request) {
    if (failure.code == errc::none)
      stage(*entity, std::move(changes));
    else
      stage_failed_attempt(*entity, std::move(failure));
    return advance(*entity);
  }
  if (outcome.is_undelivered || failure.code == errc::handler_failed)
    report(*entity, "A request failed", failure);
  if (outcome.is_undelivered) {
    complete(*entity, entity->mailbox, std::move(failure));
    return advance(*entity);
  }
  handled.reply = write_record(
    reply_record{request_hash(handled), static_cast<std::uint16_t>(failure.code),
                 failure.code == errc::none ? outcome.reply : failure.message});
  if (const auto& key = handled.idempotency_key; !key.empty()) {
    changes.writes.push_back(
      {keys_.key(folder::reply, entity->location.second, key), handled.reply, true});
    entity->lookups.at(key).reply = handled.reply;
  }
  stage(*entity, std::move(changes));
  advance(*entity);
}

/// Applies a handler's result to the activation, and returns the writes. Changes nothing on error.
result<change_set> engine::apply(activation& entity, handler_result& outcome) {
  if (outcome.failure.code != errc::none)
    return outcome.failure;
  if (const auto valid = check_outputs(outcome); !valid)
    return valid.error();
  change_set changes;
  changes.jobs = std::move(outcome.jobs);
  for (const auto& each : outcome.messages)
    changes.writes.push_back(
      {set_keys{each.set}.key(folder::inbox, each.key, writer_.next_message_id()),
       write_record(delivery{{}, 0, 0, each.message})});
  if (changes.bytes() > limits::durable_output_bytes_max)
    return make_error(errc::value_too_large,
                      "The messages and jobs of a handler call are limited to 4 MiB together.");
  if (const auto changed = change_reminders(entity, outcome, changes); !changed)
    return changed.error();
  if (const auto& handled = entity.mailbox.front(); handled.origin == task::source::inbox)
    changes.writes.push_back({handled.inbox_key, {}});
  if (outcome.state && *outcome.state != entity.state) {
    entity.state = std::move(*outcome.state);
    changes.writes.push_back({keys_.key(folder::state, entity.location.second), entity.state});
  }
  entity.passivates = outcome.passivates;
  return changes;
}

/// Moves the first task out of the mailbox. Even a task without changes waits for earlier commits,
/// because its reply may reveal their changes.
void engine::stage(activation& entity, change_set changes) {
  auto& handled = entity.mailbox.front();
  request_bytes_ += handled.reply.size();
  handled.has_changes = !changes.writes.empty() || !changes.jobs.empty();
  if (!handled.has_changes
      && (entity.staged.empty() || mutated(mutant::durable_reply_before_commit)))
    return complete(entity, entity.mailbox, handled.reply);
  if (handled.has_changes) {
    changes.activation = entity.id;
    changes.shard = {entity.location.first, entity.token};
    writer_.stage(std::move(changes));
  }
  entity.staged.splice(entity.staged.end(), entity.mailbox, entity.mailbox.begin());
}

// -- commits --------------------------------------------------------------------------------------

void engine::on_commit(const commit_result& outcome) {
  const auto& failure = outcome.failure;
  if (failure.code == errc::none) {
    counts_.commits_total += outcome.decided.empty() ? 0 : 1;
    counts_.changes_total += outcome.decided.size();
    for (const auto id : outcome.decided)
      if (auto* entity = find(id))
        on_committed(*entity);
  } else if (outcome.decided.empty()) {
    effects_.problems.push_back(
      {{},
       make_error(failure.code, "Writes are blocked by a commit in doubt: " + failure.message)});
  } else {
    for (const auto id : outcome.decided)
      if (auto* entity = find(id))
        on_commit_failed(*entity, failure);
    for (const auto id : std::set<activation_id>{outcome.decided.begin(), outcome.decided.end()})
      if (auto* entity = find(id))
        roll_back(*entity);
  }
  for (const auto& [shard, token] : outcome.lost)
    if (const auto owned = tokens_.find(shard); owned != tokens_.end() && owned->second == token)
      release(shard);
}

void engine::on_committed(activation& entity) {
  entity.is_cautious = false;
  if (const auto& done = entity.staged.front(); done.failure) {
    const bool is_dead = done.content.attempts + 1 >= options_.attempts_max;
    counts_.dead_letters_total += is_dead ? 1 : 0;
    const std::string subject = done.origin == task::source::inbox
                                  ? "A message"
                                  : "The reminder '" + done.content.reminder + '\'';
    report(entity, subject + (is_dead ? " was dead-lettered" : " will be retried"), *done.failure);
  }
  do
    complete(entity, entity.staged, entity.staged.front().reply);
  while (!entity.staged.empty() && !entity.staged.front().has_changes);
  advance(entity);
}

/// Handles the first staged task that has changes. A refusal always concerns a single task.
void engine::on_commit_failed(activation& entity, const error& reason) {
  while (!entity.staged.front().has_changes)
    complete(entity, entity.staged, reason);
  if (reason.code != errc::outcome_unknown) {
    ++counts_.refused_total;
    report(entity, "The store refused a write", reason);
  }
  auto& failed = entity.staged.front();
  if (failed.origin != task::source::request) {
    const bool is_store_at_fault = reason.code == errc::outcome_unknown
                                   || reason.code == errc::memory_full
                                   || reason.code == errc::storage_full;
    if (!is_store_at_fault && !failed.failure) {
      failed.refusal = reason;
      return;
    }
    postpone(entity, failed.origin);
  }
  complete(entity, entity.staged, reason);
}

/// Reloads the entity, and repeats the handler calls that have built on the failed changes.
void engine::roll_back(activation& entity) {
  for (auto& each : entity.staged) {
    request_bytes_ -= std::exchange(each.reply, {}).size();
    each.failure.reset();
  }
  entity.mailbox.splice(entity.mailbox.begin(), entity.staged);
  entity.is_result_stale = entity.is_running;
  entity.is_cautious = true;
  entity.is_loaded = false;
  entity.load = read({entity.id, folder::state});
  for (auto& [key, lookup] : entity.lookups)
    if (lookup.reply && !lookup.reply->empty())
      lookup.read = read({entity.id, folder::reply, key});
  // A cancelled reminder may be back. The load replaces this estimate, unless it fails.
  agenda_.hint_reminder(entity.location, now_.wall_ms + options_.store_retry_ms);
}

} // namespace quorate::durable
