// Cancels, retries and removes jobs, and changes the settings of a queue.
#include "quorate/queue.hpp"

#include "actors/queues/queue_requests.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/queues/listed_jobs.hpp"
#include "runtime/queues/transitions.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate {

namespace {

/// Number of jobs to remove or retry per batch. Must stay below a transaction's limit of 128 steps.
constexpr std::size_t jobs_per_batch = 100;

/// Calls `visit` with the names of the jobs in `keys`, a page at a time, and sums up its results.
template <class Visit>
result<std::uint64_t> sum_over_job_pages(const client& store, kv::key_range keys, Visit visit) {
  std::uint64_t sum = 0;
  auto query = txns::keys_only_query(std::move(keys));
  query.limit = jobs_per_batch;
  const auto done = api::read_pages(store, std::move(query), [&](const kv::range_reply& page) {
    std::vector<std::string> names;
    for (const auto& record : page.range.records)
      if (auto key = queues::parse_key(record.key); key && key->kind != queues::key_kind::schedule)
        names.push_back(std::move(key->name));
    const auto count = names.empty() ? result<std::uint64_t>{0} : visit(names);
    sum += count.value_or(0);
    return count ? result<void>{} : count.error();
  });
  return done ? result<std::uint64_t>{sum} : done.error();
}

result<bool> retry_failed_job(client& store, const queues::queue_keys& keys,
                              const std::string& name, const job_retry_options& options,
                              std::uint64_t& skipped, std::optional<revision> modified = {}) {
  const auto found = api::read_keys(store, {keys.failed_key(name), keys.details_key(name)});
  if (!found)
    return found.error();
  const auto& failed = found->at(0);
  const auto& details = found->at(1);
  if (!failed || (modified && failed->modified != *modified))
    return false;
  auto record = queues::parse_failed_job_record(failed->value).job;
  if (record.is_answered && !options.include_answered) {
    ++skipped;
    return false;
  }
  record.failed_attempts = 0;
  record.due_ms = 0;
  queues::job_details kept;
  if (details && details->modified >= failed->created)
    kept.timeout_ms = queues::parse_job_details(details->value).timeout_ms;
  kv::txn_block block;
  block.conditions = {queues::mod_revision_equals(keys.failed_key(name), failed->modified)};
  block.then = {queues::erase(keys.failed_key(name)),
                queues::put(keys.waiting_key(name), to_text(record)),
                kept.timeout_ms != 0 ? queues::put(keys.details_key(name), to_text(kept))
                                     : queues::erase(keys.details_key(name))};
  const auto written = api::write_and_wait(store, {{std::move(block)}});
  return written ? result<bool>{written->blocks.at(0).succeeded} : written.error();
}

/// Stores a setting, or erases its key if `value` is zero.
result<void> write_setting(const client& store, const std::string& key, std::uint64_t value) {
  const auto step = value != 0 ? queues::put(key, std::to_string(value)) : queues::erase(key);
  const auto written = api::write_and_wait(store, txns::single_block_txn({{}, {step}, {}}));
  return written ? result<void>{} : written.error();
}

} // namespace

// -- removing and retrying ------------------------------------------------------------------------

result<bool> queue::cancel(const std::string& name) {
  if (auto valid = api::check_job_name(name_, name); !valid)
    return valid.error();
  const auto written = api::write_and_wait(client_,
                                           {{queues::cancel_job(queues::queue_keys{name_}, name)}});
  if (!written)
    return written.error();
  const auto& steps = written->blocks.at(0).steps;
  return !steps.empty() && std::any_of(steps.begin(), steps.end() - 1, [](const auto& step) {
    return std::get<kv::erase_done>(step).count > 0;
  });
}

result<bool> queue::cancel(const std::string& name, job_state state, revision modified) {
  if (auto valid = api::check_job_name(name_, name); !valid)
    return valid.error();
  if (state == job_state::done || !modified) // A zero revision would match an absent key.
    return false;
  const auto kind = state == job_state::running  ? queues::key_kind::claim
                    : state == job_state::failed ? queues::key_kind::failed
                                                 : queues::key_kind::waiting;
  const auto written = api::write_and_wait(
    client_, {{queues::cancel_listed_job(queues::queue_keys{name_}, name, kind, modified)}});
  return written ? result<bool>{written->blocks.at(0).succeeded} : written.error();
}

