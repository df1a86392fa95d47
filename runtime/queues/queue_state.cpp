#include "runtime/queues/queue_state.hpp"

#include "runtime/queues/check_timing.hpp"
#include "runtime/queues/outcome_marks.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace quorate::queues {

namespace {

/// Work limits for one call of `run_maintenance`; each amounts to a few milliseconds at most.
constexpr std::size_t delayed_jobs_per_step_max = 2'000;
constexpr std::size_t schedule_checks_per_step_max = 50;
constexpr std::size_t details_checks_per_step_max = 1'000;

/// The work of updating or looking up one job.
constexpr std::size_t work_per_job = 5;
/// The work of parsing a schedule and looking up its time zone.
constexpr std::size_t work_per_schedule = 100;

bool is_postponed_without_delay(std::string_view details) {
  const auto cause = parse_job_details(details).failure_cause;
  return has_mark(cause, postponement_mark) && !requested_delay_ms(cause);
}

/// One or two failures are usual.
bool keeps_failing(const kv::key_version& job) {
  constexpr std::uint32_t failed_attempts_min = 3;
  const auto record = job ? parse_job_record(job.value.view()) : std::nullopt;
  return record && record->failed_attempts >= failed_attempts_min;
}

} // namespace

queue_state::queue_state(const std::string& name, time_zone_lookup zones)
  : keys_(name),
    schedule_firing_(std::move(zones)) {
  // nop
}

void queue_state::on_key_changed(const parsed_key& key, const kv::key_version& now,
                                 const kv::key_version* before, const leader_state& leader) {
  const auto& name = key.name;
  switch (key.kind) {
  case key_kind::waiting:
    index_.on_job_changed(name, now, leader.wall_ms);
    replies_.on_job_changed(name);
    postponed_.update(name, postponed_jobs::cause::failure, keeps_failing(now), leader.now_ms);
    break;
  case key_kind::asked:
    return replies_.on_asked_key_changed(key, now);
  case key_kind::failed:
    index_.on_failed_job_changed(name, now);
    break;
  case key_kind::claim:
    // A claim that disappears with its lease means a crash. Results, releases and cancellations
    // leave the lease alive.
    if (!now && before != nullptr && before->lease
        && leader.store.leases().find(before->lease) == nullptr) {
      unrecorded_crashes_[name] = before->value.view();
      index_.set_job_reserved(name, true, leader.wall_ms);
    }
    index_.on_claim_changed(name, now, leader.wall_ms);
    if (replies_.cancelled_jobs().count(name) != 0)
      replies_.on_job_changed(name);
    return update_watched_attempt(name, leader);
  case key_kind::schedule:
    if (now)
      return schedule_check_times_.set_due_time(name, 0);
    schedule_check_times_.erase(name);
    return schedule_firing_.remove(name);
  case key_kind::details:
    postponed_.update(name, postponed_jobs::cause::worker,
                      is_postponed_without_delay(now.value.view()), leader.now_ms);
    if (now)
      details_check_times_.set_due_time(name, 0);
    else
      details_check_times_.erase(name);
    return update_watched_attempt(name, leader);
  case key_kind::paused:
    is_paused_ = static_cast<bool>(now);
    are_schedules_paused_ = now.value.view() == pause_with_schedules;
    return;
  case key_kind::concurrency_limit:
    concurrency_limit_ = parse_setting(now.value.view());
    return;
  case key_kind::result_retention:
    result_retention_ms_ = std::min(parse_setting(now.value.view()), limits::job_duration_ms_max);
    return;
  case key_kind::done:
    return;
  }
  if (details_check_times_.contains(name))
    details_check_times_.set_due_time(name, 0);
}

void queue_state::update_watched_attempt(const std::string& name, const leader_state& leader) {
  attempts_.remove(name);
  if (const auto* claim = has_job_details(name) ? index_.find_claim(name) : nullptr)
    if (const auto job = find_job(leader.store, name))
      attempts_.add(name, claim->lease, job->details, leader.now_ms);
}

