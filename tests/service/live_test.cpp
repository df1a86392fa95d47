// Tests the live dashboard's JSON state and its HTTP endpoints.
#include "quorate/service/monitor.hpp"
#include "service/live/dashboard_address_cache.hpp"
#include "service/live/live_json.hpp"
#include "service/live/sample_history.hpp"
#include "tests/service/situations.hpp"
#include "tests/support/http_client.hpp"
#include "tests/support/json_schema.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <map>
#include <string>
#include <thread>

namespace quorate::service {

namespace {

using testing::HasSubstr;
using testing::IsEmpty;

nlohmann::json validate_against_schema(const json& x) {
  auto out = nlohmann::json::parse(written(x));
  EXPECT_THAT(app::violations(out, "docs/schemas"), IsEmpty()) << out;
  return out;
}

cluster_overview make_healthy_overview() {
  cluster_overview out;
  out.node_list.nodes = good_table();
  for (const auto& row : out.node_list.nodes.rows)
    if (row.role != node_role::outsider)
      out.health.nodes.push_back({row.record.id, row.role == node_role::voter, true, 0, 3});
  return out;
}

TEST(the_live_page, shows_a_node_without_a_cluster) {
  const auto status = good_status();
  dashboard_inputs facts;
  facts.node = &status;
  facts.wait_reason = make_error(errc::no_leader, "No seed answers.");
  const auto sent = validate_against_schema(dashboard_state_json(facts));
  EXPECT_TRUE(sent["cluster"].is_null());
  EXPECT_EQ(sent["self"]["trouble"], "No seed answers.");
}

TEST(the_live_page, shows_unresponsive_nodes_and_the_leader) {
  const auto status = good_status();
  auto overview = make_healthy_overview();
  overview.health.nodes.back().written = false;
  overview.health.nodes.back().silent_ms = 700;
  dashboard_inputs facts;
  facts.node = &status;
  facts.cluster = &overview;
  const auto sent = validate_against_schema(dashboard_state_json(facts));
  int silent = 0;
  int leaders = 0;
  for (const auto& node : sent["nodes"]) {
    silent += node["answers"] == false ? 1 : 0;
    leaders += node["leads"] == true ? 1 : 0;
  }
  EXPECT_EQ(silent, 1);
  EXPECT_EQ(leaders, 1);
}

TEST(the_live_page, counts_failures_as_the_metrics_do) {
  const auto status = good_status();
  auto overview = make_healthy_overview();
  for (auto& row : overview.node_list.nodes.rows)
    row.record.lost = false;
  overview.health.leader = status.id;
  dashboard_inputs facts;
  facts.node = &status;
  facts.cluster = &overview;
  EXPECT_EQ(validate_against_schema(dashboard_state_json(facts))["cluster"]["tolerance"], 1);
  overview.health.nodes.back().written = false;
  EXPECT_EQ(validate_against_schema(dashboard_state_json(facts))["cluster"]["tolerance"], 1)
    << "a learner has no vote";
  overview.health.nodes.front().written = false;
  EXPECT_EQ(validate_against_schema(dashboard_state_json(facts))["cluster"]["tolerance"], 0);
}

TEST(the_live_page, is_not_green_while_another_member_is_degraded) {
  const auto status = good_status();
  auto overview = make_healthy_overview();
  for (auto& row : overview.node_list.nodes.rows)
    row.record.lost = false;
  health_sample health;
  dashboard_inputs facts;
  facts.node = &status;
  facts.cluster = &overview;
  facts.health = &health;
  const auto verdict = [&] {
    return validate_against_schema(dashboard_state_json(facts))["verdict"];
  };
  health.statuses.emplace(node_id{2}, make_error(errc::unreachable));
  EXPECT_EQ(verdict()["level"], "good") << "The probe is newer than the failed query.";
  auto follower = good_status();
  follower.id = node_id{2};
  follower.room = disk_room::low;
  health.statuses.at(node_id{2}) = follower;
  EXPECT_EQ(verdict()["level"], "warn");
  EXPECT_EQ(verdict()["message"], "The disk of n2 is almost full.");
}

TEST(the_live_page, does_not_call_a_lagging_learner_unresponsive) {
  const auto status = good_status();
  auto overview = make_healthy_overview();
  overview.health.nodes.back().written = false;
  dashboard_inputs facts;
  facts.node = &status;
  facts.cluster = &overview;
  const auto learner = validate_against_schema(dashboard_state_json(facts))["nodes"].at(3);
  EXPECT_EQ(learner["role"], "learner");
  EXPECT_EQ(learner["answers"], true);
}

TEST(the_live_page, takes_no_health_from_a_stale_report) {
  const auto status = good_status();
  const auto overview = make_healthy_overview();
  dashboard_inputs facts;
  facts.node = &status;
  facts.cluster = &overview;
  facts.overview_age = std::chrono::seconds{20};
  const auto sent = validate_against_schema(dashboard_state_json(facts));
  EXPECT_EQ(sent["stale"], true);
  EXPECT_EQ(sent["age_ms"], 20'000);
  ASSERT_EQ(sent["nodes"].size(), 5U);
  for (const auto& node : sent["nodes"])
    EXPECT_TRUE(node["answers"].is_null()) << node;
}

TEST(the_live_page, shows_members_without_any_report_from_a_leader) {
  auto status = good_status();
  status.leader = {};
  dashboard_inputs facts;
  facts.node = &status;
  facts.members = {{node_id{2}, "db2", "db2:1", true, false, 900}};
  const auto node = validate_against_schema(dashboard_state_json(facts))["nodes"].at(0);
  EXPECT_EQ(node["name"], "db2");
  EXPECT_EQ(node["answers"], false);
}

TEST(the_live_page, shows_the_entity_counters_that_the_node_has) {
  auto status = good_status();
  dashboard_inputs facts;
  facts.node = &status;
  EXPECT_EQ(validate_against_schema(dashboard_state_json(facts))["entities"].size(), 0U);
  status.counters.push_back({"entities_active", "carts", 7});
  EXPECT_EQ(validate_against_schema(dashboard_state_json(facts))["entities"].dump(),
            R"([{"active":7,"name":"carts"}])");
}

TEST(a_sample_history, has_one_sample_per_second_with_its_write_latency) {
  sample_history history;
  node_status status;
  std::chrono::steady_clock::time_point now;
  history.add(status, now);
  EXPECT_FALSE(history.is_sample_due(now + std::chrono::milliseconds{500}));
  EXPECT_TRUE(history.is_sample_due(now + std::chrono::seconds{1}));
  status.counters = {{"kv_write_us_bucket", "inf", 4}, {"kv_write_us_total", "", 1'000}};
  history.add(status, now + std::chrono::seconds{3});
  EXPECT_EQ(history.time_series_json()["write_us"].dump(), "[null,null,null,250]");
}

TEST(the_live_page, gets_the_addresses_of_other_nodes_pages) {
  const auto table = good_table();
  std::atomic<int> lookups{0};
  dashboard_address_cache pages{[&](const node_record& other) -> result<std::string> {
    ++lookups;
    if (other.id == node_id{2})
      return std::string{"10.0.0.2:7401"};
    return other.id == node_id{3} ? result<std::string>{"javascript:alert(1)//"}
                                  : make_error(errc::unreachable);
  }};
  const auto now = std::chrono::steady_clock::now();
  const std::map<node_id, std::string> wanted{{node_id{2}, "10.0.0.2:7401"}};
  while (pages.find(table.rows, node_id{1}, now) != wanted || lookups < 3)
    std::this_thread::yield();
  EXPECT_EQ(pages.find(table.rows, node_id{1}, now), wanted);
  EXPECT_EQ(lookups, 3) << "neither itself, nor outsiders, nor anybody twice";
}

TEST(the_live_page, truncates_a_long_list_of_waiting_nodes) {
  const auto status = good_status();
  auto overview = make_healthy_overview();
  const auto before = overview.node_list.nodes.rows.size();
  for (std::uint32_t i = 0; i < 100; ++i) {
    node_row row;
    row.record.id = node_id{1'000 + i};
    row.record.name = "spare" + std::to_string(i);
    overview.node_list.nodes.rows.push_back(row);
  }
  overview.node_list.waiting = 5'000;
  overview.node_list.spares.emplace().waiting = 5'000;
  dashboard_inputs facts;
  facts.node = &status;
  facts.cluster = &overview;
  const auto sent = validate_against_schema(dashboard_state_json(facts));
  EXPECT_LE(sent["nodes"].size(), before + 24);
  EXPECT_GE(sent["waiting"].get<int>(), 5'000 - 24);
}

TEST(the_live_page, shows_the_shard_count_of_each_process) {
  shard_set feeds;
  feeds.name = "feeds";
  feeds.members = {{"n1", "", 1, 0}, {"n2", "", 1, 0}};
  feeds.shards = {{"n1", "n1", {}}, {"n1", "n2", {}}, {"n2", "n2", {}}, {"", "n2", {}}};
  node_status status;
  cluster_overview cluster;
  cluster.shards = {summarize_shard_set(feeds)};
  dashboard_inputs facts;
  facts.node = &status;
  facts.cluster = &cluster;
  const auto sent = validate_against_schema(dashboard_state_json(facts))["shards"][0];
  EXPECT_EQ(sent["count"], 4);
  EXPECT_EQ(sent["moving"], 1);
  EXPECT_EQ(sent["waiting"], 1);
  EXPECT_EQ(sent["processes"][0]["held"], 2);
  EXPECT_EQ(sent["processes"][1]["held"], 1);
}

TEST(a_sample_history, has_rates_per_second_and_keeps_ten_minutes) {
  sample_history history;
  auto status = good_status();
  std::chrono::steady_clock::time_point now;
  EXPECT_FALSE(history.add(status, now).writes_per_second) << "nothing to compare with";
  status.store.value += 300;
  now += std::chrono::seconds{2};
  EXPECT_EQ(history.add(status, now).writes_per_second, 150.0);
  status.store.value = 0;
  now += std::chrono::seconds{1};
  EXPECT_FALSE(history.add(status, now).writes_per_second) << "another life of the node";
  for (int i = 0; i < 1'000; ++i)
    history.add(status, now += std::chrono::seconds{1});
  EXPECT_EQ(history.time_series_json()["writes"].size(), sample_history::samples_max);
}

TEST(the_live_page, serves_a_snapshot_for_polling) {
  service_sources sources;
  sources.status = [] { return result<node_status>{good_status()}; };
  monitor_options options;
  options.http = "127.0.0.1:0";
  const auto watch = monitor::start(options, sources);
  ASSERT_TRUE(watch);
  const auto now = web::get(watch->address(), "/live/now");
  ASSERT_TRUE(now);
  ASSERT_EQ(now->status, 200) << now->body;
  const auto sent = nlohmann::json::parse(now->body);
  EXPECT_THAT(app::violations(sent, "docs/schemas"), IsEmpty()) << sent;
  EXPECT_EQ(sent["self"]["name"], "n1");
  EXPECT_TRUE(sent.contains("series"));
}

TEST(the_live_page, disables_proxy_buffering) {
  service_sources sources;
  sources.status = [] { return result<node_status>{good_status()}; };
  monitor_options options;
  options.http = "127.0.0.1:0";
  const auto watch = monitor::start(options, sources);
  ASSERT_TRUE(watch);
  web::http_client browser{watch->address()};
  browser.send("GET /live HTTP/1.1\r\nHost: localhost\r\n\r\n");
  const auto begin = browser.read_some();
  EXPECT_THAT(begin, HasSubstr("X-Accel-Buffering: no\r\n"));
  EXPECT_THAT(begin, HasSubstr("no-transform"));
}

TEST(the_live_page, serves_its_embedded_files) {
  service_sources sources;
  sources.status = [] { return result<node_status>{good_status()}; };
  monitor_options options;
  options.http = "127.0.0.1:0";
  const auto watch = monitor::start(options, sources);
  ASSERT_TRUE(watch);
  const auto page = web::get(watch->address(), "/");
  ASSERT_TRUE(page);
  EXPECT_EQ(page->status, 200);
  EXPECT_EQ(page->field("content-type"), "text/html; charset=utf-8");
  EXPECT_THAT(page->body, HasSubstr("page/page.js"));
  for (const auto* file : {"/page/page.js", "/page/nodes.js", "/page/page.css", "/page/icon.svg"})
    EXPECT_EQ(web::get(watch->address(), file)->status, 200) << file;
}

} // namespace

} // namespace quorate::service