result<std::uint64_t> queue::clear(job_state state) {
  if (auto valid = api::check_queue_name(name_); !valid)
    return valid.error();
  if (state == job_state::running)
    return make_error(errc::invalid_argument, "Running jobs can't be cleared; cancel them.");
  const queues::queue_keys keys{name_};
  const auto remove = [&](const std::vector<std::string>& names) -> result<std::uint64_t> {
    queues::txn_builder batch;
    for (const auto& name : names) {
      const auto key = state == job_state::waiting ? keys.waiting_key(name)
                       : state == job_state::done  ? keys.done_key(name)
                                                   : keys.failed_key(name);
      const kv::comparison exists{
        kv::single_key(key), kv::compare_target::version, kv::relation::greater, 0, {}};
      batch.add({{exists, queues::mod_revision_equals(keys.claim_key(name), {})},
                 {queues::erase(key), queues::erase(keys.details_key(name))},
                 {}});
    }
    const auto written = api::write_and_wait(client_, std::move(batch).build());
    if (!written)
      return written.error();
    return static_cast<std::uint64_t>(
      std::count_if(written->blocks.begin() + 1, written->blocks.end(),
                    [](const auto& block) { return block.succeeded; }));
  };
  return sum_over_job_pages(client_, api::key_range_of(state, keys), remove);
}

result<bool> queue::retry(const std::string& name) {
  if (auto valid = api::check_job_name(name_, name); !valid)
    return valid.error();
  const queues::queue_keys keys{name_};
  std::uint64_t skipped = 0;
  return retry_failed_job(client_, keys, name, {true}, skipped);
}

result<bool> queue::retry(const std::string& name, revision modified) {
  if (auto valid = api::check_job_name(name_, name); !valid)
    return valid.error();
  std::uint64_t skipped = 0;
  return retry_failed_job(client_, queues::queue_keys{name_}, name, {true}, skipped, modified);
}

result<std::uint64_t> queue::retry_all() {
  const auto counts = retry_all({});
  return counts ? result<std::uint64_t>{counts->retried} : counts.error();
}

result<job_retry_counts> queue::retry_all(const job_retry_options& options) {
  if (auto valid = api::check_queue_name(name_); !valid)
    return valid.error();
  const queues::queue_keys keys{name_};
  std::uint64_t skipped = 0;
  const auto retry_page = [&](const std::vector<std::string>& names) -> result<std::uint64_t> {
    std::uint64_t count = 0;
    for (const auto& name : names) {
      const auto retried = retry_failed_job(client_, keys, name, options, skipped);
      if (!retried)
        return retried.error();
      count += *retried ? 1 : 0;
    }
    return count;
  };
  const auto total = sum_over_job_pages(client_, keys.failed_jobs_range(), retry_page);
  return total ? result<job_retry_counts>{job_retry_counts{*total, skipped}} : total.error();
}

// -- settings -------------------------------------------------------------------------------------

result<bool> queue::pause() {
  if (auto valid = api::check_queue_name(name_); !valid)
    return valid.error();
  const auto key = queues::queue_keys{name_}.paused_key();
  const auto written = client_.run(txn{{is_absent(key)}, {put_request{key, ""}}});
  return written ? result<bool>{written->succeeded} : written.error();
}

result<bool> queue::resume() {
  if (auto valid = api::check_queue_name(name_); !valid)
    return valid.error();
  const auto erased = client_.erase(erase_request{only(queues::queue_keys{name_}.paused_key())});
  return erased ? result<bool>{erased->count > 0} : erased.error();
}

result<queue_settings> queue::settings() {
  if (auto valid = api::check_queue_name(name_); !valid)
    return valid.error();
  const queues::queue_keys keys{name_};
  const auto found = api::read_keys(client_,
                                    {keys.concurrency_limit_key(), keys.result_retention_key()});
  if (!found)
    return found.error();
  const auto number_at = [&found](std::size_t i) {
    return found->at(i) ? queues::parse_setting(found->at(i)->value) : 0;
  };
  queue_settings out{number_at(0)};
  if (const auto retention_ms = std::min(number_at(1), limits::job_duration_ms_max);
      retention_ms != 0)
    out.result_retention = std::chrono::milliseconds{retention_ms};
  return out;
}

result<void> queue::set_concurrency_limit(std::uint64_t jobs) {
  if (auto valid = api::check_queue_name(name_); !valid)
    return valid;
  return write_setting(client_, queues::queue_keys{name_}.concurrency_limit_key(), jobs);
}

result<void> queue::set_result_retention(std::chrono::milliseconds retention) {
  if (auto valid = api::check_queue_name(name_); !valid)
    return valid;
  const auto retention_ms = api::clamp_job_duration_ms(retention);
  if (retention_ms < limits::lease_ttl_ms_min
      || std::chrono::milliseconds{retention_ms} != retention)
    return make_error(errc::invalid_argument,
                      "The result retention must be one second to 100 years.");
  return write_setting(client_, queues::queue_keys{name_}.result_retention_key(),
                       retention == queue_settings{}.result_retention ? 0 : retention_ms);
}

} // namespace quorate
