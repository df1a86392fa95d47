// Tests the public API of leases, locks and elections on an in-process cluster.
#include "quorate/election.hpp"
#include "quorate/internal/locks.hpp"
#include "quorate/local_cluster.hpp"
#include "tests/support/wait_until.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <condition_variable>
#include <future>
#include <memory>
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

constexpr auto wait_timeout = 30s;

/// Records the values passed to a callback, in order.
template <class T>
class callback_log {
public:
  void add(T x) {
    const std::lock_guard guard{mutex_};
    values_.push_back(std::move(x));
    changed_.notify_all();
  }
  /// Waits for the value with the given zero-based index.
  std::optional<T> wait_for(std::size_t number) {
    std::unique_lock lock{mutex_};
    if (!changed_.wait_for(lock, wait_timeout, [&] { return values_.size() > number; }))
      return std::nullopt;
    return values_[number];
  }
  std::size_t size() {
    const std::lock_guard guard{mutex_};
    return values_.size();
  }

private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<T> values_;
};

class lease_and_lock_api_test : public ::testing::Test {
protected:
  lease_and_lock_api_test() {
    local_cluster_options options;
    options.nodes = 1;
    options.deadline = 20s;
    auto made = local_cluster::start(options);
    if (!made)
      throw std::runtime_error{to_string(made.error())};
    cluster.emplace(std::move(*made));
    store.emplace(cluster->client());
  }

  bool key_exists(const std::string& key) {
    const auto found = store->get(key);
    return found && *found;
  }

  std::optional<local_cluster> cluster;
  std::optional<client> store;
};

// -- leases ---------------------------------------------------------------------------------------

TEST_F(lease_and_lock_api_test, keeps_attached_keys_while_the_lease_object_lives) {
  {
    const auto held = store->lease(3s);
    ASSERT_TRUE(held) << to_string(held.error());
    EXPECT_EQ(held->ttl(), 3s);
    ASSERT_TRUE(store->put(put_request{"here", "x", held->id()}));
    for (const auto until = std::chrono::steady_clock::now() + 5s;
         std::chrono::steady_clock::now() < until; std::this_thread::sleep_for(100ms)) {
      ASSERT_GT(held->remaining(), 0ms);
      ASSERT_TRUE(key_exists("here"));
    }
  }
  EXPECT_FALSE(key_exists("here")) << "it ends with the object";
}

TEST(a_lease, can_be_revoked_again_after_a_failed_revocation) {
  local_cluster_options options;
  options.nodes = 1;
  options.deadline = 5s;
  auto cluster = local_cluster::start(options);
  ASSERT_TRUE(cluster);
  auto store = cluster->client();
  auto held = store.lease(1h);
  ASSERT_TRUE(held);
  const auto node = cluster->running().at(0);
  ASSERT_TRUE(cluster->kill(node));
  ASSERT_FALSE(held->revoke());
  ASSERT_TRUE(cluster->restart(node));
  ASSERT_TRUE(cluster->wait_for_members(1, wait_timeout));
  ASSERT_TRUE(held->revoke());
  EXPECT_EQ(store.time_to_live(held->id())->ttl, 0ms);
}

TEST_F(lease_and_lock_api_test, expires_a_lease_without_keep_alives) {
  const auto granted = store->grant(1h, lease_id{77});
  ASSERT_TRUE(granted) << to_string(granted.error());
  EXPECT_EQ(granted->id, lease_id{77});
  ASSERT_TRUE(store->put(put_request{"here", "x", lease_id{77}}));
  EXPECT_EQ(store->grant(1s, lease_id{77}).error().code, errc::lease_exists);
  const auto shown = store->time_to_live(lease_id{77});
  ASSERT_TRUE(shown);
  EXPECT_EQ(shown->keys, std::vector<std::string>{"here"});
  EXPECT_GT(shown->left, 0ms);
  ASSERT_TRUE(wait_until([&] { // Under load, the lease may expire before the put.
    return store->grant(1s, lease_id{78}) && store->put(put_request{"brief", "x", lease_id{78}});
  }));
  EXPECT_TRUE(wait_until([&] { return !key_exists("brief"); }));
  EXPECT_EQ(store->time_to_live(lease_id{78})->ttl, 0ms);
}

TEST_F(lease_and_lock_api_test, renews_lists_and_revokes_manual_leases) {
  const auto drawn = store->grant(1h);
  ASSERT_TRUE(drawn);
  EXPECT_GT(drawn->id.value, std::uint64_t{1} << 53);
  ASSERT_TRUE(store->grant(2h, lease_id{5}));
  const auto kept = store->keep_alive({lease_id{5}, lease_id{6}, drawn->id});
  ASSERT_TRUE(kept);
  ASSERT_EQ(kept->size(), 3U);
  EXPECT_EQ((*kept)[0].ttl, 2h);
  EXPECT_EQ((*kept)[1].ttl, 0ms) << "there is none";
  EXPECT_EQ((*kept)[2].ttl, 1h);
  ASSERT_EQ(store->leases()->size(), 2U);
  EXPECT_EQ(store->leases()->front().id, lease_id{5});
  EXPECT_TRUE(store->revoke(lease_id{5}));
  EXPECT_EQ(store->revoke(lease_id{5}).error().code, errc::lease_unknown);
  EXPECT_EQ(store->leases()->size(), 1U);
}

