// Leases, watches and shards under faults that are placed by hand.
#include "tests/simulation/helpers.hpp"

#include <list>
#include <map>
#include <set>

namespace simulation_test {
namespace {

/// Processes that share twelve shards, and optionally call each other.
class shard_fleet {
public:
  explicit shard_fleet(simulation& world) : world_(world) {
    // nop
  }

  /// Only the initial nodes have a node, and make calls.
  void start(const std::string& name, const std::function<void()>& on_begin = {}) {
    world_.start(name, [this, name, on_begin](node_options options) {
      options.work_lease = 3s;
      const bool has_node = name[0] == 'n';
      owned[name].clear();
      with_client(world_, options, !has_node,
                  [&](const client& store) { serve(store, name, has_node, on_begin); });
    });
  }

  void await_shares(const std::vector<std::string>& names) {
    const auto has_share = [&](const std::string& x) {
      return owned[x].size() == 12 / names.size();
    };
    world_.eventually([&] { return std::all_of(names.begin(), names.end(), has_share); },
                      "The shards aren't balanced.", 30s);
  }

  /// Also waits until each process has got a new reply for every key.
  void await_replies(const std::vector<std::string>& names) {
    await_shares(names);
    replied_.clear();
    for (const auto& name : names)
      world_.eventually([&] { return replied_[name].size() == keys; }, name + " gets no reply.",
                        10s);
  }

  std::map<std::string, std::map<std::uint32_t, shard>> owned;
  std::map<std::uint32_t, int> acquisitions;
  int releases = 0;
  std::set<errc> allowed_errors;
  std::map<std::string, std::string> cycle_handlers; ///< By key.

private:
  static constexpr std::size_t keys = 8;

  void serve(const client& store, const std::string& name, bool has_node,
             const std::function<void()>& on_begin) {
    const shards* joined = nullptr;
    shard_callbacks callbacks;
    callbacks.on_begin = [&](const shard& x) {
      owned[name][x.number] = x;
      ++acquisitions[x.number];
      if (on_begin)
        on_begin();
    };
    callbacks.on_end = [&](const shard& x) { releases += owned[name].erase(x.number); };
    if (has_node)
      callbacks.on_call = [&](incoming_call call) { handle(call, name, joined); };
    const auto set = shards::join(store, "set", callbacks, {12, 1, "", on_begin ? 500ms : 30s})
                       .value();
    joined = &set;
    std::list<background_load> callers;
    for (std::size_t key = 0; has_node && key < keys; ++key)
      callers.emplace_back(300ms, [&, key] { call_twice(set, name, std::to_string(key)); });
    world_.wait_for_stop();
  }

  void handle(incoming_call& call, const std::string& name, const shards* set) {
    const std::string key{call.key()};
    const std::string input{call.input()};
    if (key == "ping" || key == "pong") {
      cycle_handlers[key] = name;
      return call.reply(set->call(key == "ping" ? "pong" : "ping", "", 1h));
    }
    EXPECT_TRUE(handled_.insert(input).second) << "A call was handled twice.";
    auto& last = last_handled_[{key, std::string{call.caller()}, call.owned_shard().token.value}];
    EXPECT_LT(std::exchange(last, std::stoi(input)), std::stoi(input)) << "Calls were reordered.";
    if (world_.random(3) == 0)
      call.allow_next_call();
    sleep_for(1ms * world_.random(5));
    call.reply(input);
  }

  void call_twice(const shards& set, const std::string& name, const std::string& key) {
    std::map<std::string, std::future<result<std::string>>> calls;
    while (calls.size() < 2) {
      const auto input = std::to_string(++calls_made_);
      calls[input] = set.async_call(key, input);
    }
    for (auto& [input, pending] : calls) {
      if (const auto reply = pending.get()) {
        EXPECT_EQ(*reply, input);
        replied_[name].insert(key);
      } else {
        EXPECT_EQ(allowed_errors.count(reply.error().code), 1U) << to_string(reply.error());
        EXPECT_TRUE(reply.error().code == errc::outcome_unknown || handled_.insert(input).second);
      }
    }
  }

