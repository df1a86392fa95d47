// Checks under faults that the store agrees with each reported success and ownership.
#include "tests/simulation/helpers.hpp"

#include <map>
#include <memory>

namespace simulation_test {
namespace {

/// One incarnation of a key.
struct stored_key {
  std::string key;
  std::uint64_t created = 0;
};

stored_key key_of(const comparison& still_held) {
  return {still_held.keys.from, still_held.number};
}

/// Reads the whole store again and again, and compares it with the processes' reports.
class auditor {
public:
  explicit auditor(simulation& world)
    : world_(world),
      reader_(50ms, [this, store = world.client()]() mutable { read(store); }) {
    // nop
  }

  /// A key that an earlier read has seen deleted can't be owned now.
  void check_ownership(const std::string& operation,
                       const std::function<std::vector<stored_key>()>& owned_now) {
    const auto earlier = latest_;
    for (const auto& owned : owned_now()) {
      ++check_count;
      world_.require(earlier->at < owned.created || earlier->has(owned),
                     operation + " reports the deleted key " + owned.key);
    }
  }
  /// No read that starts after this call may see the key.
  void expect_deleted(const std::string& operation, const stored_key& deleted) {
    ++check_count;
    deletions_.emplace_back(operation, deleted);
  }

  std::size_t check_count = 0;

private:
  struct snapshot {
    std::uint64_t at = 0;
    std::map<std::string, std::uint64_t> created;

    bool has(const stored_key& wanted) const {
      const auto found = created.find(wanted.key);
      return found != created.end() && found->second == wanted.created;
    }
  };

  void read(client& store) {
    const auto reported = deletions_;
    const auto found = store.range(prefix(""));
    if (!found)
      return;
    snapshot now{found->at.value, {}};
    for (const auto& entry : found->entries)
      now.created[entry.key] = entry.created.value;
    for (const auto& [operation, deleted] : reported)
      world_.require(!now.has(deleted), operation + " succeeded, but left " + deleted.key);
    deletions_.erase(deletions_.begin(),
                     deletions_.begin() + static_cast<std::ptrdiff_t>(reported.size()));
    latest_ = std::make_shared<snapshot>(std::move(now));
  }

  simulation& world_;
  std::shared_ptr<const snapshot> latest_ = std::make_shared<snapshot>();
  std::vector<std::pair<std::string, stored_key>> deletions_;
  background_load reader_;
};

/// A process that acquires and gives up everything that can be owned.
struct reporting_process {
  simulation& world;
  auditor& audit;
  client store;
  std::string name;

  std::chrono::seconds random_ttl() const {
    return world.random(2) == 0 ? 2s : 20s;
  }

  void hold(const std::string& operation, const stored_key& key,
            const std::function<bool()>& is_owned) {
    for (auto checks = world.random(30); checks > 0; --checks, sleep_for(100ms))
      audit.check_ownership(
        operation, [&] { return is_owned() ? std::vector{key} : std::vector<stored_key>{}; });
  }

  /// Two threads repeat `give_up` until it succeeds.
  void give_up_twice(const std::string& operation, const stored_key& key,
                     const std::function<result<void>()>& give_up) {
    const auto repeat = [&] {
      while (!give_up())
        sleep_for(100ms);
      audit.expect_deleted(operation, key);
    };
    std::thread other{repeat};
    repeat();
    other.join();
  }

  void use_lock() {
    lock_options options{random_ttl(), 2s};
    std::optional<lease> shared;
    if (world.random(2) == 0)
      if (auto granted = store.lease(options.ttl))
        options.lease = shared.emplace(std::move(*granted)).id();
    const auto lock_name = "lock" + std::to_string(world.random(4));
    auto held = world.random(2) == 0 ? store.lock(lock_name, options)
                                     : election{store, lock_name}.campaign(name, options);
    if (!held)
      return;
    const auto key = key_of(held->still_held());
    hold("lock::held", key, [&] { return held->held(); });
    give_up_twice("lock::release", key, [&] { return held->release(); });
  }

