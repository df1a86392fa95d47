// Runs claimers against the leader's dispatcher, with delayed requests and replies.
#include "runtime/client/queues/job_claimer.hpp"

#include "tests/base/seeds.hpp"
#include "tests/queues/fake_leader.hpp"

#include <gtest/gtest.h>

#include <functional>
#include <list>
#include <set>

namespace quorate::queues {
namespace {

class claimer_run {
public:
  explicit claimer_run(std::uint64_t seed) : rng_(seed) {
    // nop
  }

  void run() {
    for (int step = 0; step < 400 || !all_have_ended(); ++step) {
      ASSERT_LT(step, 2'000) << "A claimer never ends.";
      if (step < 400)
        act();
      for (auto& each : claims_)
        perform(each);
      deliver();
      leader_.run_for(rng_.below(20));
    }
    leader_.run_for(100);
  }

  /// Exactly the jobs that were handed over are claimed, and no other job has lost an attempt.
  void check() const {
    std::set<std::string> handed_over;
    for (const auto& each : claims_) {
      EXPECT_LE(each.jobs->size(), each.count_max);
      EXPECT_EQ(leader_.store.leases().find(each.lease) != nullptr, !each.jobs->empty());
      for (const auto& started : *each.jobs)
        EXPECT_TRUE(handed_over.insert(started.job.claim.name).second);
    }
    for (std::uint64_t number = 0; number < job_count_; ++number) {
      const auto name = std::to_string(number);
      EXPECT_EQ(leader_.has_key(leader_.keys.claim_key(name)), handed_over.count(name) != 0)
        << name;
      EXPECT_FALSE(leader_.has_key(leader_.keys.details_key(name))) << name;
    }
  }

private:
  struct claim {
    lease_id lease;
    std::size_t count_max;
    std::uint64_t wait_until_ms;
    job_claimer claimer;
    bool is_cancelled = false;
    std::optional<job_claimer::claimed_jobs> jobs{};
  };

  bool all_have_ended() const {
    return in_flight_.empty() && std::all_of(claims_.begin(), claims_.end(), [](const claim& x) {
             return x.jobs.has_value();
           });
  }

  void act() {
    for (auto left = rng_.chance(8) ? rng_.below(4) : 0; left > 0; --left)
      leader_.enqueue_job(std::to_string(job_count_++));
    if (rng_.chance(10)) {
      worker_options options;
      options.queue = "jobs";
      options.concurrency = rng_.between(1, 4);
      const kv::lease_grant grant{lease_id{claims_.size() + 1}, rng_.between(1'000, 3'000)};
      const auto until_ms = leader_.now_ms + (rng_.chance(30) ? 0 : rng_.below(2'000));
      claims_.push_back(
        {grant.lease, options.concurrency, until_ms, job_claimer{options, grant, until_ms}});
    }
    for (auto& each : claims_)
      if (!each.jobs && rng_.chance(1)) {
        each.is_cancelled = true;
        each.claimer.cancel();
      }
  }

  void perform(claim& x) {
    auto effects = x.claimer.take_effects(leader_.now_ms);
    EXPECT_GT(x.claimer.due_ms(), leader_.now_ms);
    for (auto& [id, request] : effects.requests)
      in_flight_.emplace_back(
        [this, &x, sent = id, content = request.content] { return execute(x, sent, content); });
    if (!effects.outcome)
      return;
    ASSERT_TRUE(*effects.outcome && !x.jobs);
    x.jobs = std::move(**effects.outcome);
    EXPECT_TRUE(x.is_cancelled ? x.jobs->empty()
                               : !x.jobs->empty() || leader_.now_ms >= x.wait_until_ms);
  }

  bool execute(claim& x, job_claimer::request_id id,
               const std::variant<kv::change, kv::store_request>& content) {
    std::function<std::optional<sharding::store_response>()> take_reply;
    if (const auto* change = std::get_if<kv::change>(&content)) {
      take_reply = [done = leader_.execute(*change)] {
        return sharding::store_response{kv::store_reply{done}};
      };
    } else if (const auto* poll = std::get_if<kv::poll_request>(
                 &std::get<kv::store_request>(content))) {
      auto sent = *poll;
      --sent.sequence; // `send_poll` increments the number.
      take_reply = [this,
                    number = leader_.send_poll(sent)]() -> std::optional<sharding::store_response> {
        const auto found = leader_.replies.find(number);
        if (found == leader_.replies.end())
          return std::nullopt;
        return found->second ? sharding::store_response{kv::store_reply{*found->second}}
                             : found->second.error();
      };
    } else {
      take_reply = [&x] {
        return sharding::store_response{
          kv::store_reply{kv::lease_reply{{{x.lease, 1'000, 1'000, {}}}}}};
      };
    }
    in_flight_.emplace_back([this, &x, id, take_reply] {
      auto reply = take_reply();
      if (reply) {
        x.claimer.on_reply(id, std::move(*reply), leader_.now_ms);
        perform(x);
      }
      return reply.has_value();
    });
    return true;
  }

  void deliver() {
    for (auto next = in_flight_.begin(); next != in_flight_.end();)
      next = rng_.chance(50) && (*next)() ? in_flight_.erase(next) : std::next(next);
  }

  base::random rng_;
  fake_leader leader_;
  std::uint64_t job_count_ = 0;
  std::list<claim> claims_;
  std::list<std::function<bool()>> in_flight_; ///< Each function returns whether it is done.
};

TEST(job_claimer, hands_over_each_claim_or_releases_it) {
  for (std::uint64_t seed = 0; seed < base::scaled(1'000) && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    claimer_run run{seed};
    ASSERT_NO_FATAL_FAILURE(run.run());
    run.check();
  }
}

TEST(job_claimer, fails_with_the_refusal_of_its_poll_and_revokes_its_lease) {
  job_claimer claimer{{}, {lease_id{1}, 1'000}, 5'000};
  const auto next_request = [&] { return claimer.take_effects(1).requests.at(0).first; };
  claimer.on_reply(next_request(), kv::store_reply{kv::change_result{}}, 1);
  claimer.on_reply(next_request(), make_error(errc::permission_denied), 1);
  const auto last = claimer.take_effects(1);
  EXPECT_EQ(last.outcome.value().error().code, errc::permission_denied);
  EXPECT_TRUE(std::holds_alternative<kv::lease_revocation>(
    std::get<kv::change>(last.requests.at(0).second.content)));
}

} // namespace
} // namespace quorate::queues