  simulation& world_;
  int calls_made_ = 0;
  std::set<std::string> handled_; ///< Also the calls that must never be handled.
  std::map<std::tuple<std::string, std::string, std::uint64_t>, int> last_handled_;
  std::map<std::string, std::set<std::string>> replied_;
};

TEST(failover, leases_outlive_leaders_and_expire_with_their_holder) {
  expect_pass([](simulation& world) {
    constexpr std::size_t count = 100;
    start_three_nodes(world);
    world.start("holder", [&](const node_options& options) {
      with_client(world, options, true, [&](client store) {
        std::vector<lease> held;
        while (held.size() < count) {
          held.push_back(store.lease(8s, [](const error& x) { FAIL() << to_string(x); }).value());
          ASSERT_TRUE(store.put({"held/" + std::to_string(held.size()), "", held.back().id()}));
        }
        world.wait_for_stop();
      });
    });
    const auto keys = [&] { return world.client().range(prefix("held/")).value().entries.size(); };
    world.eventually([&] { return keys() == count; }, "The leases aren't granted.");
    for (int crashes = 0; crashes < 5; ++crashes) {
      sleep_for(1ms * (3'000 + world.random(9'000)));
      world.crash(world.leader(), 2s);
      EXPECT_EQ(keys(), count);
    }
    sleep_for(10s);
    EXPECT_EQ(keys(), count);
    world.crash("holder", permanently);
    sleep_for(10s);
    EXPECT_EQ(keys(), 0U);
  });
}

/// The relay's progress marks once advanced a watch that the leader was serving through the relay.
TEST(failover, a_forwarded_watch_resumes_without_a_gap_beside_a_local_watch) {
  expect_pass([](simulation& world) {
    start_three_nodes(world);
    node_id relay{};
    world.start("relay", [&](node_options options) {
      options.parked = true;
      auto started = node::start(options).value();
      ASSERT_TRUE(started.wait_until_joined(1min));
      relay = started.status()->id;
      world.wait_for_stop();
    });
    world.eventually([&] { return static_cast<bool>(relay); }, "The relay doesn't join.");
    auto cluster = remote_cluster::connect({{"relay:7400"}}).value();
    auto forwarded = cluster.client().watch(prefix("key")).value();
    ASSERT_TRUE(world.membership().activate(relay));
    world.eventually([&] { return static_cast<bool>(cluster.status()->applied); },
                     "The relay gets no replica.");
    sleep_for(2s);
    const auto local = cluster.client().watch(prefix("other")).value();
    for (const auto* value : {"1", "2", "3"})
      ASSERT_TRUE(world.client().put("key", value));
    sleep_for(10s);
    world.crash("relay", 1s);
    for (const auto* value : {"1", "2", "3"}) {
      const auto update = forwarded.next(30s).value();
      ASSERT_TRUE(update) << "Event " << value << " is lost.";
      EXPECT_EQ(update->events.at(0).now.value, value);
    }
  });
}

TEST(failover, shards_move_only_when_their_process_fails) {
  expect_pass([](simulation& world) {
    start_three_nodes(world);
    shard_fleet fleet{world};
    std::vector<std::string> workers;
    for (const auto* name : {"a", "b", "c"}) {
      fleet.start(workers.emplace_back(name));
      fleet.await_shares(workers);
    }
    fleet.releases = 0;
    world.crash(world.leader(), 4s);
    sleep_for(6s);
    EXPECT_EQ(fleet.releases, 0) << "after the leader's crash";

    const auto former = fleet.owned["b"].begin()->second;
    world.pause("b", 8s);
    fleet.await_shares({"a", "c"});
    EXPECT_FALSE(world.client().run({{former.still_held}, {put_request{"key", ""}}})->succeeded);
    fleet.await_shares(workers);

    fleet.releases = 0;
    world.crash("a", permanently);
    fleet.await_shares({"b", "c"});
    EXPECT_EQ(fleet.releases, 0) << "after the coordinator's crash";

    std::set<long> deaths;
    fleet.start("dies", [&] {
      deaths.insert(world.elapsed() / 1s);
      std::_Exit(1);
    });
    const auto keep_their_share = [&] {
      return fleet.owned["b"].size() + fleet.owned["c"].size() >= 8;
    };
    for (const auto end = world.elapsed() + 12s; world.elapsed() < end; sleep_for(10ms))
      world.eventually(keep_their_share,
                       "Healthy processes lack shards for longer than a move takes.", 200ms);
    EXPECT_TRUE(!deaths.empty() && deaths.size() <= 3) << deaths.size();
    fleet.await_shares({"b", "c"});

    fleet.start("hangs", [] { sleep_for(1h); });
    world.eventually([&] { return !fleet.owned["hangs"].empty(); }, "A newcomer gets no shard.");
    fleet.await_shares({"b", "c"});
  });
}

TEST(failover, a_rolling_restart_fails_no_call_and_moves_a_shard_at_most_twice) {
  expect_pass([](simulation& world) {
    shard_fleet fleet{world};
    for (const auto& name : three_names)
      fleet.start(name);
    fleet.await_replies(three_names);
    fleet.acquisitions.clear();
    for (const auto& name : three_names) {
      EXPECT_EQ(world.stop(name), 0);
      EXPECT_TRUE(fleet.owned[name].empty());
      fleet.start(name);
      fleet.await_replies(three_names);
    }
    for (const auto& [number, moves] : fleet.acquisitions)
      EXPECT_LE(moves, 2) << "shard " << number;
  });
}

TEST(failover, calls_continue_after_a_crash_a_pause_and_a_cycle) {
  expect_pass([](simulation& world) {
    shard_fleet fleet{world};
    fleet.allowed_errors = {errc::outcome_unknown, errc::deadline_exceeded};
    for (const auto& name : three_names)
      fleet.start(name);
    fleet.await_replies(three_names);
    world.crash("n1", 8s);
    fleet.await_replies({"n2", "n3"});
    fleet.await_replies(three_names);
    world.pause("n2", 10s);
    fleet.await_replies({"n1", "n3"});
    fleet.await_replies(three_names);

    // Two handlers wait for each other for an hour. A hand-off waits for half of `patience`.
    const auto observer = shards::join(world.client(), "set", {}, {12, 0}).value();
    [[maybe_unused]] const auto cycle = observer.async_call("ping", "", 1h);
    world.eventually([&] { return fleet.cycle_handlers.size() == 2; }, "The cycle doesn't form.");
    const auto before = world.elapsed();
    world.stop(std::string{fleet.cycle_handlers["ping"]});
    EXPECT_LT(world.elapsed() - before, 23s);
  });
}

} // namespace
} // namespace simulation_test
