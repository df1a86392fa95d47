// Writes of a user that meet changes of its rights on their way through the log. Who may do what is
// in tests/auth.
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

class a_judging_leader : public testing::Test {
protected:
  using slot = std::optional<reply_body>;

  /// `ann` may write the key `k`, and rights are still off.
  a_judging_leader() {
    c_.found(3);
    c_.world.watch_no_more(); // Its checks know no rights.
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

  /// Both ask without waiting.
  const slot& change(auth::change what) {
    return send(kv::store_request{auth::session_change{session_, ++sequence_, 1, std::move(what)}},
                {});
  }
  const slot& put_as_ann(const char* key) {
    const kv::session_write what{session_, ++sequence_, 1, kv::put{key, "v", {}}};
    return send(kv::request{kv::make_write_request(what)}, {proof::certificate, "ann"});
  }

  void wait_for(const slot& answer) {
    ASSERT_TRUE(c_.comes_true([&] { return answer.has_value(); }));
  }
  errc outcome_of(const slot& put) {
    wait_for(put);
    const auto& said = std::get<kv::reply>(put.value());
    const auto* refusal = std::get_if<error>(&said);
    return refusal != nullptr ? refusal->code : std::get<kv::write_result>(said).outcome;
  }
  /// Whom the log's last entry names.
  std::string last_user() {
    const auto& log = c_.world.at(leader_).core()->entries();
    principal who;
    EXPECT_TRUE(kv::read_command(log.at(log.last().index).payload, who));
    return who.user;
  }

private:
  const slot& send(sim::world::question what, const principal& by) {
    auto& out = slots_.emplace_back();
    c_.world.ask(
      leader_, std::move(what), [&out](const reply_body& said) { out = said; }, by);
    return out;
  }

  cluster c_;
  std::size_t leader_ = 0;
  kv::session_id session_{};
  std::uint64_t sequence_ = 0;
  std::deque<slot> slots_;
};

TEST_F(a_judging_leader, has_nothing_written_behind_the_end_of_a_right) {
  wait_for(change({operation::enable}));
  const auto& before = put_as_ann("k");
  change({operation::revoke_role, "ann", "writers"});
  const auto& behind = put_as_ann("k");
  EXPECT_EQ(outcome_of(before), errc::none);
  EXPECT_EQ(outcome_of(behind), errc::not_authorised);
  EXPECT_EQ(last_user(), "ann");
}

TEST_F(a_judging_leader, has_nothing_written_behind_the_beginning_of_rights) {
  const auto& before = put_as_ann("other");
  change({operation::enable});
  const auto& behind = put_as_ann("other");
  EXPECT_EQ(outcome_of(before), errc::none);
  EXPECT_EQ(outcome_of(behind), errc::not_authorised);
}

TEST_F(a_judging_leader, names_no_user_where_the_verdict_cannot_change) {
  wait_for(change({operation::enable}));
  EXPECT_EQ(outcome_of(put_as_ann("k")), errc::none);
  EXPECT_EQ(last_user(), "");
  EXPECT_EQ(outcome_of(put_as_ann("other")), errc::not_authorised);
}

} // namespace
} // namespace quorate::driver
