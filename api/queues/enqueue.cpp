// Adds jobs: alone, in batches, and as part of a transaction or a procedure.
#include "quorate/queue.hpp"
#include "actors/lease_signals.hpp"
#include "api/callbacks/completion.hpp"
#include "api/procedures.hpp"
#include "api/queues/queue_requests.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/queues/transitions.hpp"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>
#include <variant>

namespace quorate {

namespace {

/// The number of jobs that `add_batch` adds in one transaction, which is limited to 128 steps.
constexpr std::size_t added_jobs_per_txn = 100;

std::uint64_t job_due_time_ms(const job_options& options) {
  const auto delay_ms = api::clamp_job_duration_ms(options.delay);
  if (!options.run_at)
    return delay_ms != 0 ? actors::unix_time_ms() + delay_ms : 0;
  const auto at = std::chrono::ceil<std::chrono::milliseconds>(options.run_at->time_since_epoch());
  return at.count() > 0 ? static_cast<std::uint64_t>(at.count()) + delay_ms : 0;
}

/// Adds the jobs from `added.size()` on that fit into one transaction, and appends their results.
result<void> add_next_jobs(const client& store, const std::string& queue,
                           const std::vector<new_job>& jobs, std::vector<bool>& added) {
  queues::txn_builder batch;
  std::set<std::string_view> names; // A transaction may change a key only once.
  std::vector<std::size_t> indexes;
  auto next = added.size();
  for (std::size_t bytes = 0; next < jobs.size() && indexes.size() < added_jobs_per_txn
                              && bytes <= limits::job_batch_bytes;
       ++next) {
    const auto& [name, value, options] = jobs[next];
    if (!names.insert(name).second)
      continue;
    batch.add(api::make_enqueue_block(queue, name, value, options, indexes.size()).value());
    indexes.push_back(next);
    bytes += value.size();
  }
  const auto written = api::write_and_wait(store, std::move(batch).build());
  if (!written)
    return written.error();
  added.resize(next, false);
  for (std::size_t i = 0; i < indexes.size(); ++i)
    added[indexes[i]] = written->blocks.at(i + 1).succeeded;
  return {};
}

/// Returns whether a step of `transaction` already adds the job with this key.
bool enqueues_job(const txn& transaction, const std::string& waiting_key) {
  return std::any_of(transaction.then.begin(), transaction.then.end(), [&](const txn_step& step) {
    const auto* nested = std::get_if<std::shared_ptr<const txn>>(&step);
    if (nested == nullptr || *nested == nullptr || (*nested)->then.empty())
      return false;
    const auto* put = std::get_if<put_request>(&(*nested)->then.front());
    return put != nullptr && put->key == waiting_key;
  });
}

} // namespace

result<kv::txn_block> api::make_enqueue_block(const std::string& queue, const std::string& name,
                                              const std::string& value, const job_options& options,
                                              std::size_t position) {
  if (auto valid = check_new_job(queue, name, value); !valid)
    return valid.error();
  return queues::add_job(queues::queue_keys{queue}, name,
                         {options.priority, 0, job_due_time_ms(options), value,
                          static_cast<std::uint8_t>(std::min<std::size_t>(position, UINT8_MAX))},
                         clamp_job_duration_ms(options.timeout));
}

void queue::add(const std::string& name, std::string value, job_options options,
                client::callback<bool> done) {
  auto block = api::make_enqueue_block(name_, name, std::exchange(value, {}), options, 0);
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

result<std::vector<bool>> queue::add_batch(const std::vector<new_job>& jobs) {
  if (auto valid = api::check_queue_name(name_); !valid)
    return valid.error();
  for (std::size_t i = 0; i < jobs.size(); ++i)
    if (const auto valid = api::check_new_job(name_, jobs[i].name, jobs[i].value); !valid)
      return make_error(valid.error().code,
                        "The job at index " + std::to_string(i) + ": " + valid.error().message);
  std::vector<bool> added;
  while (added.size() < jobs.size())
    if (auto written = add_next_jobs(client_, name_, jobs, added); !written)
      return written.error();
  return added;
}

result<void> enqueue(txn& transaction, const std::string& queue, const std::string& name,
                     const std::string& value, const job_options& options) {
  auto block = api::make_enqueue_block(queue, name, value, options, transaction.then.size());
  if (!block)
    return block.error();
  auto adding = std::make_shared<txn>();
  if (const auto& key = block->conditions.front().keys.from; enqueues_job(transaction, key)) {
    // The job is a duplicate, so the step gets contradictory conditions.
    adding->when.push_back(is_present(key));
    block->then.clear();
  }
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
  const auto block = api::make_enqueue_block(queue, name, value, options,
                                             api::next_job_position(call));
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

} // namespace quorate
