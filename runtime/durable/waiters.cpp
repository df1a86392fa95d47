#include "runtime/durable/waiters.hpp"

#include "runtime/base/debug_check.hpp"
#include "runtime/base/mutants.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace quorate::durable {

namespace {

std::uint64_t wait_end_ms(const task& request) {
  return request.deadline_ms - std::min(request.deadline_ms, wait_margin_ms);
}

bool has_waited_longer(const task& a, const task& b) {
  return a.wait.has_waited() && (!b.wait.has_waited() || a.wait.id < b.wait.id);
}

/// Ends the waits that began before `since_max`, once the erasure with that number is durable.
void mark_erased(activation& entity, std::uint64_t erasure, revision since_max) {
  for (auto next = entity.first_unstarted(); next != entity.mailbox.end(); ++next)
    if (next->wait.has_waited() && next->wait.since < since_max)
      next->wait.erased_by = std::min(next->wait.erased_by, erasure);
}

} // namespace

waiters::waiters(settings options, const delivery_clock& clock, mailboxes& tasks, outbox& messages,
                 effects& output, callbacks host)
  : options_(options),
    keys_(options.set),
    clock_(clock),
    mailboxes_(tasks),
    outbox_(messages),
    effects_(output),
    host_(std::move(host)) {
  // nop
}

error waiters::too_many_error(const char* limit) {
  return make_error(errc::overloaded, std::string{"Too many requests or questions wait "} + limit);
}

error waiters::erased_error() {
  return make_error(errc::key_absent, "The entity was erased during the wait.");
}

std::uint64_t waiters::rerun_ms(const activation& entity, const handler_result& outcome) {
  return outcome.wait_delay_ms ? entity.started_ms + *outcome.wait_delay_ms : never;
}

// -- parking and waking ---------------------------------------------------------------------------

void waiters::park_request(activation& entity, const handler_result& outcome, revision seen,
                           bool is_draining) {
  const auto& first = entity.mailbox.front();
  // An earlier attempt may be left from a connection that has failed.
  if (const auto earlier = sleeping_.take(entity.location, first.wait.id))
    effects_.replies.emplace_back(
      earlier->call, make_error(errc::outcome_unknown, "A later attempt has taken over the wait."));
  if (!first.wait.id || first.wait.is_ending || is_draining
      || clock_.now().steady_ms >= wait_end_ms(first))
    return end_first(entity, make_error(errc::not_ready));
  const bool is_entity_full = sleeping_.count(entity.location) >= options_.count_max;
  if (!first.wait.has_waited()
      && (is_entity_full || sleeping_.bytes() >= options_.request_bytes_max)) {
    ++refused_total_;
    return end_first(entity,
                     too_many_error(is_entity_full ? "for this entity; see waiters_max."
                                                   : "at its owner; see staged_bytes_max."));
  }
  auto request = mailboxes_.remove_first(entity, entity.mailbox);
  if (!request.wait.has_waited()) {
    request.wait.order = ++last_order_;
    request.wait.since = seen;
  }
  request.start_by_ms = never;
  request.is_fenced = false;
  const auto end_ms = wait_end_ms(request);
  sleeping_.add(entity.location, std::move(request), end_ms, rerun_ms(entity, outcome),
                outcome.line);
}

bool waiters::is_request_next(const activation& entity,
                              const parked_questions::due_question* question) {
  if (entity.mailbox.empty() || !entity.mailbox.front().wait.has_waited())
    return false;
  return question == nullptr || entity.mailbox.front().wait.age() < question->first
         || mutated(mutant::durable_request_overtakes_question);
}

/// Merges the requests, which are in the order of their age, into the front of the mailbox.
void waiters::resume(activation& entity, std::list<task> woken) {
  for (auto position = entity.first_unstarted(); !woken.empty();) {
    while (position != entity.mailbox.end() && has_waited_longer(*position, woken.front()))
      ++position;
    mailboxes_.admit(entity, woken.front());
    entity.mailbox.splice(position, woken, woken.begin());
  }
}

