// Tests that a write and its retries share one log entry and get the same reply.
#include "runtime/kv/commands.hpp"
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace quorate::driver {
namespace {

class a_retried_write : public ::testing::Test {
protected:
  a_retried_write() {
    cluster_.found(3);
    leader_ = cluster_.leader();
    const auto opened = cluster_.ask<kv::reply>(leader_, kv::request{kv::open_session_request{}});
    EXPECT_TRUE(opened);
    write_.session = std::get<kv::session_opened>(*opened).session;
    write_.sequence = 1;
    write_.content = kv::put{"k", "v", {}};
  }

  void send_write() {
    cluster_.world.ask(
      leader_, kv::request{kv::make_write_request(write_)},
      [this](const reply_body& response) { replies_.push_back(std::get<kv::reply>(response)); });
  }

  log_index last_index() {
    return cluster_.world.at(leader_).node->raft_core()->current_status().last_log_position.index;
  }

  cluster cluster_;
  std::size_t leader_ = 0;
  kv::session_write write_;
  std::vector<kv::reply> replies_;
};

TEST_F(a_retried_write, shares_the_entry_of_the_pending_original) {
  const auto before = last_index();
  for (int i = 0; i < 3; ++i)
    send_write();
  ASSERT_TRUE(cluster_.comes_true([this] { return replies_.size() == 3; }));
  EXPECT_EQ(last_index().value, before.value + 1);
  for (const auto& x : replies_)
    EXPECT_EQ(std::get<kv::write_result>(x).at, std::get<kv::write_result>(replies_.front()).at);
}

TEST_F(a_retried_write, gets_a_new_entry_with_a_new_sequence_number) {
  const auto before = last_index();
  send_write();
  ++write_.sequence;
  send_write();
  ASSERT_TRUE(cluster_.comes_true([this] { return replies_.size() == 2; }));
  EXPECT_EQ(last_index().value, before.value + 2);
}

TEST_F(a_retried_write, fails_every_attempt_when_the_leader_is_deposed) {
  cluster_.world.net().split({leader_}, 3);
  for (int i = 0; i < 3; ++i)
    send_write();
  ASSERT_TRUE(cluster_.comes_true([this] { return replies_.size() == 3; }));
  for (const auto& x : replies_)
    EXPECT_EQ(std::get<error>(x).code, errc::outcome_unknown);
}

TEST_F(a_retried_write, gets_the_cached_reply_after_completion) {
  send_write();
  ASSERT_TRUE(cluster_.comes_true([this] { return replies_.size() == 1; }));
  send_write();
  ASSERT_TRUE(cluster_.comes_true([this] { return replies_.size() == 2; }));
  EXPECT_EQ(std::get<kv::write_result>(replies_[0]).at, std::get<kv::write_result>(replies_[1]).at);
}

} // namespace
} // namespace quorate::driver
