// Tests writes that race with auth changes in the log. The permission rules are tested in
// tests/auth.
#include "runtime/kv/commands.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>

namespace quorate::driver {
namespace {

using auth::operation;

class leader_authorization_test : public testing::Test {
protected:
  using reply_slot = std::optional<reply_body>;

  /// Sets up a cluster in which the user `ann` may write the key `k`. Auth is still disabled.
  leader_authorization_test() {
    cluster_.found(3);
    cluster_.world.watch_no_more(); // The invariant checks don't model auth.
    leader_index_ = cluster_.leader();
    const auto opened = cluster_.ask<kv::reply>(leader_index_,
                                                kv::request{kv::open_session_request{}});
    session_ = std::get<kv::session_opened>(opened.value()).session;
    send_auth_change({operation::add_user, "root"});
    send_auth_change({operation::grant_role, "root", "root"});
    send_auth_change({operation::add_user, "ann"});
    send_auth_change({operation::add_role, {}, "writers"});
    send_auth_change(
      {operation::grant_keys, {}, "writers", {}, {auth::mode::write, kv::single_key("k")}});
    wait_for_reply(send_auth_change({operation::grant_role, "ann", "writers"}));
  }

  /// `send_auth_change` and `put_as_ann` send a request without waiting for the reply.
  const reply_slot& send_auth_change(auth::change request) {
    return send(kv::store_request{auth::session_change{session_, ++last_write_sequence_, 1,
                                                       std::move(request)}},
                {});
  }
  const reply_slot& put_as_ann(const char* key) {
    const kv::session_write request{session_, ++last_write_sequence_, 1, kv::put{key, "v", {}}};
    return send(kv::request{kv::make_write_request(request)}, {proof::certificate, "ann"});
  }

  void wait_for_reply(const reply_slot& pending) {
    ASSERT_TRUE(cluster_.comes_true([&] { return pending.has_value(); }));
  }
  errc outcome_of(const reply_slot& put) {
    wait_for_reply(put);
    const auto& response = std::get<kv::reply>(put.value());
    const auto* refusal = std::get_if<error>(&response);
    return refusal != nullptr ? refusal->code : std::get<kv::write_result>(response).outcome;
  }
  /// Returns the user recorded in the last log entry.
  std::string user_of_last_entry() {
    const auto& log = cluster_.world.at(leader_index_).core()->entries();
    principal caller;
    EXPECT_TRUE(kv::read_command(log.entry_at(log.last().index).payload, caller));
    return caller.user;
  }

private:
  const reply_slot& send(sim::world::question request, const principal& caller) {
    auto& out = reply_slots_.emplace_back();
    cluster_.world.ask(
      leader_index_, std::move(request), [&out](const reply_body& response) { out = response; },
      caller);
    return out;
  }

  cluster cluster_;
  std::size_t leader_index_ = 0;
  kv::session_id session_{};
  std::uint64_t last_write_sequence_ = 0;
  std::deque<reply_slot> reply_slots_;
};

TEST_F(leader_authorization_test, denies_a_write_ordered_after_a_revocation) {
  wait_for_reply(send_auth_change({operation::enable}));
  const auto& before = put_as_ann("k");
  send_auth_change({operation::revoke_role, "ann", "writers"});
  const auto& after = put_as_ann("k");
  EXPECT_EQ(outcome_of(before), errc::none);
  EXPECT_EQ(outcome_of(after), errc::permission_denied);
  EXPECT_EQ(user_of_last_entry(), "ann");
}

TEST_F(leader_authorization_test, denies_a_write_ordered_after_auth_is_enabled) {
  const auto& before = put_as_ann("other");
  send_auth_change({operation::enable});
  const auto& after = put_as_ann("other");
  EXPECT_EQ(outcome_of(before), errc::none);
  EXPECT_EQ(outcome_of(after), errc::permission_denied);
}

TEST_F(leader_authorization_test, omits_the_user_from_the_entry_if_the_decision_is_final) {
  wait_for_reply(send_auth_change({operation::enable}));
  EXPECT_EQ(outcome_of(put_as_ann("k")), errc::none);
  EXPECT_EQ(user_of_last_entry(), "");
  EXPECT_EQ(outcome_of(put_as_ann("other")), errc::permission_denied);
}

} // namespace
} // namespace quorate::driver
