#include "actors/durable/test_workers.hpp"

#include "actors/queues/queue_requests.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/client/queues/queue_worker.hpp"
#include "runtime/queues/outcome_marks.hpp"

#include <algorithm>
#include <exception>
#include <tuple>

namespace quorate::api {

namespace {

result<std::string> try_job(const job_function& run, const job& claimed) {
  try {
    return run(claimed);
  } catch (const std::exception& thrown) {
    return make_error(errc::handler_failed, thrown.what());
  }
}

} // namespace

void test_workers::add(const std::string& queue, job_function run, const work_options& options) {
  queues_.try_emplace(queue, worker{std::move(run), retry_policy_of(options)});
}

/// Omits the running jobs.
std::vector<test_workers::waiting_job> test_workers::waiting_jobs() const {
  std::vector<waiting_job> out;
  for (const auto& [queue, each] : queues_) {
    const queues::queue_keys keys{queue};
    for (auto& stored : context_.store.read(keys.jobs_and_schedules_range())) {
      auto name = queues::parse_key(stored.key).value().name;
      const auto record = queues::parse_job_record(stored.value.view()).value();
      if (context_.store.content().find_content(keys.claim_key(name)) == nullptr)
        out.push_back({queue, std::move(name), std::move(stored), record});
    }
  }
  return out;
}

std::uint64_t test_workers::due_ms() const {
  auto out = durable::never;
  for (const auto& each : waiting_jobs())
    if (each.record.due_ms > context_.now.wall_ms)
      out = std::min(out, each.record.due_ms);
  return out;
}

bool test_workers::step() {
  auto jobs = waiting_jobs();
  std::erase_if(jobs, [this](const auto& x) { return x.record.due_ms > context_.now.wall_ms; });
  if (jobs.empty())
    return false;
  run_attempt(*std::ranges::min_element(jobs, {}, [](const waiting_job& x) {
    return std::tuple{-std::int64_t{x.record.priority}, x.stored.create_revision,
                      x.record.position};
  }));
  return true;
}

/// Returns an empty string unless an entity awaits the job's outcome.
std::string test_workers::asked_key_of(const waiting_job& asked) const {
  for (const auto& set : sets_)
    if (auto key = queues::asked_key(durable::set_keys{set}.prefix(), asked.queue, asked.name);
        context_.store.content().find_content(key) != nullptr)
      return key;
  return {};
}

void test_workers::run_attempt(const waiting_job& next) {
  auto& store = context_.store;
  const queues::queue_keys keys{next.queue};
  const auto& [run, policy] = queues_.at(next.queue);
  const kv::job_claim claim{next.name, store.write(queues::claim_job(
                                         keys, next.name, next.stored.mod_revision, "test", {}))};
  auto claimed = to_public(
    {claim, shared_bytes::copy_of(next.record.value), next.record.failed_attempts}, {}, keys);
  claimed.is_wanted = [] { return true; };
  const auto attempt = queues::to_attempt_result(claim, try_job(run, claimed));

  const auto* details = store.content().find_content(keys.details_key(next.name));
  queues::stored_job stored{next.name, next.record, next.stored.mod_revision,
                            queues::parse_job_details(details ? details->value.view() : "")};
  const auto asked_key = asked_key_of(next);
  if (const auto* asker = store.content().find_content(asked_key))
    stored.asker = {asked_key, asker->value.view(), asker->mod_revision};
  const queues::job_write_context writing{keys, rng_, context_.now.wall_ms,
                                          limits::job_error_text_bytes_max,
                                          store.content().current_revision()};
  if (!queues::completes_job(attempt)) {
    context_.problems.push_back(
      make_error(errc::handler_failed, "The job '" + next.name + "' hasn't succeeded: "
                                         + std::string{attempt.output_or_error.view()}));
    store.write(queues::fail_job(writing, stored, attempt, "test", policy));
    return;
  }
  auto block = queues::complete_job(keys, claim, attempt.output_or_error, {}, true);
  if (stored.asker)
    queues::add_reply_steps(block, writing, *stored.asker,
                            queues::outcome_for_asker(attempt, true));
  store.write(std::move(block));
}

} // namespace quorate::api
