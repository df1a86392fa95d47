// The unchanged example programs under random faults. The build renames their `main` functions.
#include "tests/simulation/helpers.hpp"

#include <httplib.h>
#include <nlohmann/json.hpp>
#include <quorate/application.hpp>

#include <future>
#include <set>
#include <stdexcept>

int cart_main(int argc, char** argv);
int feeds_main(int argc, char** argv);
int ledger_main(int argc, char** argv);
int scheduler_main(int argc, char** argv);
int shop_main(int argc, char** argv);

namespace simulation_test {
namespace {

/// Sends a request to a random process. Returns the body of a successful response.
std::optional<std::string> http(simulation& world, const std::string& method,
                                const std::string& path, const std::string& body = {},
                                const httplib::Headers& headers = {}) {
  httplib::Client connection{three_names[world.random(3)], 8080};
  connection.set_connection_timeout(1s);
  connection.set_read_timeout(2s);
  httplib::Request request;
  request.method = method;
  request.path = path;
  request.body = body;
  request.headers = headers;
  const auto response = connection.send(request);
  return response && response->status == 200 ? std::optional{response->body} : std::nullopt;
}

void run_example_under_faults(simulation& world, const std::function<void()>& step) {
  const background_load load{250ms, step};
  world.run_with_faults(40s);
}

/// The signal is pending when the node has joined, so the shutdown races with the service's start.
void expect_exit_on_early_sigterm(const simulation::program& main) {
  const auto scenario = [&](simulation& world) {
    for (const auto& name : three_names)
      world.start(name, main);
    sleep_for(1ms);
    EXPECT_EQ(world.stop("n1"), 0);
  };
  expect_pass(scenario, 8);
}

TEST(examples, feeds_exits_on_sigterm_during_its_start) {
  expect_exit_on_early_sigterm(feeds_main);
}

TEST(examples, scheduler_exits_on_sigterm_during_its_start) {
  expect_exit_on_early_sigterm(scheduler_main);
}

TEST(examples, on_shutdown_reports_a_sigterm_that_came_before_it) {
  expect_exit_on_early_sigterm([](int argc, char** argv) {
    std::promise<void> stopped;
    return service::run_application(argc, argv, {}, [&](service::application& self) {
      self.on_shutdown([&] { stopped.set_value(); });
      stopped.get_future().wait();
      return result<void>{};
    });
  });
}

/// Sends SIGTERM to a process whose function has started, and expects that exit code.
void stop_during(simulation& world, const std::function<void(service::application&)>& function,
                 int exit_code = 0) {
  bool has_started = false;
  for (const auto& name : three_names)
    world.start(name, [&, is_stopped = name == "n1"](int argc, char** argv) {
      return service::run_application(argc, argv, {}, [&](service::application& self) {
        has_started = has_started || is_stopped;
        is_stopped ? function(self) : self.wait_for_shutdown();
        return result<void>{};
      });
    });
  world.eventually([&] { return has_started; }, "The function doesn't start.");
  sleep_for(1s);
  EXPECT_EQ(world.stop("n1"), exit_code);
}

TEST(examples, a_function_that_throws_stops_its_node_and_exits_with_an_error) {
  const auto scenario = [](simulation& world) {
    const auto function = [](service::application& self) {
      self.wait_for_shutdown();
      throw std::runtime_error{"broken"};
    };
    stop_during(world, function, 1);
  };
  expect_pass(scenario, 2);
}

TEST(examples, a_function_that_checks_for_the_shutdown_finishes_its_long_step) {
  const auto scenario = [](simulation& world) {
    bool has_returned = false;
    stop_during(world, [&](service::application& self) {
      while (!self.shutdown_requested())
        sleep_for(10s);
      has_returned = true;
    });
    EXPECT_TRUE(has_returned);
  };
  expect_pass(scenario, 2);
}

TEST(examples, a_function_that_never_checks_for_the_shutdown_does_not_prevent_it) {
  const auto scenario = [](simulation& world) {
    stop_during(world, [](service::application&) { sleep_for(24h); });
    EXPECT_LT(world.elapsed(), 1min);
  };
  expect_pass(scenario, 2);
}

TEST(examples, an_on_shutdown_callback_that_throws_does_not_abort_the_process) {
  const auto scenario = [](simulation& world) {
    stop_during(world, [](service::application& self) {
      self.on_shutdown([] { throw std::runtime_error{"a bug"}; });
      self.wait_for_shutdown();
    });
  };
  expect_pass(scenario, 2);
}

TEST(examples, feeds_serves_the_latest_news_after_faults) {
  expect_pass([](simulation& world) {
    int edition = 0;
    world.start("publisher", [&](const node_options&) {
      httplib::Server server;
      server.Get("/", [&](const httplib::Request&, httplib::Response& response) {
        response.set_content(std::to_string(edition), "text/plain");
      });
      server.listen("0.0.0.0", 80);
    });
    for (const auto& name : three_names)
      world.start(name, feeds_main, {"--http", "0.0.0.0:8080"});
    const std::vector<std::string> paths{"/feeds/a", "/feeds/b", "/feeds/c", "/feeds/d"};
    for (const auto& path : paths)
      world.eventually([&] { return http(world, "PUT", path, "http://publisher:80/").has_value(); },
                       "A feed can't be added.");
    run_example_under_faults(world, [&] { http(world, "GET", paths[++edition % paths.size()]); });
    for (const auto& path : paths)
      world.eventually([&] { return http(world, "GET", path) == std::to_string(edition); },
                       path + " stays outdated.");
  });
}

TEST(examples, shop_reserves_each_order_once) {
  expect_pass([](simulation& world) {
    constexpr std::size_t stock = 10'000;
    for (const auto& name : three_names)
      world.start(name, shop_main);
    auto store = world.client();
    ASSERT_TRUE(store.put("stock/book", std::to_string(stock)));
    queue orders{store, "orders"};
    std::size_t placed = 0;
    run_example_under_faults(world, [&] {
      const auto id = std::to_string(++placed);
      world.eventually([&] { return static_cast<bool>(orders.add(id, "book")); },
                       "An order can't be placed.");
    });
    world.eventually([&] { return orders.list(job_state::waiting).value().jobs.empty(); },
                     "Orders stay in the queue.");
    EXPECT_EQ(store.range(prefix("order/")).value().entries.size(), placed);
    EXPECT_EQ(store.get("stock/book").value()->value, std::to_string(stock - placed));
  });
}

#ifdef QUORATE_HAS_LEDGER
/// Three ledger processes, and a client that repeats each request until it succeeds.
class ledger_cluster {
public:
  explicit ledger_cluster(simulation& world) : world_(world) {
    for (const auto& name : three_names)
      world.start(name, ledger_main, {"--api", "0.0.0.0:8080"});
  }

