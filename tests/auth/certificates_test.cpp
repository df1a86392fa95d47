// Tests a service that connects to the native port with a client certificate while auth is enabled.
#include "quorate/durable.hpp"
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
class client_certificate_test : public testing::Test {
protected:
  client_certificate_test() {
    EXPECT_TRUE(member.provision(quick_policy())
                && member.wait_until_joined(std::chrono::minutes{1}));
    EXPECT_TRUE(access.add_user("root") && access.grant_role("root", "root")
                && access.add_user("billing") && access.add_role("billing")
                && access.grant_role("billing", "billing"));
  }

  node start_node() const {
    auto options = options_of("n1");
    options.tls = files.make(certificate_role::node, "n1");
    return node::start(options).value();
  }
  remote_cluster connect(const std::string& name) const {
    auto to = remote_to({member.address()});
    to.tls = files.make(certificate_role::client, name);
    return remote_cluster::connect(to).value();
  }
  void grant_to_billing_role(const std::vector<permission>& all) const {
    for (const auto& each : all)
      ASSERT_TRUE(access.grant("billing", each));
  }

  const certificate_files files;
  node member = start_node();
  access_control access{member.client()};
};

TEST_F(client_certificate_test, acts_as_its_certificate_user_and_cannot_impersonate) {
  auto outside = connect("billing");
  auto billing = outside.client();
  EXPECT_TRUE(billing.put("other", "while rights are off"));
  EXPECT_EQ(access_control{billing}.grant_role("billing", "root").error().code,
            errc::permission_denied);
  grant_to_billing_role({{access_mode::read_write, prefix("bills/")}});
  ASSERT_TRUE(access.enable());
  EXPECT_TRUE(billing.put("bills/1", "x"));
  EXPECT_EQ(billing.get("other").error().code, errc::permission_denied);
  EXPECT_EQ(billing.on_behalf_of({}).put("other", "x").error().code, errc::permission_denied);
  auto as_root = billing.on_behalf_of({proof::certificate, "root", 0, false});
  EXPECT_EQ(as_root.put("bills/1", "y").error().code, errc::invalid_token);
  EXPECT_EQ(as_root.watch(only("other")).error().code, errc::invalid_token);
  EXPECT_EQ(connect("stranger").client().put("bills/1", "y").error().code, errc::permission_denied);
}

TEST_F(client_certificate_test, can_call_shards_only_with_read_permission) {
  grant_to_billing_role(permissions_for_shards("carts"));
  ASSERT_TRUE(access.enable());
  shard_callbacks callbacks;
  callbacks.on_call = [](incoming_call x) { x.reply("for " + std::string{x.caller()}); };
  const auto owner = shards::join(member.client(), "carts", callbacks).value();
  auto outside = connect("billing");
  shards_options only_calls;
  only_calls.weight = 0;
  const auto carts = shards::join(outside.client(), "carts", {}, only_calls).value();
  EXPECT_EQ(carts.call("k", "").value(), "for billing");
  EXPECT_EQ(shards::join(outside.client(), "others", {}).error().code, errc::permission_denied);
  ASSERT_TRUE(access.revoke_role("billing", "billing"));
  EXPECT_TRUE(wait_until([&] {
    const auto answer = carts.call("k", ""); // The shard's owner may not know of the change yet.
    return !answer && answer.error().code == errc::permission_denied;
  }));
  ASSERT_TRUE(access.grant_role("billing", "billing"));
  EXPECT_TRUE(wait_until([&] { return static_cast<bool>(carts.call("k", "")); }));
}

struct visit_count {
  int count = 0;
  QUORATE_SCHEMA("visit_count", 1, count)
};
struct exposed_visit {
  using reply = std::string; ///< The caller.
  QUORATE_SCHEMA("exposed_visit", 1)
};
struct failing_visit {
  QUORATE_SCHEMA("failing_visit", 1)
};
struct hidden_visit {
  QUORATE_SCHEMA("hidden_visit", 1)
};

class entity_client_test : public client_certificate_test {
protected:
  static request_options by(const std::string& caller, const std::string& idempotency_key = {}) {
    request_options out;
    out.caller = caller;
    out.idempotency_key = idempotency_key;
    return out;
  }
  static durable_behavior<visit_count> behavior() {
    return durable_behavior<visit_count>{}
      .on<exposed_visit>(
        [](auto& self, const exposed_visit&) { return std::string{self.caller()}; })
      .on<hidden_visit>([](auto& self, const hidden_visit&) { ++self->count; })
      .on<failing_visit>([](auto&, const failing_visit&) { throw std::runtime_error{"secret"}; })
      .expose<exposed_visit>();
  }

