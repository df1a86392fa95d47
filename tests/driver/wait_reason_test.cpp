// Tests the explanations of a node that can't join or has no leader.
#include "runtime/driver/health/wait_reason.hpp"

#include "runtime/storage/memory_store.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::driver {
namespace {

using testing::HasSubstr;
using testing::Not;

const error connection_refused = make_error(errc::unreachable, "n2:1: Connection refused.");

struct a_fresh_node : testing::Test {
  a_fresh_node() {
    settings.name = "n1";
    settings.cluster_name = "shop";
    settings.address = "n1:1";
    settings.seeds = {"n1:1", "n2:1", "n3:1"};
  }

  error explain(const connection_results& links = {}) {
    storage::memory_store disk;
    const auto node = driver::start(settings, disk.load().value(), base::random{1}, 0).value();
    return reasons.explain(*node, settings, links);
  }
  void receive_refusal(const std::string& sender, error refusal) {
    membership::register_reply reply;
    reply.refusal = std::move(refusal);
    const node_mail incoming{sender, "n1:1", reply};
    ASSERT_TRUE(wait_reason::is_register_or_join_reply(incoming));
    reasons.record_peer_reply(incoming);
  }

  options settings;
  wait_reason reasons;
};

TEST_F(a_fresh_node, without_seeds_waits_for_a_bootstrap) {
  settings.seeds = {"n1:1"};
  EXPECT_EQ(explain().code, errc::unprovisioned);
  EXPECT_THAT(explain().message, HasSubstr("has no seeds"));
}

TEST_F(a_fresh_node, names_the_seeds_that_it_cannot_reach) {
  const auto found = explain({{"n2:1", connection_refused}});
  EXPECT_EQ(found.code, errc::unreachable);
  EXPECT_THAT(found.message, HasSubstr("n2:1: Connection refused. n3:1 hasn't been reached yet."));
  EXPECT_THAT(found.message, Not(HasSubstr("n1:1")));
}

TEST_F(a_fresh_node, reports_that_no_seed_has_a_cluster) {
  receive_refusal("n2:1", make_error(errc::unprovisioned));
  receive_refusal("n3:1", make_error(errc::unprovisioned));
  const auto found = explain({{"n2:1", {}}, {"n3:1", {}}});
  EXPECT_EQ(found.code, errc::unprovisioned);
  EXPECT_THAT(found.message, HasSubstr("n3:1 belongs to no cluster."));
}

TEST_F(a_fresh_node, reports_the_refusal_of_the_leader) {
  auto hint = make_error(errc::not_leader);
  hint.leader_address = "n4:1";
  receive_refusal("n2:1", hint);
  receive_refusal("n4:1", make_error(errc::name_taken, "Another live node has this name."));
  const auto found = explain(
    {{"n2:1", {}}, {"n3:1", make_error(errc::unreachable, "n3:1: no route.")}});
  EXPECT_EQ(found.code, errc::name_taken) << found.message;
  EXPECT_THAT(found.message, HasSubstr("n4:1 refuses: Another live node has this name."));
  EXPECT_THAT(found.message, HasSubstr("n3:1: no route."));
}

TEST_F(a_fresh_node, keeps_its_message_when_other_seeds_only_redirect) {
  receive_refusal("n2:1", make_error(errc::name_taken, "Another live node has this name."));
  const auto at_first = explain({{"n2:1", {}}});
  auto hint = make_error(errc::not_leader);
  hint.leader_address = "n2:1";
  receive_refusal("n3:1", hint);
  EXPECT_EQ(explain({{"n2:1", {}}, {"n3:1", {}}}).message, at_first.message);
}

TEST_F(a_fresh_node, reports_a_different_cluster_name) {
  const auto found = explain(
    {{"n2:1", make_error(errc::cluster_name_differs, "n2:1: this is cluster b.")},
     {"n3:1", connection_refused}});
  EXPECT_EQ(found.code, errc::cluster_name_differs);
}

TEST_F(a_fresh_node, bounds_its_message_when_many_nodes_reply) {
  for (int i = 0; i < 10'000; ++i)
    receive_refusal("n" + std::to_string(i) + ":9", make_error(errc::no_leader));
  EXPECT_LT(explain().message.size(), 1'000u);
}

} // namespace
} // namespace quorate::driver