  void post(const std::string& account, const std::string& action, int amount,
            const std::string& name = {}, int expires_ms = 0) {
    const httplib::Headers headers{{"Content-Type", "application/json"},
                                   {"Idempotency-Key", std::to_string(++requests_)}};
    const auto path = "/accounts/" + account + "/order";
    const auto body = nlohmann::json{
      {"kind", action},
      {"amount", amount},
      {"name", name},
      {"expires_in",
       expires_ms}}.dump();
    world_.eventually([&] { return http(world_, "POST", path, body, headers).has_value(); },
                      "A request to the ledger keeps failing.");
  }

  void await_balance(const std::string& account, int balance) {
    const auto expected = R"("balance":")" + std::to_string(balance) + '"';
    const auto matches = [&] {
      return http(world_, "POST", "/accounts/" + account + "/order", "{}",
                  {{"Content-Type", "application/json"}})
               .value_or("")
               .find(expected)
             != std::string::npos;
    };
    world_.eventually(matches, "Account " + account + " doesn't reach " + expected);
  }

private:
  simulation& world_;
  int requests_ = 0;
};

TEST(examples, ledger_books_each_transfer_and_expiry_once) {
  expect_pass([](simulation& world) {
    ledger_cluster ledger{world};
    std::map<std::string, int> balances;
    for (const auto* account : {"0", "1", "2", "3"}) {
      ledger.post(account, "deposit", 100'000);
      balances[account] = 100'000;
    }
    int amount = 0;
    run_example_under_faults(world, [&] {
      const auto sender = std::to_string(world.random(4));
      const auto receiver = std::to_string(world.random(4));
      const auto text = std::to_string(++amount);
      if (sender == receiver)
        return ledger.post(sender, "reserve", amount, text, 3'000);
      ledger.post(sender, "transfer", amount, receiver);
      balances[sender] -= amount;
      balances[receiver] += amount;
    });
    for (const auto& [account, balance] : balances)
      ledger.await_balance(account, balance);
  });
}

void expire_after_an_hour(simulation& world, bool skips_ahead) {
  ledger_cluster ledger{world};
  ledger.post("ada", "deposit", 100);
  ledger.post("ada", "reserve", 30, "hotel", 3'600'000);
  world.power_off(three_names, 1s);
  if (skips_ahead)
    world.step_wall_clock(59min);
  else
    sleep_for(59min);
  sleep_for(30s);
  ledger.await_balance("ada", 70);
  sleep_for(30s);
  ledger.await_balance("ada", 100);
}

TEST(examples, ledger_fires_an_hour_long_reminder_after_a_power_failure) {
  expect_pass([](simulation& world) { expire_after_an_hour(world, true); });
}

/// The long run enables this test, which simulates every heartbeat of the hour.
TEST(whole_hour, DISABLED_ledger_fires_its_reminder) {
  simulation_options options{1};
  options.time_limit = options.cpu_limit = 2h;
  options.replay_checks = 0;
  EXPECT_TRUE(
    passes_simulation(options, [](simulation& world) { expire_after_an_hour(world, false); }));
}
#endif

#ifdef QUORATE_HAS_CART
TEST(examples, cart_exits_on_sigterm_during_its_start) {
  expect_exit_on_early_sigterm(cart_main);
}

TEST(examples, cart_keeps_every_confirmed_item) {
  expect_pass([](simulation& world) {
    for (const auto& name : three_names)
      world.start(name, cart_main, {"--api", "0.0.0.0:8080"});
    std::map<std::string, std::set<std::string>> confirmed;
    int items = 0;
    const auto add_item = [&] {
      const auto cart = "/carts/" + std::to_string(world.random(4));
      const auto item = "item" + std::to_string(++items);
      return http(world, "PUT", cart + '/' + item, "1") && confirmed[cart].insert(item).second;
    };
    run_example_under_faults(world, add_item);
    world.eventually(add_item, "The shop doesn't recover.");
    for (const auto& cart : confirmed) {
      std::optional<std::string> content;
      world.eventually([&] { return (content = http(world, "GET", cart.first)).has_value(); },
                       cart.first + " doesn't reply.");
      for (const auto& item : cart.second)
        EXPECT_NE(content->find('"' + item + '"'), std::string::npos) << item << " is lost.";
    }
  });
}
#endif

} // namespace
} // namespace simulation_test
