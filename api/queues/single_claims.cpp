// Claims, renews and completes individual jobs without a long-lived worker. Each claim has its own
// lease, so the leader treats it as a worker with one slot, and the client process keeps no state
// for it.
#include "quorate/queue.hpp"
#include "actors/lease_signals.hpp"
#include "api/queues/queue_requests.hpp"
#include "api/sharding/sharding_host.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/client/queues/queue_worker.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace quorate {

namespace {

/// Sequence numbers of the poll requests that carry a claimed job's heartbeats and result. They are
/// constants because any process may send these requests. Both exceed every number that
/// `queue::claim` uses while it waits for a job.
constexpr std::uint64_t heartbeat_poll_sequence = std::numeric_limits<std::uint64_t>::max() - 1;
constexpr std::uint64_t result_poll_sequence = heartbeat_poll_sequence + 1;

result<kv::poll_reply> send_poll(const client& store, const kv::poll_request& poll) {
  return api::request_and_wait<kv::poll_reply>(store, kv::store_request{poll});
}

kv::poll_request make_claim_poll(const std::string& queue, const claim_handle& claim,
                                 const work_options& options) {
  kv::poll_request out;
  out.queue = queue;
  out.worker = claim.worker;
  out.lease = claim.lease;
  out.last_received_token = revision{claim.token.value};
  out.policy = api::retry_policy_of(options);
  return out;
}

bool has_timed_out(const claim_handle& claim) {
  return claim.deadline_ms != 0 && actors::unix_time_ms() >= claim.deadline_ms;
}

/// Renews the lease, and returns whether it still exists.
result<bool> renew_lease(client& store, lease_id lease) {
  const auto renewed = store.keep_alive({lease});
  return renewed ? result<bool>{!renewed->empty() && renewed->front().ttl.count() > 0}
                 : renewed.error();
}

/// Polls until a job arrives or the wait is over.
result<std::optional<kv::assigned_job>> await_job(client& store, kv::poll_request poll,
                                                  const claim_options& options) {
  const auto until_ms = actors::boottime_ms() + api::clamp_job_duration_ms(options.wait);
  const auto wait_ms_max = api::long_poll_wait_ms(
    std::min(std::max(options.ttl, std::chrono::milliseconds{limits::lease_ttl_ms_min}),
             client::state::state_of(store)->sharding().options().request_timeout));
  for (;;) {
    ++poll.sequence;
    poll.wait_ms = static_cast<std::uint32_t>(
      std::min<std::uint64_t>(wait_ms_max, until_ms - std::min(until_ms, actors::boottime_ms())));
    auto reply = send_poll(store, poll);
    if (!reply)
      return reply.error();
    const bool is_last = actors::boottime_ms() >= until_ms
                         || (options.keep_waiting && !options.keep_waiting());
    if (reply->jobs.empty() && is_last)
      return std::optional<kv::assigned_job>{};
    const auto is_alive = renew_lease(store, poll.lease);
    if (!is_alive || !*is_alive)
      return is_alive ? make_error(errc::lease_unknown) : is_alive.error();
    if (!reply->jobs.empty())
      return std::optional{std::move(reply->jobs.front())};
  }
}

} // namespace

result<std::optional<claimed_job>> queue::claim(const claim_options& options) {
  if (auto valid = api::check_queue_name(name_); !valid)
    return valid.error();
  const auto lease = client_.grant(options.ttl, lease_id{});
  if (!lease)
    return lease.error();
  work_options policy;
  policy.crashes_max = options.crashes_max;
  claim_handle handle{{}, {}, lease->id, options.worker, 0};
  auto poll = make_claim_poll(name_, handle, policy);
  poll.free_slots = 1;
  auto assigned = await_job(client_, poll, options);
  if (!assigned || !*assigned) {
    client_.revoke(handle.lease, {});
    return assigned ? result<std::optional<claimed_job>>{std::nullopt} : assigned.error();
  }
  auto content = api::to_public(std::move(**assigned), queues::queue_keys{name_});
  handle.name = content.name;
  handle.token = content.token;
  if (content.timeout.count() != 0)
    handle.deadline_ms = actors::unix_time_ms() + api::clamp_job_duration_ms(content.timeout);
  if (options.keep_waiting && !options.keep_waiting()) { // The caller has cancelled.
    poll = make_claim_poll(name_, handle, policy);
    poll.sequence = result_poll_sequence;
    poll.results = {{{handle.name, poll.last_received_token}, kv::attempt_outcome::released, {}}};
    static_cast<void>(send_poll(client_, poll)); // If this fails, revoking the lease frees the job.
    client_.revoke(handle.lease, {});
    return std::optional<claimed_job>{};
  }
  return std::optional{claimed_job{std::move(content), std::move(handle)}};
}

result<bool> queue::heartbeat(const claim_handle& claim, const work_options& options) {
  if (has_timed_out(claim))
    return complete(claim, std::string{}, options);
  auto is_alive = renew_lease(client_, claim.lease);
  if (!is_alive || !*is_alive)
    return is_alive;
  auto poll = make_claim_poll(name_, claim, options);
  poll.sequence = heartbeat_poll_sequence;
  poll.held_claim_count = 1;
  const auto reply = send_poll(client_, poll);
  if (!reply)
    return reply.error().code == errc::lease_unknown ? result<bool>{false} : reply.error();
  return !reply->has_claim_list;
}

result<bool> queue::complete(const claim_handle& claim, result<std::string> outcome,
                             const work_options& options) {
  const bool is_late = has_timed_out(claim);
  if (is_late)
    outcome = make_error(errc::deadline_exceeded, "The job timed out.");
  auto poll = make_claim_poll(name_, claim, options);
  poll.sequence = result_poll_sequence;
  poll.results = {
    queues::to_attempt_result({claim.name, poll.last_received_token}, std::move(outcome))};
  const auto reply = send_poll(client_, poll);
  if (!reply)
    return reply.error().code == errc::lease_unknown ? result<bool>{false} : reply.error();
  if (reply->results.empty() || reply->results.front() == kv::job_result_status::resend_later)
    return make_error(errc::overloaded, "The result wasn't recorded; send it again.");
  if (reply->results.front() == kv::job_result_status::stale_claim)
    return false;
  client_.revoke(claim.lease, {});
  return !is_late;
}

} // namespace quorate
