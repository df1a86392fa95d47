#include "actors/queues/queue_host.hpp"

#include "actors/client/lease_signals.hpp"

#include <algorithm>
#include <utility>

namespace quorate::api {

void queue_host::add_worker(join_queue request) {
  const auto queue = request.options.queue;
  if (std::any_of(workers_.begin(), workers_.end(), [&](const auto& entry) {
        return entry.second.queue == queue && !entry.second.is_draining;
      })) {
    request.listener->on_joined(make_error(
      errc::invalid_argument, "This process already works on the queue '" + queue + "'."));
    return request.listener->on_drained();
  }
  const auto number = ++last_worker_number_;
  constexpr int sequence_bits = 40; // Gives each worker enough sequence numbers for decades.
  request.options.first_poll_sequence = number << sequence_bits;
  workers_[number] = {queue, std::move(request.listener),
                      std::make_unique<queues::queue_worker>(std::move(request.options))};
}

void queue_host::drain(const queue_worker_listener* user) {
  for (auto& [number, hosted] : workers_)
    if (user == nullptr || hosted.listener.get() == user) {
      hosted.is_draining = true;
      hosted.worker->drain();
    }
}

void queue_host::on_handlers_returned(const handlers_returned& returned) {
  for (auto& [number, hosted] : workers_)
    if (hosted.listener == returned.listener)
      for (auto& [id, outcome, writes] : returned.take_handler_results())
        hosted.worker->on_handler_returned(id, std::move(outcome), std::move(writes));
}

void queue_host::on_reply(std::uint64_t worker, queues::queue_worker::request_id id,
                          sharding::store_response answer) {
  if (const auto found = workers_.find(worker); found != workers_.end())
    found->second.worker->on_store_reply(id, std::move(answer), actors::boottime_ms());
}

bool queue_host::has_older_worker(std::uint64_t number, const std::string& queue) const {
  return std::any_of(workers_.begin(), workers_.find(number),
                     [&](const auto& entry) { return entry.second.queue == queue; });
}

void queue_host::run_effects(const sharding::process_entry& process, const request_sender& send) {
  const auto lease = process.lease(actors::boottime_ms());
  for (auto next = workers_.begin(); next != workers_.end();) {
    auto& [number, hosted] = *next;
    auto& worker = *hosted.worker;
    worker.set_lease(worker.has_joined() || !has_older_worker(number, hosted.queue) ? lease
                                                                                    : lease_id{});
    auto effects = worker.take_effects(actors::boottime_ms());
    for (auto& [id, request] : std::exchange(effects.requests, {}))
      send(number, id, std::move(request));
    const auto& refusal = lease ? worker.last_poll_error() : process.last_error();
    const bool is_refused = refusal.code != errc::none && !sharding::is_transient(refusal.code);
    if ((worker.has_joined() || is_refused) && !std::exchange(hosted.has_reported_join, true))
      hosted.listener->on_joined(worker.has_joined() ? result<void>{} : refusal);
    // Until the worker has joined, errors are returned by `queue::work` instead of being reported
    // as problems.
    if (!worker.has_joined())
      effects.problems.clear();
    hosted.listener->apply_effects(std::move(effects));
    hosted.listener->set_lease_valid_until(process.lease_valid_until_ms());
    if (!worker.is_drained()) {
      ++next;
      continue;
    }
    const auto user = std::move(hosted.listener);
    next = workers_.erase(next);
    user->on_drained();
  }
}

std::uint64_t queue_host::due_ms() const {
  auto out = sharding::never;
  for (const auto& [number, hosted] : workers_)
    out = std::min(out, hosted.worker->due_ms());
  return out;
}

void queue_host::close() {
  for (auto& [number, hosted] : std::exchange(workers_, {})) {
    hosted.worker->close();
    hosted.listener->apply_effects(hosted.worker->take_effects(actors::boottime_ms()));
    hosted.listener->on_drained();
  }
}

} // namespace quorate::api
