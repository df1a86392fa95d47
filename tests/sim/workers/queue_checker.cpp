#include "tests/sim/workers/queue_checker.hpp"

#include "runtime/queues/outcome_marks.hpp"
#include "runtime/queues/records.hpp"

namespace quorate::sim {

void queue_checker::record_event(const std::string& key, revision at,
                                 const std::optional<kv::record>& before, const shared_bytes* now) {
  if (at != current_revision_)
    check_current_revision();
  current_revision_ = at;
  if (key.rfind(writes_prefix, 0) == 0 && now != nullptr)
    current_revision_changes_.writes[key.substr(writes_prefix.size())] = now->view();
  const auto parsed = queues::parse_key(key);
  if (!parsed)
    return;
  const auto& name = parsed->name;
  using queues::key_kind;
  if (parsed->kind == key_kind::claim && now == nullptr)
    current_revision_changes_.released_claim_tokens[name] = before.value().create_revision;
  else if (parsed->kind == key_kind::done && now != nullptr
           && (!before || before->value.view() != now->view()))
    record_result(name, queues::without_mark(now->view(), queues::refusal_mark));
  else if (parsed->kind == key_kind::failed && now != nullptr)
    current_revision_changes_.dead_lettered_jobs.insert(name);
  else if (parsed->kind == key_kind::schedule && before && now != nullptr)
    expect_occurrence(name, *before);
  else if (parsed->kind == key_kind::waiting && now == nullptr)
    current_revision_changes_.removed_jobs.insert(name);
  else if (parsed->kind == key_kind::waiting && !before)
    current_revision_changes_.added_jobs.insert(name);
  else if (parsed->kind == key_kind::waiting)
    current_revision_changes_.retried_jobs.insert(name);
}

/// A schedule that was removed and added again doesn't repeat a job of its predecessor.
void queue_checker::expect_occurrence(const std::string& name, const kv::record& schedule) {
  auto job = queues::scheduled_job_name(
    name, queues::parse_schedule_record(schedule.value.view()).value().due_ms);
  const auto added = all_added_jobs_.find(job);
  if (added == all_added_jobs_.end() || added->second > schedule.create_revision)
    current_revision_changes_.expected_scheduled_jobs.push_back(std::move(job));
}

void queue_checker::record_result(const std::string& name, std::string_view result) {
  const auto token = result.substr(0, result.find(' '));
  current_revision_changes_.result_token_by_job[name] = token;
  if (result.substr(token.size()) == ' ' + std::string{writes_marker})
    current_revision_changes_.announced_writes[name] = token;
}

bool queue_checker::is_recorded(const std::string& name, revision token, bool is_done) const {
  const auto found = recorded_attempts_.find({name, token});
  return found != recorded_attempts_.end() && found->second == is_done;
}

const std::vector<std::string>& queue_checker::violations() {
  check_current_revision();
  return violations_;
}

void queue_checker::check_current_revision() {
  const auto& changes = current_revision_changes_;
  if (changes.announced_writes != changes.writes)
    record_violation("a job", "is completed without its writes, or writes without completing");
  for (const auto& [name, token] : changes.released_claim_tokens)
    if (changes.removed_jobs.count(name) + changes.retried_jobs.count(name) != 0)
      recorded_attempts_[{name, token}] = changes.result_token_by_job.count(name) != 0;
  for (const auto& [name, token] : current_revision_changes_.result_token_by_job) {
    const auto claim = current_revision_changes_.released_claim_tokens.find(name);
    if (claim == current_revision_changes_.released_claim_tokens.end()
        || std::to_string(claim->second.value) != token)
      record_violation(name,
                       "is recorded under the token " + token + ", which isn't that of its claim");
    if (current_revision_changes_.removed_jobs.count(name) == 0)
      record_violation(name, "is done, and was removed before or still waits");
    if (!all_completed_jobs_.insert(name).second)
      record_violation(name, "is done twice");
  }
  for (const auto& name : current_revision_changes_.removed_jobs)
    if (current_revision_changes_.result_token_by_job.count(name)
          + current_revision_changes_.dead_lettered_jobs.count(name)
        != 1)
      record_violation(name, "is removed without exactly one outcome");
  for (const auto& name : current_revision_changes_.added_jobs)
    if (!all_added_jobs_.emplace(name, current_revision_).second)
      record_violation(name, "is added twice");
  for (const auto& name : current_revision_changes_.expected_scheduled_jobs)
    if (current_revision_changes_.added_jobs.count(name) == 0)
      record_violation(name, "isn't added when its schedule advances");
  current_revision_changes_ = {};
}

void queue_checker::record_violation(const std::string& name, const std::string& fault) {
  violations_.push_back(name + ' ' + fault + ", at revision "
                        + std::to_string(current_revision_.value));
}

} // namespace quorate::sim
