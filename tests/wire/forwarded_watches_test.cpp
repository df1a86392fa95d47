// A watch by the port of a node without a log: which end hears what, under which id.
#include "runtime/wire/forwarded_watches.hpp"

#include <gtest/gtest.h>

#include <string>
#include <variant>

namespace quorate::wire {
namespace {

constexpr kv::watch_id of_client{7};
constexpr kv::watch_id id_at_leader{first_forwarded_watch.value + 1};

kv::watch_ended has_no_log(const std::string& leader) {
  auto why = make_error(errc::not_leader);
  why.leader_address = leader;
  return {of_client, why, {}};
}

kv::watch_calls begin_it() {
  kv::watch_begin begun;
  begun.id = of_client;
  begun.from = revision{5};
  return {{begun}};
}

/// One watch that this process's node has sent to its leader.
forwarded_watches one_elsewhere() {
  forwarded_watches out;
  auto said = begin_it();
  EXPECT_TRUE(out.take_forwarded(said).empty()) << "this process's node is asked first";
  EXPECT_EQ(said.requests.size(), 1U);
  const auto next = out.forward_if_refused(has_no_log("db1:7400"), id_at_leader);
  EXPECT_TRUE(next && next->address == "db1:7400" && next->request.id == id_at_leader
              && next->request.from == revision{5});
  return out;
}

TEST(a_watch, that_a_node_without_a_log_is_asked_for_begins_at_its_leader) {
  auto watches = one_elsewhere();
  kv::watch_notification told{kv::watch_begun{id_at_leader, revision{5}}};
  ASSERT_TRUE(watches.translate(told));
  EXPECT_EQ(std::get<kv::watch_begun>(told).id, of_client);
  kv::watch_calls said{{kv::watch_acknowledge{of_client}, kv::watch_acknowledge{kv::watch_id{8}}}};
  const auto there = watches.take_forwarded(said);
  ASSERT_EQ(there.count("db1:7400"), 1U);
  EXPECT_EQ(std::get<kv::watch_acknowledge>(there.at("db1:7400").requests.at(0)).id, id_at_leader);
  EXPECT_EQ(said.requests.size(), 1U) << "the other one is of this process's node";
}

TEST(a_watch, that_is_forwarded_ends_on_both_sides) {
  auto ended = one_elsewhere();
  kv::watch_calls said{{kv::watch_end{of_client}}};
  EXPECT_EQ(ended.take_forwarded(said).size(), 1U);
  kv::watch_notification late{kv::watch_batch{id_at_leader, {}, revision{9}, true}};
  EXPECT_FALSE(ended.translate(late));
  auto over = one_elsewhere();
  kv::watch_notification last{kv::watch_ended{id_at_leader, make_error(errc::unreachable), {}}};
  ASSERT_TRUE(over.translate(last));
  EXPECT_EQ(std::get<kv::watch_ended>(last).id, of_client);
  EXPECT_TRUE(over.cancel_all().empty());
  EXPECT_EQ(one_elsewhere().cancel_all().size(), 1U);
}

TEST(a_watch, is_refused_by_a_node_that_knows_no_leader) {
  forwarded_watches watches;
  auto said = begin_it();
  static_cast<void>(watches.take_forwarded(said));
  EXPECT_FALSE(watches.forward_if_refused(has_no_log(""), id_at_leader));
}

} // namespace
} // namespace quorate::wire
