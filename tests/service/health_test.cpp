// Tests the health checks: their decisions, the reading of their facts, and their rendering.
#include "quorate/health.hpp"

#include "quorate/access_control.hpp"
#include "quorate/internal/health_facts.hpp"
#include "quorate/local_cluster.hpp"
#include "quorate/queue.hpp"
#include "runtime/durable/entity_reports.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/health/certificate_counters.hpp"
#include "runtime/health/readings.hpp"
#include "runtime/sharding/keys.hpp"
#include "service/live/live_json.hpp"
#include "service/metrics.hpp"
#include "tests/service/situations.hpp"
#include "tests/support/json_schema.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace quorate::service {

namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

std::vector<std::string> finding_messages(const health_facts& facts) {
  const auto findings = assess_health(facts);
  std::vector<std::string> out;
  for (const auto& problem : findings.problems)
    out.push_back(problem.message);
  for (const auto& gap : findings.unknown)
    out.push_back(gap.message);
  return out;
}

health_facts voters_in_zones(const std::vector<std::string>& zones) {
  health_facts facts;
  for (std::uint32_t i = 0; i < zones.size(); ++i) {
    auto& row = facts.nodes->rows.emplace_back();
    row.record.id = node_id{i + 1};
    row.role = node_role::voter;
    auto& labels = facts.nodes->labels.emplace_back();
    labels.node = row.record.id;
    labels.zone = zones[i];
  }
  return facts;
}

TEST(health_checks, list_outages_first_and_ignore_paused_or_served_queues) {
  health_facts facts;
  EXPECT_TRUE(assess_health(facts).is_healthy());
  facts.application.durable_sets.items = {{"accounts", 1'000'000}};
  facts.application.queues.items = {
    {"busy", 9, 1, false, true}, {"idle", 2, 0, false, false}, {"paused", 5, 0, true, false}};
  facts.application.shard_sets.items = {{"carts", 64, {3, 4}}};
  EXPECT_THAT(finding_messages(facts),
              ElementsAre("The shard set 'carts' has no owner for 2 of 64 shards.",
                          "The queue 'idle' has 2 ready jobs and no worker.",
                          "The queue 'busy' has 1 failed job.",
                          "The durable entities 'accounts' have 1000000 dead letters."));
}

TEST(health_checks, report_postponed_jobs_unless_their_queue_is_paused) {
  health_facts facts;
  facts.application.queues.items = {{"mails", 0, 0, false, true, 3},
                                    {"paused", 0, 0, true, true, 1}};
  EXPECT_THAT(finding_messages(facts),
              ElementsAre("The workers of the queue 'mails' keep failing or postponing 3 jobs."));
}