  const durable_entities host = durable_entities::join(member.client(), "visits", behavior())
                                  .value();
};

TEST_F(entity_client_test, calls_only_under_the_name_in_its_certificate) {
  grant_to_billing_role(permissions_for_shards("visits"));
  ASSERT_TRUE(access.enable());
  ASSERT_EQ(host.request("k", exposed_visit{}, by("ann", "1")).value(), "ann");
  auto outside = connect("billing");
  const auto visits = durable_entities::connect(outside.client(), "visits").value();
  EXPECT_EQ(visits.request("k", exposed_visit{}).value(), "billing");
  EXPECT_EQ(visits.request("k", exposed_visit{}, by("billing")).value(), "billing");
  EXPECT_EQ(visits.request("k", exposed_visit{}, by("", "1")).error().code, errc::invalid_argument);
  EXPECT_EQ(visits.request("k", exposed_visit{}, by("ann", "1")).error().code,
            errc::permission_denied);
}

TEST_F(entity_client_test, does_not_get_the_text_of_an_exception) {
  auto outside = connect("billing");
  const auto visits = durable_entities::connect(outside.client(), "visits").value();
  const auto failure = visits.request("k", failing_visit{}).error();
  EXPECT_EQ(failure.code, errc::handler_failed);
  EXPECT_FALSE(failure.message.contains("secret")) << failure.message;
  EXPECT_TRUE(host.request("k", failing_visit{}).error().message.contains("secret"));
}

TEST_F(entity_client_test, sends_any_message_while_auth_is_disabled) {
  auto outside = connect("billing");
  const auto visits = durable_entities::connect(outside.client(), "visits").value();
  EXPECT_TRUE(visits.request("k", hidden_visit{}));
}

TEST_F(entity_client_test, sends_an_unexposed_message_only_if_it_may_write_the_entities) {
  grant_to_billing_role(permissions_for_shards("visits"));
  ASSERT_TRUE(access.enable());
  auto outside = connect("billing");
  const auto visits = durable_entities::connect(outside.client(), "visits").value();
  const auto is_refused = [&] {
    const auto reply = visits.request("k", hidden_visit{});
    return !reply && reply.error().code == errc::permission_denied;
  };
  EXPECT_TRUE(is_refused());
  EXPECT_TRUE(visits.request("k", exposed_visit{}));
  const auto needed = permissions_for_durable_entities("visits");
  grant_to_billing_role(needed);
  EXPECT_TRUE(visits.request("k", hidden_visit{}));
  const auto& states = needed[needed.size() - 2];
  ASSERT_TRUE(access.grant("billing", {access_mode::read, states.keys}));
  EXPECT_TRUE(wait_until(is_refused));
}

TEST_F(client_certificate_test, uses_the_queue_that_it_was_granted) {
  grant_to_billing_role(permissions_for_queue("mails"));
  ASSERT_TRUE(access.enable());
  auto outside = connect("billing");
  queue mails{outside.client(), "mails"};
  ASSERT_TRUE(mails.add("first", "x"));
  const auto workers = mails
                         .work(
                           1, [](const job&) -> result<std::string> { return std::string{"sent"}; })
                         .value();
  EXPECT_TRUE(wait_until([&] { return mails.list(job_state::done).value().jobs.size() == 1; }));
  EXPECT_EQ((queue{outside.client(), "mails2"}.add("first", "x").error().code),
            errc::permission_denied);
}

TEST_F(client_certificate_test, sees_status_and_members_but_no_more) {
  ASSERT_TRUE(access.enable());
  auto outside = connect("stranger");
  EXPECT_EQ(outside.membership().nodes().value().rows.size(), 1U);
  EXPECT_TRUE(outside.membership().find_nodes({}));
  EXPECT_TRUE(outside.membership().plan());
  EXPECT_EQ(outside.membership().history().error().code, errc::permission_denied);
}

/// The users `billing` and `shop` each have the permissions for one job queue.
class two_restricted_users_test : public client_certificate_test {
protected:
  two_restricted_users_test() {
    grant_to_billing_role(permissions_for_queue("bills"));
    EXPECT_TRUE(access.add_user("shop") && access.add_role("shop")
                && access.grant_role("shop", "shop"));
    for (const auto& each : permissions_for_queue("mails"))
      EXPECT_TRUE(access.grant("shop", each));
    EXPECT_TRUE(access.enable());
  }