void waiters::advance_lines(activation& entity) {
  const auto* stale = entity.is_running ? nullptr : sleeping_.first_stale(entity.location);
  if (stale == nullptr)
    return;
  if (const auto& next = entity.mailbox;
      !next.empty() && next.front().wait.has_waited() && next.front().wait.id < *stale)
    return;
  resume(entity, {sleeping_.take(entity.location, waiter_id{*stale}).value()});
}

void waiters::on_staged(activation& entity, const task& staged, bool is_visible) {
  QUORATE_DEBUG_CHECK(!entity.is_running && staged.has_changes, "key", entity.location.second);
  QUORATE_DEBUG_CHECK(is_visible || !staged.erases, "key", entity.location.second);
  // A transaction ends only some abandoned replies. Their requests end the others.
  const bool wakes_all = staged.erases || entity.questions.replies().first_abandoned() != nullptr;
  auto woken = wakes_all    ? sleeping_.take_all(entity.location)
               : is_visible ? sleeping_.take_for_change(entity.location)
                            : std::list<task>{};
  // The other attempts of a request get its stored reply.
  woken.merge(sleeping_.take_attempts(entity.location, staged.idempotency_key), has_waited_longer);
  for (const auto& key : staged.replied_keys)
    woken.merge(sleeping_.take_attempts(entity.location, key), has_waited_longer);
  for (auto& each : woken)
    each.is_fenced = true;
  resume(entity, std::move(woken));
  if (is_visible)
    entity.parked.wake(never);
  entity.erasure_count += staged.erases ? 1 : 0;
  if (staged.erases ? !mutated(mutant::durable_erasure_ends_no_wait)
                    : mutated(mutant::durable_erasure_inferred) && !entity.exists())
    mark_erased(entity, entity.erasure_count, revision{never});
}

void waiters::on_rolled_back(activation& entity) {
  entity.erasure_count = entity.committed_erasure_count;
  for (auto& each : entity.mailbox)
    if (each.wait.erased_by > entity.erasure_count)
      each.wait.erased_by = never;
  entity.mailbox.sort(has_waited_longer);
  if (!mutated(mutant::durable_request_not_woken))
    resume(entity, sleeping_.take_all(entity.location));
}

void waiters::on_edited(const address& location) {
  if (sleeping_.count(location) == 0 || mutated(mutant::durable_request_not_woken))
    return;
  auto& entity = host_.activate(location);
  resume(entity, sleeping_.take_all(location));
  host_.advance(entity);
}

void waiters::on_removed(const address& location, revision removal) {
  on_edited(location);
  if (auto* entity = host_.find(location))
    mark_erased(*entity, 0, removal);
}

void waiters::resume_due() {
  const auto now_ms = clock_.now().steady_ms;
  std::map<address, std::list<task>> by_entity;
  while (auto due = sleeping_.take_due(now_ms))
    by_entity[std::move(due->first)].push_back(std::move(due->second));
  for (auto& [location, requests] : by_entity) {
    std::list<task> expired;
    for (auto next = requests.begin(); next != requests.end();)
      if (const auto current = next++; now_ms >= wait_end_ms(*current))
        expired.splice(expired.end(), requests, current);
    if (!requests.empty()) {
      auto& entity = host_.activate(location);
      requests.sort(has_waited_longer);
      resume(entity, std::move(requests));
      entity.parked.wake(now_ms); // An older question may wait for the same time.
      host_.advance(entity);
    }
    for (auto& each : expired)
      end(location, std::move(each));
  }
}

// -- ending ---------------------------------------------------------------------------------------
//
// The error that ends a wait promises that the request has no effect. So the other attempts with
// the same idempotency key end, too. A caller that is still there repeats its attempt. An attempt
// that awaits a deferred reply ends alone, because only its caller knows of the effect.

