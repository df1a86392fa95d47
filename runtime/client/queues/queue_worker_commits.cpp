// The part of `queue_worker` that commits a job's result together with its handler's writes.
//
// The transaction is conditional on the claim, and removes it. So the transaction applies at most
// once, however often it is sent, and whichever failure is reported for that claim.
#include "runtime/client/queues/queue_worker.hpp"

#include <utility>

namespace quorate::queues {

namespace {

/// Separates the request ids of commits from the sequence numbers of polls.
constexpr std::uint64_t commit_request_flag = std::uint64_t{1} << 63;

/// Unlike in a poll's reply, `lease_unknown` is permanent: it refers to the handler's writes.
bool needs_another_request(errc failure) noexcept {
  return failure == errc::response_lost
         || (sharding::is_transient(failure) && failure != errc::lease_unknown);
}

} // namespace

void queue_worker::start_commit(attempt_id id, pending_result done, kv::txn writes) {
  if (!writes.blocks.front().otherwise.empty())
    return fail_commit(std::move(done), "The job's writes must not have an `otherwise` branch.");
  auto transaction = complete_job_with_writes(queue_keys{options_.queue}, done.content.claim,
                                              done.content.output_or_error, std::move(writes));
  const request_id request{commit_request_flag | id.value};
  commits_.emplace(request, pending_commit{std::move(done), std::move(transaction), lease_});
  unsent_commits_.push_back(request);
}

/// After a failure, sends one commit at a time until a commit succeeds. A request that has timed
/// out may still wait in the leader's log, so resending all commits would keep a slow store
/// overloaded. The commits of an ended lease don't wait, because they get only one more request.
void queue_worker::send_commits(std::uint64_t now_ms) {
  if (!commit_backoff_.may_send(now_ms))
    return;
  bool has_commit_in_flight = commits_.size() > unsent_commits_.size();
  for (const auto id : std::exchange(unsent_commits_, {})) {
    const auto& commit = commits_.at(id);
    if (commit_backoff_.has_failed() && has_commit_in_flight && commit.lease == lease_) {
      unsent_commits_.push_back(id);
      continue;
    }
    effects_.requests.emplace_back(id, sharding::request{kv::change{commit.transaction}});
    has_commit_in_flight = true;
  }
}

void queue_worker::on_commit_reply(request_id id, sharding::store_response response,
                                   std::uint64_t now_ms) {
  const auto written = sharding::to_change_result(std::move(response));
  const bool has_lease = commits_.at(id).lease == lease_;
  if (!written && has_lease && needs_another_request(written.error().code)) {
    commits_.at(id).may_be_applied = true;
    if (commit_backoff_.may_send(now_ms)) // Commits that fail together count as one failure.
      commit_backoff_.record_failure(now_ms);
    return unsent_commits_.push_back(id);
  }
  auto commit = std::move(commits_.extract(id).mapped());
  if (written)
    commit_backoff_.record_success();
  const bool had_claim = written && written->results.blocks.size() > 1;
  if (had_claim && written->results.blocks[1].succeeded)
    return end_attempt(std::move(commit.done), true);
  if (!has_lease)
    return end_attempt(std::move(commit.done), false);
  if (!written) {
    const auto& refusal = written.error();
    const auto reason = refusal.code == errc::key_absent
                          ? explain_absent_key(commit.transaction.blocks).value_or(refusal)
                          : refusal;
    return fail_commit(std::move(commit.done),
                       "The cluster refused the job's writes: " + to_string(reason), reason.code);
  }
  if (had_claim)
    return fail_commit(std::move(commit.done), "A condition of the job's writes didn't hold.");
  if (!commit.may_be_applied)
    return end_attempt(std::move(commit.done), false);
  // The claim has ended, so a poll can't record this result. Its reply says whether an earlier
  // request has recorded the result.
  unsent_results_.push_back(std::move(commit.done));
}

void queue_worker::fail_commit(pending_result done, const std::string& cause, errc code) {
  done.content = to_attempt_result(std::move(done.content.claim), error{code, cause});
  unsent_results_.push_back(std::move(done));
}

} // namespace quorate::queues
