// Runs a `queues::job_claimer` for each call of `queue::claim_batch`, without a thread.
#include "quorate/queue.hpp"
#include "actors/client/lease_signals.hpp"
#include "actors/process/callbacks/completion.hpp"
#include "actors/process/seed.hpp"
#include "actors/queues/queue_requests.hpp"
#include "actors/sharding/calls/call_host.hpp"
#include "actors/sharding/sharding_host.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/client/queues/job_claimer.hpp"
#include "runtime/kv/lease_ids.hpp"

#include <algorithm>
#include <mutex>
#include <utility>

namespace quorate {

namespace {

/// Its requests in flight keep it alive, or else its timer.
///
/// Thread safety: all methods may be called from any thread.
class claim_request : public std::enable_shared_from_this<claim_request> {
public:
  claim_request(const client& store, const queues::worker_options& worker,
                const claim_options& options, client::callback<std::vector<claimed_job>> done)
    : store_(client::state::state_of(store)),
      keys_(worker.queue),
      worker_(worker.process),
      lease_(kv::random_lease_id(api::draw_seed())),
      claimer_(worker, {lease_, ttl_ms_of(options)},
               actors::boottime_ms() + api::clamp_job_duration_ms(options.wait)),
      done_(std::move(done)) {
    // nop
  }

  static std::uint64_t ttl_ms_of(const claim_options& options) {
    return std::clamp(api::clamp_job_duration_ms(options.ttl), limits::lease_ttl_ms_min,
                      limits::lease_ttl_ms_max);
  }

  /// Calls `event` under the lock, and performs the effects.
  template <class Event>
  void update(Event event) {
    std::unique_lock lock{mutex_};
    const auto now_ms = actors::boottime_ms();
    event(claimer_, now_ms);
    auto effects = claimer_.take_effects(now_ms);
    requests_in_flight_ += effects.requests.size();
    // Timers can't be cancelled, so distant timers would pile up.
    constexpr std::uint64_t delay_ms_max = 1'000;
    const auto due_ms = std::clamp(claimer_.due_ms(), now_ms, now_ms + delay_ms_max);
    const bool is_idle = requests_in_flight_ == 0;
    const bool sets_timer = claimer_.due_ms() != sharding::never
                            && (is_idle || due_ms < timer_ms_ || timer_ms_ <= now_ms);
    timer_ms_ = sets_timer ? due_ms : timer_ms_;
    lock.unlock();
    perform(std::move(effects));
    if (sets_timer)
      set_timer(due_ms - now_ms, is_idle ? shared_from_this() : nullptr);
  }

private:
  void perform(queues::job_claimer::effects effects) {
    for (auto& [id, request] : effects.requests)
      store_->handle().submit(
        std::visit([](auto& x) { return client_side::client_request{std::move(x)}; },
                   request.content),
        [self = shared_from_this(), sent = id](client_side::client_reply reply) {
          self->update([&](auto& claimer, std::uint64_t now_ms) {
            --self->requests_in_flight_;
            claimer.on_reply(sent, api::extract_store_reply(std::move(reply)), now_ms);
          });
        });
    if (effects.outcome)
      api::run_completion<std::vector<claimed_job>>(std::move(done_),
                                                    to_claimed_jobs(std::move(*effects.outcome)));
  }

  void set_timer(std::uint64_t delay_ms, std::shared_ptr<claim_request> owner) {
    store_->sharding().shard_call_host()->run_after(
      std::chrono::milliseconds{delay_ms + 1}, [weak = weak_from_this(), kept = std::move(owner)] {
        if (const auto self = weak.lock())
          self->update([](auto&, std::uint64_t) {});
      });
  }

  result<std::vector<claimed_job>> to_claimed_jobs(
    result<queues::job_claimer::claimed_jobs> started) const {
    if (!started)
      return started.error();
    std::vector<claimed_job> out;
    for (auto& each : *started) {
      auto content = api::to_public(std::move(each.job), each.traceparent, keys_);
      claim_handle handle{content.name, content.token, lease_, worker_, 0};
      if (content.timeout.count() != 0)
        handle.deadline_ms = actors::unix_time_ms() + api::clamp_job_duration_ms(content.timeout);
      out.push_back({std::move(content), std::move(handle)});
    }
    return out;
  }

  const std::shared_ptr<client::state> store_;
  const queues::queue_keys keys_;
  const std::string worker_;
  const lease_id lease_;
  std::mutex mutex_; ///< Guards the next three members.
  queues::job_claimer claimer_;
  std::size_t requests_in_flight_ = 0;
  std::uint64_t timer_ms_ = sharding::never;
  client::callback<std::vector<claimed_job>> done_;
};

} // namespace

std::function<void()> queue::claim_batch(std::size_t count_max, const claim_options& options,
                                         client::callback<std::vector<claimed_job>> done) {
  const api::request_scope scope{client::state::handle_of(client_)};
  auto valid = api::check_queue_name(name_);
  if (valid && (count_max == 0 || count_max > limits::jobs_per_batch_max))
    valid = make_error(errc::invalid_argument, "A batch of claims must have 1 to 1,000 jobs.");
  if (!valid) {
    api::run_completion<std::vector<claimed_job>>(std::move(done), valid.error());
    return [] {};
  }
  queues::worker_options worker;
  worker.queue = name_;
  worker.process = options.worker;
  worker.concurrency = count_max;
  worker.policy = api::retry_policy_of(options.timeout_policy);
  worker.policy.crashes_max = options.crashes_max;
  worker.long_poll_wait_ms = api::long_poll_wait_ms(
    client::state::state_of(client_)->sharding().options().request_timeout);
  const auto request = std::make_shared<claim_request>(client_, worker, options, std::move(done));
  request->update([](auto&, std::uint64_t) {});
  return [weak = std::weak_ptr{request}] {
    if (const auto self = weak.lock())
      self->update([](auto& claimer, std::uint64_t) { claimer.cancel(); });
  };
}

} // namespace quorate
