// The part of `engine` that parks the requests and questions whose handlers wait, and wakes them.
#include "runtime/durable/engine.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

/// The memory of the parked questions of one entity.
constexpr std::size_t parked_bytes_max = std::size_t{64} << 20;

error too_many_waiters(const char* limit) {
  return make_error(errc::overloaded, std::string{"Too many requests or questions wait "} + limit);
}

error erased_while_waiting() {
  return make_error(errc::key_absent, "The entity was erased during the wait.");
}

std::uint64_t wait_end_ms(const task& request) {
  return request.deadline_ms - std::min(request.deadline_ms, wait_margin_ms);
}

std::uint64_t rerun_ms(const handler_result& outcome, const instant& now) {
  return outcome.wait_delay_ms ? now.steady_ms + *outcome.wait_delay_ms : never;
}

} // namespace

/// Follows the staging of a change that a handler can see.
void engine::wake_waiters(activation& entity, bool is_by_delivery) {
  entity.parked.wake(never);
  if (is_by_delivery)
    entity.wakeup->parked_round_max = entity.parked.last_round();
  schedule_parked(entity);
  auto woken = waiting_.take_all(entity.location);
  for (auto& each : woken)
    each.is_fenced = true;
  resume_requests(entity, std::move(woken));
}

/// Ends the wait of the first task, or of the question that it withdraws, if no handler is needed
/// for that. Returns whether it has staged the task.
bool engine::settle_wait(activation& entity) {
  auto& next = entity.mailbox.front();
  if (next.origin == task::source::request) {
    if (!next.has_seen_entity || entity.exists())
      return false;
    const auto reason = erased_while_waiting();
    next.reply = write_record(
      reply_record{0, static_cast<std::uint16_t>(reason.code), reason.message});
    stage(entity, {});
    return true;
  }
  if (next.is_parked_question() && !entity.exists() && next.content.open().has_seen_entity) {
    fail_question(entity, erased_while_waiting());
    return true;
  }
  if (!is_withdrawal(next.inbox_key))
    return false;
  change_set changes;
  const auto key = keys_.key(folder::inbox, entity.location.second,
                             parked_id(next.content.open().content.view()));
  if (const auto* withdrawn = entity.parked.find(key)) {
    add_reply(entity, withdrawn->content,
              make_error(errc::key_absent, "The waiting question was withdrawn."), {}, changes);
    remove_message(entity, key, changes);
  }
  remove_message(entity, next.inbox_key, changes);
  stage(entity, std::move(changes));
  return true;
}

// -- requests -------------------------------------------------------------------------------------

void engine::end_wait(const task& request) {
  effects_.replies.emplace_back(request.call, make_error(errc::not_ready));
}

void engine::drain(std::uint32_t shard) {
  if (const auto owned = shards_.find(shard); owned != shards_.end())
    owned->second.is_draining = true;
  for (const auto& location : waiting_.entities(shard))
    for (const auto& each : waiting_.take_all(location))
      end_wait(each);
}

void engine::stop_waiting(const std::string& key, const waiter_id& waiter) {
  const address location{shard_of(key), key};
  if (const auto stopped = waiting_.take(location, waiter))
    return end_wait(*stopped);
  const auto active = by_address_.find(location);
  if (active == by_address_.end())
    return;
  for (auto* tasks : {&active->second->mailbox, &active->second->staged})
    for (auto& each : *tasks)
      if (each.waiter == waiter)
        each.waiter = {};
}

