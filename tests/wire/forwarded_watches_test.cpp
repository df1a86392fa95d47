// Routing and id translation for watches at a node without a log.
#include "runtime/wire/forwarded_watches.hpp"

#include <gtest/gtest.h>

#include <string>
#include <variant>

namespace quorate::wire {
namespace {

constexpr kv::watch_id id_at_client{7};
constexpr kv::watch_id id_at_leader{first_forwarded_watch_id.value + 1};

kv::watch_ended not_leader_reply(const std::string& leader) {
  auto reason = make_error(errc::not_leader);
  reason.leader_address = leader;
  return {id_at_client, reason, {}};
}

kv::watch_request_batch make_watch_begin_batch() {
  kv::watch_begin begun;
  begun.id = id_at_client;
  begun.start_revision = revision{5};
  return {{begun}};
}

/// Returns a table with one watch that has been forwarded to the leader.
forwarded_watches table_with_forwarded_watch() {
  forwarded_watches out;
  auto batch = make_watch_begin_batch();
  EXPECT_TRUE(out.extract_forwarded_requests(batch).empty())
    << "this process's node is asked first";
  EXPECT_EQ(batch.requests.size(), 1U);
  const auto next = out.forward_if_refused(not_leader_reply("db1:7400"), id_at_leader);
  EXPECT_TRUE(next && next->address == "db1:7400" && next->request.id == id_at_leader
              && next->request.start_revision == revision{5});
  return out;
}

TEST(a_watch, at_a_node_without_a_log_is_forwarded_to_the_leader) {
  auto watches = table_with_forwarded_watch();
  kv::watch_notification update{kv::watch_begun{id_at_leader, revision{5}}};
  ASSERT_TRUE(watches.translate_to_client_id(update));
  EXPECT_EQ(std::get<kv::watch_begun>(update).id, id_at_client);
  kv::watch_request_batch batch{
    {kv::watch_acknowledge{id_at_client}, kv::watch_acknowledge{kv::watch_id{8}}}};
  const auto there = watches.extract_forwarded_requests(batch);
  ASSERT_EQ(there.count("db1:7400"), 1U);
  EXPECT_EQ(std::get<kv::watch_acknowledge>(there.at("db1:7400").requests.at(0)).id, id_at_leader);
  EXPECT_EQ(batch.requests.size(), 1U) << "the other one is of this process's node";
}

TEST(a_watch, that_is_forwarded_ends_on_both_sides) {
  auto ended = table_with_forwarded_watch();
  kv::watch_request_batch batch{{kv::watch_end{id_at_client}}};
  EXPECT_EQ(ended.extract_forwarded_requests(batch).size(), 1U);
  kv::watch_notification late{kv::watch_batch{id_at_leader, {}, revision{9}, true}};
  EXPECT_FALSE(ended.translate_to_client_id(late));
  auto over = table_with_forwarded_watch();
  kv::watch_notification last{kv::watch_ended{id_at_leader, make_error(errc::unreachable), {}}};
  ASSERT_TRUE(over.translate_to_client_id(last));
  EXPECT_EQ(std::get<kv::watch_ended>(last).id, id_at_client);
  EXPECT_TRUE(over.cancel_all().empty());
  EXPECT_EQ(table_with_forwarded_watch().cancel_all().size(), 1U);
}

TEST(a_watch, is_refused_by_a_node_that_knows_no_leader) {
  forwarded_watches watches;
  auto batch = make_watch_begin_batch();
  static_cast<void>(watches.extract_forwarded_requests(batch));
  EXPECT_FALSE(watches.forward_if_refused(not_leader_reply(""), id_at_leader));
}

} // namespace
} // namespace quorate::wire