// -- maintenance ----------------------------------------------------------------------------------

bool queue_state::is_maintenance_due(std::uint64_t wall_ms) const noexcept {
  return !unrecorded_crashes_.empty() || index_.is_delayed_job_due(wall_ms);
}

void queue_state::run_maintenance(const leader_state& leader, base::random& rng,
                                  dispatch_entry& entry, std::vector<std::string>& reserved) {
  if (!is_maintenance_due(leader.wall_ms))
    return;
  entry.add_work(work_per_job
                 * index_.make_due_jobs_ready(leader.wall_ms, delayed_jobs_per_step_max));
  txn_builder batch;
  for (std::size_t i = 0; i < limits::jobs_per_batch_max && !unrecorded_crashes_.empty()
                          && entry.has_capacity(batch.estimated_bytes());
       ++i) {
    entry.add_work(work_per_job);
    auto crash = unrecorded_crashes_.extract(unrecorded_crashes_.begin());
    if (const auto job = find_job(leader.store, crash.key()))
      batch.add(record_worker_crash(make_write_context(leader, rng), *job, crash.mapped()));
    index_.set_job_reserved(crash.key(), true, leader.wall_ms);
    reserved.push_back(std::move(crash.key()));
  }
  entry.add(std::move(batch));
}

bool queue_state::is_check_due(std::uint64_t wall_ms, bool has_worker) const noexcept {
  return replies_.is_check_due(wall_ms) || details_check_times_.has_due_entry(wall_ms)
         || is_schedule_check_due(wall_ms, has_worker);
}

bool queue_state::is_schedule_check_due(std::uint64_t wall_ms, bool has_worker) const noexcept {
  return has_worker && !are_schedules_paused_ && schedule_check_times_.has_due_entry(wall_ms);
}

void queue_state::run_checks(const leader_state& leader, base::random& rng, bool has_worker,
                             dispatch_entry& entry) {
  txn_builder batch;
  for (std::size_t i = 0; i < limits::jobs_per_batch_max && replies_.is_check_due(leader.wall_ms)
                          && entry.has_capacity(batch.estimated_bytes());
       ++i) {
    entry.add_work(work_per_job);
    replies_.check_next(leader.store, make_write_context(leader, rng), batch);
  }
  entry.add(std::exchange(batch, txn_builder{}));
  for (std::size_t i = 0;
       i < details_checks_per_step_max && details_check_times_.has_due_entry(leader.wall_ms)
       && entry.has_capacity(batch.estimated_bytes());
       ++i) {
    entry.add_work(work_per_job);
    clean_up_job_details(leader, entry, batch);
  }
  entry.add(std::exchange(batch, txn_builder{}));
  for (std::size_t i = 0;
       i < schedule_checks_per_step_max && is_schedule_check_due(leader.wall_ms, has_worker)
       && entry.has_capacity(batch.estimated_bytes());
       ++i) {
    entry.add_work(fire_schedule(leader, batch));
    if (entry.work() >= work_per_step_max)
      break;
  }
  entry.add(std::move(batch));
}

std::size_t queue_state::fire_schedule(const leader_state& leader, txn_builder& batch) {
  const auto name = schedule_check_times_.earliest_name();
  const auto* stored = leader.store.find_content(keys_.schedule_key(name));
  if (stored == nullptr) {
    schedule_check_times_.erase(name);
    return work_per_schedule;
  }
  const auto steps_before = schedule_firing_.search_step_count();
  const schedule_state schedule{name, stored->value.view(), stored->mod_revision,
                                index_.has_job_from_schedule(name), leader.is_store_full};
  schedule_check_times_.set_due_time(
    name, schedule_firing_.fire_if_due(keys_, schedule, leader.wall_ms, batch));
  return work_per_schedule + schedule_firing_.search_step_count() - steps_before;
}