  remote_cluster connect_process(const std::string& user, const std::string& process) const {
    auto to = remote_to({member.address()});
    to.tls = files.make(certificate_role::client, user);
    to.work_name = process;
    to.work_lease = std::chrono::seconds{2};
    return remote_cluster::connect(to).value();
  }
  static txn make_presence_put_txn(const std::string& process, lease_id lease) {
    txn out;
    out.then = {put_request{presence_prefix + process, "forged", lease}};
    return out;
  }

  static inline const std::string presence_prefix = "_quorate/1/process/";
};

TEST_F(two_restricted_users_test, change_only_their_own_presence_entries) {
  auto billing = connect_process("billing", "b1");
  const auto announced = presence::announce(billing.client(), "10.0.0.1:80", {}).value();
  const auto
    lease_of_billing = member.client().range(only(presence_prefix + "b1"))->entries.at(0).lease;
  auto outside = connect_process("shop", "s1");
  auto shop = outside.client();
  const auto lease = shop.grant(std::chrono::minutes{1}).value().id;

  EXPECT_EQ(shop.put(presence_prefix + "b1", "forged").error().code, errc::permission_denied);
  EXPECT_EQ(shop.erase(presence_prefix + "b1").error().code, errc::permission_denied);
  EXPECT_EQ(shop.revoke(lease_of_billing).error().code, errc::permission_denied);
  for (const char* name : {"b1", "n1", "billing"}) // A process, a node, and another user.
    EXPECT_EQ(shop.run(make_presence_put_txn(name, lease)).error().code, errc::permission_denied)
      << name;
  for (const char* key : {"b1/announced", "n1/announced", "s2/other"})
    EXPECT_EQ(shop.run(make_presence_put_txn(key, lease)).error().code, errc::permission_denied)
      << key;
  EXPECT_EQ(shop.run(make_presence_put_txn("s2", {})).error().code, errc::permission_denied)
    << "without a lease";
  EXPECT_EQ(shop.run(make_presence_put_txn("s2", lease_of_billing)).error().code,
            errc::permission_denied);
  EXPECT_TRUE(shop.run(make_presence_put_txn("s2", lease)));
  EXPECT_TRUE(shop.run(make_presence_put_txn("s2", lease)));
  EXPECT_TRUE(shop.revoke(lease));
}

TEST_F(two_restricted_users_test, repair_entries_that_a_wider_role_has_damaged) {
  auto billing = connect_process("billing", "b1");
  const auto announced = presence::announce(billing.client(), "10.0.0.1:80", {}).value();
  ASSERT_FALSE(may_change_other_processes(access.permissions_of("shop").value()));
  // Without this permission, the role is as broad as release 0.3.0 made it.
  ASSERT_TRUE(access.revoke("shop", only("_quorate/1/own-processes-only")));
  EXPECT_TRUE(may_change_other_processes(access.permissions_of("shop").value()));
  auto outside = connect_process("shop", "s1");
  auto shop = outside.client();
  const auto is_repaired = [&] {
    const auto found = shop.range(only(presence_prefix + "b1")).value().entries;
    return !found.empty() && found[0].value == "10.0.0.1:80" && found[0].lease;
  };
  ASSERT_TRUE(shop.put(presence_prefix + "b1", "without a lease"));
  EXPECT_TRUE(wait_until(is_repaired));
  ASSERT_TRUE(shop.erase(presence_prefix + "b1"));
  EXPECT_TRUE(wait_until(is_repaired));
  ASSERT_TRUE(
    shop.run(make_presence_put_txn("b1", shop.grant(std::chrono::minutes{1}).value().id)));
  EXPECT_TRUE(wait_until(is_repaired));
}

TEST(auth_without_tls, leaves_remote_clients_without_a_user) {
  auto nodes = joined_nodes(1);
  shard_callbacks callbacks;
  callbacks.on_call = [](incoming_call x) { x.reply("answered"); };
  const auto owner = shards::join(nodes[0].client(), "carts", callbacks).value();
  auto outside = remote_cluster::connect(remote_to({nodes[0].address()})).value();
  shards_options only_calls;
  only_calls.weight = 0;
  const auto carts = shards::join(outside.client(), "carts", {}, only_calls).value();
  ASSERT_TRUE(carts.call("k", ""));

  const access_control access{outside.client()};
  ASSERT_TRUE(access.add_user("root") && access.grant_role("root", "root") && access.enable());
  EXPECT_EQ(outside.client().get("k").error().code, errc::unauthenticated);
  EXPECT_EQ(outside.client().on_behalf_of({proof::certificate, "root"}).get("k").error().code,
            errc::unauthenticated);
  EXPECT_TRUE(wait_until([&] { return !carts.call("k", ""); }));
  EXPECT_TRUE(nodes[0].client().get("k"));
}

} // namespace
} // namespace quorate::network
