// Runs the user's handlers for a `queues::queue_worker`, each job on a thread of its own.
#include "quorate/queue.hpp"
#include "actors/client/records.hpp"
#include "actors/process/callbacks/callback_queue.hpp"
#include "actors/process/simulation_hooks.hpp"
#include "actors/queues/attempt_validity.hpp"
#include "actors/queues/queue_requests.hpp"
#include "actors/queues/zones.hpp"
#include "actors/sharding/participant_actor.hpp"
#include "actors/sharding/sharding_host.hpp"
#include "platform/termination_signals.hpp"
#include "runtime/base/handler_scope.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/queues/outcome_marks.hpp"

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <exception>
#include <map>
#include <mutex>
#include <utility>

namespace quorate {

namespace {

/// No handler starts while this many reports wait for `work_options::on_attempt_ended`.
constexpr std::size_t undelivered_reports_max = 10'000;

attempt_report to_report(queues::queue_worker::ended_attempt ended, std::uint32_t attempts_max) {
  auto& [claim, outcome, text] = ended.result;
  attempt_report out{std::move(claim.name), ended.attempt_number,
                     fencing_token{claim.claim_token.value}};
  out.traceparent = parse_traceparent(ended.traceparent);
  if (!ended.is_recorded) {
    out.state = attempt_state::lost;
  } else if (outcome != kv::attempt_outcome::done) {
    out.state = attempt_state::failed;
    out.is_refused = queues::is_refusal(ended.result);
    out.is_postponed = queues::is_postponement(ended.result);
    out.cause = queues::without_mark(text.view(), out.is_refused ? queues::refusal_mark
                                                                 : queues::postponement_mark);
    out.is_dead_letter = !out.is_refused && !out.is_postponed
                         && (outcome == kv::attempt_outcome::rejected
                             || out.attempt >= attempts_max);
  }
  return out;
}

error describe_failed_attempt(const attempt_report& report) {
  const auto attempt = "Attempt " + std::to_string(report.attempt);
  if (report.is_dead_letter)
    return {errc::job_rejected, attempt + " failed, and the job is dead-lettered: " + report.cause};
  return {errc::handler_failed,
          attempt + (report.is_postponed ? " is postponed: " : " failed: ") + report.cause};
}

} // namespace

error postpone(const std::string& cause) {
  return {errc::overloaded, queues::postponement_text(cause, std::nullopt)};
}

error postpone(const std::string& cause, std::chrono::milliseconds delay) {
  return {errc::overloaded, queues::postponement_text(cause, api::clamp_job_duration_ms(delay))};
}

/// Thread safety: the `queue_worker_listener` overrides are called by the actor; the other methods
/// may be called from any thread.
class queue_workers::state final : public api::queue_worker_listener,
                                   public std::enable_shared_from_this<queue_workers::state> {
public:
  using handler = std::function<result<job_completion>(const job&)>;

  state(std::shared_ptr<client::state> owner, const std::string& queue, std::size_t concurrency,
        handler handle, work_options options)
    : client_(std::move(owner)),
      queue_name_(queue),
      keys_(queue),
      job_handler_(std::move(handle)),
      options_(std::move(options)),
      callback_queue_(client_->handle().make_callback_queue()),
      handler_pool_(std::make_shared<api::transient_threads>("q.jobs", concurrency)) {}

  static result<queue_workers> start(const client& store, const std::string& queue,
                                     std::size_t concurrency, handler handle,
                                     const work_options& options);

  /// Registers the worker, and blocks until the cluster accepts or refuses it, or the request times
  /// out.
  result<void> join(queues::worker_options options) {
    if (!client_->sharding().send(api::join_queue{std::move(options), shared_from_this()}))
      on_drained();
    std::unique_lock lock{mutex_};
    if (!state_changed_.wait_for(lock, client_->sharding().options().request_timeout,
                                 [this] { return join_result_ || is_drained_; }))
      return make_error(errc::deadline_exceeded);
    return join_result_.value_or(make_error(errc::shutting_down));
  }

  void request_drain() {
    if (!client_->sharding().send_if_started(api::drain_queue{shared_from_this()}))
      on_drained();
  }

  void drain() {
    request_drain();
    if (!api::check_may_block() || api::within_callback())
      return;
    std::unique_lock lock{mutex_};
    state_changed_.wait(lock, [this] { return is_drained_ && undelivered_report_count_ == 0; });
  }

  bool has_wanted_jobs() {
    const std::lock_guard guard{mutex_};
    return std::any_of(running_attempts_.begin(), running_attempts_.end(),
                       [](const auto& x) { return !x.second->is_lost(); });
  }

  /// Drains the worker, and waits for running user callbacks.
  void close() {
    if (actors::process_exit::is_forked_child())
      return;
    drain();
    callback_queue_->close();
  }

  /// Stops a worker that never joined. Doesn't wait, because the cluster may be unreachable.
  void abandon_join() {
    request_drain();
    callback_queue_->close();
  }

  void on_joined(const result<void>& outcome) override {
    const std::lock_guard guard{mutex_};
    join_result_ = outcome;
    state_changed_.notify_all();
  }

  void apply_effects(queues::queue_worker::effects effects) override {
    if (!effects.jobs_to_start.empty() || !effects.ended_attempts.empty())
      update_job_counts([&](auto& counts) {
        counts.running += effects.jobs_to_start.size();
        counts.unfinished += effects.jobs_to_start.size();
        counts.unfinished -= effects.ended_attempts.size();
        counts.orphaned_total += effects.orphaned_count;
      });
    for (auto& started : effects.jobs_to_start)
      start_job(std::move(started));
    mark_attempts(effects.lost_attempts, &api::attempt_validity::set_lost);
    mark_attempts(effects.cancelled_attempts, &api::attempt_validity::set_cancelled);
    for (auto& problem : effects.problems) {
      update_job_counts([](auto& counts) { ++counts.problems_total; });
      if (options_.on_problem)
        callback_queue_->add_callback([self = shared_from_this(), problem = std::move(problem)] {
          self->options_.on_problem(problem);
        });
      else
        log_problem({}, std::move(problem));
    }
    if (!effects.ended_attempts.empty())
      report_ended_attempts(std::move(effects.ended_attempts));
  }

  void set_lease_valid_until(std::uint64_t boottime_ms) override {
    *lease_valid_until_ms_ = boottime_ms;
  }

  void on_drained() override {
    const std::lock_guard guard{mutex_};
    is_drained_ = true;
    state_changed_.notify_all();
  }

private:
  template <class Change>
  void update_job_counts(Change change) {
    client_->sharding().update_job_counts(queue_name_, change);
  }

  void mark_attempts(const std::vector<queues::attempt_id>& ids,
                     void (api::attempt_validity::*mark)()) {
    for (const auto id : ids) {
      const std::lock_guard guard{mutex_};
      if (const auto found = running_attempts_.find(id); found != running_attempts_.end())
        (*found->second.*mark)();
    }
  }

  void log_problem(std::string job_name, error reason, std::string_view traceparent = {}) {
    client_->sharding().problems().report(
      api::problem_of_queue(queue_name_, std::move(job_name), std::move(reason), traceparent),
      *callback_queue_, actors::boottime_ms());
  }

  void log_failed_attempts(std::vector<queues::queue_worker::ended_attempt> attempts) {
    for (auto& each : attempts)
      if (each.is_recorded && !queues::completes_job(each.result)) {
        const auto report = to_report(std::move(each), options_.attempts_max);
        log_problem(report.name, describe_failed_attempt(report), report.traceparent);
      }
  }

  void report_ended_attempts(std::vector<queues::queue_worker::ended_attempt> attempts) {
    if (api::active_simulation != nullptr)
      for (const auto& each : attempts)
        if (const auto report = to_report(each, options_.attempts_max); report.is_dead_letter)
          api::report_incident(simulation_hooks::incident::dead_letter, queue_name_, report.name,
                               report.cause);
    update_job_counts([&](auto& counts) {
      for (const auto& each : attempts)
        if (each.is_recorded && !queues::is_postponement(each.result))
          ++(queues::completes_job(each.result) ? counts.done_total : counts.failed_total);
    });
    if (!options_.on_attempt_ended)
      return log_failed_attempts(std::move(attempts));
    {
      const std::lock_guard guard{mutex_};
      undelivered_report_count_ += attempts.size();
    }
    for (auto& each : attempts)
      callback_queue_->add_job(
        [self = shared_from_this(), report = to_report(std::move(each), options_.attempts_max)] {
          self->callback_queue_->invoke_unless_closed(
            api::callback_kind::may_block, [&] { self->options_.on_attempt_ended(report); });
          const std::lock_guard guard{self->mutex_};
          --self->undelivered_report_count_;
          self->state_changed_.notify_all();
        });
  }

  void start_job(queues::queue_worker::started_job started) {
    auto validity = std::make_shared<api::attempt_validity>(lease_valid_until_ms_,
                                                            started.job.timeout_ms);
    {
      const std::lock_guard guard{mutex_};
      running_attempts_.emplace(started.id, validity);
    }
    std::function<void()> run = [self = shared_from_this(), started = std::move(started),
                                 validity = std::move(validity)]() mutable {
      auto content = api::to_public(std::move(started.job), started.traceparent, self->keys_);
      content.is_wanted = [validity] {
        return api::report_ownership_check("call of job::is_wanted", validity->is_wanted());
      };
      content.is_cancelled = [validity] { return validity->is_cancelled(); };
      self->finish_attempt(started.id, validity->check(self->call_handler(content)));
    };
    if (actors::process_exit::is_exiting())
      run(); // During process exit, this skips the handler and fails the attempt.
    else
      handler_pool_->run(std::move(run));
  }

  result<job_completion> call_handler(const job& content) {
    if (options_.on_attempt_ended && !actors::process_exit::is_exiting()) {
      std::unique_lock lock{mutex_};
      state_changed_.wait(lock,
                          [this] { return undelivered_report_count_ < undelivered_reports_max; });
    }
    result<job_completion> out = make_error(errc::shutting_down,
                                            "The worker stopped before the handler returned.");
    callback_queue_->invoke_unless_closed(api::callback_kind::may_block, [&] {
      out = make_error(errc::outcome_unknown, "The handler threw an exception.");
      api::report_ownership_check("claim of a job");
      try {
        const base::handler_scope in_handler;
        const platform::termination_signals::unblocker unblocked{
          signals_.accepted_by_main_thread()};
        out = job_handler_(content);
      } catch (const std::exception& thrown) {
        api::report_incident(simulation_hooks::incident::handler_exception, queue_name_,
                             content.name, thrown.what());
        out = make_error(errc::outcome_unknown,
                         std::string{"The handler threw an exception: "} + thrown.what());
      }
    });
    return out;
  }

  void finish_attempt(queues::attempt_id id, result<job_completion> returned) {
    update_job_counts([](auto& counts) { --counts.running; });
    api::handler_result finished{
      id, returned ? result<std::string>{std::move(returned->result)} : returned.error(), {}};
    if (returned) {
      const auto& writes = returned->writes;
      if (!writes.when.empty() || !writes.then.empty() || !writes.otherwise.empty())
        finished.writes = api::to_message(writes);
    }
    {
      const std::lock_guard guard{mutex_};
      running_attempts_.erase(id);
      unreported_results_.push_back(std::move(finished));
      // The actor was already notified and will collect this result too.
      if (unreported_results_.size() > 1)
        return;
    }
    client_->sharding().send_if_started(
      api::handlers_returned{shared_from_this(), [this] {
                               const std::lock_guard guard{mutex_};
                               return std::exchange(unreported_results_, {});
                             }});
  }

  const std::shared_ptr<client::state> client_;
  const std::string queue_name_;
  const queues::queue_keys keys_;
  const handler job_handler_;
  const work_options options_;
  const platform::termination_signals
    signals_ = platform::termination_signals::accepted_by_this_thread();
  const std::shared_ptr<api::callback_queue> callback_queue_;
  const std::shared_ptr<api::transient_threads> handler_pool_;
  const std::shared_ptr<std::atomic<std::uint64_t>>
    lease_valid_until_ms_ = std::make_shared<std::atomic<std::uint64_t>>(0);

  std::mutex mutex_; ///< Guards the following members.
  std::condition_variable state_changed_;
  std::optional<result<void>> join_result_;
  bool is_drained_ = false;
  std::map<queues::attempt_id, std::shared_ptr<api::attempt_validity>> running_attempts_;
  std::vector<api::handler_result> unreported_results_;
  std::size_t undelivered_report_count_ = 0;
};

result<queue_workers> queue_workers::state::start(const client& store, const std::string& queue,
                                                  std::size_t concurrency, handler handle,
                                                  const work_options& options) {
  if (auto valid = api::check_queue_name(queue); !valid)
    return valid.error();
  if (concurrency == 0 || concurrency > limits::job_concurrency_max || !handle
      || options.attempts_max == 0 || options.crashes_max == 0)
    return make_error(errc::invalid_argument,
                      "queue::work needs a handler, a concurrency of 1 to 10,000, and limits of at "
                      "least one attempt and one crash.");
  if (auto may = api::check_may_block(); !may)
    return may.error();
  const auto& owner = client::state::state_of(store);
  queues::worker_options worker;
  worker.queue = queue;
  worker.process = owner->sharding().options().name;
  worker.concurrency = concurrency;
  worker.policy = api::retry_policy_of(options);
  worker.default_job_timeout_ms = api::clamp_job_duration_ms(options.timeout);
  worker.long_poll_wait_ms = api::long_poll_wait_ms(owner->sharding().options().request_timeout);
  auto started = std::make_shared<state>(owner, queue, concurrency, std::move(handle), options);
  const auto joined = started->join(std::move(worker));
  if (joined)
    return queue_workers{std::move(started)};
  started->abandon_join();
  return joined.error();
}

result<queue_workers> queue::work(std::size_t concurrency,
                                  std::function<result<std::string>(const job&)> handler,
                                  const work_options& options) {
  queue_workers::state::handler without_writes;
  if (handler)
    without_writes = [handler = std::move(handler)](const job& x) -> result<job_completion> {
      auto returned = handler(x);
      return returned ? result<job_completion>{job_completion{std::move(*returned)}}
                      : returned.error();
    };
  return queue_workers::state::start(client_, name_, concurrency, std::move(without_writes),
                                     options);
}

result<queue_workers> queue::work_with_writes(
  std::size_t concurrency, std::function<result<job_completion>(const job&)> handler,
  const work_options& options) {
  return queue_workers::state::start(client_, name_, concurrency, std::move(handler), options);
}

queue_workers::queue_workers(std::shared_ptr<state> implementation)
  : state_(std::move(implementation)) {
  // nop
}

queue_workers::queue_workers(queue_workers&&) noexcept = default;

queue_workers& queue_workers::operator=(queue_workers&& other) noexcept {
  if (this != &other)
    if (const auto before = std::exchange(state_, std::move(other.state_)))
      before->close();
  return *this;
}

queue_workers::~queue_workers() {
  if (state_)
    state_->close();
}

void queue_workers::drain() {
  state_->drain();
}

bool queue_workers::has_wanted_jobs() const {
  return state_->has_wanted_jobs();
}

} // namespace quorate
