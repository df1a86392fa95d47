#include "runtime/queues/queue_state.hpp"

#include <limits>
#include <utility>

namespace quorate::queues {

namespace {

/// Limits per call of `maintain`; each amounts to a few milliseconds at most.
constexpr std::size_t woken_jobs_max = 2'000;
constexpr std::size_t checked_schedules_max = 50;
constexpr std::size_t checked_details_max = 1'000;

/// After this time, a removal whose write was lost is proposed again.
constexpr std::uint64_t removal_retry_ms = 1'000;
/// A full store keeps only the beginning of a failure's cause.
constexpr std::size_t cause_bytes_when_full = 200;

} // namespace

queue_state::queue_state(const std::string& name, zone_source zones)
  : keys_(name),
    firing_(std::move(zones)) {
  // nop
}

void queue_state::update(const parsed_key& key, const kv::key_version& now,
                         const kv::key_version* before, const leader_state& leader) {
  const auto& name = key.name;
  switch (key.kind) {
  case key_kind::waiting:
    index_.set_job(name, now, leader.wall_ms);
    break;
  case key_kind::failed:
    index_.set_failed(name, now);
    break;
  case key_kind::claim:
    // A claim that disappears with its lease means a crash. Results, releases and cancellations
    // leave the lease alive.
    if (!now && before != nullptr && before->lease
        && leader.store.leases().find(before->lease) == nullptr) {
      crashed_[name] = before->value.view();
      index_.set_reserved(name, true, leader.wall_ms);
    }
    return index_.set_claim(name, now, leader.wall_ms);
  case key_kind::schedule:
    if (now)
      return schedules_.set(name, 0);
    schedules_.erase(name);
    return firing_.remove(name);
  case key_kind::details:
    return now ? details_.set(name, 0) : details_.erase(name);
  case key_kind::paused:
    is_paused_ = static_cast<bool>(now);
    return;
  case key_kind::done:
    return;
  }
  if (details_.contains(name))
    details_.set(name, 0);
}

// -- maintenance ----------------------------------------------------------------------------------

bool queue_state::has_maintenance(std::uint64_t wall_ms, bool has_worker) const noexcept {
  return !crashed_.empty() || index_.has_due_delayed(wall_ms) || details_.has_due(wall_ms)
         || (has_worker && schedules_.has_due(wall_ms));
}

void queue_state::maintain(const leader_state& leader, base::random& rng, bool has_worker,
                           dispatch_entry& entry, std::vector<std::string>& reserved) {
  if (!has_maintenance(leader.wall_ms, has_worker))
    return;
  index_.wake_delayed(leader.wall_ms, woken_jobs_max);
  txn_builder batch;
  for (std::size_t i = 0; i < limits::jobs_per_batch_max && !crashed_.empty()
                          && entry.has_capacity(batch.estimated_bytes());
       ++i) {
    auto crash = crashed_.extract(crashed_.begin());
    if (const auto job = find_job(leader.store, crash.key()))
      batch.add(count_crash(context(leader, rng), *job, crash.mapped()));
    index_.set_reserved(crash.key(), true, leader.wall_ms);
    reserved.push_back(std::move(crash.key()));
  }
  entry.add(std::exchange(batch, txn_builder{}));
  for (std::size_t i = 0; i < checked_details_max && details_.has_due(leader.wall_ms)
                          && entry.has_capacity(batch.estimated_bytes());
       ++i)
    check_details(leader, batch);
  entry.add(std::exchange(batch, txn_builder{}));
  for (std::size_t i = 0;
       i < checked_schedules_max && has_worker && schedules_.has_due(leader.wall_ms)
       && entry.has_capacity(batch.estimated_bytes());
       ++i)
    fire_schedule(leader, batch);
  entry.add(std::move(batch));
}

void queue_state::fire_schedule(const leader_state& leader, txn_builder& batch) {
  const auto name = schedules_.first();
  const auto* stored = leader.store.find_content(keys_.schedule(name));
  if (stored == nullptr)
    return schedules_.erase(name);
  const schedule_state schedule{name, stored->value.view(), stored->modified,
                                index_.has_occurrence_of(name), leader.is_store_full};
  schedules_.set(name, firing_.check(keys_, schedule, leader.wall_ms, batch));
}

/// Removes details without a job, and a failed job whose retention is over.
void queue_state::check_details(const leader_state& leader, txn_builder& batch) {
  const auto name = details_.first();
  const auto key = keys_.details(name);
  const auto* details = leader.store.find_content(key);
  if (details == nullptr)
    return details_.erase(name);
  const auto* waiting = leader.store.find_content(keys_.waiting(name));
  const auto* failed = leader.store.find_content(keys_.failed(name));
  const auto* job = waiting != nullptr ? waiting : failed;
  kv::txn_block removal{{mod_revision_equals(key, details->modified)}, {erase(key)}, {}};
  if (job != nullptr && job->created <= details->modified) {
    const auto expires_ms = job == failed ? read_details(details->value.view()).expires_ms : 0;
    if (expires_ms == 0)
      return details_.set(name, std::numeric_limits<std::uint64_t>::max());
    if (expires_ms > leader.wall_ms)
      return details_.set(name, expires_ms);
    removal.conditions.push_back(mod_revision_equals(keys_.failed(name), job->modified));
    removal.then.push_back(erase(keys_.failed(name)));
  }
  batch.add(std::move(removal));
  details_.set(name, leader.wall_ms + removal_retry_ms);
}

// -- observers ------------------------------------------------------------------------------------

std::optional<stored_job> queue_state::find_job(const kv::store& store,
                                                const std::string& name) const {
  const auto* waiting = store.find_content(keys_.waiting(name));
  const auto record = waiting != nullptr ? read_job(waiting->value.view()) : std::nullopt;
  if (!record)
    return std::nullopt;
  stored_job out{name, *record, waiting->modified, {}};
  const auto* details = has_details(name) ? store.find_content(keys_.details(name)) : nullptr;
  if (details != nullptr && details->modified >= waiting->created)
    out.details = read_details(details->value.view());
  return out;
}

write_context queue_state::context(const leader_state& leader, base::random& rng) const {
  if (!leader.is_store_full)
    return {keys_, rng, leader.wall_ms, limits::job_error_text_bytes_max};
  return {keys_, rng, leader.wall_ms, leader.output_budget_bytes != 0 ? cause_bytes_when_full : 0};
}

bool queue_state::empty() const noexcept {
  return index_.empty() && schedules_.size() == 0 && details_.size() == 0 && crashed_.empty()
         && !is_paused_;
}

void queue_state::summarize(kv::queue_summary& summary, std::uint64_t wall_ms) const {
  index_.summarize(summary, wall_ms);
  summary.schedules = schedules_.size();
  summary.is_paused = is_paused_;
  summary.problem = problem();
}

} // namespace quorate::queues
