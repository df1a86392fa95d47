// The health check of a database that doesn't match the store.
#include "quorate/health.hpp"
#include "quorate/quorate.hpp"
#include "quorate/testing/memory_database.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace database_health_test {
namespace {

using namespace std::chrono_literals;
using quorate::wait_until;

struct tally {
  std::uint64_t total = 0;
  QUORATE_SCHEMA("tally", 1, total)
};
struct increase {
  using reply = std::uint64_t;
  std::uint64_t amount = 0;
  QUORATE_SCHEMA("increase", 1, amount)
};

std::uint64_t increase_tally(quorate::durable_entity<tally>& self, const increase& x) {
  return self->total += x.amount;
}

/// An idle set whose database has been emptied.
class refused_partitions : public testing::Test {
protected:
  void SetUp() override {
    quorate::durable_options options;
    options.database = database.handle();
    host = quorate::durable_entities::join(
             cluster.client(), "tallies",
             quorate::durable_behavior<tally>{}.on<increase>(increase_tally), options)
             .value();
    ASSERT_TRUE(host->request("k", increase{1}));
    ASSERT_TRUE(await_report(false));
    complete = database.dump();
    database.restore({});
    ASSERT_TRUE(await_report(true));
  }

  static quorate::local_cluster_options single_node() {
    quorate::local_cluster_options out;
    out.nodes = 1;
    out.deadline = 30s;
    return out;
  }
  /// Waits for a complete reading with or without the problem, and stores it in `reported`.
  bool await_report(bool is_expected) {
    return wait_until([&] {
      const auto findings = quorate::assess_health({read_application_facts(cluster.client(), 30s)});
      reported.reset();
      for (const auto& problem : findings.problems)
        if (problem.check == quorate::health_check::refused_partitions)
          reported = problem;
      return findings.unknown.empty() && reported.has_value() == is_expected;
    });
  }

  quorate::local_cluster cluster = quorate::local_cluster::start(single_node()).value();
  quorate::testing::memory_database database;
  quorate::testing::memory_database complete;
  std::optional<quorate::durable_entities> host;
  std::optional<quorate::health_problem> reported;
};

TEST_F(refused_partitions, are_reported_on_an_idle_set_until_the_database_is_complete) {
  EXPECT_EQ(reported->name, "tallies");
  EXPECT_TRUE(reported->is_outage);
  EXPECT_THAT(reported->message, testing::HasSubstr("refuses 64 shards."));
  EXPECT_THAT(reported->message, testing::HasSubstr("entity reconcile tallies --postgres URL"));
  database.restore(complete);
  EXPECT_TRUE(await_report(false));
}

TEST_F(refused_partitions, are_no_longer_reported_when_their_host_has_left) {
  host.reset();
  EXPECT_TRUE(await_report(false));
}

} // namespace
} // namespace database_health_test
