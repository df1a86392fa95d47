#include "runtime/durable/mailboxes.hpp"

#include "runtime/base/debug_check.hpp"
#include "runtime/base/mutants.hpp"

#include <utility>

namespace quorate::durable {

namespace {

void release_lookup(activation& entity, const std::string& idempotency_key) {
  if (const auto lookup = entity.lookups.find(idempotency_key);
      lookup != entity.lookups.end() && --lookup->second.tasks == 0)
    entity.lookups.erase(lookup);
}

} // namespace

void mailboxes::admit(activation& entity, const task& request) {
  request_bytes_ += request_size(entity, request);
  if (!request.idempotency_key.empty())
    if (auto& lookup = entity.lookups[request.idempotency_key]; lookup.tasks++ == 0)
      lookup.read = reader_.probe(entity, request.idempotency_key);
}

void mailboxes::set_reply(task& request, shared_bytes reply) {
  request_bytes_ = request_bytes_ + reply.size() - request.reply.size();
  request.reply = std::move(reply);
}

void mailboxes::hold_reply(activation& entity, task& sender, const std::string& idempotency_key,
                           shared_bytes stored) {
  if (mutated(mutant::durable_deferred_reply_unheld) && !entity.lookups.contains(idempotency_key))
    return;
  auto& lookup = entity.lookups[idempotency_key];
  lookup = {lookup.tasks + 1, {}, std::move(stored)};
  sender.replied_keys.push_back(idempotency_key);
}

void mailboxes::release_replies(activation& entity, task& sender) {
  for (const auto& key : std::exchange(sender.replied_keys, {}))
    release_lookup(entity, key);
}

task mailboxes::remove_first(activation& entity, std::list<task>& tasks) {
  QUORATE_DEBUG_CHECK(!tasks.empty(), "key", entity.location.second);
  auto out = std::move(tasks.front());
  tasks.pop_front();
  release_replies(entity, out);
  if (out.origin == task::source::request) {
    request_bytes_ -= request_size(entity, out) + out.reply.size();
    release_lookup(entity, out.idempotency_key);
  } else if (out.origin != task::source::purge) {
    --entity.wakeup->tasks;
  }
  return out;
}

void mailboxes::complete(activation& entity, std::list<task>& tasks, result<shared_bytes> reply) {
  auto done = remove_first(entity, tasks);
  if (reply && done.record != nullptr) {
    done.record->is_dead_letter = done.is_dead();
    history_.add(entity.location.second, std::move(done.record));
  }
  if (reply && done.report != nullptr)
    effects_.committed_calls.push_back(done.report);
  if (done.origin != task::source::request)
    return;
  // A stored reply is the same at every owner.
  const bool is_from_cache = reply && !done.has_changes && !done.is_fenced
                             && done.idempotency_key.empty();
  if (is_from_cache && !done.allows_stale && !mutated(mutant::durable_read_unfenced))
    fence_.hold(done.call, {entity.location.first, entity.token}, std::move(*reply));
  else
    effects_.replies.emplace_back(done.call, std::move(reply));
}

} // namespace quorate::durable
