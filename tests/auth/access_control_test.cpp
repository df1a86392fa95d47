// Tests users and permissions through an in-process client, on a cluster with real threads.
#include "quorate/quorate.hpp"
#include "tests/actors/real_time.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <string>

namespace quorate {
namespace {

using testing::ElementsAre;

local_cluster cluster_with_copy_procedure() {
  local_cluster_options options;
  options.nodes = 3;
  options.deadline = patience;
  options.procedures["copy"] = [](procedure_call& call) {
    auto value = call.get(std::string{call.input()}).value_or("");
    call.put("shop/copy", value);
    return value;
  };
  auto out = local_cluster::start(options).value();
  EXPECT_TRUE(out.wait_for_members(3, patience));
  return out;
}

/// Ann may read and write `shop/`.
class auth_enabled_test : public testing::Test {
protected:
  auth_enabled_test() {
    EXPECT_EQ(access.enable().error().code, errc::unknown_user);
    EXPECT_TRUE(
      access.add_user("root") && access.grant_role("root", "root") && access.add_role("shop")
      && access.grant("shop", {access_mode::read_write, prefix("shop/")}) && access.add_user("ann")
      && access.grant_role("ann", "shop") && trusted_client.put("secret", "s") && access.enable());
  }

  token_state look_up_token(const std::string& token) const {
    std::promise<token_state> found;
    access.find_token(token,
                      [&found](const result<token_state>& x) { found.set_value(x.value()); });
    return found.get_future().get();
  }

  local_cluster nodes = cluster_with_copy_procedure();
  client trusted_client = nodes.client();
  access_control access{trusted_client};
  client client_as_ann = trusted_client.on_behalf_of({proof::certificate, "ann", 0, false});
};

TEST_F(auth_enabled_test, a_user_can_access_only_permitted_keys) {
  EXPECT_TRUE(client_as_ann.put("shop/a", "1"));
  EXPECT_EQ(client_as_ann.range(prefix("shop/")).value().entries.size(), 1U);
  EXPECT_EQ(client_as_ann.put("secret", "mine").error().code, errc::permission_denied);
  EXPECT_EQ(client_as_ann.get("secret").error().code, errc::permission_denied);
  EXPECT_EQ(client_as_ann.range(prefix("")).error().code, errc::permission_denied);
  EXPECT_EQ(client_as_ann.watch(prefix("")).error().code, errc::permission_denied);
  EXPECT_EQ(client_as_ann.compact(revision{1}).error().code, errc::permission_denied);
  EXPECT_EQ(
    backup::save(client_as_ann, [](std::string_view) { return result<void>{}; }).error().code,
    errc::permission_denied);
  EXPECT_TRUE(client_as_ann.lock("shop/door"));
  EXPECT_EQ(client_as_ann.lock("door").error().code, errc::permission_denied);
  ASSERT_TRUE(access.disable());
  EXPECT_EQ(client_as_ann.get("secret").value()->value, "s");
}

TEST_F(auth_enabled_test, a_procedure_has_the_permissions_of_its_caller) {
  EXPECT_EQ(client_as_ann.call("copy", "secret").error().code, errc::permission_denied);
  EXPECT_FALSE(trusted_client.get("shop/copy").value());
  EXPECT_TRUE(client_as_ann.call("copy", "shop/a"));
  EXPECT_EQ(trusted_client.call("copy", "secret").value().answer, "s");
}

TEST_F(auth_enabled_test, revoking_a_permission_cancels_the_watch_before_later_events) {
  auto watching = client_as_ann.watch(prefix("shop/")).value();
  ASSERT_TRUE(access.add_role("unrelated") && trusted_client.put("shop/before", "1"));
  EXPECT_TRUE(watching.next());
  ASSERT_TRUE(access.revoke("shop", prefix("shop/")) && trusted_client.put("shop/after", "2"));
  EXPECT_EQ(watching.next().error().code, errc::permission_denied);
}

TEST_F(auth_enabled_test, a_user_can_read_its_own_roles_but_not_administer_auth) {
  const access_control as_ann{client_as_ann};
  EXPECT_THAT(as_ann.roles_of("ann").value(), ElementsAre("shop"));
  EXPECT_EQ(as_ann.permissions_of("shop").value().at(0).keys.to, "shop0");
  EXPECT_EQ(as_ann.users().error().code, errc::permission_denied);
  EXPECT_EQ(as_ann.grant_role("ann", "root").error().code, errc::permission_denied);
  EXPECT_EQ(as_ann.check_password("root", "guess").error().code, errc::permission_denied);
  EXPECT_EQ(as_ann.issue_token({proof::password, "root", 99, false}, patience).error().code,
            errc::permission_denied);
}

TEST_F(auth_enabled_test, changing_a_password_invalidates_its_tokens) {
  EXPECT_EQ(access.check_password("ann", "").error().code, errc::wrong_password);
  ASSERT_TRUE(access.set_password("ann", password_hash::of("open sesame").value()));
  EXPECT_EQ(access.check_password("ann", "open").error().code, errc::wrong_password);
  EXPECT_EQ(access.check_password("ann", std::string{"open sesame\0x", 13}).error().code,
            errc::wrong_password);
  const auto holder = access.check_password("ann", "open sesame").value();
  const auto token = access.issue_token(holder, std::chrono::minutes{5}).value();
  EXPECT_EQ(look_up_token(token).holder.user, "ann");
  EXPECT_TRUE(trusted_client.on_behalf_of(holder).put("shop/a", "1"));
  ASSERT_TRUE(access.set_password("ann", {}));
  EXPECT_EQ(look_up_token(token).holder.by, proof::invalid);
  EXPECT_EQ(trusted_client.on_behalf_of(holder).put("shop/a", "2").error().code,
            errc::invalid_token);
}

TEST_F(auth_enabled_test, accepts_a_password_hash_from_etcd) {
  // The hash of "secret" from Go's bcrypt, which etcd uses.
  ASSERT_TRUE(access.set_password(
    "ann",
    password_hash::parse("$2a$10$3ub8.xCysDWuA67j0xuxquSua.HyRmPAUxSxAxbuyE7rXgwJ77kHe").value()));
  EXPECT_TRUE(access.check_password("ann", "secret"));
  EXPECT_FALSE(password_hash::parse("secret"));
  EXPECT_FALSE(password_hash::parse("$2a$31$" + std::string(53, '.'))) << "it would take days";
  EXPECT_FALSE(password_hash::of(std::string(73, 'x')));
}

TEST(a_login, truncates_passwords_to_72_bytes_and_rejects_empty_ones) {
  auto cluster = local_cluster::start().value();
  const access_control access{cluster.client()};
  const std::string longest(72, 'x');
  ASSERT_TRUE(access.add_user("root", password_hash::of(longest).value())
              && access.add_user("bob", password_hash::of("").value())
              && access.grant_role("root", "root") && access.enable());
  EXPECT_TRUE(access.check_password("root", longest + "as etcd ignores this"));
  EXPECT_EQ(access.check_password("root", longest.substr(1)).error().code, errc::wrong_password);
  EXPECT_EQ(access.check_password("bob", "").error().code, errc::wrong_password);
}

} // namespace
} // namespace quorate
