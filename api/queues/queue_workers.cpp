// Runs the user's handlers for a `queues::queue_worker`, each job on a thread of its own.
#include "quorate/queue.hpp"
#include "api/callbacks/callback_queue.hpp"
#include "api/queues/queue_requests.hpp"
#include "api/queues/zones.hpp"
#include "api/sharding/participant_actor.hpp"
#include "api/sharding/sharding_host.hpp"
#include "runtime/base/limits.hpp"

#include <atomic>
#include <condition_variable>
#include <exception>
#include <map>
#include <mutex>
#include <utility>

namespace quorate {

/// Thread safety: the `queue_worker_listener` overrides are called by the actor; the other methods
/// may be called from any thread.
class queue_workers::state final : public api::queue_worker_listener,
                                   public std::enable_shared_from_this<queue_workers::state> {
public:
  using handler = std::function<result<std::string>(const job&)>;

  state(std::shared_ptr<client::state> owner, const std::string& queue, std::size_t concurrency,
        handler handle, std::function<void(const error&)> on_problem)
    : client_(std::move(owner)),
      queue_name_(queue),
      keys_(queue),
      job_handler_(std::move(handle)),
      on_problem_(std::move(on_problem)),
      callback_queue_(client_->handle().make_callback_queue()),
      handler_pool_(std::make_shared<api::thread_pool>(api::thread_pool::thread_lifetime::transient,
                                                       concurrency)) {}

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
    state_changed_.wait(lock, [this] { return is_drained_; });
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
    if (!effects.jobs_to_start.empty())
      update_job_counts([&](auto& counts) { counts.running += effects.jobs_to_start.size(); });
    for (auto& started : effects.jobs_to_start)
      start_job(std::move(started));
    for (const auto id : effects.lost_attempts) {
      const std::lock_guard guard{mutex_};
      if (const auto found = claim_lost_flags_.find(id); found != claim_lost_flags_.end())
        *found->second = true;
    }
    for (auto& problem : effects.problems) {
      update_job_counts([](auto& counts) { ++counts.problems_total; });
      if (on_problem_)
        callback_queue_->add_callback([self = shared_from_this(), problem = std::move(problem)] {
          self->on_problem_(problem);
        });
    }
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

  void start_job(queues::queue_worker::started_job started) {
    auto is_lost = std::make_shared<std::atomic<bool>>(false);
    {
      const std::lock_guard guard{mutex_};
      claim_lost_flags_.emplace(started.id, is_lost);
    }
    std::function<void()> run = [self = shared_from_this(), started = std::move(started),
                                 is_lost = std::move(is_lost)]() mutable {
      auto content = api::to_public(std::move(started.job), self->keys_);
      content.is_wanted = [is_lost] { return !*is_lost; };
      self->finish_attempt(started.id, self->call_handler(content));
    };
    if (actors::process_exit::is_exiting())
      run(); // During process exit, this skips the handler and fails the attempt.
    else
      handler_pool_->run(run);
  }

  result<std::string> call_handler(const job& content) {
    result<std::string> out = make_error(errc::shutting_down,
                                         "The worker stopped before the handler returned.");
    callback_queue_->invoke_unless_closed(api::callback_kind::may_block, [&] {
      out = make_error(errc::outcome_unknown, "The handler threw an exception.");
      try {
        out = job_handler_(content);
      } catch (const std::exception& thrown) {
        out = make_error(errc::outcome_unknown,
                         std::string{"The handler threw an exception: "} + thrown.what());
      }
    });
    return out;
  }

  void finish_attempt(queues::attempt_id id, result<std::string> outcome) {
    update_job_counts([&](auto& counts) {
      --counts.running;
      ++(outcome ? counts.done_total : counts.failed_total);
    });
    {
      const std::lock_guard guard{mutex_};
      claim_lost_flags_.erase(id);
      unreported_results_.emplace_back(id, std::move(outcome));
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
  const std::function<void(const error&)> on_problem_;
  const std::shared_ptr<api::callback_queue> callback_queue_;
  const std::shared_ptr<api::thread_pool> handler_pool_;

  std::mutex mutex_; ///< Guards the following members.
  std::condition_variable state_changed_;
  std::optional<result<void>> join_result_;
  bool is_drained_ = false;
  std::map<queues::attempt_id, std::shared_ptr<std::atomic<bool>>> claim_lost_flags_;
  std::vector<std::pair<queues::attempt_id, result<std::string>>> unreported_results_;
};

result<queue_workers> queue::work(std::size_t concurrency,
                                  std::function<result<std::string>(const job&)> handler,
                                  const work_options& options) {
  if (auto valid = api::check_queue_name(name_); !valid)
    return valid.error();
  if (concurrency == 0 || concurrency > limits::job_concurrency_max || !handler
      || options.attempts_max == 0 || options.crashes_max == 0)
    return make_error(errc::invalid_argument,
                      "queue::work needs a handler, a concurrency of 1 to 10,000, and limits of at "
                      "least one attempt and one crash.");
  if (auto may = api::check_may_block(); !may)
    return may.error();
  const auto& owner = client::state::state_of(client_);
  queues::worker_options worker;
  worker.queue = name_;
  worker.process = owner->sharding().options().name;
  worker.concurrency = concurrency;
  worker.policy = api::retry_policy_of(options);
  worker.default_job_timeout_ms = api::clamp_job_duration_ms(options.timeout);
  worker.long_poll_wait_ms = api::long_poll_wait_ms(owner->sharding().options().request_timeout);
  worker.time_zones = api::find_time_zone;
  auto started = std::make_shared<queue_workers::state>(owner, name_, concurrency,
                                                        std::move(handler), options.on_problem);
  const auto joined = started->join(std::move(worker));
  if (joined)
    return queue_workers{std::move(started)};
  started->abandon_join();
  return joined.error();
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

} // namespace quorate
