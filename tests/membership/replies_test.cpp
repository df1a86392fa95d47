// Paged node lists of large clusters, and member health reports.
#include "runtime/membership/answers/replies.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/base/limits.hpp"
#include "tests/membership/stand_in_driver.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <variant>
#include <vector>

namespace quorate::membership {

namespace {

using namespace situations;

constexpr std::uint32_t first_outsider_id = 10;

/// Returns a config with three members, a warm spare, two parked nodes and `waiting` outsiders,
/// whose names and addresses have about the maximum length.
nodes_config make_large_config(std::uint32_t waiting) {
  auto table = written_cluster{}.members({1, 2, 3}).learners({4}).parked({5, 6}).table();
  auto row = table.rows.front();
  row.state = node_state::auto_join;
  row.address = std::string(limits::name_bytes_max, 'a');
  for (std::uint32_t id = first_outsider_id; id < first_outsider_id + waiting; ++id) {
    row.id = node_id{id};
    row.storage = disk(id);
    row.name = std::to_string(id) + std::string(limits::name_bytes_max - 6, 'n');
    table.rows.push_back(row);
  }
  table.next_id = node_id{first_outsider_id + waiting};
  return nodes_config::load(table).value();
}

nodes_page request_page(stand_in_driver& driver, const nodes_filter& wanted) {
  auto reply = std::get<ops::page_reply>(driver.ask(ops::page_request{wanted}));
  EXPECT_EQ(reply.refusal.code, errc::none) << to_string(reply.refusal);
  EXPECT_LT(base::encode(reply).size(), limits::frame_payload_bytes_min);
  return reply.page;
}

std::vector<std::uint32_t> node_ids_in_page(const nodes_page& page) {
  std::vector<std::uint32_t> out;
  for (const auto& row : page.nodes.rows)
    out.push_back(row.record.id.value);
  return out;
}

health_report query_health_report(stand_in_driver& driver, log_seen seen) {
  EXPECT_TRUE(driver.config().version());
  controller leader{controller_settings{}};
  std::vector<controller_output> out;
  leader.handle(leadership_gained{quorate::term{1}, node_id{1},
                                  std::make_shared<nodes_table>(driver.config().to_table()), 0, 0},
                out);
  out.clear();
  leader.handle(question_received{request_token{1}, ops::health_request{}, std::move(seen)}, out);
  return std::get<ops::health_reply>(std::get<question_answered>(out.back()).reply).health;
}

} // namespace

// -- pages ----------------------------------------------------------------------------------------

TEST(a_page, lists_the_replicas_and_counts_other_nodes) {
  stand_in_driver driver{make_large_config(5'000)};
  driver.lead(1);
  const auto page = request_page(driver, {});
  EXPECT_EQ(node_ids_in_page(page), (std::vector<std::uint32_t>{1, 2, 3, 4}));
  EXPECT_EQ(page.nodes.rows.back().role, node_role::learner);
  EXPECT_EQ(page.parked, 2U);
  EXPECT_EQ(page.waiting, 5'000U);
  EXPECT_EQ(page.waiting_servers, 5'000U);
  EXPECT_EQ(page.spares.value().waiting, 5'000U);
  EXPECT_EQ(page.spares.value().parked, 2U);
  EXPECT_FALSE(page.next);
  EXPECT_EQ(page.nodes.version, driver.config().version());
  EXPECT_EQ(page.nodes.leader, node_id{1});
}

TEST(a_page, includes_nodes_requested_by_name_or_id) {
  stand_in_driver driver{make_large_config(100)};
  driver.lead(1);
  nodes_filter wanted;
  wanted.names = {"node-6", "nobody"};
  wanted.ids = {node_id{50}, node_id{7}};
  EXPECT_EQ(node_ids_in_page(request_page(driver, wanted)),
            (std::vector<std::uint32_t>{1, 2, 3, 4, 6, 50}));
  wanted.ids.resize(limits::nodes_per_query_max, node_id{50});
  const auto refused = std::get<ops::page_reply>(driver.ask(ops::page_request{wanted}));
  EXPECT_EQ(refused.refusal.code, errc::invalid_argument);
}

TEST(pages, have_each_row_once_and_fit_into_any_frame) {
  const auto config = make_large_config(10'000); // The whole node list doesn't fit in one frame.
  stand_in_driver driver{config};
  driver.lead(1);
  nodes_filter filter;
  filter.parked = filter.waiting = true;
  std::vector<std::uint32_t> seen;
  int pages = 0;
  do {
    const auto page = request_page(driver, filter);
    const auto here = node_ids_in_page(page);
    seen.insert(seen.end(), here.begin(), here.end());
    filter.after = page.next;
    ++pages;
  } while (filter.after && pages < 20);
  EXPECT_EQ(pages, 11);
  EXPECT_TRUE(std::is_sorted(seen.begin(), seen.end()));
  EXPECT_EQ(seen.size(), config.rows().size());
  EXPECT_EQ(std::adjacent_find(seen.begin(), seen.end()), seen.end());
}

// -- the node limit -------------------------------------------------------------------------------

TEST(registration, has_a_limit_that_removed_nodes_dont_count_against) {
  const auto room = limits::nodes_max - 6;
  stand_in_driver driver{make_large_config(static_cast<std::uint32_t>(room))};
  driver.lead(1);
  driver.ask_to_register(request_of(200'000));
  EXPECT_FALSE(driver.proposed());
  ASSERT_EQ(driver.refusals().size(), 1U);
  EXPECT_EQ(driver.refusals().back().why.code, errc::too_many_nodes);
  EXPECT_EQ(driver.registered().back().reply.refusal.code, errc::too_many_nodes);
  driver.ask(remove_intent{node_id{first_outsider_id}, false});
  driver.apply_all();
  driver.ask_to_register(request_of(200'000));
  driver.apply_all();
  EXPECT_EQ(driver.registered().back().reply.refusal.code, errc::none);
}

// -- member health --------------------------------------------------------------------------------

TEST(health, reports_which_members_stored_the_probe_entry) {
  stand_in_driver driver{written_cluster{}.members({1, 2, 3}).learners({4}).parked({5}).config()};
  log_seen seen;
  seen.leader_term = quorate::term{7};
  seen.entry = log_index{90};
  seen.durable = log_index{90};
  seen.replicas = {{node_id{2}, log_index{90}, 10, true, true},
                   {node_id{3}, log_index{89}, 20, true, true}, // Responsive, but not writing.
                   {node_id{4}, log_index{40}, 0, true, false}};
  const auto reported = query_health_report(driver, seen);
  EXPECT_EQ(reported.leader_term, quorate::term{7});
  EXPECT_EQ(reported.entry, log_index{90});
  ASSERT_EQ(reported.nodes.size(), 4U);
  EXPECT_TRUE(reported.nodes[0].written);
  EXPECT_TRUE(reported.nodes[1].written);
  EXPECT_FALSE(reported.nodes[2].written);
  EXPECT_EQ(reported.nodes[2].lacks, 1U);
  EXPECT_EQ(reported.nodes[2].silent_ms, 20U);
  EXPECT_FALSE(reported.nodes[3].voter);
  EXPECT_EQ(reported.nodes[3].lacks, 50U);
  seen.durable = log_index{70};
  EXPECT_FALSE(query_health_report(driver, seen).nodes[0].written)
    << "the leader's own disk counts, too";
}

} // namespace quorate::membership
