// The unchanged saga example under random faults. The checks use only its HTTP API and its jobs.
#include "examples/saga/saga.hpp"

#include "tests/simulation/helpers.hpp"

#include <httplib.h>
#include <nlohmann/json.hpp>
#include <quorate/application.hpp>
#include <quorate/testing/memory_database.hpp>

#include <map>
#include <set>

int saga_main(int argc, char** argv);

namespace simulation_test {
namespace {

using nlohmann::json;

quorate::testing::memory_database& saga_database() {
  static quorate::testing::memory_database shared_by_all_processes;
  return shared_by_all_processes;
}

int saga_main_with_database(int argc, char** argv) {
  durable_options options;
  options.database = saga_database().handle();
  options.idle_timeout = 100ms;
  return service::durable_service{}
    .host(saga::orders, saga::order_behavior(), options)
    .host(saga::stocks, saga::stock_behavior(), options)
    .run(argc, argv);
}

class saga_scenario {
public:
  saga_scenario(simulation& world, int (*process_main)(int, char**)) : world_(world) {
    for (const auto& name : three_names)
      world.start(name, process_main, {"--api", "0.0.0.0:8080"});
    world.start("w1", [this](const node_options& options) { work(options, false); });
    world.start("w2", [this](const node_options& options) { work(options, true); });
  }

