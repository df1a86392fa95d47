#include "tests/sim/workers/worker_jobs.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/base/limits.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sim {

namespace {

/// A marker text: the simulation permanently refuses any poll with a job result that contains it.
constexpr std::string_view refused_result_marker = "unacceptable";
constexpr std::uint64_t blocking_job_ms = 10'000;

queues::worker_options make_queue_worker_options(const job_profile& profile,
                                                 const worker_jobs::host& owner) {
  queues::worker_options out;
  out.queue = queue_name;
  out.process = owner.name;
  out.concurrency = profile.concurrency;
  out.policy = {1'000, profile.crashes_max, 50, 400, 2'000};
  out.default_job_timeout_ms = profile.job_timeout_ms;
  out.long_poll_wait_ms = 450;
  // Kept short, because a simulation run ends only when all leases have expired.
  return out;
}

const kv::poll_request* as_poll_request(const sharding::request& request) {
  return std::get_if<kv::poll_request>(std::get_if<kv::store_request>(&request.content));
}

} // namespace

worker_jobs::worker_jobs(world& in, base::random rng, const job_profile& profile,
                         job_checks& checks, host owner)
  : world_(in),
    rng_(rng),
    profile_(profile),
    job_checks_(checks),
    host_(std::move(owner)),
    queue_worker_(make_queue_worker_options(profile_, host_)),
    wall_clock_offset_ms_(first_wall_ms + rng_.below(wall_skew_ms_max)) {
  // nop
}

// -- adding jobs ----------------------------------------------------------------------------------

void worker_jobs::begin() {
  schedule_next_enqueue();
}

void worker_jobs::schedule_next_enqueue() {
  world_.time().after(ms(rng_.between(1, profile_.enqueue_interval_ms_max)), [this] {
    host_.run_when_active([this] {
      create_or_remove_schedule();
      if (!quiescing_) {
        const bool is_large = profile_.has_large_values && large_jobs_left_ > 0 && rng_.chance(20);
        large_jobs_left_ -= is_large ? 1 : 0;
        add_job(is_large ? "large" : "job");
        for (auto left = rng_.chance(10) ? std::exchange(profile_.burst_job_count, 0) : 0; left > 0;
             --left)
          add_job("job");
      }
      schedule_next_enqueue();
    });
  });
}

