// Tests which calls an owner sheds under overload, with a caller and a handler in virtual time.
#include "runtime/sharding/calls/shard_calls.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::calls {
namespace {

class overloaded_key : public ::testing::Test {
protected:
  struct call_record {
    std::uint64_t sent_ms = 0;
    std::uint64_t latency_ms = 0;
    std::optional<errc> outcome{};
  };

  overloaded_key() {
    start_owner(never);
  }
  void start_owner(std::uint64_t queue_delay_ms_max) {
    inbound_options options{"carts", {1}};
    options.queue_delay_ms_max = queue_delay_ms_max;
    calls_.emplace(outbound_options{"carts", 1}, options, "n1");
    calls_->set_owner(0, owner_endpoint{"n1", "host1:1", revision{70}}, 0);
    calls_->inbound().set_lease_valid_until(never);
    calls_->inbound().prepare_shard(0, revision{70});
    calls_->inbound().activate_shard(0, revision{70});
  }

  /// The input is the handler's time.
  wire::call_id call(std::uint64_t handler_ms = 100) {
    const auto id = calls_->outbound().start(
      {0, "hot", std::to_string(handler_ms), now_ms_ + 10'000, {}}, now_ms_);
    records_[id.value()] = {now_ms_};
    return *id;
  }
  void run_for(std::uint64_t duration_ms) {
    for (const auto end_ms = now_ms_ + duration_ms; now_ms_ < end_ms; now_ms_ += 10) {
      calls_->tick(now_ms_);
      if (running_ && now_ms_ >= handler_end_ms_) {
        calls_->inbound().complete_call(running_, {shared_bytes{"done"}}, now_ms_);
        calls_->inbound().on_handler_returned(std::exchange(running_, {}));
      }
      for (const auto& done : calls_->take_effects(now_ms_).completed_calls) {
        auto& record = records_.at(done.id);
        record.outcome = done.outcome ? errc::none : done.outcome.error().code;
        record.latency_ms = now_ms_ - record.sent_ms;
      }
      if (const auto next = calls_->inbound().next_call(now_ms_)) {
        running_ = next->id;
        handler_end_ms_ = now_ms_ + std::stoul(std::string{next->content.input.view()});
        ++handled_count_;
      }
    }
  }
  /// The key's capacity is 10 calls per second.
  void offer(std::uint64_t per_second, std::uint64_t seconds) {
    for (std::uint64_t i = 0; i < per_second * seconds; ++i) {
      call();
      run_for(1'000 / per_second);
    }
  }
  std::size_t count(errc outcome, std::uint64_t latency_ms_max = never) const {
    return static_cast<std::size_t>(std::count_if(records_.begin(), records_.end(), [&](auto& x) {
      return x.second.outcome == outcome && x.second.latency_ms <= latency_ms_max;
    }));
  }

  std::optional<shard_calls> calls_;
  std::map<wire::call_id, call_record> records_;
  std::uint64_t now_ms_ = 1'000;
  started_call_id running_{};
  std::uint64_t handler_end_ms_ = 0;
  std::size_t handled_count_ = 0;
};

TEST_F(overloaded_key, keeps_its_capacity_and_refuses_the_other_calls_without_effect) {
  offer(50, 60);
  EXPECT_GE(count(errc::none), 590U);
  run_for(10'000);
  EXPECT_EQ(count(errc::none), handled_count_);
  EXPECT_EQ(count(errc::none) + count(errc::overloaded), records_.size());
  EXPECT_GE(count(errc::overloaded, 0), count(errc::overloaded) * 8 / 10);
}

TEST_F(overloaded_key, admits_every_call_again_after_the_overload) {
  offer(50, 20);
  run_for(10'000);
  records_.clear();
  offer(5, 5);
  EXPECT_EQ(count(errc::none, 100), records_.size());
}

TEST_F(overloaded_key, serves_a_burst_that_fits_into_its_timeout) {
  for (int i = 0; i < 80; ++i)
    call();
  run_for(10'000);
  EXPECT_EQ(count(errc::none), 80U);
}

TEST_F(overloaded_key, serves_cheap_calls_that_follow_expensive_calls) {
  for (int i = 0; i < 4; ++i)
    call(1'000);
  run_for(3'500);
  for (int i = 0; i < 300; ++i)
    call(10);
  run_for(10'000);
  EXPECT_EQ(count(errc::none), 304U);
}

TEST_F(overloaded_key, serves_a_fixed_number_of_callers) {
  constexpr std::size_t caller_count = 70;
  while (records_.size() < 600) {
    while (records_.size() - count(errc::none) < caller_count)
      call();
    run_for(100);
    ASSERT_EQ(count(errc::overloaded), 0U);
  }
}

TEST_F(overloaded_key, refuses_earlier_with_a_lower_queue_delay) {
  start_owner(500);
  offer(50, 20);
  run_for(1'000);
  EXPECT_GE(count(errc::none, 600), 195U);
  EXPECT_EQ(count(errc::none, 600) + count(errc::overloaded, 600), records_.size());
}

TEST_F(overloaded_key, drops_only_the_unstarted_calls_of_callers_that_have_left) {
  const std::vector<wire::call_id> ids{call(), call(), call()};
  run_for(50);
  calls_->outbound().cancel(ids[0]);
  calls_->outbound().cancel(ids[1]);
  run_for(1'000);
  EXPECT_EQ(records_.at(ids[0]).outcome, errc::none);
  EXPECT_EQ(records_.at(ids[1]).outcome, errc::overloaded);
  EXPECT_EQ(records_.at(ids[2]).outcome, errc::none);
  EXPECT_EQ(handled_count_, 2U);
}

} // namespace
} // namespace quorate::calls