  void step() {
    const auto sku = skus_[world_.random(2)];
    const auto choice = world_.random(10);
    if (choice < 2) {
      const auto count = 1 + world_.random(12);
      post("stock/" + sku + "/restock", {{"count", count}});
      restocked_[sku] += static_cast<int>(count);
    } else if (choice == 2 && !placed_.empty()) {
      post("orders/" + std::to_string(placed_.size() - 1) + "/cancel", json::object());
    } else if (choice == 3) {
      cancel_a_charge();
    } else {
      json order{{"wanted", {{sku, 1 + world_.random(3)}, {skus_[world_.random(2)], 1}}},
                 {"cents", 1 + world_.random(card_limit + card_limit / 5)},
                 {"timeout_ms", world_.random(4) == 0 ? world_.random(1'000) : 3'600'000}};
      post("orders/" + std::to_string(placed_.size()) + "/place", order);
      placed_.push_back(std::move(order));
    }
  }

  void check() {
    std::map<std::string, int> sold;
    std::map<std::string, int> paid;
    for (std::size_t number = 0; number < placed_.size(); ++number) {
      const auto key = std::to_string(number);
      json order;
      // An order that has lost a reply would wait for an hour.
      world_.eventually(
        [&] {
          order = post("orders/" + key + "/show", json::object());
          return order["status"] != "reserving" && order["status"] != "paying";
        },
        "Order " + key + " doesn't finish.");
      EXPECT_EQ(order["wanted"], placed_[number]["wanted"]);
      EXPECT_GE(order["unreserved"], 0) << "Order " << key << " has got a reply twice.";
      EXPECT_LE(charge_jobs_[key].size(), 1U) << "Order " << key << " is charged twice.";
      if (order["status"] != "confirmed")
        continue;
      EXPECT_EQ(order["receipt"], "receipt " + key);
      paid[key] = placed_[number]["cents"];
      for (const auto& item : order["wanted"].items())
        sold[item.key()] += item.value().get<int>();
    }
    world_.eventually([&] { return is_settled(); }, "Messages or jobs remain.");
    for (const auto& sku : skus_)
      EXPECT_EQ(post("stock/" + sku + "/restock", json::object()),
                (json{{"available", restocked_[sku] - sold[sku]},
                      {"sold", sold[sku]},
                      {"held", json::object()}}));
    for (const auto sets = list_durable_sets(world_.client()).value(); const auto& set : sets)
      EXPECT_EQ(set.rows, 0U) << "Reservations are left.";
    // The provider keeps its refunds, because a cancelled job's handler can still try to charge.
    std::map<std::string, int> charged;
    for (const auto& [order, cents] : charges_)
      if (cents != 0)
        charged[order] = cents;
    EXPECT_EQ(charged, paid);
  }

private:
  static constexpr int card_limit = 1'000;

  /// Repeats the request at random processes until it succeeds.
  json post(const std::string& path, const json& body) {
    const httplib::Headers headers{{"Idempotency-Key", std::to_string(++requests_)}};
    json out;
    const auto succeeds = [&] {
      httplib::Client connection{three_names[world_.random(3)], 8080};
      connection.set_connection_timeout(500ms);
      connection.set_read_timeout(1s);
      const auto response = connection.Post('/' + path, headers, body.dump(), "application/json");
      if (response)
        out = json::parse(response->body);
      world_.require(!response || response->status == 200 || out["error"]["retry"] != "never",
                     path + " fails: " + out.dump());
      return response && response->status == 200;
    };
    world_.eventually(succeeds, path + " keeps failing.");
    return out;
  }

  void cancel_a_charge() {
    call_limits limits;
    limits.each = 500ms;
    queue payments{world_.client().with_limits(limits), "payments"};
    for (const auto& each : payments.list(job_state::waiting).value_or(job_page{}).jobs)
      if (each.name.rfind("charge/", 0) == 0)
        return static_cast<void>(payments.cancel(each.name));
  }

  /// The payment provider, whose idempotency key is the order's key.
  result<std::string> pay(const job& claimed) {
    const auto value = json::parse(claimed.value);
    const auto order = value["order"].get<std::string>();
    sleep_for(1ms * world_.random(600));
    if (claimed.name.rfind("refund/", 0) == 0)
      return charges_[order] = 0, "";
    charge_jobs_[order].insert(claimed.name);
    if (value["cents"] > card_limit)
      return make_error(errc::job_rejected, "declined");
    charges_.emplace(order, value["cents"].get<int>());
    if (world_.random(5) == 0)
      return make_error(errc::outcome_unknown, "The provider's response was lost.");
    return "receipt " + order;
  }

  /// A worker with writes records its result itself, so the leader sends the reply afterwards.
  void work(node_options options, bool has_writes) {
    options.work_lease = 2s;
    const work_options policy{2, 50ms, 1s, 1'000};
    const auto plain = [this](const job& x) { return pay(x); };
    const auto with_writes = [this](const job& x) {
      const auto receipt = pay(x);
      return receipt ? result<job_completion>{job_completion{*receipt}} : receipt.error();
    };
    with_client(world_, options, true, [&](const client& store) {
      queue payments{store, "payments"};
      for (;; sleep_for(100ms))
        if (const auto workers = has_writes ? payments.work_with_writes(2, with_writes, policy)
                                            : payments.work(2, plain, policy))
          return world_.wait_for_stop();
    });
  }

  bool is_settled() {
    const auto sets = list_durable_sets(world_.client()).value();
    for (const auto& set : sets) {
      EXPECT_EQ(set.dead_letters, 0U);
      if (set.messages != 0)
        return false;
    }
    return queue{world_.client(), "payments"}.list(job_state::waiting).value().jobs.empty()
           && world_.client().range(prefix("_quorate/1/entities/orders/asked/"))->entries.empty();
  }

  simulation& world_;
  const std::vector<std::string> skus_{"tea", "cups"};
  int requests_ = 0;
  std::vector<json> placed_;
  std::map<std::string, int> restocked_;
  std::map<std::string, int> charges_;                       ///< By order; zero: refunded.
  std::map<std::string, std::set<std::string>> charge_jobs_; ///< By order.
};

TEST(saga, loses_and_doubles_no_stock_and_no_payment) {
  expect_pass([](simulation& world) {
    // The workers use the scenario until the seed ends.
    static saga_scenario scenario{world, saga_main};
    scenario.step();
    {
      const background_load load{100ms, [] { scenario.step(); }};
      fault_options faults;
      faults.duration_max = 4s;
      faults.interval = 1s;
      world.run_with_faults(12s, faults);
    }
    scenario.check();
  });
}

TEST(saga, stays_right_with_a_database_that_fails) {
  expect_pass([](simulation& world) {
    static saga_scenario scenario{world, saga_main_with_database};
    scenario.step();
    {
      const background_load load{100ms, [] { scenario.step(); }};
      const background_load outages{1s, [&] {
                                      saga_database().set_available(world.random(3) != 0);
                                      sleep_for(1ms * world.random(2'000));
                                      saga_database().set_available(true);
                                    }};
      fault_options faults;
      faults.duration_max = 4s;
      faults.interval = 1s;
      world.run_with_faults(12s, faults);
    }
    saga_database().set_available(true);
    scenario.check();
  });
}

TEST(saga, reports_a_lasting_outage_of_its_database) {
  expect_pass([](simulation& world) {
    for (const auto& name : three_names)
      world.start(name, saga_main_with_database, {"--api", "off"});
    const auto is_reported = [&](health_check check) {
      const auto found = assess_health({read_application_facts(world.client(), 3s)}).problems;
      return std::any_of(found.begin(), found.end(),
                         [&](const auto& x) { return x.check == check; });
    };
    sleep_for(10s);
    EXPECT_FALSE(is_reported(health_check::refused_partitions));
    saga_database().set_available(false);
    sleep_for(10s);
    EXPECT_TRUE(is_reported(health_check::refused_partitions));
    saga_database().set_available(true);
    world.eventually([&] { return !is_reported(health_check::refused_partitions); },
                     "The report stays.");
  });
}

} // namespace
} // namespace simulation_test