TEST(health_checks, list_only_the_largest_problems_and_count_all) {
  health_facts facts;
  for (std::uint64_t i = 1; i <= 5'000; ++i)
    facts.application.queues.items.push_back({std::to_string(i), i, 0, false, false});
  const auto findings = assess_health(facts);
  ASSERT_EQ(findings.problems.size(), problems_per_check_max);
  EXPECT_EQ(findings.problems.front().name, "5000");
  EXPECT_EQ(findings.unlisted_problems, 4'900U);
  EXPECT_EQ(findings.problem_counts[static_cast<std::size_t>(health_check::unserved_jobs)], 5'000U);
}

TEST(health_checks, name_the_zones_whose_failure_stops_writes) {
  EXPECT_THAT(finding_messages(voters_in_zones({"", "", ""})), IsEmpty());
  EXPECT_THAT(finding_messages(voters_in_zones({"a", "a", "b"})),
              ElementsAre("Writes stop if the zone 'a' fails."));
  EXPECT_THAT(finding_messages(voters_in_zones({"a", "", "b"})),
              ElementsAre("Can't check zones: Only some voters have a zone."));
  auto spread = voters_in_zones({"a", "b", "c"});
  EXPECT_THAT(finding_messages(spread), IsEmpty());
  spread.voters_down = {node_id{1}};
  EXPECT_THAT(finding_messages(spread), ElementsAre(HasSubstr("'b'"), HasSubstr("'c'")));
}

TEST(health_checks, report_each_expiring_certificate_once_per_node) {
  health_facts facts;
  facts.now_s = 1'000;
  const auto limit_s = facts.now_s + certificate_warning_s;
  node_status status;
  for (const auto& each : {certificate_in_use{"node", "leaf", "CN=n1", "01", limit_s},
                           certificate_in_use{"node", "ca", "CN=a b", "02", limit_s - 1},
                           certificate_in_use{"queue_http", "ca", "CN=a b", "02", limit_s - 1},
                           certificate_in_use{"etcd", "chain", "", "03", facts.now_s}})
    quorate::health::append_certificate_counter(status.counters, each);
  facts.certificates = {{"n1", {certificates_of(status), {}}}};
  EXPECT_THAT(
    finding_messages(facts),
    ElementsAre("The intermediate certificate '' on the etcd port of 'n1' has expired.",
                "The CA certificate 'CN=a b' on the node port of 'n1' expires in 13 days."));
}

TEST(health_checks, do_not_know_the_certificates_of_an_unreachable_node) {
  const node_record node;
  EXPECT_EQ(certificates_of(node, node_status{}).certificates.failure.code, errc::none);
  health_facts facts;
  facts.certificates = {certificates_of(node, make_error(errc::unreachable))};
  EXPECT_FALSE(assess_health(facts).is_healthy());
}

TEST(health_readings, count_only_what_lasts) {
  application_facts first;
  first.shard_sets.items = {{"moving", 8, {1}}, {"stuck", 8, {2, 3}}};
  first.queues.items = {{"between_jobs", 5, 0, false, true}, {"idle", 5, 0, false, false}};
  auto second = first;
  second.shard_sets.items = {{"moving", 8, {2}}, {"stuck", 8, {3, 4}}};
  second.queues.items.front().is_served = false;
  EXPECT_TRUE(quorate::health::needs_confirmation(first, {}));
  EXPECT_TRUE(quorate::health::needs_confirmation(second, first));
  health_facts facts;
  facts.application = quorate::health::merge_readings(first, second);
  EXPECT_THAT(finding_messages(facts),
              ElementsAre(HasSubstr("'stuck' has no owner for 1 of 8"), HasSubstr("'idle'")));
  EXPECT_FALSE(quorate::health::needs_confirmation(facts.application, facts.application));
  first.shard_sets = {{}, make_error(errc::deadline_exceeded)};
  EXPECT_EQ(quorate::health::merge_readings(first, second).shard_sets.failure.code,
            errc::deadline_exceeded);
}

// -- reading --------------------------------------------------------------------------------------

struct application_facts_of_a_cluster : testing::Test {
  static constexpr std::chrono::minutes timeout{1};

  static local_cluster start_one_node() {
    local_cluster_options options;
    options.nodes = 1;
    return local_cluster::start(options).value();
  }

  void put_all(const std::vector<std::string>& keys, const std::string& value) {
    txn batch;
    for (const auto& key : keys) {
      batch.then.emplace_back(put_request{key, value});
      if (batch.then.size() == 100 || &key == &keys.back()) {
        ASSERT_TRUE(store.run(std::exchange(batch, {})));
      }
    }
  }

  local_cluster cluster = start_one_node();
  client store = cluster.client();
};

TEST_F(application_facts_of_a_cluster, cover_all_pages_of_queues_and_count_dead_letters) {
  std::vector<std::string> letters;
  txn jobs;
  for (int i = 1; i <= 1'200; ++i) {
    letters.push_back(durable::set_keys{"a/b"}.key(durable::folder::dead, "e", std::to_string(i)));
    ASSERT_TRUE(enqueue(jobs, "q" + std::to_string(i), "job", ""));
    if (i % 20 == 0) {
      ASSERT_TRUE(store.run(std::exchange(jobs, {})));
    }
  }
  put_all(letters, "x");
  application_facts facts;
  ASSERT_TRUE(wait_until([&] {
    facts = read_application_facts(store, timeout);
    return facts.queues.items.size() == 1'200;
  }));
  EXPECT_TRUE(quorate::health::lacks_worker(facts.queues.items.back()));
  ASSERT_EQ(facts.durable_sets.items.size(), 1U);
  EXPECT_EQ(facts.durable_sets.items[0].name, "a/b");
  EXPECT_EQ(facts.durable_sets.items[0].dead_letters, 1'200U);
}

TEST_F(application_facts_of_a_cluster, name_unreachable_and_superseded_hosts_and_failing_callers) {
  const sharding::shard_keys carts{"carts"};
  const sharding::shard_keys feeds{"feeds"};
  put_all({carts.unreachable_report_key("a", "b")}, "relayed");
  put_all({carts.health_report_key(sharding::shard_key_kind::failing_requests, "web")},
          "overloaded");
  put_all({feeds.successor_key("host"), feeds.successor_key("caller")}, "");
  put_all({feeds.member_key("host")}, "1 - ");
  put_all({feeds.member_key("caller")}, "0 - ");
  EXPECT_THAT(
    finding_messages({read_application_facts(store, timeout)}),
    ElementsAre(
      "The shard set 'feeds' has 1 unreachable host: a new process waits for the lease of 'host' to expire.",
      "Requests to 'carts' keep failing at 1 caller: 'web' gets overloaded.",
      "The shard set 'carts' has 1 unreachable host: 'a' can't connect to 'b', and uses a relay."));
}

TEST_F(application_facts_of_a_cluster, name_crash_loops_and_troubled_entities_without_their_keys) {
  const sharding::shard_keys carts{"carts"};
  put_all({carts.death_count_key("looping")}, "3");
  put_all({carts.death_count_key("crashed twice")}, "2");
  put_all({carts.health_report_key(sharding::shard_key_kind::troubled_entities, "n/1")},
          durable::write_entity_report({{health_check::hung_handlers, {}, "a/\xFF", "pay"},
                                        {health_check::overdue_deliveries, {}, "b", {}}})
            .value());
  const health_facts facts{read_application_facts(store, timeout)};
  EXPECT_THAT(
    finding_messages(facts),
    ElementsAre(
      "The durable entities 'carts' have a hung handler at 1 host: 'n/1', with the message 'pay'.",
      "The shard set 'carts' has 1 host in a crash loop. Read the log of 'looping'.",
      "The durable entities 'carts' have overdue deliveries at 1 host: 'n/1'."));
  EXPECT_EQ(assess_health(facts).problems.at(0).key, "a/\xFF");
}

TEST_F(application_facts_of_a_cluster, are_incomplete_beyond_the_budget_or_the_timeout) {
  std::vector<std::string> letters;
  for (int i = 0; i < 600; ++i)
    letters.push_back(durable::set_keys{std::to_string(i)}.key(durable::folder::dead, "e", "1"));
  put_all(letters, "x");
  const auto facts = read_application_facts(store, timeout);
  EXPECT_EQ(facts.durable_sets.failure.code, errc::too_many_keys);
  EXPECT_THAT(facts.durable_sets.items, Not(IsEmpty()));
  EXPECT_EQ(facts.shard_sets.failure.code, errc::none);

  ASSERT_TRUE(store.put(sharding::shard_keys{"carts"}.layout_key(), "64"));
  const auto unconfirmed = read_application_facts(store, std::chrono::milliseconds{100});
  EXPECT_NE(unconfirmed.shard_sets.failure.code, errc::none);
  EXPECT_THAT(unconfirmed.shard_sets.items, IsEmpty());
}

TEST_F(application_facts_of_a_cluster, are_unknown_to_a_user_without_permissions) {
  ASSERT_TRUE(queue(store, "mails").add("job", ""));
  const access_control auth{store};
  ASSERT_TRUE(auth.add_user("root") && auth.add_role("root") && auth.grant_role("root", "root"));
  ASSERT_TRUE(auth.add_user("ann") && auth.enable());
  const auto facts = read_application_facts(store.on_behalf_of({proof::certificate, "ann"}),
                                            timeout);
  EXPECT_EQ(facts.shard_sets.failure.code, errc::permission_denied);
  EXPECT_EQ(facts.queues.failure.code, errc::permission_denied);
  EXPECT_EQ(facts.durable_sets.failure.code, errc::permission_denied);
}

// -- rendering ------------------------------------------------------------------------------------

std::string metrics_of_facts(const health_facts& facts) {
  service_numbers numbers;
  numbers.findings = assess_health(facts);
  return metrics_text(nullptr, nullptr, numbers);
}

TEST(health_metrics, never_report_zero_problems_for_an_incomplete_check) {
  EXPECT_THAT(metrics_of_facts({}), HasSubstr("health_problems{check=\"failed_jobs\"} 0\n"));
  const auto text = metrics_of_facts(unknown_health_facts(make_error(errc::no_leader)));
  EXPECT_THAT(text, Not(HasSubstr("health_problems{")));
  for (const auto check : all_health_checks)
    EXPECT_THAT(text, HasSubstr("health_unknown{check=\"" + text_of(to_string(check)) + "\"} 1\n"));
}

TEST(health_metrics, count_the_hosts_that_refuse_partitions) {
  health_facts facts;
  facts.application.shard_sets.items = {{"carts"}};
  facts.application.shard_sets.items[0].refusing_hosts = {{"a", 30}, {"b", 1}};
  EXPECT_THAT(metrics_of_facts(facts),
              HasSubstr("\nquorate_health_refused_partitions{shards=\"carts\"} 2\n"));
}

TEST(health_metrics, have_one_series_per_label_whatever_a_queue_is_called) {
  health_facts facts;
  facts.application.queues.items = {{"\"\n\xFE", 1, 0, false, false},
                                    {"\"\n\xFF", 2, 0, false, false}};
  for (const std::string rest : {"fe\"} 1\n", "ff\"} 2\n"})
    EXPECT_THAT(metrics_of_facts(facts),
                HasSubstr("\nquorate_health_unserved_jobs{queue=\"\\\"\\n\uFFFD" + rest));
}

TEST(workers, are_no_spares_in_the_metrics_or_on_the_dashboard) {
  const auto status = good_status();
  cluster_overview overview;
  overview.node_list.nodes = good_table();
  for (std::uint32_t i = 0; i < 30; ++i) {
    auto& row = overview.node_list.nodes.rows.emplace_back();
    row.record.id = node_id{1'000 + i};
    row.record.versions.kind = node_kind::worker;
  }
  overview.node_list.waiting = 30;
  overview.node_list.spares.emplace().workers = 30;
  service_numbers numbers;
  numbers.spares = overview.node_list.spares;
  const auto text = metrics_text(&status, &overview.node_list.nodes, numbers);
  EXPECT_THAT(text, HasSubstr("\nquorate_spares{state=\"waiting\"} 0\n"));
  EXPECT_THAT(text, HasSubstr("\nquorate_workers 30\n"));

  auto facts = unknown_health_facts(make_error(errc::no_leader));
  facts.certificates = {{"n1", {{{"node", "leaf", "CN=n1", "01", 60}}, {}}}};
  const health_sample health{assess_health(facts), facts.certificates};
  dashboard_inputs inputs;
  inputs.node = &status;
  inputs.cluster = &overview;
  inputs.health = &health;
  const auto sent = nlohmann::json::parse(written(dashboard_state_json(inputs)));
  EXPECT_THAT(app::violations(sent, "docs/schemas"), IsEmpty());
  EXPECT_EQ(sent["waiting"], 0);
  EXPECT_EQ(sent["workers"], 6) << "24 are listed";
  EXPECT_EQ(sent["nodes"].back()["worker"], true);
  EXPECT_EQ(sent["problems"].size(), 1U);
  EXPECT_EQ(sent["unknown"].size(), 1U);
}

} // namespace

} // namespace quorate::service
