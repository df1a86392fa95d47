// Adds, cancels and retries jobs, and pauses a queue.
#include "quorate/queue.hpp"

#include "actors/lease_signals.hpp"
#include "api/callbacks/completion.hpp"
#include "api/queues/queue_requests.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/queues/transitions.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate {

namespace {

/// Number of jobs to remove or retry per batch. Must stay below a transaction's limit of 128 steps.
constexpr std::size_t jobs_per_batch = 100;

std::uint64_t job_due_time_ms(const job_options& options) {
  const auto delay_ms = api::clamp_job_duration_ms(options.delay);
  if (!options.run_at)
    return delay_ms != 0 ? actors::unix_time_ms() + delay_ms : 0;
  const auto at = std::chrono::ceil<std::chrono::milliseconds>(options.run_at->time_since_epoch());
  return at.count() > 0 ? static_cast<std::uint64_t>(at.count()) + delay_ms : 0;
}

/// Calls `visit` with the names of the jobs in `keys`, a page at a time, and sums up its results.
template <class Visit>
result<std::uint64_t> sum_over_job_pages(const client& store, kv::key_range keys, Visit visit) {
  std::uint64_t sum = 0;
  kv::range_request page;
  page.query.keys = std::move(keys);
  page.query.limit = jobs_per_batch;
  page.query.keys_only = true;
  for (;;) {
    const auto reply = api::request_and_wait<kv::range_reply>(store, kv::store_request{page});
    if (!reply)
      return reply.error();
    std::vector<std::string> names;
    for (const auto& record : reply->range.records)
      if (auto key = queues::parse_key(record.key); key && key->kind != queues::key_kind::schedule)
        names.push_back(std::move(key->name));
    const auto count = names.empty() ? result<std::uint64_t>{0} : visit(names);
    if (!count)
      return count.error();
    sum += *count;
    if (!reply->range.has_more || reply->range.records.empty())
      return sum;
    page.query.keys.from = reply->range.records.back().key + '\0';
  }
}

} // namespace

result<kv::txn_block> api::make_enqueue_block(const std::string& queue, const std::string& name,
                                              const std::string& value,
                                              const job_options& options) {
  if (auto valid = check_new_job(queue, name, value); !valid)
    return valid.error();
  return queues::add_job(queues::queue_keys{queue}, name,
                         {options.priority, 0, job_due_time_ms(options), value},
                         clamp_job_duration_ms(options.timeout));
}

queue::queue(client store, std::string name) : client_(std::move(store)), name_(std::move(name)) {
  // nop
}

// -- adding ---------------------------------------------------------------------------------------

void queue::add(const std::string& name, std::string value, job_options options,
                client::callback<bool> done) {
  auto block = api::make_enqueue_block(name_, name, std::exchange(value, {}), options);
  if (!block) {
    const api::request_scope scope{client::state::handle_of(client_)};
    return api::run_completion<bool>(std::move(done), block.error());
  }
  kv::txn transaction;
  transaction.blocks.push_back(std::move(*block));
  client::state::handle_of(client_).submit(
    kv::change{std::move(transaction)},
    api::make_reply_callback<bool>(
      std::move(done), [](client_side::client_reply answer) -> result<bool> {
        const auto written = api::extract_reply<kv::change_result>(std::move(answer));
        if (!written)
          return written.error();
        if (written->outcome != errc::none)
          return make_error(written->outcome);
        return !written->results.blocks.empty() && written->results.blocks.front().succeeded;
      }));
}

std::future<result<bool>> queue::async_add(std::string name, std::string value,
                                           job_options options) {
  return api::call_async<bool>(
    [&](auto done) { add(name, std::move(value), options, std::move(done)); });
}

result<bool> queue::add(std::string name, std::string value, job_options options) {
  if (auto may = api::check_may_block(); !may)
    return may.error();
  return async_add(std::move(name), std::move(value), options).get();
}

result<void> enqueue(txn& transaction, const std::string& queue, const std::string& name,
                     const std::string& value, const job_options& options) {
  const auto block = api::make_enqueue_block(queue, name, value, options);
  if (!block)
    return block.error();
  auto adding = std::make_shared<txn>();
  for (const auto& absent : block->conditions)
    adding->when.push_back(is_absent(absent.keys.from));
  for (const auto& step : block->then) {
    const auto& put = std::get<kv::put_step>(step);
    adding->then.emplace_back(put_request{put.key, std::string{put.value.view()}});
  }
  transaction.then.emplace_back(std::shared_ptr<const txn>{std::move(adding)});
  return {};
}