void engine::park_request(activation& entity, const handler_result& outcome) {
  auto request = remove_first(entity, entity.mailbox);
  // An earlier attempt may be left from a connection that has failed.
  if (const auto earlier = waiting_.take(entity.location, request.waiter))
    end_wait(*earlier);
  if (!request.waiter || now().steady_ms >= wait_end_ms(request)
      || shards_.at(entity.location.first).is_draining)
    return end_wait(request);
  const bool is_entity_full = waiting_.count(entity.location) >= options_.waiters_max;
  if (!request.has_waited && (is_entity_full || waiting_.bytes() >= options_.staged_bytes_max)) {
    ++counts_.refused_total;
    effects_.replies.emplace_back(
      request.call, too_many_waiters(is_entity_full ? "for this entity; see waiters_max."
                                                    : "at its owner; see staged_bytes_max."));
    return;
  }
  request.has_waited = true;
  request.start_by_ms = never;
  request.has_seen_entity = entity.exists();
  request.is_fenced = false;
  const auto due_ms = std::min(wait_end_ms(request), rerun_ms(outcome, now()));
  waiting_.add(entity.location, std::move(request), due_ms);
}

/// Puts the requests before the newer requests, but after those that were woken earlier.
void engine::resume_requests(activation& entity, std::list<task> woken) {
  if (woken.empty())
    return;
  for (const auto& each : woken)
    admit(entity, each);
  auto& mailbox = entity.mailbox;
  mailbox.splice(std::find_if(entity.first_unstarted(), mailbox.end(),
                              [](const task& x) { return !x.has_waited; }),
                 woken);
}

/// Resumes an entity's requests together, because each resumption scans the mailbox.
void engine::resume_due_requests() {
  std::map<address, std::list<task>> by_entity;
  while (auto due = waiting_.take_due(now().steady_ms))
    if (now().steady_ms >= wait_end_ms(due->second))
      end_wait(due->second);
    else
      by_entity[std::move(due->first)].push_back(std::move(due->second));
  for (auto& [location, requests] : by_entity) {
    auto& entity = activate(location);
    resume_requests(entity, std::move(requests));
    advance(entity);
  }
}

// -- questions ------------------------------------------------------------------------------------

/// A running wake-up schedules the due questions when it ends.
void engine::schedule_parked(const activation& entity) {
  if (!entity.wakeup && entity.parked.first_due() != nullptr)
    agenda_.hint_deliveries(entity.location, now().steady_ms, now().steady_ms);
}

/// Answers the first task with an error, and leaves no dead letter.
void engine::fail_question(activation& entity, const error& reason) {
  const auto& question = entity.mailbox.front();
  change_set changes;
  add_reply(entity, question.content, reason, {}, changes);
  remove_message(entity, question.inbox_key, changes);
  stage(entity, std::move(changes));
}

void engine::park_question(activation& entity, const handler_result& outcome) {
  const auto& handled = entity.mailbox.front();
  auto question = handled.content.open();
  if (question.kind != kv::envelope_kind::question)
    return stage_failed_attempt(
      entity,
      make_error(errc::invalid_argument,
                 "Its handler waits, but only a request or a question may wait."),
      true);
  const bool is_new = !handled.is_parked_question();
  if (is_new
      && (entity.parked.size() >= options_.waiters_max
          || entity.parked.bytes() >= parked_bytes_max)) {
    const auto reason = too_many_waiters("for this entity; see waiters_max.");
    ++counts_.refused_total;
    report(entity, "A question was refused", reason, question.traceparent);
    return fail_question(entity, reason);
  }
  const auto id = unparked_id(handled.inbox_key);
  const auto key = keys_.key(folder::inbox, entity.location.second, parked_id(id));
  change_set changes;
  if (is_new)
    remove_message(entity, handled.inbox_key, changes);
  if (is_new && question.is_strict)
    changes.withdrawals.push_back(
      withdraw_if_closed(question, options_.set, entity.location.second, id));
  auto content = handled.content;
  if (is_new || question.has_seen_entity != entity.exists()) {
    question.has_seen_entity = entity.exists();
    content = seal(std::move(question));
    changes.writes.push_back({key, write_record(content)});
  }
  entity.parked.park(key, std::move(content), rerun_ms(outcome, now()));
  stage(entity, std::move(changes));
}

} // namespace quorate::durable
