// Nodes and clients that are destroyed while they are in use.
#include "tests/simulation/helpers.hpp"

namespace simulation_test {
namespace {

/// A closing connection once lost its alarm. A new connection then delayed the shutdown until its
/// handshake timeout, and an older connection was freed twice.
TEST(shutdown, a_node_stops_while_it_forwards_a_watch_for_a_silent_client) {
  const auto scenario = [](simulation& world, std::chrono::seconds age) {
    start_three_nodes(world);
    world.start("relay", [&](node_options options) {
      options.role = "worker"; // Has no replica, so it can't serve the watch itself.
      with_client(world, options, false, [&](const client&) { world.wait_for_stop(); });
    });
    bool is_watching = false;
    world.start("app", [&](const node_options&) {
      auto cluster = remote_cluster::connect({{"relay:7400"}}).value();
      auto store = cluster.client();
      ASSERT_TRUE(store.put("key", ""));
      const auto changes = store.watch(prefix("key")).value();
      is_watching = true;
      world.wait_for_stop();
    });
    for (const auto& name : three_names)
      world.cut_link("app", name, permanently);
    world.eventually([&] { return is_watching; }, "The watch doesn't start.");
    sleep_for(age);
    world.pause("app", 10s); // The relay then waits for its peer to close the connection.
    const auto before = world.elapsed();
    EXPECT_EQ(world.stop("relay"), 0);
    EXPECT_LT((world.elapsed() - before) / 1ms, 1'500);
  };
  for (const auto age : {0s, 6s})
    expect_pass([&](simulation& world) { scenario(world, age); });
}

/// Starts a process that can own the only shard of `set`, and that replies with its name.
void start_owner(simulation& world, const std::string& name) {
  world.start(name, [&world](node_options options) {
    options.role = "worker";
    with_client(world, options, false, [&](const client& store) {
      shard_callbacks callbacks;
      callbacks.on_call = [&](incoming_call call) { call.reply(options.name); };
      const auto set = shards::join(store, "set", callbacks, {1}).value();
      world.wait_for_stop();
    });
  });
}

/// Starts a remote client that passes `set` to `work`.
void start_caller(simulation& world, const std::string& name,
                  const std::function<void(const shards&)>& work) {
  world.start(name, [&world, work](const node_options& options) {
    with_client(world, options, true, [&](const client& store) {
      work(shards::join(store, "set", {}, {1, 0}).value());
    });
  });
}

TEST(shutdown, a_call_that_crosses_the_hand_off_reaches_the_next_owner) {
  const auto scenario = [](simulation& world) {
    start_three_nodes(world);
    std::string last_owner;
    start_owner(world, "old");
    start_caller(world, "caller", [&](const shards& set) {
      for (;; sleep_for(1ms))
        last_owner = set.call("key", "").value();
    });
    world.eventually([&] { return last_owner == "old"; }, "The first owner doesn't reply.");
    start_owner(world, "new");
    for (const auto& name : three_names) // The caller learns of the hand-off late.
      world.cut_link("caller", name, 1s);
    world.stop("old");
    world.eventually([&] { return last_owner == "new"; }, "The next owner doesn't reply.");
  };
  expect_pass(scenario, 8);
}

/// The first call of a connection also waits for the call network's thread and for authorization.
TEST(shutdown, a_caller_that_connects_during_the_shutdown_reaches_the_next_owner) {
  const auto scenario = [](simulation& world) {
    constexpr std::size_t caller_count = 12;
    start_three_nodes(world);
    start_owner(world, "old");
    bool is_stopping = false;
    std::size_t reply_count = 0;
    for (std::size_t i = 0; i < caller_count; ++i)
      start_caller(world, "caller" + std::to_string(i), [&](const shards& set) {
        while (!is_stopping)
          sleep_for(1ms);
        sleep_for(1us * world.random(15'000));
        static_cast<void>(set.call("key", "").value());
        ++reply_count;
        world.wait_for_stop();
      });
    sleep_for(500ms);
    start_owner(world, "new");
    for (std::size_t i = 0; i < caller_count; ++i)
      for (const auto& name : three_names)
        world.cut_link("caller" + std::to_string(i), name, 1s);
    is_stopping = true;
    world.stop("old");
    world.eventually([&] { return reply_count == caller_count; }, "A caller has no reply.");
  };
  expect_pass(scenario, 4);
}

TEST(shutdown, of_many_leases_in_an_outage_does_not_wait_for_each_lease) {
  expect_pass([](simulation& world) {
    start_three_nodes(world);
    auto store = world.client();
    std::vector<lease> leases;
    while (leases.size() < 200)
      leases.push_back(store.lease(1h).value());
    world.power_off(three_names, permanently);
    const auto before = world.elapsed();
    leases.clear();
    EXPECT_LT((world.elapsed() - before) / 1s, 5);
  });
}

/// Uses every feature until `shut_down` has returned. Requests may fail, but must return.
void use_everything(simulation& world, client store, bool has_node,
                    const std::function<void()>& shut_down) {
  shard_callbacks callbacks;
  if (has_node)
    callbacks.on_call = [&](incoming_call call) {
      call.reply(store.put("key", "") ? "saved" : "failed");
    };
  const auto set = shards::join(store, "set", callbacks, {4, has_node ? 1U : 0U});
  queue jobs{store, "jobs"};
  const auto workers = jobs.work(1, [](const job&) -> result<std::string> { return ""; });
  const auto changes = store.watch(prefix("key"), {}, [](const result<watch_update>&) {});
  const auto peers = presence::announce(store, "");
  election chief{store, "chief"};
  const auto campaign = chief.campaign("", {2s}, [](const result<fencing_token>&) {});
  const auto observer = chief.observe([](const std::optional<elected>&) {});
  const background_load load{20ms, [&] {
                               const auto id = std::to_string(world.random(1'000));
                               auto added = jobs.async_add(id, "");
                               auto granted = store.async_lease(1s);
                               if (set)
                                 static_cast<void>(set->call(id, ""));
                               added.wait();
                               granted.wait();
                             }};
  sleep_for(1us * world.random(200'000));
  shut_down();
}

/// Destroys the node or connection either before or after the objects that depend on it.
void run_briefly(simulation& world, node_options options) {
  options.work_lease = options.deadline = 2s;
  std::optional<node> local;
  std::optional<remote_cluster> remote;
  if (world.random(3) != 0)
    local = node::start(options).value();
  else
    remote = remote_cluster::connect({world.addresses()}).value();
  if (world.random(4) == 0)
    return sleep_for(1us * world.random(10'000));
  use_everything(world, local ? local->client() : remote->client(), local.has_value(), [&] {
    if (local && world.random(2) == 0)
      static_cast<void>(local->stop());
    if (world.random(2) == 0) {
      local.reset();
      remote.reset();
    }
  });
}

TEST(shutdown, completes_at_any_moment_and_in_any_order) {
  expect_pass([](simulation& world) {
    world.start_node("n2");
    world.start_node("n3");
    std::map<std::string, int> shutdowns{{"n1", 0}, {"a", 0}, {"b", 0}};
    for (auto& entry : shutdowns)
      world.start(entry.first, [&](const node_options& options) {
        run_briefly(world, options);
        ++entry.second;
      });
    world.run_with_faults(
      10s, {{fault_kind::pause, fault_kind::cut_link, fault_kind::restart}, {}, 1s, 4s});
    for (const auto& before : std::map{shutdowns})
      world.eventually([&] { return shutdowns[before.first] > before.second; },
                       before.first + " hangs.");
  });
}

} // namespace
} // namespace simulation_test