TEST_F(lease_and_lock_api_test, calls_on_lost_when_a_lease_is_lost) {
  callback_log<errc> lost;
  const auto held = store->lease(1s, [&](const error& why) { lost.add(why.code); });
  ASSERT_TRUE(held);
  ASSERT_TRUE(store->revoke(held->id()));
  EXPECT_EQ(lost.wait_for(0), errc::lease_unknown);
  EXPECT_EQ(held->remaining(), 0ms);
  auto other = store->lease(1h, [&](const error& why) { lost.add(why.code); });
  ASSERT_TRUE(other);
  cluster.reset();
  EXPECT_EQ(lost.wait_for(1), errc::shutting_down);
  EXPECT_EQ(other->remaining(), 0ms);
}

// -- locks ----------------------------------------------------------------------------------------

TEST_F(lease_and_lock_api_test, grants_a_lock_in_fifo_order) {
  std::optional first{store->lock("job")};
  ASSERT_TRUE(*first) << to_string(first->error());
  EXPECT_TRUE((*first)->held());
  callback_log<int> order;
  callback_log<fencing_token> tokens;
  std::vector<lock> waiters;
  for (int i = 0; i < 5; ++i) {
    waiters.push_back(store->lock("job", {}, [&, i](const result<fencing_token>& x) {
      tokens.add(x ? *x : fencing_token{});
      order.add(i);
    }));
    range_options options;
    options.count_only = true; // Wait until this waiter is queued before adding the next.
    while (store->range(prefix("job/"), options)->count != static_cast<std::uint64_t>(i) + 2)
      std::this_thread::sleep_for(1ms);
  }
  EXPECT_EQ(order.size(), 0U);
  EXPECT_FALSE(waiters[0].held());
  EXPECT_TRUE(waiters[1].release()); // This waiter gives up.
  auto last = (*first)->token();
  EXPECT_TRUE((*first)->release());
  std::size_t position = 0;
  for (const int next : {0, 2, 3, 4}) {
    ASSERT_EQ(order.wait_for(position), next);
    EXPECT_GT(*tokens.wait_for(position), last);
    last = *tokens.wait_for(position);
    EXPECT_EQ(waiters[static_cast<std::size_t>(next)].token(), last);
    std::this_thread::sleep_for(20ms);
    EXPECT_EQ(order.size(), ++position) << "one at a time";
    EXPECT_TRUE(waiters[static_cast<std::size_t>(next)].release());
  }
}

TEST_F(lease_and_lock_api_test, times_out_waiting_for_a_lock) {
  const auto held = store->lock("job");
  ASSERT_TRUE(held);
  lock_options options;
  options.wait = 200ms;
  const auto late = store->lock("job", options);
  ASSERT_FALSE(late);
  EXPECT_EQ(late.error().code, errc::deadline_exceeded);
  EXPECT_EQ(store->range(prefix("job/"))->entries.size(), 1U) << "it doesn't stand in the queue";
}

TEST_F(lease_and_lock_api_test, grants_try_lock_only_if_the_lock_is_free) {
  auto first = store->try_lock("a");
  ASSERT_TRUE(first && *first);
  EXPECT_TRUE((*first)->held());
  const auto second = store->try_lock("a");
  ASSERT_TRUE(second) << to_string(second.error());
  EXPECT_FALSE(*second);
  lock_options at_once;
  at_once.wait = 0ms;
  EXPECT_EQ(store->lock("a", at_once).error().code, errc::deadline_exceeded);
  ASSERT_TRUE((*first)->release());
  EXPECT_TRUE(store->lock("a", at_once));
}

TEST_F(lease_and_lock_api_test, fences_the_writes_of_a_former_lock_holder) {
  callback_log<errc> lost;
  lock_options options;
  options.on_lost = [&](const error& why) { lost.add(why.code); };
  const auto first = store->lock("job", options);
  ASSERT_TRUE(first);
  txn write;
  write.when = {first->still_held()};
  write.then = {put_request{"result", "of the first"}};
  EXPECT_TRUE(store->run(write)->succeeded);
  ASSERT_TRUE(store->erase(first->still_held().keys.from)); // An operator breaks the lock.
  const auto second = store->lock("job");
  ASSERT_TRUE(second);
  EXPECT_GT(second->token(), first->token());
  EXPECT_FALSE(store->run(write)->succeeded);
  EXPECT_EQ(lost.wait_for(0), errc::key_absent);
  EXPECT_FALSE(first->held());
  EXPECT_TRUE(second->held());
}

TEST_F(lease_and_lock_api_test, provides_mutual_exclusion_between_threads) {
  int inside = 0; // Guarded only by the distributed lock.
  int done = 0;
  std::vector<std::thread> threads;
  for (int i = 0; i < 8; ++i)
    threads.emplace_back([&] {
      auto session = cluster->client();
      for (int turn = 0; turn < 10; ++turn) {
        const auto held = session.lock("job");
        ASSERT_TRUE(held) << to_string(held.error());
        EXPECT_EQ(++inside, 1);
        ++done;
        std::this_thread::yield();
        --inside;
      }
    });
  for (auto& each : threads)
    each.join();
  EXPECT_EQ(done, 80);
}

