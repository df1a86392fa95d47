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

class an_authorizing_leader : public testing::Test {
protected:
  using reply_slot = std::optional<reply_body>;

  /// `ann` may write the key `k`, and auth is still disabled.
  an_authorizing_leader() {
    c_.found(3);
    c_.world.watch_no_more(); // The invariant checks don't model auth.
    leader_ = c_.leader();
    const auto opened = c_.ask<kv::reply>(leader_, kv::request{kv::open_session_request{}});
    session_ = std::get<kv::session_opened>(opened.value()).session;
    change({operation::add_user, "root"});
    change({operation::grant_role, "root", "root"});
    change({operation::add_user, "ann"});
    change({operation::add_role, {}, "writers"});
    change({operation::grant_keys, {}, "writers", {}, {auth::mode::write, kv::single_key("k")}});
    wait_for(change({operation::grant_role, "ann", "writers"}));
  }

  /// `change` and `put_as_ann` send a request without waiting for the reply.
  const reply_slot& change(auth::change request) {
    return send(
      kv::store_request{auth::session_change{session_, ++sequence_, 1, std::move(request)}}, {});
  }
  const reply_slot& put_as_ann(const char* key) {
    const kv::session_write request{session_, ++sequence_, 1, kv::put{key, "v", {}}};
    return send(kv::request{kv::make_write_request(request)}, {proof::certificate, "ann"});
  }

  void wait_for(const reply_slot& pending) {
    ASSERT_TRUE(c_.comes_true([&] { return pending.has_value(); }));
  }
  errc outcome_of(const reply_slot& put) {
    wait_for(put);
    const auto& response = std::get<kv::reply>(put.value());
    const auto* refusal = std::get_if<error>(&response);
    return refusal != nullptr ? refusal->code : std::get<kv::write_result>(response).outcome;
  }
  /// Returns the user recorded in the last log entry.
  std::string last_user() {
    const auto& log = c_.world.at(leader_).core()->entries();
    principal caller;
    EXPECT_TRUE(kv::read_command(log.entry_at(log.last().index).payload, caller));
    return caller.user;
  }

private:
  const reply_slot& send(sim::world::question request, const principal& caller) {
    auto& out = slots_.emplace_back();
    c_.world.ask(
      leader_, std::move(request), [&out](const reply_body& response) { out = response; }, caller);
    return out;
  }

  cluster c_;
  std::size_t leader_ = 0;
  kv::session_id session_{};
  std::uint64_t sequence_ = 0;
  std::deque<reply_slot> slots_;
};

TEST_F(an_authorizing_leader, denies_a_write_ordered_after_a_revocation) {
  wait_for(change({operation::enable}));
  const auto& before = put_as_ann("k");
  change({operation::revoke_role, "ann", "writers"});
  const auto& after = put_as_ann("k");
  EXPECT_EQ(outcome_of(before), errc::none);
  EXPECT_EQ(outcome_of(after), errc::not_authorised);
  EXPECT_EQ(last_user(), "ann");
}

TEST_F(an_authorizing_leader, denies_a_write_ordered_after_auth_is_enabled) {
  const auto& before = put_as_ann("other");
  change({operation::enable});
  const auto& after = put_as_ann("other");
  EXPECT_EQ(outcome_of(before), errc::none);
  EXPECT_EQ(outcome_of(after), errc::not_authorised);
}

TEST_F(an_authorizing_leader, omits_the_user_from_the_entry_if_the_decision_is_final) {
  wait_for(change({operation::enable}));
  EXPECT_EQ(outcome_of(put_as_ann("k")), errc::none);
  EXPECT_EQ(last_user(), "");
  EXPECT_EQ(outcome_of(put_as_ann("other")), errc::not_authorised);
}

} // namespace
} // namespace quorate::driver
