// Adds jobs: alone, in batches, and as part of a transaction or a procedure.
#include "quorate/queue.hpp"
#include "actors/client/lease_signals.hpp"
#include "actors/client/replies.hpp"
#include "actors/node/procedures.hpp"
#include "actors/process/callbacks/completion.hpp"
#include "actors/process/real_clock.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/base/trace_context.hpp"
#include "runtime/client/queues/delay_clock.hpp"
#include "runtime/client/queues/job_batch.hpp"
#include "runtime/client/store_request.hpp"

#include <algorithm>
#include <functional>
#include <mutex>
#include <utility>
#include <variant>

namespace quorate {

namespace {

/// Once this many calls of `queue::add` are unfinished, further calls share transactions.
constexpr std::size_t separate_adds_max = 32;

std::uint64_t job_due_time_ms(const job_options& options) {
  const auto delay_ms = api::clamp_job_duration_ms(options.delay);
  if (!options.run_at)
    return delay_ms != 0 ? actors::unix_time_ms() + delay_ms : 0;
  const auto at = std::chrono::ceil<std::chrono::milliseconds>(options.run_at->time_since_epoch());
  return at.count() > 0 ? static_cast<std::uint64_t>(at.count()) + delay_ms : 0;
}

bool needs_cluster_time(const job_options& options) {
  return !options.run_at && options.delay.count() > 0;
}

job_options counted_from(std::uint64_t now_ms, job_options options) {
  if (needs_cluster_time(options))
    options.run_at = std::chrono::system_clock::time_point{std::chrono::milliseconds{now_ms}};
  return options;
}

queues::job_record to_record(const std::string& value, const job_options& options) {
  return {options.priority, 0, job_due_time_ms(options), value};
}

std::string trace_context_of(const job_options& options) {
  return base::pack_trace_context(options.traceparent.text(), options.tracestate.text());
}

void add_to_batch(queues::job_batch& batch, const queues::queue_keys& keys, const std::string& name,
                  const std::string& value, const job_options& options) {
  batch.add(keys, name, to_record(value, options), api::clamp_job_duration_ms(options.timeout),
            trace_context_of(options));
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
  auto record = to_record(value, options);
  record.position = static_cast<std::uint8_t>(std::min<std::size_t>(position, UINT8_MAX));
  const queues::queue_keys keys{queue};
  auto out = queues::add_job(keys, name, record, clamp_job_duration_ms(options.timeout),
                             trace_context_of(options));
  // A completed job no longer has its value, so values can't be compared.
  if (!value.empty())
    queues::require_free_name(out, keys, name);
  return out;
}

/// Sends the jobs of `queue::add`. Under load, it combines the jobs that arrive until the client's
/// actor handles its next message, so that they share the cost of a log entry. No job waits for
/// another job's reply.
///
/// Thread safety: all methods may be called from any thread.
class queue::producer : public std::enable_shared_from_this<producer> {
public:
  producer(client store, const std::string& queue) : client_(std::move(store)), keys_(queue) {}

  void add(const std::string& name, const std::string& value, const job_options& options,
           client::callback<bool> done) {
    std::unique_lock lock{mutex_};
    if (unfinished_count_ >= client_side::caller_options{}.pending_calls_max) {
      lock.unlock();
      const api::request_scope scope{handle()};
      return api::run_completion<bool>(std::move(done), make_error(errc::overloaded));
    }
    add_to_batch(unsent_.jobs, keys_, name, value, options);
    unsent_.callbacks.push_back(std::move(done));
    if (++unfinished_count_ <= separate_adds_max || !unsent_.jobs.has_room())
      send_unsent();
    else if (unsent_.jobs.size() == 1)
      handle().post_callback([self = shared_from_this()] {
        const std::lock_guard guard{self->mutex_};
        self->send_unsent();
      });
  }

  /// Calls `done` with the cluster's time, on this thread or on the client's actor.
  void read_time(std::function<void(result<std::uint64_t>)> done) {
    const auto sent = api::read_own_clocks();
    std::unique_lock lock{mutex_};
    const auto known_ms = clock_.now_ms(sent);
    lock.unlock();
    if (known_ms)
      return done(*known_ms);
    handle().submit(
      kv::store_request{sharding::feature_level_request()},
      [self = shared_from_this(), sent, then = std::move(done)](client_side::client_reply reply) {
        const auto told = api::extract_reply<kv::queue_list_reply>(std::move(reply));
        then(told ? result<std::uint64_t>{self->on_time(told->cluster_ms, sent)} : told.error());
      });
  }

private:
  struct request {
    queues::job_batch jobs;
    std::vector<client::callback<bool>> callbacks;
  };

  api::client_handle& handle() const noexcept {
    return client::state::handle_of(client_);
  }

  std::uint64_t on_time(std::uint64_t cluster_ms, client_side::own_clocks sent) {
    const std::lock_guard guard{mutex_};
    return clock_.on_reply(cluster_ms, sent, api::read_own_clocks());
  }