void worker_jobs::add_job(const std::string& kind) {
  auto name = job_checks_.next_job_name(kind);
  if (profile_.uses_max_length_names && rng_.chance(10))
    name.resize(limits::name_bytes_max, '/'); // A slash is escaped as three bytes.
  const auto value = job_checks::job_value_for_name(name);
  queues::job_record record{static_cast<std::int32_t>(rng_.below(3)), 0, 0, value};
  if (rng_.chance(10))
    record.due_ms = wall_clock_offset_ms_ + now_ms() + rng_.below(2'000);
  const auto timeout_ms = kind == "blocking"                          ? 2 * blocking_job_ms
                          : rng_.chance(profile_.own_timeout_percent) ? rng_.between(500, 2'000)
                                                                      : 0;
  submit_txn(queues::add_job(keys_, name, record, timeout_ms));
}

void worker_jobs::add_blocking_job() {
  host_.run_when_active([this] { add_job("blocking"); });
  world_.time().after(seconds(2), [this] { host_.run_when_active([this] { add_job("job"); }); });
}

/// Creates the schedule while faults are being injected, and removes it afterwards.
void worker_jobs::create_or_remove_schedule() {
  const auto key = keys_.schedule_key(schedule_name);
  const bool exists = world_.log().store().current_records().count(key) != 0;
  const auto value = job_checks::job_value_for_name(schedule_name);
  const queues::schedule_record record{
    wall_clock_offset_ms_ + now_ms() + 500, "every 1s", true, false, 0, value};
  if (!exists && !quiescing_)
    submit_txn({{queues::mod_revision_equals(key, {})}, {queues::put(key, to_text(record))}, {}});
  if (exists && quiescing_)
    submit_txn({{}, {queues::erase(key)}, {}});
}

void worker_jobs::submit_txn(kv::txn_block block) {
  host_.submit({kv::change{kv::txn{{std::move(block)}}}, sharding::never},
               [](const sharding::store_response&) {});
}

// -- running jobs ---------------------------------------------------------------------------------

bool worker_jobs::run_once(lease_id lease) {
  queue_worker_.set_lease(lease);
  auto effects = queue_worker_.take_effects(now_ms());
  for (auto& [id, request] : effects.requests)
    send(id, std::move(request));
  for (const auto& each : effects.jobs_to_start)
    run_job(each);
  for (const auto& each : effects.ended_attempts) {
    const auto& [name, token] = each.result.claim;
    require(unreported_attempts_.erase({token, name}) == 1, "an attempt is reported once", name);
    job_checks_.on_attempt_ended(each);
  }
  require(!queue_worker_.is_drained() || unreported_attempts_.empty(),
          "a drained worker has reported all attempts", host_.name);
  if (!lease || !effects.jobs_to_start.empty() || queue_worker_.free_slots() == 0)
    idle_since_ms_.reset();
  return !effects.requests.empty();
}

void worker_jobs::send(queues::queue_worker::request_id id, sharding::request request) {
  const auto* poll = as_poll_request(request);
  if (poll != nullptr && std::any_of(poll->results.begin(), poll->results.end(), [](const auto& x) {
        return x.output_or_error.view().find(refused_result_marker) != std::string_view::npos;
      })) {
    require(refused_results_.insert(base::encode(poll->results)).second,
            "no permanently refused request is repeated", host_.name);
    return world_.time().after(ms(1), [this, id] {
      host_.run_when_active([this, id] {
        queue_worker_.on_store_reply(id, make_error(errc::value_too_large), now_ms());
      });
    });
  }
  host_.submit(std::move(request), [this, id](sharding::store_response answer) {
    require(answer || !queues::is_invalid_request(answer.error().code),
            "a worker's requests stay within the limits", host_.name);
    if (rng_.chance(profile_.lost_reply_percent))
      answer = make_error(errc::outcome_unknown);
    queue_worker_.on_store_reply(id, std::move(answer), now_ms());
  });
}

result<std::string> worker_jobs::random_job_outcome(revision token) {
  auto out = std::to_string(token.value) + ' ';
  if (rng_.chance(profile_.job_failure_percent)) {
    const auto draw = rng_.below(100);
    return error{draw < 10   ? errc::job_rejected
                 : draw < 25 ? errc::refused
                 : draw < 50 ? errc::memory_full
                             : errc::invalid_argument,
                 out};
  }
  if (rng_.chance(profile_.refused_result_percent))
    out += refused_result_marker;
  if (profile_.has_large_values && large_results_left_ > 0 && rng_.chance(20)) {
    --large_results_left_;
    out.resize(limits::job_bytes_max - rng_.below(2), 'r');
  }
  return out;
}

/// Returns writes that record the attempt's token, and marks the outcome as having writes.
kv::txn worker_jobs::random_job_writes(const kv::job_claim& claim, result<std::string>& outcome) {
  if (!rng_.chance(profile_.writing_job_percent) || !outcome || outcome->back() != ' ')
    return {};
  *outcome += queue_checker::writes_marker;
  const auto key = std::string{queue_checker::writes_prefix} + claim.name;
  const bool conflicts = rng_.chance(profile_.job_failure_percent);
  return {{{{conflicts ? txns::key_exists(key) : txns::key_absent(key + "/absent")},
            {queues::put(key, std::to_string(claim.claim_token.value))},
            {}}}};
}

void worker_jobs::run_job(const queues::queue_worker::started_job& started) {
  const auto& claim = started.job.claim;
  world_.lines().line(world_.now(), trace::nobody, "process", host_.name, " starts ", claim.name,
                      " token ", claim.claim_token.value);
  job_checks_.on_job_started(host_.name, started.job);
  unreported_attempts_.emplace(claim.claim_token, claim.name);
  const bool blocks = claim.name.rfind("blocking", 0) == 0 && started.job.failed_attempts == 0;
  const auto lasts_ms = blocks ? blocking_job_ms
                               : rng_.below(rng_.chance(profile_.long_job_percent)
                                              ? 4'000
                                              : profile_.job_duration_ms_max + 1);
  auto outcome = random_job_outcome(claim.claim_token);
  const auto writes = random_job_writes(claim, outcome);
  world_.time().after(ms(lasts_ms), [this, id = started.id, outcome, writes] {
    host_.run_when_active(
      [this, id, outcome, writes] { queue_worker_.on_handler_returned(id, outcome, writes); });
  });
}

void worker_jobs::require_no_idle_with_ready_job() {
  if (queue_worker_.free_slots() == 0)
    return;
  if (job_checks_.has_isolated_job(profile_.crashes_max))
    idle_since_ms_.reset();
  if (!idle_since_ms_)
    idle_since_ms_ = now_ms();
  job_checks_.require_no_ready_job(host_.name, *idle_since_ms_, now_ms());
}

} // namespace quorate::sim