result<bool> enqueue(procedure_call& call, const std::string& queue, const std::string& name,
                     const std::string& value, const job_options& options) {
  const auto block = api::make_enqueue_block(queue, name, value, options);
  if (!block)
    return block.error();
  for (const auto& absent : block->conditions)
    if (call.get(absent.keys.from))
      return false;
  for (const auto& step : block->then) {
    const auto& put = std::get<kv::put_step>(step);
    call.put(put.key, std::string{put.value.view()});
  }
  return true;
}

// -- removing and retrying ------------------------------------------------------------------------

/// Also deletes the job's claim key, which is how a worker that runs the job learns of the
/// cancellation.
result<bool> queue::cancel(const std::string& name) {
  if (auto valid = api::check_job_name(name_, name); !valid)
    return valid.error();
  const queues::queue_keys keys{name_};
  kv::txn_block block;
  for (const auto& key : {keys.waiting_key(name), keys.claim_key(name), keys.failed_key(name),
                          keys.details_key(name)})
    block.then.push_back(queues::erase(key));
  const auto written = api::write_and_wait(client_, {{std::move(block)}});
  if (!written)
    return written.error();
  const auto& steps = written->blocks.at(0).steps;
  return std::any_of(steps.begin(), steps.end() - 1,
                     [](const auto& step) { return std::get<kv::erase_done>(step).count > 0; });
}

result<std::uint64_t> queue::clear(job_state state) {
  if (auto valid = api::check_queue_name(name_); !valid)
    return valid.error();
  if (state != job_state::waiting && state != job_state::failed)
    return make_error(errc::invalid_argument, "Only waiting or failed jobs can be cleared.");
  const queues::queue_keys keys{name_};
  const bool is_waiting = state == job_state::waiting;
  const auto remove = [&](const std::vector<std::string>& names) -> result<std::uint64_t> {
    queues::txn_builder batch;
    for (const auto& name : names) {
      const auto key = is_waiting ? keys.waiting_key(name) : keys.failed_key(name);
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
  return sum_over_job_pages(
    client_, is_waiting ? keys.jobs_and_schedules_range() : keys.failed_jobs_range(), remove);
}

result<bool> queue::retry(const std::string& name) {
  if (auto valid = api::check_job_name(name_, name); !valid)
    return valid.error();
  const queues::queue_keys keys{name_};
  txn read;
  read.then = {range_request{only(keys.failed_key(name))},
               range_request{only(keys.details_key(name))}};
  const auto found = client_.run(read);
  if (!found)
    return found.error();
  const auto& failed = std::get<range_result>(found->steps.at(0)).entries;
  const auto& details = std::get<range_result>(found->steps.at(1)).entries;
  if (failed.empty())
    return false;
  auto record = queues::parse_failed_job_record(failed.front().value).job;
  record.failed_attempts = 0;
  record.due_ms = 0;
  queues::job_details kept;
  if (!details.empty() && details.front().modified >= failed.front().created)
    kept.timeout_ms = queues::parse_job_details(details.front().value).timeout_ms;
  kv::txn_block block;
  block.conditions = {queues::mod_revision_equals(keys.failed_key(name), failed.front().modified)};
  block.then = {queues::erase(keys.failed_key(name)),
                queues::put(keys.waiting_key(name), to_text(record)),
                kept.timeout_ms != 0 ? queues::put(keys.details_key(name), to_text(kept))
                                     : queues::erase(keys.details_key(name))};
  const auto written = api::write_and_wait(client_, {{std::move(block)}});
  return written ? result<bool>{written->blocks.at(0).succeeded} : written.error();
}

result<std::uint64_t> queue::retry_all() {
  if (auto valid = api::check_queue_name(name_); !valid)
    return valid.error();
  const auto retry_page = [this](const std::vector<std::string>& names) -> result<std::uint64_t> {
    std::uint64_t count = 0;
    for (const auto& name : names) {
      const auto retried = retry(name);
      if (!retried)
        return retried.error();
      count += *retried ? 1 : 0;
    }
    return count;
  };
  return sum_over_job_pages(client_, queues::queue_keys{name_}.failed_jobs_range(), retry_page);
}

// -- pausing --------------------------------------------------------------------------------------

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

} // namespace quorate
