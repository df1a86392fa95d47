// Tests the public API of presence and shards on an in-process cluster, where each client counts as
// a separate process.
#include "quorate/local_cluster.hpp"
#include "quorate/node.hpp"
#include "quorate/presence.hpp"
#include "quorate/shards.hpp"
#include "runtime/sharding/keys.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <map>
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

/// Tracks each shard's owner from the callbacks, and records violations.
class ownership_checker {
public:
  shard_callbacks callbacks_of(int process) {
    return {[this, process](const shard& x) { on_begin(process, x); },
            [this, process](const shard& x) { on_end(process, x); }};
  }

  /// Waits until each process owns the given number of shards.
  bool wait_for_shard_counts(const std::map<int, std::size_t>& wanted) {
    std::unique_lock lock{mutex_};
    return changed_.wait_for(lock, 30s, [&] {
      std::map<int, std::size_t> now;
      for (const auto& [number, owner] : owners_)
        ++now[owner.first];
      return now == wanted;
    });
  }
  /// Returns the recorded violations.
  std::vector<std::string> violations() {
    const std::lock_guard guard{mutex_};
    return violations_;
  }

private:
  void on_begin(int process, const shard& started) {
    const std::lock_guard guard{mutex_};
    if (owners_.count(started.number) != 0)
      violations_.push_back("shard " + std::to_string(started.number) + " begins twice");
    if (started.token <= newest_tokens_[started.number])
      violations_.push_back("shard " + std::to_string(started.number) + " has an old token");
    newest_tokens_[started.number] = started.token;
    owners_[started.number] = {process, started.token};
    changed_.notify_all();
  }
  void on_end(int process, const shard& x) {
    const std::lock_guard guard{mutex_};
    const auto found = owners_.find(x.number);
    if (found == owners_.end() || found->second != std::pair{process, x.token})
      violations_.push_back("shard " + std::to_string(x.number) + " ends where it didn't begin");
    else
      owners_.erase(found);
    changed_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<std::uint32_t, std::pair<int, fencing_token>> owners_;
  std::map<std::uint32_t, fencing_token> newest_tokens_;
  std::vector<std::string> violations_;
};

class sharded_processes : public ::testing::Test {
protected:
  sharded_processes() {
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
  shards join(int process, shards_options set_options = {}) {
    set_options.count = 12;
    set_options.value = "at " + std::to_string(process);
    auto joined = shards::join(cluster_->client(), "jobs", ownership_checker_.callbacks_of(process),
                               set_options);
    if (!joined)
      throw std::runtime_error{to_string(joined.error())};
    return std::move(*joined);
  }

  std::optional<local_cluster> cluster_;
  ownership_checker ownership_checker_;
};

TEST_F(sharded_processes, rebalance_shards_on_join_and_leave) {
  auto first = join(1);
  ASSERT_TRUE(ownership_checker_.wait_for_shard_counts({{1, 12}}));
  {
    auto second = join(2);
    ASSERT_TRUE(ownership_checker_.wait_for_shard_counts({{1, 6}, {2, 6}}));
    EXPECT_EQ(second.owned().size(), 6U);
    EXPECT_TRUE(second.check_joined());
  }
  ASSERT_TRUE(ownership_checker_.wait_for_shard_counts({{1, 12}}));
  first.drain();
  EXPECT_TRUE(ownership_checker_.wait_for_shard_counts({}));
  EXPECT_EQ(first.owned().size(), 0U);
  EXPECT_EQ(ownership_checker_.violations(), std::vector<std::string>{});
}

TEST_F(sharded_processes, know_the_owner_of_a_key) {
  auto first = join(1);
  ASSERT_TRUE(ownership_checker_.wait_for_shard_counts({{1, 12}}));
  const auto number = first.shard_of("customer/17");
  std::optional<shard_owner> has;
  for (int i = 0; i < 100 && !has; ++i) {
    has = first.owner(number);
    std::this_thread::sleep_for(10ms);
  }
  ASSERT_TRUE(has);
  EXPECT_EQ(has->value, "at 1");
  EXPECT_EQ(has->token, first.owned().at(number).token);
}

TEST_F(sharded_processes, are_fenced_after_releasing_a_shard) {
  auto client = cluster_->client();
  std::optional<shard> kept;
  {
    auto first = join(1);
    ASSERT_TRUE(ownership_checker_.wait_for_shard_counts({{1, 12}}));
    kept = first.owned().front();
    EXPECT_TRUE(client.run({{kept->still_held}, {put_request{"report", "one"}}, {}})->succeeded);
  }
  EXPECT_FALSE(client.run({{kept->still_held}, {put_request{"report", "two"}}, {}})->succeeded);
}

TEST_F(sharded_processes, have_to_agree_on_the_number_of_shards) {
  auto first = join(1);
  shards_options other;
  other.count = 5;
  const auto refused = shards::join(cluster_->client(), "jobs", {}, other);
  ASSERT_FALSE(refused);
  EXPECT_EQ(to_string(refused.error()),
            "invalid_argument: The processes of 'jobs' share 12 shards, but this process "
            "requests 5. All processes need the same count; to change it, stop all of them first.");
}

TEST_F(sharded_processes, cannot_join_the_same_set_twice) {
  auto client = cluster_->client();
  {
    const auto first = shards::join(client, "jobs", {});
    ASSERT_TRUE(first);
    const auto second = shards::join(client, "jobs", {});
    ASSERT_FALSE(second);
    EXPECT_EQ(to_string(second.error()),
              "invalid_argument: This process has already joined 'jobs'.");
  }
  EXPECT_TRUE(shards::join(client, "jobs", {}));
}

/// Without a quorum, the process can't record that it has left.
TEST(a_process, rejoins_a_set_that_it_failed_to_leave) {
  local_cluster_options options;
  options.nodes = 1;
  options.deadline = 500ms;
  options.work_lease = 1s;
  auto cluster = local_cluster::start(options);
  ASSERT_TRUE(cluster);
  shards_options set_options;
  set_options.patience = 100ms;
  const auto join = [&] { return shards::join(cluster->client(), "jobs", {}, set_options); };
  {
    const auto first = join();
    ASSERT_TRUE(first);
    ASSERT_TRUE(cluster->kill("n1"));
  }
  const auto without_majority = join();
  ASSERT_FALSE(without_majority);
  EXPECT_EQ(without_majority.error().code, errc::deadline_exceeded)
    << to_string(without_majority.error());
  ASSERT_TRUE(cluster->restart("n1"));
  auto again = join();
  for (int i = 0; !again && i < 20; ++i) {
    EXPECT_NE(again.error().code, errc::invalid_argument) << to_string(again.error());
    again = join();
  }
  EXPECT_TRUE(again);
}

TEST_F(sharded_processes, lose_a_shard_whose_callback_fails_or_hangs) {
  std::atomic<int> begun{0};
  std::atomic<bool> may_return{false};
  shards_options set_options;
  set_options.count = 12;
  set_options.patience = 100ms;
  const shard_callbacks bad{[&](const shard& x) {
                              ++begun;
                              if (x.number % 2 == 0)
                                throw std::runtime_error{"can't"};
                              while (!may_return)
                                std::this_thread::sleep_for(1ms);
                            },
                            {}};
  {
    auto first = shards::join(cluster_->client(), "jobs", bad, set_options);
    ASSERT_TRUE(first);
    while (begun < 12)
      std::this_thread::sleep_for(1ms);
    auto second = join(2);
    EXPECT_TRUE(ownership_checker_.wait_for_shard_counts({{2, 12}}));
    may_return = true;
  }
}

/// Joins and leaves the set, and returns its stored hash.
shard_hash hash_after_join(const client& store, const std::string& name,
                           std::optional<shard_hash> wanted = {}) {
  shards_options options;
  options.hash = wanted;
  const auto joined = shards::join(store, name, {}, options);
  EXPECT_TRUE(joined) << to_string(joined.error());
  const auto stored = client{store}.get(sharding::shard_keys{name}.layout_key()).value();
  return sharding::parse_layout(stored.value().value).value().hash;
}

TEST_F(sharded_processes, give_a_new_set_the_mixed_hash_and_let_an_existing_set_keep_its_hash) {
  EXPECT_EQ(hash_after_join(cluster_->client(), "new"), shard_hash::mixed);
  EXPECT_EQ(hash_after_join(cluster_->client(), "old", shard_hash::fnv1a), shard_hash::fnv1a);
  EXPECT_EQ(hash_after_join(cluster_->client(), "old"), shard_hash::fnv1a);
}

TEST(a_new_shard_set, has_the_default_hash_of_the_preceding_release_while_a_rollback_is_possible) {
  node_options options;
  options.name = "n1";
  options.in_memory = true;
  options.listen = "127.0.0.1:0";
  options.feature_level = 8;
  auto held = node::start(options).value();
  ASSERT_TRUE(held.provision());
  EXPECT_EQ(hash_after_join(held.client(), "new"), shard_hash::fnv1a);
}

TEST_F(sharded_processes, see_each_others_presence) {
  const auto first = presence::announce(cluster_->client(), "10.0.0.1:80");
  ASSERT_TRUE(first);
  std::mutex mutex;
  std::vector<std::string> seen;
  std::condition_variable changed;
  {
    const auto second = presence::announce(cluster_->client(), "10.0.0.2:80");
    ASSERT_TRUE(second);
    ASSERT_EQ(second->others().size(), 1U);
    EXPECT_EQ(second->others().front().value, "10.0.0.1:80");
    EXPECT_EQ(second->others().front().name, first->name());
  }
  const auto third = presence::announce(cluster_->client(), "10.0.0.3:80", [&](const auto& peers) {
    const std::lock_guard guard{mutex};
    seen.clear();
    for (const auto& each : peers)
      seen.push_back(each.value);
    changed.notify_all();
  });
  ASSERT_TRUE(third);
  const auto fourth = presence::announce(cluster_->client(), "10.0.0.4:80");
  std::unique_lock lock{mutex};
  EXPECT_TRUE(changed.wait_for(lock, 30s, [&] { return seen.size() == 2; }));
}

} // namespace
} // namespace quorate
