// The part of `engine` that releases replies after a commit, and rolls back a failed commit.
#include "runtime/durable/engine.hpp"

#include <algorithm>
#include <set>

namespace quorate::durable {

/// Stages the deletion of the next dropped rows. The entity has no other staged task.
void engine::stage_purge(activation& entity) {
  const auto& key = entity.location.second;
  change_set changes;
  entity.rows.apply(keys_.rows(key), entity.rows.prepare_purge(options_.erased_rows_max), changes);
  write_reminders(entity, changes);
  auto& purge = entity.mailbox.emplace_front();
  purge.origin = task::source::purge;
  purge.changes_rows = true;
  stage(entity, std::move(changes));
}

void engine::on_commit(commit_result outcome) {
  const auto& failure = outcome.failure;
  auto& decided = outcome.decided;
  if (failure.code != errc::none && decided.empty())
    report({}, failure.code, "Writes are blocked by a commit in doubt: " + failure.message);
  const auto belongs_to_guard = [&](activation_id id) {
    if (id < crash_guard::first_write)
      return false;
    guard_.on_written(id, failure, now().steady_ms + options_.store_retry_ms);
    if (failure.code != errc::none && failure.code != errc::outcome_unknown)
      report({}, failure.code,
             "Deliveries wait, because the record that detects crashes can't be written: "
               + failure.message);
    return true;
  };
  decided.erase(std::remove_if(decided.begin(), decided.end(), belongs_to_guard), decided.end());
  for (const auto id : decided)
    if (auto* entity = find(id))
      entity->written_by = writer_.last_revision();
  if (sql_ && base::has_trait(failure.code, base::out_of_space))
    sql_->pruner.on_memory_full();
  if (failure.code == errc::none) {
    counts_.commits_total += decided.empty() ? 0 : 1;
    counts_.changes_total += decided.size();
    for (const auto id : decided)
      if (auto* entity = find(id))
        on_committed(*entity);
  } else {
    for (const auto id : decided)
      if (auto* entity = find(id))
        on_commit_failed(*entity, failure);
    for (const auto id : std::set<activation_id>{decided.begin(), decided.end()})
      if (auto* entity = find(id)) // A failed purge has unloaded its entity.
        entity->is_loaded ? roll_back(*entity, failure.code != errc::outcome_unknown)
                          : advance(*entity);
  }
  for (const auto& [shard, token] : outcome.lost)
    if (const auto owned = shards_.find(shard);
        owned != shards_.end() && owned->second.token == token)
      release(shard);
  if (outcome.control)
    on_control(*outcome.control);
}

void engine::on_committed(activation& entity) {
  entity.is_cautious = false;
  const auto& done = entity.staged.front();
  if (done.changes_rows)
    entity.rows.commit();
  entity.committed_erasure_count += done.erases ? 1 : 0;
  counts_.dead_letters_total += done.is_dead() ? 1 : 0;
  if (done.after_failure != failure_outcome::retry)
    guard_.forget_crashes(entity.location, done.delivery_hash());
  if (done.failure) {
    const auto* outcome = done.is_dead()                                ? "was dead-lettered"
                          : done.after_failure == failure_outcome::hold ? "waits for an operator"
                                                                        : "will be retried";
    report(entity, describe_delivery(done, outcome), *done.failure,
           done.content.open().traceparent);
    effects_.problems.back().is_dead_letter = done.is_dead();
  }
  do
    mailboxes_.complete(entity, entity.staged, entity.staged.front().reply);
  while (!entity.staged.empty() && !entity.staged.front().has_changes);
  advance(entity);
}

/// Handles the first staged task that has changes. A refusal by the store concerns a single task.
void engine::on_commit_failed(activation& entity, const error& reason) {
  while (!entity.staged.front().has_changes)
    mailboxes_.complete(entity, entity.staged, reason);
  const bool is_outage = reason.code == errc::outcome_unknown
                         || reason.code == errc::database_unavailable;
  counts_.refused_total += reason.code != errc::outcome_unknown ? 1 : 0;
  if (!is_outage)
    report(entity, "The store refused a write", reason);
  auto& failed = entity.staged.front();
  if (failed.origin == task::source::purge) { // The next load resumes the purge.
    end_load(entity,
             make_error(errc::unreachable, "Erased rows can't be deleted: " + reason.message));
    agenda_.hint_reminder(entity.location, now().wall_ms + options_.store_retry_ms);
  } else if (failed.origin != task::source::request) {
    const bool is_store_at_fault = is_outage || base::has_trait(reason.code, base::out_of_space);
    if (!is_store_at_fault && !failed.failure && !failed.content.is_expiry()
        && !failed.is_settled) {
      failed.refusal = reason;
      return;
    }
    // In a full store, a reminder may free the memory that the message needs.
    entity.wakeup->holds_reminders |= is_outage;
    wakeups_.postpone(entity, failed, options_.store_retry_ms);
  }
  mailboxes_.complete(entity, entity.staged, reason);
}

/// Reloads the entity, and repeats the handler calls that have built on the discarded changes.
/// `keeps_rows`: the store has exactly the rows from before those changes.
void engine::roll_back(activation& entity, bool keeps_rows) {
  if (entity.is_running && !std::exchange(entity.is_result_stale, true))
    entity.staged.splice(entity.staged.end(), entity.mailbox, entity.mailbox.begin());
  while (!entity.staged.empty()) {
    auto& last = entity.staged.back();
    mailboxes::release_replies(entity, last);
    if (last.origin == task::source::purge) {
      entity.staged.pop_back();
      continue;
    }
    mailboxes_.set_reply(last, {});
    last.failure.reset();
    last.report = nullptr;
    last.record = nullptr;
    last.after_failure = failure_outcome::retry;
    last.is_settled = last.erases = last.changes_rows = false;
    auto& queue = last.origin == task::source::request ? entity.mailbox : entity.wakeup->deliveries;
    queue.splice(queue.begin(), entity.staged, std::prev(entity.staged.end()));
  }
  waiters_.on_rolled_back(entity);
  entity.keeps_rows = keeps_rows;
  if (keeps_rows)
    entity.rows.roll_back(entity.is_running);
  entity.is_cautious = true;
  entity.is_loaded = false;
  reader_.load(entity);
  for (auto& [key, lookup] : entity.lookups)
    if (lookup.reply && !lookup.reply->empty())
      lookup.read = reader_.read_reply(entity, key);
  // A cancelled reminder may be back. The load replaces this estimate, unless it fails.
  agenda_.hint_reminder(entity.location, now().wall_ms + options_.store_retry_ms);
}

} // namespace quorate::durable