/// Checks the next due job details record. Deletes it if its job no longer exists, or together with
/// its failed job once the retention time is over. Also starts the retention of a result that
/// `complete_job_with_writes` has written.
void queue_state::clean_up_job_details(const leader_state& leader, dispatch_entry& entry,
                                       txn_builder& batch) {
  const auto name = details_check_times_.earliest_name();
  const auto key = keys_.details_key(name);
  const auto* details = leader.store.find_content(key);
  if (details == nullptr)
    return details_check_times_.erase(name);
  const auto* waiting = leader.store.find_content(keys_.waiting_key(name));
  const auto* failed = leader.store.find_content(keys_.failed_key(name));
  const auto* job = waiting != nullptr ? waiting : failed;
  kv::txn_block removal{{mod_revision_equals(key, details->mod_revision)}, {erase(key)}, {}};
  if (job != nullptr && job->create_revision <= details->mod_revision) {
    const auto stored = job == failed ? parse_job_details(details->value.view()) : job_details{};
    const auto expires_ms = stored.expires_ms;
    if (expires_ms == 0 || expires_ms == stored.last_failure_ms + unchosen_failed_retention_ms)
      return details_check_times_.set_due_time(name, std::numeric_limits<std::uint64_t>::max());
    if (expires_ms > leader.wall_ms)
      return details_check_times_.set_due_time(name, expires_ms);
    removal.conditions.push_back(mod_revision_equals(keys_.failed_key(name), job->mod_revision));
    removal.then.push_back(erase(keys_.failed_key(name)));
  }
  const auto done_key = keys_.done_key(name);
  if (const auto* done = leader.store.find_content(done_key); done != nullptr && !done->lease) {
    kv::put_step attach{done_key, {}, entry.lease_for_completed_job()};
    attach.keep_value = true;
    removal.conditions.push_back(mod_revision_equals(done_key, done->mod_revision));
    removal.then.emplace_back(std::move(attach));
  }
  batch.add(std::move(removal));
  details_check_times_.set_due_time(name, leader.wall_ms + check_retry_ms);
}

// -- observers ------------------------------------------------------------------------------------

std::optional<stored_job> queue_state::find_job(const kv::store& store,
                                                const std::string& name) const {
  const auto* waiting = store.find_content(keys_.waiting_key(name));
  const auto record = waiting != nullptr ? parse_job_record(waiting->value.view()) : std::nullopt;
  if (!record)
    return std::nullopt;
  stored_job out{name,
                 *record,
                 waiting->mod_revision,
                 {},
                 replies_.find_asker(store, name, waiting->create_revision)};
  const auto* details = has_job_details(name) ? store.find_content(keys_.details_key(name))
                                              : nullptr;
  if (details != nullptr && details->mod_revision >= waiting->create_revision)
    out.details = parse_job_details(details->value.view());
  return out;
}

job_write_context queue_state::make_write_context(const leader_state& leader,
                                                  base::random& rng) const {
  const auto error_text_bytes_max = !leader.is_store_full ? limits::job_error_text_bytes_max
                                    : leader.job_result_budget_bytes != 0
                                      ? full_store_error_bytes_max
                                      : 0;
  return {keys_, rng, leader.wall_ms, error_text_bytes_max, leader.store.current_revision()};
}

bool queue_state::empty() const noexcept {
  return index_.empty() && schedule_check_times_.size() == 0 && details_check_times_.size() == 0
         && unrecorded_crashes_.empty() && replies_.empty() && !is_paused_
         && concurrency_limit_ == 0 && result_retention_ms_ == 0;
}

void queue_state::summarize(kv::queue_summary& summary, std::uint64_t wall_ms) const {
  index_.summarize(summary, wall_ms);
  summary.schedule_count = schedule_check_times_.size();
  summary.is_paused = is_paused_;
  summary.schedule_problem = schedule_problem();
}

} // namespace quorate::queues
