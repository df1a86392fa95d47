// Calls to whoever holds a shard, on a cluster in this process: there, each client counts as a
// process of its own.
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

class called_processes : public ::testing::Test {
protected:
  called_processes() {
    local_cluster_options options;
    options.nodes = 1;
    options.deadline = 20s;
    options.work_lease = 1s;
    auto made = local_cluster::start(options);
    if (!made)
      throw std::runtime_error{to_string(made.error())};
    cluster_.emplace(std::move(*made));
  }

  /// A process of its own.
  shards join(std::function<void(incoming_call)> on_call, std::uint32_t weight = 1) {
    shards_options how;
    how.count = 12;
    how.weight = weight;
    auto joined = shards::join(cluster_->client(), "jobs", {{}, {}, std::move(on_call)}, how);
    if (!joined)
      throw std::runtime_error{to_string(joined.error())};
    return std::move(*joined);
  }

  /// One that only asks.
  shards join_as_caller() {
    return join({}, 0);
  }

  std::optional<local_cluster> cluster_;
};

std::function<void(incoming_call)> answering_as(const std::string& name) {
  return [name](incoming_call x) {
    x.answer(name + " has " + std::string{x.key()} + ": " + std::string{x.input()});
  };
}

TEST_F(called_processes, answer_for_the_shards_that_they_hold) {
  const auto first = join(answering_as("first"));
  const auto asks = join_as_caller();
  for (const auto* from : {&first, &asks}) {
    const auto answer = from->call("customer/17", "news?");
    ASSERT_TRUE(answer) << to_string(answer.error());
    EXPECT_EQ(*answer, "first has customer/17: news?");
  }
}

TEST_F(called_processes, take_over_from_each_other_while_they_are_called) {
  std::optional first{join(answering_as("first"))};
  const auto asks = join_as_caller();
  ASSERT_TRUE(asks.call("a", ""));
  const auto second = join(answering_as("second"));
  std::atomic<bool> ends{false};
  std::vector<std::string> faults;
  std::thread calls{[&] {
    for (int i = 0; !ends; ++i) {
      const auto answer = asks.call("key" + std::to_string(i % 50), "");
      if (!answer)
        faults.push_back(to_string(answer.error()));
    }
  }};
  std::this_thread::sleep_for(100ms);
  first.reset();
  const auto answer = asks.call("a", "");
  ends = true;
  calls.join();
  ASSERT_TRUE(answer) << to_string(answer.error());
  EXPECT_EQ(*answer, "second has a: ");
  EXPECT_EQ(faults, std::vector<std::string>{});
}

TEST_F(called_processes, handle_the_calls_for_one_key_in_their_order) {
  std::mutex mutex;
  std::string seen;
  const auto holder = join([&](incoming_call x) {
    {
      const std::lock_guard guard{mutex};
      seen += x.input();
    }
    std::this_thread::sleep_for(1ms);
    x.answer("");
  });
  const auto asks = join_as_caller();
  std::vector<std::future<result<std::string>>> all;
  for (const char each : std::string{"abcdefghij"})
    all.push_back(asks.async_call("one", std::string{each}));
  for (auto& each : all)
    EXPECT_TRUE(each.get());
  const std::lock_guard guard{mutex};
  EXPECT_EQ(seen, "abcdefghij");
}

TEST_F(called_processes, may_answer_later_and_with_an_error) {
  std::promise<incoming_call> kept;
  const auto holder = join([&](incoming_call x) { kept.set_value(std::move(x)); });
  const auto asks = join_as_caller();
  auto answer = asks.async_call("a", "");
  auto call = kept.get_future().get();
  call.answer(make_error(errc::precondition_failed, "not today"));
  const auto said = answer.get();
  ASSERT_FALSE(said);
  EXPECT_EQ(to_string(said.error()), "precondition_failed: not today");
}

TEST_F(called_processes, that_drop_a_call_leave_its_outcome_unknown) {
  const auto holder = join([](const incoming_call&) {});
  const auto answer = join_as_caller().call("a", "");
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().code, errc::outcome_unknown);
}

TEST_F(called_processes, that_take_no_calls_are_named) {
  const auto holder = join({});
  const auto answer = join_as_caller().call("a", "");
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().code, errc::unreachable);
  EXPECT_NE(answer.error().message.find("has no call handler"), std::string::npos);
}

TEST_F(called_processes, that_wait_for_each_other_end_by_their_deadlines) {
  const shards* self = nullptr;
  const auto holder = join([&](incoming_call x) {
    const auto other = x.key() == "a" ? "b" : "a";
    x.answer(self->call(other, "", 300ms));
  });
  self = &holder;
  const auto answer = join_as_caller().call("a", "", 5s);
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().code, errc::outcome_unknown);
}

TEST_F(called_processes, without_a_holder_are_waited_for_until_the_deadline) {
  const auto answer = join_as_caller().call("a", "", 100ms);
  ASSERT_FALSE(answer);
  EXPECT_EQ(answer.error().code, errc::deadline_exceeded);
  EXPECT_NE(answer.error().message.find("no owner"), std::string::npos);
}

} // namespace
} // namespace quorate
