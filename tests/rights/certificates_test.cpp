// A service with a client's certificate, at quorate's own port, while rights are on.
#include "quorate/quorate.hpp"
#include "tests/network/files.hpp"
#include "tests/network/network.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>

namespace quorate::network {
namespace {

/// One node; the user `billing` has the role `billing`, which allows nothing yet.
class a_certified_client : public testing::Test {
protected:
  a_certified_client() {
    EXPECT_TRUE(member.provision(quick_policy())
                && member.wait_until_joined(std::chrono::minutes{1}));
    EXPECT_TRUE(rights.add_user("root") && rights.grant_role("root", "root")
                && rights.add_user("billing") && rights.add_role("billing")
                && rights.grant_role("billing", "billing"));
  }

  node start() const {
    auto options = options_of("n1");
    options.tls = files.make(certificate_role::node, "n1");
    return node::start(options).value();
  }
  remote_cluster connect(const std::string& name) const {
    auto to = remote_to({member.address()});
    to.tls = files.make(certificate_role::client, name);
    return remote_cluster::connect(to).value();
  }
  void grant(const std::vector<permission>& all) const {
    for (const auto& each : all)
      ASSERT_TRUE(rights.grant("billing", each));
  }

  const certificate_files files;
  node member = start();
  access_control rights{member.client()};
};

TEST_F(a_certified_client, is_the_user_of_its_name_whoever_it_says_it_is) {
  auto outside = connect("billing");
  auto billing = outside.client();
  EXPECT_TRUE(billing.put("other", "while rights are off"));
  EXPECT_EQ(access_control{billing}.grant_role("billing", "root").error().code,
            errc::not_authorised);
  grant({{access_mode::read_write, prefix("bills/")}});
  ASSERT_TRUE(rights.enable());
  EXPECT_TRUE(billing.put("bills/1", "x"));
  EXPECT_EQ(billing.get("other").error().code, errc::not_authorised);
  EXPECT_EQ(billing.on_behalf_of({}).put("other", "x").error().code, errc::not_authorised);
  auto as_root = billing.on_behalf_of({proof::certificate, "root", 0, false});
  EXPECT_EQ(as_root.put("bills/1", "y").error().code, errc::invalid_token);
  EXPECT_EQ(as_root.watch(only("other")).error().code, errc::invalid_token);
  EXPECT_EQ(connect("stranger").client().put("bills/1", "y").error().code, errc::not_authorised);
}

TEST_F(a_certified_client, calls_shards_for_as_long_as_it_may_read_their_keys) {
  grant(permissions_for_shards("carts"));
  ASSERT_TRUE(rights.enable());
  shard_callbacks work;
  work.on_call = [](incoming_call x) { x.answer("for " + std::string{x.caller()}); };
  const auto holder = shards::join(member.client(), "carts", work).value();
  auto outside = connect("billing");
  shards_options only_calls;
  only_calls.weight = 0;
  const auto carts = shards::join(outside.client(), "carts", {}, only_calls).value();
  EXPECT_EQ(carts.call("k", "").value(), "for billing");
  EXPECT_EQ(shards::join(outside.client(), "others", {}).error().code, errc::not_authorised);
  ASSERT_TRUE(rights.revoke_role("billing", "billing"));
  EXPECT_TRUE(eventually([&] {
    const auto answer = carts.call("k", ""); // The holder may not have heard of it yet.
    return !answer && answer.error().code == errc::not_authorised;
  }));
  ASSERT_TRUE(rights.grant_role("billing", "billing"));
  EXPECT_TRUE(eventually([&] { return static_cast<bool>(carts.call("k", "")); }));
}

TEST_F(a_certified_client, uses_the_queue_that_it_was_granted) {
  grant(permissions_for_queue("mails"));
  ASSERT_TRUE(rights.enable());
  auto outside = connect("billing");
  queue mails{outside.client(), "mails"};
  ASSERT_TRUE(mails.add("first", "x"));
  const auto workers = mails
                         .work(
                           1, [](const job&) -> result<std::string> { return std::string{"sent"}; })
                         .value();
  EXPECT_TRUE(eventually([&] { return mails.list(job_state::done).value().jobs.size() == 1; }));
  EXPECT_EQ((queue{outside.client(), "mails2"}.add("first", "x").error().code),
            errc::not_authorised);
}

TEST(rights, are_not_switched_on_without_tls) {
  auto nodes = joined_nodes(1);
  const access_control rights{nodes[0].client()};
  ASSERT_TRUE(rights.add_user("root") && rights.grant_role("root", "root"));
  EXPECT_EQ(rights.enable().error().code, errc::tls_needed);
}

} // namespace
} // namespace quorate::network
