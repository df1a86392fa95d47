// Replies from job queues and from other sets, on a cluster in this process.
#include "quorate/quorate.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::replies_test {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

struct outcomes {
  std::vector<std::string> all;
  QUORATE_SCHEMA("outcomes", 1, all)
};
struct price {
  std::int64_t cents = 0;
  QUORATE_SCHEMA("price", 1, cents)
};
struct quote {
  using reply = price;
  int weight = 0;
  QUORATE_SCHEMA("quote", 1, weight)
};
/// The same types in a later release.
struct price_with_currency {
  std::int64_t cents = 0;
  std::string currency = "EUR";
  QUORATE_SCHEMA("price", 1, cents, currency)
};
struct newer_quote {
  using reply = price_with_currency;
  int weight = 0;
  QUORATE_SCHEMA("quote", 1, weight)
};
struct start {
  using reply = std::string;
  bool asks_queue = true;
  QUORATE_SCHEMA("start", 1, asks_queue)
};
struct read_outcomes {
  using reply = outcomes;
  QUORATE_SCHEMA("read", 1)
};

constexpr entity_set<outcomes, start, read_outcomes> askers{"askers"};
constexpr entity_set<outcomes, quote> carriers{"carriers"};
constexpr job_queue<quote> quotes{"quotes"};

class durable_replies : public testing::Test {
protected:
  durable_entities join_askers() {
    durable_behavior<outcomes> behavior;
    behavior
      .on<start>([](auto& self, const start& x) -> std::string {
        if (x.asks_queue)
          return self.ask(quotes, quote{7});
        self.ask(carriers["c"], quote{7});
        return "c";
      })
      .on<read_outcomes>([](auto& self, const read_outcomes&) { return self.state(); })
      .on_reply<quote>([](auto& self, const result<price>& reply) {
        self->all.push_back(self.sender() + ' '
                            + (reply ? std::to_string(reply->cents) : to_string(reply.error())));
      });
    durable_options options;
    options.on_problem = [](const std::string&, const error&) {};
    return durable_entities::join(cluster.client(), askers, behavior, options).value();
  }

  std::string ask(bool asks_queue = true) {
    return host.request(askers["a"], start{asks_queue}).value();
  }
  /// Waits for the next reply, which must be the only one, and come from `sender`.
  std::string outcome_from(const std::string& sender) {
    std::vector<std::string> all;
    ++expected;
    EXPECT_TRUE(wait_until([&] {
      return (all = host.request(askers["a"], read_outcomes{}).value().all).size() >= expected;
    }));
    EXPECT_EQ(all.size(), expected);
    EXPECT_EQ(all.at(expected - 1).substr(0, sender.size() + 1), sender + ' ');
    return all.at(expected - 1).substr(sender.size() + 1);
  }
  static std::string finish_job(queue& from, result<std::string> outcome) {
    claim_options options;
    options.wait = 20s;
    const auto claimed = from.claim(options).value().value();
    EXPECT_EQ(claimed.content.value, R"({"weight":7})");
    EXPECT_TRUE(from.complete(claimed.handle, std::move(outcome)).value());
    return claimed.content.name;
  }

  local_cluster cluster = start_single_node();
  durable_entities host = join_askers();
  queue jobs{cluster.client(), "quotes"};
  std::size_t expected = 0;
};

TEST_F(durable_replies, come_from_a_typed_worker) {
  const auto workers = quotes.work(cluster.client(), 2, [](const job&, const quote& x) {
    return price{x.weight * (std::int64_t{1} << 58) + 1};
  });
  EXPECT_EQ(outcome_from(ask()), "2017612633061982209");
}

TEST_F(durable_replies, come_from_a_worker_that_returns_json_or_fails) {
  ask();
  EXPECT_EQ(outcome_from(finish_job(jobs, "{\"cents\": 5, \"added_later\": true}\n")), "5");
  ask();
  EXPECT_THAT(outcome_from(finish_job(jobs, R"({"cents": "many"})")),
              HasSubstr("is done, but its result is invalid: The field 'cents' must be"));
  ask();
  const auto failed = finish_job(jobs, make_error(errc::job_rejected, "too heavy"));
  EXPECT_THAT(outcome_from(failed), testing::MatchesRegex("job_rejected: .*too heavy"));
  ASSERT_TRUE(jobs.retry(failed).value());
  finish_job(jobs, "{}");
  ask();
  EXPECT_EQ(outcome_from(finish_job(jobs, "{}")), "0") << "The retried job has replied again.";
}

TEST_F(durable_replies, come_from_a_job_that_a_client_ends) {
  const auto cancelled = ask();
  ASSERT_TRUE(jobs.cancel(cancelled).value());
  EXPECT_EQ(outcome_from(cancelled), "key_absent: The job was cancelled.");
  const auto cleared = ask();
  ASSERT_EQ(jobs.clear(job_state::waiting).value(), 1U);
  EXPECT_EQ(outcome_from(cleared), "key_absent: The job was cancelled.");
  const auto workers = jobs.work_with_writes(
    1, [](const job&) -> result<job_completion> { return job_completion{R"({"cents":3})"}; });
  EXPECT_EQ(outcome_from(ask()), "3");
}

TEST_F(durable_replies, need_no_permission_of_the_worker_on_the_set) {
  const access_control auth{cluster.client()};
  ASSERT_TRUE(auth.add_user("root") && auth.grant_role("root", "root"));
  ASSERT_TRUE(auth.add_user("w") && auth.add_role("w") && auth.grant_role("w", "w"));
  for (const auto& each : permissions_for_queue("quotes"))
    ASSERT_TRUE(auth.grant("w", each));
  ASSERT_TRUE(auth.enable());
  auto worker = cluster.client().on_behalf_of({proof::certificate, "w"});
  ask();
  const auto asked = cluster.client().range(prefix("_quorate/1/entities/askers/asked/")).value();
  ASSERT_EQ(asked.entries.size(), 1U);
  EXPECT_EQ(worker.erase(erase_request{only(asked.entries[0].key)}).error().code,
            errc::permission_denied);
  queue restricted{worker, "quotes"};
  EXPECT_EQ(outcome_from(finish_job(restricted, R"({"cents":1})")), "1");
}

TEST_F(durable_replies, come_from_another_set_of_a_later_release) {
  const auto asked = ask(false);
  durable_behavior<outcomes> behavior;
  behavior.on<newer_quote>(
    [](auto&, const newer_quote& x) { return price_with_currency{x.weight}; });
  const auto other = durable_entities::join(cluster.client(), "carriers", behavior).value();
  EXPECT_EQ(outcome_from(asked), "7");
  EXPECT_EQ(other.request(askers["a"], start{}).error().code, errc::invalid_argument);
}

} // namespace
} // namespace quorate::replies_test