  void use_lease() {
    auto granted = store.lease(random_ttl());
    if (!granted)
      return;
    const auto key = "lease/" + std::to_string(granted->id().value);
    const auto written = store.put(put_request{key, "", granted->id()});
    if (!written)
      return;
    hold("lease::remaining", {key, written->at.value}, [&] { return granted->remaining() > 0ms; });
    give_up_twice("lease::revoke", {key, written->at.value}, [&] { return granted->revoke(); });
  }

  void read_own_write(const watched_map& cache) {
    const auto written = store.put("cached/" + name, "");
    if (written && cache.wait_for(*written, 1s))
      world.require(cache.get("cached/" + name).value().modified >= *written,
                    "watched_map::wait_for succeeded before the write arrived.");
  }

  /// Returns if the process can't start, so that it is restarted.
  void run() {
    const auto set = shards::join(store, "set", {}, {4});
    const auto cache = watched_map::start(store, prefix("cached/"));
    if (!set || !cache)
      return;
    const background_load shard_checks{100ms, [&] {
                                         audit.check_ownership("shards::mine", [&] {
                                           std::vector<stored_key> out;
                                           for (const auto& owned : set->owned())
                                             out.push_back(key_of(owned.still_held));
                                           return out;
                                         });
                                       }};
    const background_load leases{100ms, [&] { use_lease(); }};
    const background_load writes{500ms, [&] { read_own_write(*cache); }};
    for (;; sleep_for(100ms))
      use_lock();
  }
};

remote_cluster connect_with_short_timeouts(simulation& world, const std::string& name) {
  remote_options remote{world.addresses()};
  remote.work_name = name;
  remote.work_lease = remote.deadline = 2s;
  for (;; sleep_for(1s))
    if (auto cluster = remote_cluster::connect(remote))
      return std::move(*cluster);
}

TEST(reports, of_success_and_ownership_agree_with_the_store) {
  const auto scenario = [](simulation& world) {
    start_three_nodes(world);
    world.leader();
    // The processes outlive the scenario.
    const auto audit = std::make_shared<auditor>(world);
    for (const std::string name : {"a", "b", "c"})
      world.start(name, [&world, audit, name](const node_options&) {
        auto cluster = connect_with_short_timeouts(world, name);
        reporting_process{world, *audit, cluster.client(), name}.run();
      });
    sleep_for(3s);
    world.partition({"a"}, 6s);
    world.run_with_faults(20s);
    world.power_off(three_names, 5s);
    sleep_for(12s);
    EXPECT_GT(audit->check_count, 100U);
  };
  expect_pass(scenario, 3);
}

TEST(reports, of_a_release_during_the_acquisition_leave_no_key) {
  expect_pass(
    [](simulation& world) {
      start_three_nodes(world);
      auto store = world.client();
      lock_options options;
      options.lease = store.grant(1h).value().id;
      for (int i = 0; i < 20; ++i) {
        auto pending = store.lock("lock", options, {});
        sleep_for(1us * world.random(5'000));
        ASSERT_TRUE(pending.release());
        ASSERT_TRUE(store.range(prefix("lock/")).value().entries.empty());
      }
    },
    2);
}

TEST(reports, of_membership_in_a_shard_set_end_with_the_lease) {
  expect_pass(
    [](simulation& world) {
      start_three_nodes(world);
      int checks = 0;
      world.start("app", [&](const node_options&) {
        auto cluster = connect_with_short_timeouts(world, "app");
        const auto set = shards::join(cluster.client(), "set", {}, {1});
        while (set) {
          world.eventually([&] { return static_cast<bool>(set->check_joined()); }, "No join.");
          world.pause("app", 6s); // Also suspends this thread.
          EXPECT_FALSE(set->check_joined());
          ++checks;
        }
      });
      world.eventually([&] { return checks >= 5; }, "The process doesn't rejoin.");
    },
    2);
}

} // namespace
} // namespace simulation_test
