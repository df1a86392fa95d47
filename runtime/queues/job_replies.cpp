#include "runtime/queues/job_replies.hpp"

#include "runtime/queues/check_timing.hpp"

namespace quorate::queues {

namespace {

/// An asker cancels its running job by rewriting its `asked_key`.
template <class Version>
bool is_cancellation(const Version& asked) {
  return asked.mod_revision != asked.create_revision;
}

/// Returns the outcome of a job that was added at the revision `created`, and has ended.
result<std::string_view> outcome_in(const kv::store& store, const queue_keys& keys,
                                    const std::string& name, revision created) {
  if (const auto* done = store.find_content(keys.done_key(name));
      done != nullptr && done->create_revision > created)
    return done->value.view() != dropped_result ? result<std::string_view>{done->value.view()}
                                                : lost_result_error();
  const auto* failed = store.find_content(keys.failed_key(name));
  if (failed == nullptr || failed->create_revision <= created)
    return make_error(errc::key_absent, "The job was cancelled.");
  return error{errc::job_rejected,
               std::string{parse_failed_job_record(failed->value.view()).error_summary}};
}

/// Marks a dead letter that a worker has written itself.
void mark_as_answered(kv::txn_block& block, const kv::store& store, const std::string& failed_key) {
  const auto* stored = store.find_content(failed_key);
  auto failed = parse_failed_job_record(stored->value.view());
  failed.job.is_answered = true;
  block.conditions.push_back(mod_revision_equals(failed_key, stored->mod_revision));
  block.then.push_back(put(failed_key, to_text(failed)));
}

} // namespace

std::pair<job_replies::asked_set::const_iterator, job_replies::asked_set::const_iterator>
job_replies::keys_of(const std::string& name) const {
  if (asked_.empty())
    return {asked_.end(), asked_.end()};
  return {asked_.lower_bound({name, {}}), asked_.lower_bound({name + '\0', {}})};
}

void job_replies::on_asked_key_changed(const parsed_key& key, const kv::key_version& now) {
  if (now && is_cancellation(now))
    cancelled_.insert(key.name);
  else
    cancelled_.erase(key.name);
  if (now)
    asked_.emplace(key.name, key.asked_key);
  else
    asked_.erase({key.name, key.asked_key});
  check_times_.erase(key.name);
  on_job_changed(key.name);
}

void job_replies::on_job_changed(const std::string& name) {
  if (const auto [first, end] = keys_of(name); first != end)
    check_times_.set_due_time(name, 0);
}

std::optional<job_asker> job_replies::find_asker(const kv::store& store, const std::string& name,
                                                 revision created) const {
  for (auto [next, end] = keys_of(name); next != end; ++next)
    if (const auto* asked = store.find_content(next->second);
        asked != nullptr && asked->create_revision == created)
      return job_asker{next->second, asked->value.view(), asked->mod_revision,
                       is_cancellation(*asked)};
  return std::nullopt;
}

void job_replies::check_next(const kv::store& store, const job_write_context& context,
                             txn_builder& batch) {
  const auto name = check_times_.earliest_name();
  check_times_.erase(name);
  const auto* waiting = store.find_content(context.keys.waiting_key(name));
  if (const auto asker = waiting != nullptr ? find_asker(store, name, waiting->create_revision)
                                            : std::nullopt;
      asker && asker->has_cancelled
      && store.find_content(context.keys.claim_key(name)) == nullptr) {
    batch.add(remove_cancelled_job(context.keys, name, waiting->mod_revision));
    return check_times_.set_due_time(name, context.wall_ms + check_retry_ms);
  }
  for (auto [next, end] = keys_of(name); next != end; ++next) {
    const auto* asked = store.find_content(next->second);
    if (asked == nullptr
        || (waiting != nullptr && waiting->create_revision == asked->create_revision))
      continue;
    const auto outcome = outcome_in(store, context.keys, name, asked->create_revision);
    kv::txn_block block;
    add_reply_steps(block, context, {next->second, asked->value.view(), asked->mod_revision},
                    outcome);
    if (!outcome && outcome.error().code == errc::job_rejected)
      mark_as_answered(block, store, context.keys.failed_key(name));
    batch.add(std::move(block));
    // The key's deletion makes the job due again, if the job has further keys.
    return check_times_.set_due_time(name, context.wall_ms + check_retry_ms);
  }
}

} // namespace quorate::queues
