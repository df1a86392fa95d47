// The blocking calls of a worker that keeps no state in this process. Each claim has its own lease
// (claim_requests.cpp), so any process can renew or complete the claim.
#include "quorate/queue.hpp"
#include "actors/client/lease_signals.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/client/queues/queue_worker.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace quorate {

namespace {

/// The sequence numbers of heartbeats and results.
constexpr std::uint64_t heartbeat_poll_sequence = kv::single_request_sequence;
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

/// A result for a claim, and where the caller expects its status.
struct unrecorded_result {
  kv::attempt_result content;
  bool is_late = false; ///< The result is the attempt's timeout instead of the caller's outcome.
  result<bool>* status = nullptr;
};

/// Sends the results of claims that share the lease of `poll`, and sets their statuses. Revokes the
/// lease once it has no claims.
void record_results(client& store, kv::poll_request poll, std::vector<unrecorded_result> remaining,
                    const work_options& options) {
  poll.sequence = result_poll_sequence;
  while (!remaining.empty()) {
    poll.results.clear();
    for (std::size_t bytes = 0;
         poll.results.size() < std::min(remaining.size(), limits::jobs_per_batch_max)
         && bytes < limits::job_batch_bytes;)
      bytes += poll.results.emplace_back(remaining[poll.results.size()].content)
                 .output_or_error.size();
    const auto reply = send_poll(store, poll);
    std::vector<unrecorded_result> unsettled;
    for (std::size_t i = 0; i < remaining.size(); ++i) {
      const auto status = reply && i < reply->results.size() ? reply->results[i]
                                                             : kv::job_result_status::resend_later;
      if (status == kv::job_result_status::output_dropped && options.on_problem)
        options.on_problem(queues::dropped_result_error(remaining[i].content.claim.name));
      if (status == kv::job_result_status::resend_later)
        unsettled.push_back(std::move(remaining[i]));
      else
        *remaining[i].status = status != kv::job_result_status::stale_claim
                               && !remaining[i].is_late;
    }
    if (unsettled.size() == remaining.size()) {
      const auto failure = reply ? make_error(errc::overloaded,
                                              "The result wasn't recorded; send it again.")
                                 : reply.error();
      for (const auto& each : unsettled)
        *each.status = failure.code == errc::lease_unknown ? result<bool>{false} : failure;
      return;
    }
    remaining = std::move(unsettled);
    // Only the request that has ended the last claim revokes the lease. Otherwise the retry of that
    // request could find the lease gone, and report its recorded result as lost.
    const bool has_recorded = std::any_of(reply->results.begin(), reply->results.end(), [](auto x) {
      return x != kv::job_result_status::stale_claim;
    });
    if (remaining.empty() && has_recorded && !reply->has_claim_list && !reply->last_received_token)
      store.revoke(poll.lease, {});
  }
}

/// Returns claimed jobs to their queue. If that fails, the lease's revocation frees the jobs.
void release_claims(client& store, const std::string& queue, const std::vector<claimed_job>& jobs) {
  auto poll = make_claim_poll(queue, jobs.front().handle, {});
  poll.sequence = result_poll_sequence;
  for (const auto& each : jobs)
    poll.results.push_back(
      {{each.handle.name, revision{each.handle.token.value}}, kv::attempt_outcome::released, {}});
  static_cast<void>(send_poll(store, poll));
  store.revoke(poll.lease, {});
}

} // namespace

result<std::vector<claimed_job>> queue::claim_batch(std::size_t count_max,
                                                    const claim_options& options) {
  constexpr std::chrono::milliseconds check_interval{250};
  if (const auto may = api::check_may_block(); !may)
    return may.error();
  const auto is_cancelled = [&options] { return options.keep_waiting && !options.keep_waiting(); };
  std::function<void()> cancel;
  auto outcome = api::call_async<std::vector<claimed_job>>(
    [&](auto done) { cancel = claim_batch(count_max, options, std::move(done)); });
  while (options.keep_waiting && outcome.wait_for(check_interval) != std::future_status::ready)
    if (is_cancelled()) {
      cancel();
      break;
    }
  auto claimed = outcome.get();
  if (claimed && !claimed->empty() && is_cancelled())
    release_claims(client_, name_, std::exchange(*claimed, {}));
  return claimed;
}

result<std::optional<claimed_job>> queue::claim(const claim_options& options) {
  auto claimed = claim_batch(1, options);
  if (!claimed)
    return claimed.error();
  return claimed->empty() ? std::nullopt : std::optional{std::move(claimed->front())};
}

result<claim_state> queue::renew(const claim_handle& claim, const work_options& options) {
  // Renew first, because the other claims of a batch need the lease even if this job has timed out.
  auto is_alive = renew_lease(client_, claim.lease);
  if (is_alive && *is_alive && has_timed_out(claim))
    is_alive = complete(claim, std::string{}, options);
  if (!is_alive || !*is_alive)
    return is_alive ? result<claim_state>{claim_state::lost} : is_alive.error();
  // The poll admits to no claims, so its reply lists all claims of the lease.
  auto poll = make_claim_poll(name_, claim, options);
  poll.sequence = heartbeat_poll_sequence;
  const auto reply = send_poll(client_, poll);
  if (!reply)
    return reply.error().code == errc::lease_unknown ? result<claim_state>{claim_state::lost}
                                                     : reply.error();
  const auto is_listed = [&claim](const std::vector<kv::job_claim>& claims) {
    return std::any_of(claims.begin(), claims.end(), [&](const auto& each) {
      return each.name == claim.name && each.claim_token.value == claim.token.value;
    });
  };
  return !is_listed(reply->claims)            ? claim_state::lost
         : is_listed(reply->cancelled_claims) ? claim_state::cancelled
                                              : claim_state::held;
}

result<bool> queue::heartbeat(const claim_handle& claim, const work_options& options) {
  const auto state = renew(claim, options);
  return state ? result<bool>{*state != claim_state::lost} : state.error();
}

std::vector<result<bool>> queue::complete_batch(std::vector<claim_outcome> outcomes,
                                                const work_options& options) {
  std::vector<result<bool>> out(outcomes.size(), false);
  std::map<lease_id, std::pair<kv::poll_request, std::vector<unrecorded_result>>> by_lease;
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    auto& [claim, outcome] = outcomes[i];
    const bool is_late = has_timed_out(claim);
    if (is_late)
      outcome = make_error(errc::deadline_exceeded, "The job timed out.");
    auto& [poll, results] = by_lease[claim.lease];
    if (results.empty() || claim.token.value > poll.last_received_token.value)
      poll = make_claim_poll(name_, claim, options);
    results.push_back(
      {queues::to_attempt_result({claim.name, revision{claim.token.value}}, std::move(outcome)),
       is_late, &out[i]});
  }
  for (auto& [lease, request] : by_lease)
    record_results(client_, std::move(request.first), std::move(request.second), options);
  return out;
}

result<bool> queue::complete(const claim_handle& claim, result<std::string> outcome,
                             const work_options& options) {
  std::vector<claim_outcome> single;
  single.push_back({claim, std::move(outcome)});
  return complete_batch(std::move(single), options).front();
}

} // namespace quorate