bool waiters::settle_request(activation& entity) {
  auto& first = entity.mailbox.front();
  if (first.wait.erased_by != never) {
    const auto reason = erased_error();
    mailboxes_.set_reply(first, write_record(reply_record{
                                  0, static_cast<std::uint16_t>(reason.code), reason.message}));
    host_.stage(entity, {});
    return true;
  }
  if (!first.wait.is_ending)
    return false;
  end_first(entity, make_error(errc::not_ready));
  return true;
}

/// Ends a request that was sleeping. If another attempt is in the mailbox or is staged, only the
/// request's turn shows whether that attempt has taken effect.
void waiters::end(const address& location, task request) {
  if (request.wait.awaits_reply) {
    effects_.replies.emplace_back(request.call, make_error(errc::not_ready));
    return;
  }
  auto* entity = host_.find(location);
  if (entity == nullptr || entity->lookups.count(request.idempotency_key) == 0) {
    effects_.replies.emplace_back(request.call, make_error(errc::not_ready));
    end_sleeping_attempts(location, request.idempotency_key);
    if (sleeping_.first_stale(location) != nullptr && !mutated(mutant::durable_line_stalls))
      host_.advance(host_.activate(location));
    return;
  }
  request.wait.is_ending = true;
  resume(*entity, {std::move(request)});
  host_.advance(*entity);
}

void waiters::end_first(activation& entity, error reason) {
  const auto key = entity.mailbox.front().idempotency_key;
  const bool ends_alone = entity.mailbox.front().wait.awaits_reply;
  mailboxes_.complete(entity, entity.mailbox, std::move(reason));
  if (ends_alone)
    return;
  end_sleeping_attempts(entity.location, key);
  if (entity.lookups.count(key) != 0)
    for (auto& each : entity.staged) // It has failed, but a rollback would run it again.
      each.wait.is_ending |= each.idempotency_key == key;
  for (auto next = entity.mailbox.begin();
       next != entity.mailbox.end() && entity.lookups.count(key) != 0;)
    if (const auto current = next++; current->idempotency_key == key) {
      entity.mailbox.splice(entity.mailbox.begin(), entity.mailbox, current);
      mailboxes_.complete(entity, entity.mailbox, make_error(errc::not_ready));
    }
}

void waiters::end_sleeping_attempts(const address& location, const std::string& idempotency_key) {
  if (!mutated(mutant::durable_denied_request_runs))
    for (const auto& each : sleeping_.take_attempts(location, idempotency_key))
      effects_.replies.emplace_back(each.call, make_error(errc::not_ready));
}

/// Lets the selected requests start no further handler call. Returns whether there are any.
template <class Predicate>
bool waiters::end_admitted(const address& location, Predicate is_selected) {
  auto* entity = host_.find(location);
  if (entity == nullptr)
    return false;
  bool has_found = false;
  for (auto* tasks : {&entity->mailbox, &entity->staged})
    for (auto& each : *tasks)
      if (each.wait.id && is_selected(each))
        has_found = each.wait.is_ending = true;
  return has_found;
}

void waiters::stop(const address& location, const waiter_id& waiter) {
  end_admitted(location, [&waiter](const task& x) { return x.wait.id == waiter; });
  if (auto stopped = sleeping_.take(location, waiter))
    end(location, std::move(*stopped));
}

bool waiters::cancel(const address& location, call_id call) {
  if (mutated(mutant::durable_lost_caller_waits))
    return false;
  auto cancelled = sleeping_.take(location, call);
  if (!cancelled)
    return end_admitted(location, [call](const task& x) { return x.call == call; });
  end(location, std::move(*cancelled));
  return true;
}

void waiters::end_all(std::uint32_t shard) {
  for (const auto& location : sleeping_.entities(shard))
    for (auto& each : sleeping_.take_all(location))
      end(location, std::move(each));
}

} // namespace quorate::durable