// -- elections ------------------------------------------------------------------------------------

TEST_F(lease_and_lock_api_test, loses_all_locks_when_their_shared_lease_is_revoked) {
  const auto lease = store->grant(1h);
  ASSERT_TRUE(lease);
  callback_log<errc> lost;
  lock_options options;
  options.lease = lease->id;
  options.on_lost = [&](const error& why) { lost.add(why.code); };
  const auto first = store->lock("first", options);
  const auto second = store->lock("second", options);
  ASSERT_TRUE(first && second);
  EXPECT_TRUE(first->held() && second->held());
  ASSERT_TRUE(store->revoke(lease->id));
  EXPECT_EQ(lost.wait_for(0), errc::key_absent);
  EXPECT_EQ(lost.wait_for(1), errc::key_absent);
  EXPECT_FALSE(first->held() || second->held());
}

TEST_F(lease_and_lock_api_test, releases_a_lock_without_revoking_the_callers_lease) {
  const auto lease = store->grant(1h);
  ASSERT_TRUE(lease);
  lock_options options;
  options.lease = lease->id;
  std::string key;
  {
    const auto held = store->lock("job", options);
    ASSERT_TRUE(held);
    key = held->still_held().keys.from;
    EXPECT_TRUE(key_exists(key));
    EXPECT_TRUE(is_key_of_lock(key, "job"));
    EXPECT_FALSE(is_key_of_lock(key, "jo"));
    EXPECT_FALSE(is_key_of_lock("job/inner/1f", "job"));
  }
  EXPECT_TRUE(store->lock("job")) << "it is free";
  EXPECT_FALSE(key_exists(key));
  auto again = store->lock("job", options);
  ASSERT_TRUE(again);
  EXPECT_TRUE(again->release());
  EXPECT_FALSE(key_exists(key));
  EXPECT_TRUE(store->revoke(lease->id)) << "it is still there";
}

TEST_F(lease_and_lock_api_test, keeps_a_detached_lock_until_its_lease_ends) {
  const auto lease = store->grant(1h);
  ASSERT_TRUE(lease);
  lock_options options;
  options.lease = lease->id;
  auto first = store->lock("job", options);
  ASSERT_TRUE(first);
  first->detach();
  auto self_leased = store->lock("other");
  ASSERT_TRUE(self_leased);
  self_leased->detach(); // The lock owns its lease, so detaching releases it.
  lock_options impatient;
  impatient.wait = 100ms;
  EXPECT_EQ(store->lock("job", impatient).error().code, errc::deadline_exceeded);
  EXPECT_TRUE(store->lock("other", impatient));
  ASSERT_TRUE(store->revoke(lease->id));
  EXPECT_TRUE(store->lock("job"));
}

TEST_F(lease_and_lock_api_test, deletes_the_key_of_an_abandoned_lock_request) {
  const auto lease = store->grant(1h);
  ASSERT_TRUE(lease);
  lock_options options;
  options.lease = lease->id;
  const auto first = store->lock("job");
  ASSERT_TRUE(first);
  for (int i = 0; i < 20; ++i) // Destruction races with the creation of the key.
    static_cast<void>(store->lock("job", options, {}));
  int alone = 0; // Consecutive reads that found only the holder's key.
  for (const auto until = std::chrono::steady_clock::now() + wait_timeout;
       alone < 20 && std::chrono::steady_clock::now() < until; std::this_thread::sleep_for(10ms))
    alone = store->range(prefix("job/"))->entries.size() == 1 ? alone + 1 : 0;
  EXPECT_EQ(alone, 20);
}

TEST_F(lease_and_lock_api_test, reports_each_leader_of_an_election) {
  election scheduler{*store, "scheduler"};
  ASSERT_TRUE(scheduler.leader());
  EXPECT_FALSE(*scheduler.leader());
  callback_log<std::string> seen;
  const auto follows = scheduler.observe(
    [&](const std::optional<elected>& who) { seen.add(who ? who->value : "nobody"); });
  ASSERT_TRUE(follows);
  EXPECT_EQ(seen.wait_for(0), "nobody");
  auto first = scheduler.campaign("n1");
  ASSERT_TRUE(first);
  EXPECT_EQ(seen.wait_for(1), "n1");
  const auto second = scheduler.campaign("n2", {}, {});
  ASSERT_TRUE(first->announce("n1, busy"));
  EXPECT_EQ(seen.wait_for(2), "n1, busy");
  EXPECT_EQ((*scheduler.leader())->token, first->token());
  ASSERT_TRUE(first->release()); // The leader resigns.
  EXPECT_EQ(seen.wait_for(3), "n2");
  EXPECT_EQ(first->announce("still n1").error().code, errc::precondition_failed);
  EXPECT_EQ((*scheduler.leader())->value, "n2");
}

} // namespace
} // namespace quorate
