// Tests authorization at apply time, including cases that were vulnerabilities in etcd.
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "tests/auth/auth_store.hpp"
#include "tests/support/hexadecimal.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <string>

namespace quorate::auth {
namespace {

constexpr lease_id foreign_lease{7};

/// Ann may read and write `shop/`, and write `box`. The key `secret` is attached to a lease.
class authorizer_test : public testing::Test, public auth_store {
protected:
  authorizer_test() {
    grant_permission("shop", mode::read_write, {"shop/", "shop0"});
    grant_permission("shop", mode::write, kv::single_key("box"));
    execute(kv::lease_grant{foreign_lease, 60'000});
    execute(single_step_txn(make_put_step("secret", foreign_lease)));
  }

  report query_auth(query_kind about, const std::string& name, std::uint64_t now_ms = 1'000) const {
    return state.auth_registry().evaluate({about, name}, now_ms).value();
  }
};

TEST_F(authorizer_test, checks_nested_transactions_and_untaken_branches) { // CVE-2026-33343
  const auto nested = [](kv::txn_step innermost) {
    return kv::txn{{{{}, {make_put_step("shop/a"), kv::block_step{1}}, {}},
                    {{}, {}, {kv::block_step{2}}},
                    {{}, {std::move(innermost)}, {}}}};
  };
  EXPECT_EQ(execute(nested(make_put_step("secret")), ann), errc::permission_denied);
  EXPECT_EQ(execute(nested(make_range_query(kv::single_key("secret"))), ann),
            errc::permission_denied);
  EXPECT_FALSE(state.store().get("shop/a").value);
  EXPECT_EQ(execute(nested(make_put_step("shop/b")), ann), errc::none);
}

TEST_F(authorizer_test, checks_previous_values_and_lease_keys) { // CVE-2026-44283
  EXPECT_EQ(execute(single_step_txn(make_put_step("box")), ann), errc::none);
  EXPECT_EQ(execute(single_step_txn(make_put_step("box", {}, true)), ann), errc::permission_denied);
  EXPECT_EQ(execute(single_step_txn(kv::erase_step{kv::single_key("box"), true}), ann),
            errc::permission_denied);
  EXPECT_EQ(write(kv::put{"box", "v", {kv::condition::absent, {}}}, ann), errc::permission_denied);
  EXPECT_EQ(execute(single_step_txn(make_put_step("shop/a", foreign_lease)), ann),
            errc::permission_denied);
  EXPECT_EQ(execute(kv::lease_revocation{foreign_lease}, ann), errc::permission_denied);
}

TEST_F(authorizer_test, hides_the_keys_of_a_lease) { // CVE-2023-32082
  EXPECT_EQ(authorize(kv::lease_request{foreign_lease, false}, ann), errc::none);
  const auto refusal = state.authorizer_for(ann).check_request(
    kv::lease_request{foreign_lease, true});
  EXPECT_EQ(refusal.error().code, errc::permission_denied);
  EXPECT_EQ(refusal.error().message.find("secret"), std::string::npos);
}

TEST_F(authorizer_test, checks_the_whole_of_an_unbounded_range) { // GHSA-xg4h-6gfc-h4m8
  const kv::range_request from_there{make_range_query({"shop/", ""})};
  EXPECT_EQ(authorize(from_there, ann), errc::permission_denied);
  EXPECT_EQ(execute(single_step_txn(kv::erase_step{{"box", ""}, false}), ann),
            errc::permission_denied);
  grant_permission("shop", mode::read, {"shop0", ""});
  EXPECT_EQ(authorize(from_there, ann), errc::none);
}

TEST_F(authorizer_test, refuses_a_write_after_an_earlier_entry_revoked_its_permission) {
  ASSERT_EQ(write(kv::put{"shop/a", "1", {}}, ann), errc::none);
  apply({operation::revoke_role, "ann", "shop"});
  EXPECT_EQ(write(kv::put{"shop/a", "2", {}}, ann), errc::permission_denied);
  base::set_mutant(base::mutant::rights_judged_before_the_log_only);
  EXPECT_EQ(write(kv::put{"shop/a", "2", {}}, ann), errc::none)
    << "this test finds the planted bug";
  base::set_mutant(base::mutant::none);
}

TEST_F(authorizer_test, refuses_writes_in_the_session_of_another_user) {
  const principal connected{proof::connection, "ann", 0, false};
  EXPECT_EQ(write(kv::put{"shop/a", "1", {}}, connected), errc::session_expired);
  session = open_session(connected);
  EXPECT_EQ(write(kv::put{"shop/a", "1", {}}, connected), errc::none);
}

TEST_F(authorizer_test, invalidates_logins_on_password_change_and_jwts_on_any_change) {
  const principal by_password{proof::password, "ann", state.auth_registry().revision(), false};
  const principal by_jwt{proof::jwt, "ann", state.auth_registry().revision(), false};
  const kv::store_status_request status;
  EXPECT_EQ(authorize(status, by_jwt), errc::none);
  apply({operation::add_role, {}, "other"});
  EXPECT_EQ(authorize(status, by_jwt), errc::outdated_token);
  EXPECT_EQ(authorize(status, by_password), errc::none);
  apply({operation::set_password, "ann", {}, "another"});
  EXPECT_EQ(authorize(status, by_password), errc::invalid_token);
  EXPECT_EQ(authorize(status, {proof::none, {}, 0, false}), errc::unauthenticated);
}

TEST_F(authorizer_test, invalidates_tokens_on_expiry_and_when_auth_is_disabled) {
  ASSERT_EQ(
    apply({operation::store_token, "ann", {}, "t", {}, state.auth_registry().revision(), 500}),
    errc::none);
  const auto holder = query_auth(query_kind::token, "t", 1'499).token_owner;
  EXPECT_EQ(holder.user, "ann");
  EXPECT_EQ(query_auth(query_kind::token, "t", 1'500).token_owner.by, proof::invalid);
  EXPECT_EQ(apply({operation::disable}, ann), errc::permission_denied);
  apply({operation::disable});
  EXPECT_EQ(authorize(kv::store_status_request{}, {proof::password, "ann", holder.revision, true}),
            errc::invalid_token);
  apply({operation::enable});
  EXPECT_EQ(query_auth(query_kind::token, "t").token_owner.by, proof::invalid);
  EXPECT_EQ(authorize(kv::store_status_request{}, holder), errc::invalid_token);
}

TEST_F(authorizer_test, protects_root_and_enforces_the_permission_limit) {
  EXPECT_EQ(apply({operation::remove_user, "root"}), errc::root_needed);
  EXPECT_EQ(apply({operation::revoke_role, "root", "root"}), errc::root_needed);
  for (std::size_t i = 2; i < limits::permissions_per_role_max; ++i)
    ASSERT_EQ(grant_permission("shop", mode::read, kv::single_key(std::to_string(i))), errc::none);
  EXPECT_EQ(grant_permission("shop", mode::read, kv::single_key("one more")),
            errc::too_many_rights);
}

TEST_F(authorizer_test, entries_and_snapshots_match_the_golden_formats) {
  apply({operation::store_token, "ann", {}, "t", {}, state.auth_registry().revision(), 500});
  session = open_session({proof::connection, "ann", 0, false});
  const auto entry = kv::prepend_principal(
    ann, kv::make_auth_entry(
           {session, 1, 1, {operation::grant_keys, {}, "shop", {}, {mode::read, {"a", "b"}}}}));
  std::string golden_entry;
  std::string golden_image;
  std::ifstream{QUORATE_AUTH_TESTS "/formats.txt"} >> golden_entry >> golden_image;
  EXPECT_EQ(base::hexadecimal(entry.view()), golden_entry);
  EXPECT_EQ(base::hexadecimal(state.encode_snapshot()), golden_image);
  const auto read = machine::machine::load(base::from_hexadecimal(golden_image), state.applied());
  ASSERT_TRUE(read) << to_string(read.error());
  EXPECT_EQ(read->state_hash(), state.state_hash());
  EXPECT_TRUE(read->authorizer_for(ann).check_key_access(mode::read, "shop/a"));
  EXPECT_FALSE(read->authorizer_for(ann).check_key_access(mode::read, "box"));
}

} // namespace
} // namespace quorate::auth