  /// The caller holds the lock, which keeps the jobs in order.
  void send_unsent() {
    if (unsent_.callbacks.empty())
      return;
    auto sent = std::make_shared<request>(std::exchange(unsent_, {}));
    handle().submit(kv::change{sent->jobs.take_transaction()},
                    [self = shared_from_this(), sent](client_side::client_reply reply) {
                      self->on_reply(*sent, api::extract_txn_result(std::move(reply)));
                    });
  }

  void on_reply(request& sent, const result<kv::txn_result>& written) {
    {
      const std::lock_guard guard{mutex_};
      unfinished_count_ -= sent.callbacks.size();
    }
    for (std::size_t i = 0; i < sent.callbacks.size(); ++i)
      api::run_completion<bool>(std::exchange(sent.callbacks[i], nullptr),
                                written ? result<bool>{sent.jobs.was_added(i, *written)}
                                        : written.error());
  }

  const client client_;
  const queues::queue_keys keys_;
  std::mutex mutex_; ///< Guards the following members.
  request unsent_;
  std::size_t unfinished_count_ = 0;
  client_side::delay_clock clock_;
};

queue::queue(client store, std::string name)
  : client_(std::move(store)),
    name_(std::move(name)),
    producer_(std::make_shared<producer>(client_, name_)) {
  // nop
}

result<std::uint64_t> queue::read_cluster_time() {
  return api::call_and_wait<std::uint64_t>(
    [this](auto done) { producer_->read_time(std::move(done)); });
}

void queue::add(const std::string& name, std::string value, job_options options,
                client::callback<bool> done) {
  if (const auto valid = api::check_new_job(name_, name, value); !valid) {
    const api::request_scope scope{client::state::handle_of(client_)};
    return api::run_completion<bool>(std::move(done), valid.error());
  }
  if (!needs_cluster_time(options))
    return producer_->add(name, std::exchange(value, {}), options, std::move(done));
  producer_->read_time([sender = producer_, name, text = std::move(value), options,
                        then = std::move(done)](const result<std::uint64_t>& now_ms) {
    if (!now_ms)
      return api::run_completion<bool>(then, now_ms.error());
    sender->add(name, text, counted_from(*now_ms, options), then);
  });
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
  result<std::uint64_t> now_ms = 0;
  if (std::ranges::any_of(jobs, needs_cluster_time, &new_job::options))
    now_ms = read_cluster_time();
  if (!now_ms)
    return now_ms.error();
  std::vector<bool> added;
  const queues::queue_keys keys{name_};
  while (added.size() < jobs.size()) {
    queues::job_batch batch;
    for (auto i = added.size(); i < jobs.size() && batch.has_room(); ++i)
      add_to_batch(batch, keys, jobs[i].name, jobs[i].value,
                   counted_from(*now_ms, jobs[i].options));
    const auto written = api::write_and_wait(client_, batch.take_transaction());
    if (!written)
      return written.error();
    for (std::size_t i = 0; i < batch.size(); ++i)
      added.push_back(batch.was_added(i, *written));
  }
  return added;
}

result<void> enqueue(txn& transaction, const std::string& queue, const std::string& name,
                     const std::string& value, const job_options& options) {
  auto block = api::make_enqueue_block(queue, name, value, options, transaction.then.size());
  if (!block)
    return block.error();
  auto adding = std::make_shared<txn>();
  if (const auto& key = block->conditions.front().keys.from; enqueues_job(transaction, key)) {
    if (!value.empty())
      return queues::taken_name_error(key);
    // The job is a duplicate, so the step gets contradictory conditions.
    adding->when.push_back(is_present(key));
    block->then.clear();
  }
  for (const auto& condition : block->conditions)
    adding->when.push_back(is_absent(condition.keys.from));
  for (const auto& step : block->then) {
    const auto& put = std::get<kv::put_step>(step);
    adding->then.emplace_back(put_request{put.key, std::string{put.value.view()}});
  }
  for (const auto& step : block->otherwise)
    adding->otherwise.emplace_back(put_request{std::get<kv::put_step>(step).key, {}, {}, true});
  transaction.then.emplace_back(std::shared_ptr<const txn>{std::move(adding)});
  return {};
}

result<bool> enqueue(procedure_call& call, const std::string& queue, const std::string& name,
                     const std::string& value, const job_options& options) {
  const auto block = api::make_enqueue_block(queue, name, value, options,
                                             api::next_job_position(call));
  if (!block)
    return block.error();
  for (const auto& condition : block->conditions)
    if (call.get(condition.keys.from))
      return value.empty() ? result<bool>{false}
                           : queues::taken_name_error(block->conditions.front().keys.from);
  for (const auto& step : block->then) {
    const auto& put = std::get<kv::put_step>(step);
    call.put(put.key, std::string{put.value.view()});
  }
  return true;
}

} // namespace quorate
