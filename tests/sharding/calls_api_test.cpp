// Tests calls to shard owners on an in-process cluster, where each client counts as a separate
// process.
#include "quorate/local_cluster.hpp"
#include "quorate/shards.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace quorate {
namespace {

using namespace std::chrono_literals;

class shard_call_api : public ::testing::Test {
protected:
  shard_call_api() {
    local_cluster_options options;
    options.nodes = 1;
    options.deadline = 20s;
    options.work_lease = 1s;
    auto made = local_cluster::start(options);
    if (!made)
      throw std::runtime_error{to_string(made.error())};
    cluster_.emplace(std::move(*made));
  }

  /// Joins the set as a new process.
  shards join(std::function<void(incoming_call)> on_call, std::uint32_t weight = 1) {
    shards_options options;
    options.count = 12;
    options.weight = weight;
    auto joined = shards::join(cluster_->client(), "jobs", {{}, {}, std::move(on_call)}, options);
    if (!joined)
      throw std::runtime_error{to_string(joined.error())};
    return std::move(*joined);
  }

  /// Joins as a process that makes calls but owns no shards.
  shards join_as_caller() {
    return join({}, 0);
  }

  std::optional<local_cluster> cluster_;
};

std::function<void(incoming_call)> make_named_echo_handler(const std::string& name) {
  return [name](incoming_call x) {
    x.reply(name + " has " + std::string{x.key()} + ": " + std::string{x.input()});
  };
}

TEST_F(shard_call_api, keeps_the_timeout_of_a_call_that_delays_no_hand_off) {
  std::promise<incoming_call> received;
  const auto slow = shards::join(cluster_->client(), "slow", {{}, {}, [&](incoming_call call) {
                                                                received.set_value(std::move(call));
                                                              }});
  const auto process = cluster_->client();
  shards_options caller_only;
  caller_only.weight = 0;
  const auto to_slow = shards::join(process, "slow", {}, caller_only);
  std::future<result<std::string>> nested;
  const auto forward = [&](incoming_call call) {
    nested = to_slow->async_call("key", "");
    call.reply(std::string{});
  };
  auto front = shards::join(process, "front", {{}, {}, forward});
  ASSERT_TRUE(slow && to_slow && front && front->call("key", ""));
  auto pending = received.get_future().get();
  front->drain();
  EXPECT_EQ(nested.wait_for(1500ms), std::future_status::timeout);
  pending.reply(std::string{"late"});
  EXPECT_EQ(nested.get().value_or(""), "late");
}

TEST_F(shard_call_api, routes_calls_to_the_owner) {
  const auto first = join(make_named_echo_handler("first"));
  const auto sender = join_as_caller();
  for (const auto* from : {&first, &sender}) {
    const auto reply = from->call("customer/17", "news?");
    ASSERT_TRUE(reply) << to_string(reply.error());
    EXPECT_EQ(*reply, "first has customer/17: news?");
  }
}

TEST_F(shard_call_api, loses_no_calls_during_a_hand_off) {
  std::optional first{join(make_named_echo_handler("first"))};
  const auto sender = join_as_caller();
  ASSERT_TRUE(sender.call("a", ""));
  const auto second = join(make_named_echo_handler("second"));
  std::atomic<bool> ends{false};
  std::vector<std::string> faults;
  std::thread calls{[&] {
    for (int i = 0; !ends; ++i) {
      const auto reply = sender.call("key" + std::to_string(i % 50), "");
      if (!reply)
        faults.push_back(to_string(reply.error()));
    }
  }};
  std::this_thread::sleep_for(100ms);
  first.reset();
  const auto reply = sender.call("a", "");
  ends = true;
  calls.join();
  ASSERT_TRUE(reply) << to_string(reply.error());
  EXPECT_EQ(*reply, "second has a: ");
  EXPECT_EQ(faults, std::vector<std::string>{});
}

TEST_F(shard_call_api, handles_calls_for_one_key_in_order) {
  std::mutex mutex;
  std::string seen;
  const auto holder = join([&](incoming_call call) {
    {
      const std::lock_guard guard{mutex};
      seen += call.input();
    }
    std::this_thread::sleep_for(1ms);
    call.reply("");
  });
  const auto sender = join_as_caller();
  std::vector<std::future<result<std::string>>> all;
  for (const char each : std::string{"abcdefghij"})
    all.push_back(sender.async_call("one", std::string{each}));
  for (auto& each : all)
    EXPECT_TRUE(each.get());
  const std::lock_guard guard{mutex};
  EXPECT_EQ(seen, "abcdefghij");
}

TEST_F(shard_call_api, allows_a_deferred_error_reply) {
  std::promise<incoming_call> kept;
  const auto holder = join([&](incoming_call x) { kept.set_value(std::move(x)); });
  const auto sender = join_as_caller();
  auto reply = sender.async_call("a", "");
  auto call = kept.get_future().get();
  call.reply(make_error(errc::precondition_failed, "not today"));
  const auto outcome = reply.get();
  ASSERT_FALSE(outcome);
  EXPECT_EQ(to_string(outcome.error()), "precondition_failed: not today");
}

TEST_F(shard_call_api, reports_a_dropped_call_as_outcome_unknown) {
  const auto holder = join([](const incoming_call&) {});
  const auto reply = join_as_caller().call("a", "");
  ASSERT_FALSE(reply);
  EXPECT_EQ(reply.error().code, errc::outcome_unknown);
}

TEST_F(shard_call_api, reports_an_owner_without_a_handler) {
  const auto holder = join({});
  const auto reply = join_as_caller().call("a", "");
  ASSERT_FALSE(reply);
  EXPECT_EQ(reply.error().code, errc::unreachable);
  EXPECT_NE(reply.error().message.find("has no call handler"), std::string::npos);
}

TEST_F(shard_call_api, times_out_calls_that_wait_for_each_other) {
  const shards* self = nullptr;
  const auto holder = join([&](incoming_call x) {
    const auto other = x.key() == "a" ? "b" : "a";
    x.reply(self->call(other, "", 300ms));
  });
  self = &holder;
  const auto reply = join_as_caller().call("a", "", 5s);
  ASSERT_FALSE(reply);
  // The innermost call is refused shortly before the call that waits for it times out.
  EXPECT_TRUE(reply.error().code == errc::overloaded
              || reply.error().code == errc::outcome_unknown);
}

TEST_F(shard_call_api, waits_for_an_owner_until_the_deadline) {
  const auto reply = join_as_caller().call("a", "", 100ms);
  ASSERT_FALSE(reply);
  EXPECT_EQ(reply.error().code, errc::deadline_exceeded);
  EXPECT_NE(reply.error().message.find("no owner"), std::string::npos);
}

} // namespace
} // namespace quorate
