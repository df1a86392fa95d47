#include "tests/sim/workers/job_checks.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/queues/isolation.hpp"
#include "runtime/queues/outcome_marks.hpp"
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/cluster/world.hpp"

#include <algorithm>

namespace quorate::sim {

namespace {

/// How long a worker may stay idle although a job is ready: a few round trips on a slow network.
constexpr std::uint64_t idle_with_ready_job_ms_max = 6'000;

} // namespace

std::string job_checks::job_value_for_name(const std::string& name) {
  // A scheduled job, `NAME@TIME`, has the value of its schedule.
  auto out = "of " + name.substr(0, name.find('@'));
  if (name.rfind("large", 0) == 0)
    out.resize(limits::job_bytes_max, 'v');
  return out;
}

void job_checks::on_job_started(const std::string& process, const kv::assigned_job& job) {
  const auto& [name, claim_token] = job.claim;
  const auto claim = log_.store().find(queues::queue_keys{queue_name}.claim_key(name), claim_token);
  require(claim && claim->create_revision == claim_token && claim->value.view() == process,
          "a job starts only after it is claimed", name, "process", process, "token",
          claim_token.value);
  require(job.value.view() == job_value_for_name(name), "a job starts with its value", name);
  auto& tokens = fencing_tokens_by_job_[name];
  require(tokens.insert(claim_token).second, "a job starts once per claim", name, "token",
          claim_token.value);
  coverage_.hit(tokens.size() == 1 ? situation::job_begun : situation::job_begun_again);
  if (name.find('@') != std::string::npos)
    coverage_.hit(situation::job_of_a_turn);
}

void job_checks::on_attempt_ended(const queues::queue_worker::ended_attempt& ended) {
  if (!ended.is_recorded)
    return;
  check_new_events();
  const auto& [name, token] = ended.result.claim;
  const auto& history = queue_history_checker_;
  require(history.is_recorded(name, token, queues::completes_job(ended.result)),
          "the store has the outcome that a worker reports", name, "token", token.value);
  if (queues::is_postponement(ended.result))
    check_postponement(ended);
}

void job_checks::check_postponement(const queues::queue_worker::ended_attempt& ended) const {
  const auto& claim = ended.result.claim;
  const queues::queue_keys keys{queue_name};
  const auto key = keys.claim_key(claim.name);
  const auto& events = log_.store().events();
  const auto release = std::find_if(events.begin(), events.end(), [&](const auto& x) {
    return x.rev > claim.claim_token && x.key == key;
  });
  const auto job = log_.store().find(keys.waiting_key(claim.name), release->rev);
  require(job
            && queues::parse_job_record(job->value.view()).value().failed_attempts + 1
                 == ended.attempt_number,
          "a postponed job waits, and has used no attempt", claim.name);
}

bool job_checks::has_isolated_job(std::uint32_t crashes_max) const {
  const queues::queue_keys keys{queue_name};
  const auto& all = log_.store().current_records();
  const auto [first, end] = kv::find_range(all, kv::prefix_range(keys.details_key("")));
  return std::any_of(first, end, [&](const auto& details) {
    const auto crashes = queues::parse_job_details(details.second.value.view()).crashes;
    return (queues::is_suspect(crashes) || queues::must_run_alone(crashes, {1, crashes_max}))
           && all.count(keys.waiting_key(queues::parse_key(details.first).value().name)) != 0;
  });
}

void job_checks::check_new_events() {
  const auto& store = log_.store();
  for (; checked_event_count_ < store.events().size(); ++checked_event_count_) {
    const auto& x = store.events()[checked_event_count_];
    const auto now = store.find(x.key, x.rev);
    queue_history_checker_.record_event(x.key, x.rev, store.find(x.key, revision{x.rev.value - 1}),
                                        now ? &now->value : nullptr);
  }
  for (const auto& fault : queue_history_checker_.violations())
    require(false, "a job is added once, and stays until it is recorded under its claim", fault);
}

void job_checks::require_no_ready_job(const std::string& process, std::uint64_t idle_since_ms,
                                      std::uint64_t now_ms) {
  const queues::queue_keys keys{queue_name};
  const auto& all = log_.store().current_records();
  for (auto [next, end] = kv::find_range(all, keys.jobs_and_schedules_range()); next != end;
       ++next) {
    const auto key = queues::parse_key(next->first).value();
    const std::pair version{key.name, next->second.mod_revision};
    if (key.kind != queues::key_kind::waiting || all.count(keys.claim_key(key.name)) != 0
        || queues::parse_job_record(next->second.value.view()).value().due_ms
             > first_wall_ms + now_ms) {
      ready_since_ms_.erase(version);
      continue;
    }
    const auto ready_ms = ready_since_ms_.try_emplace(version, now_ms).first->second;
    require_in_time(now_ms - std::max(ready_ms, idle_since_ms) < idle_with_ready_job_ms_max,
                    "no worker is idle while a job is ready", process, key.name);
  }
}

std::size_t job_checks::count_unfinished_keys() const {
  std::size_t out = 0;
  for (const auto& folder : queues::queue_keys{queue_name}.all_key_ranges())
    for (auto [next, end] = kv::find_range(log_.store().current_records(), folder); next != end;
         ++next) {
      const auto kind = queues::parse_key(next->first).value().kind;
      const bool expires = kind == queues::key_kind::done && next->second.lease;
      out += expires ? 0 : 1;
    }
  return out;
}

} // namespace quorate::sim
