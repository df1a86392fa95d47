#include "runtime/client/queues/job_claimer.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::queues {

namespace {

/// The worker's polls have ids from 1 on.
constexpr job_claimer::request_id lease_request_id{0};

} // namespace

job_claimer::job_claimer(worker_options options, kv::lease_grant lease, std::uint64_t wait_until_ms)
  : lease_(lease),
    count_max_(options.concurrency),
    wait_until_ms_(wait_until_ms),
    worker_(std::move(options)) {
  effects_.requests.emplace_back(lease_request_id, sharding::request{kv::change{lease_}});
}

// -- events ---------------------------------------------------------------------------------------

void job_claimer::cancel() {
  is_cancelled_ = true;
  if (phase_ != phase::granting && phase_ != phase::done)
    drain();
}

void job_claimer::on_reply(request_id id, sharding::store_response response, std::uint64_t now_ms) {
  if (phase_ == phase::done)
    return;
  if (id == lease_request_id)
    on_lease_reply(response, now_ms);
  else if (phase_ != phase::handing_over)
    on_poll_reply(id, std::move(response), now_ms);
}

void job_claimer::on_lease_reply(const sharding::store_response& response, std::uint64_t now_ms) {
  is_lease_request_in_flight_ = false;
  next_renewal_ms_ = now_ms + lease_.ttl_ms / 3;
  if (phase_ == phase::granting) {
    const auto granted = sharding::to_change_result(sharding::store_response{response});
    if (!granted || is_cancelled_)
      return finish(granted ? result<claimed_jobs>{claimed_jobs{}} : granted.error());
    worker_.set_lease(lease_.lease);
    phase_ = phase::waiting;
    return;
  }
  const auto* renewed = sharding::reply_in<kv::lease_reply>(response);
  if (renewed == nullptr || renewed->leases.empty() || renewed->leases.front().ttl_ms == 0)
    finish(response ? make_error(errc::lease_unknown) : response.error());
  else if (phase_ == phase::handing_over)
    finish(std::move(jobs_));
}

/// The client has already retried a failed poll until its timeout.
void job_claimer::on_poll_reply(request_id id, sharding::store_response response,
                                std::uint64_t now_ms) {
  if (!response && worker_.is_latest_poll(id))
    return finish(response.error());
  worker_.on_store_reply(id, std::move(response), now_ms);
  // The leader may have proposed further claims before it replied, which the drain releases.
  if (const auto free = worker_.free_slots();
      phase_ == phase::waiting && free != 0 && free < count_max_)
    drain();
}

// -- effects --------------------------------------------------------------------------------------

job_claimer::effects job_claimer::take_effects(std::uint64_t now_ms) {
  if (phase_ == phase::waiting || phase_ == phase::draining)
    advance_polls(now_ms);
  if (phase_ != phase::done && !is_lease_request_in_flight_ && now_ms >= next_renewal_ms_)
    renew_lease();
  return std::exchange(effects_, {});
}

void job_claimer::advance_polls(std::uint64_t now_ms) {
  if (phase_ == phase::waiting && worker_.has_joined() && now_ms >= wait_until_ms_
      && worker_.free_slots() != 0)
    drain();
  const bool is_complete = phase_ == phase::waiting ? worker_.free_slots() == 0
                                                    : worker_.is_settled();
  auto polled = worker_.take_effects(now_ms);
  for (auto& started : polled.jobs_to_start)
    if (!is_cancelled_)
      jobs_.push_back(std::move(started));
  for (const auto lost : polled.lost_attempts)
    jobs_.erase(
      std::remove_if(jobs_.begin(), jobs_.end(), [lost](const auto& x) { return x.id == lost; }),
      jobs_.end());
  if (!is_complete) {
    std::move(polled.requests.begin(), polled.requests.end(),
              std::back_inserter(effects_.requests));
  } else if (jobs_.empty()) {
    finish(claimed_jobs{});
  } else { // The worker's next poll is omitted. The claims get their full TTL.
    phase_ = phase::handing_over;
    next_renewal_ms_ = now_ms;
  }
}

void job_claimer::drain() {
  phase_ = phase::draining;
  worker_.drain();
  if (!is_cancelled_)
    return;
  jobs_.clear();
  worker_.release_unstarted_jobs();
}

void job_claimer::renew_lease() {
  is_lease_request_in_flight_ = true;
  effects_.requests.emplace_back(
    lease_request_id, sharding::request{kv::store_request{kv::keep_alive_request{{lease_.lease}}}});
}

void job_claimer::finish(result<claimed_jobs> outcome) {
  const bool may_have_lease = phase_ != phase::granting || outcome;
  phase_ = phase::done;
  if (may_have_lease && (!outcome || outcome->empty()))
    effects_.requests.emplace_back(
      lease_request_id, sharding::request{kv::change{kv::lease_revocation{lease_.lease}}});
  effects_.outcome = std::move(outcome);
}

std::uint64_t job_claimer::due_ms() const {
  if (phase_ != phase::waiting && phase_ != phase::draining)
    return sharding::never;
  const bool awaits_deadline = phase_ == phase::waiting && worker_.has_joined();
  return std::min({worker_.due_ms(), awaits_deadline ? wait_until_ms_ : sharding::never,
                   is_lease_request_in_flight_ ? sharding::never : next_renewal_ms_});
}

} // namespace quorate::queues
