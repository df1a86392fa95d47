// A node that can't join, or knows no leader, says for what it waits.
#include "runtime/driver/health/wait_reason.hpp"

#include "runtime/storage/memory_store.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::driver {
namespace {

using testing::HasSubstr;
using testing::Not;

const error refused = make_error(errc::unreachable, "n2:1: Connection refused.");

struct a_fresh_node : testing::Test {
  a_fresh_node() {
    from.name = "n1";
    from.cluster_name = "shop";
    from.address = "n1:1";
    from.seeds = {"n1:1", "n2:1", "n3:1"};
  }

  error why(const connections& links = {}) {
    storage::memory_store disk;
    const auto node = driver::start(from, disk.load().value(), base::random{1}, 0).value();
    return waits.explain(*node, from, links);
  }
  void hears(const std::string& who, error refusal) {
    membership::register_reply reply;
    reply.refusal = std::move(refusal);
    const node_mail mail{who, "n1:1", reply};
    ASSERT_TRUE(wait_reason::is_relevant(mail));
    waits.observe(mail);
  }

  options from;
  wait_reason waits;
};

TEST_F(a_fresh_node, without_seeds_waits_to_be_founded) {
  from.seeds = {"n1:1"};
  EXPECT_EQ(why().code, errc::unprovisioned);
  EXPECT_THAT(why().message, HasSubstr("has no seeds"));
}

TEST_F(a_fresh_node, names_the_seeds_that_it_cannot_reach) {
  const auto found = why({{"n2:1", refused}});
  EXPECT_EQ(found.code, errc::unreachable);
  EXPECT_THAT(found.message, HasSubstr("n2:1: Connection refused. n3:1 hasn't been reached yet."));
  EXPECT_THAT(found.message, Not(HasSubstr("n1:1")));
}

TEST_F(a_fresh_node, among_others_says_that_none_has_a_cluster) {
  hears("n2:1", make_error(errc::unprovisioned));
  hears("n3:1", make_error(errc::unprovisioned));
  const auto found = why({{"n2:1", {}}, {"n3:1", {}}});
  EXPECT_EQ(found.code, errc::unprovisioned);
  EXPECT_THAT(found.message, HasSubstr("n3:1 belongs to no cluster."));
}

TEST_F(a_fresh_node, says_why_the_leader_refuses_it) {
  auto hint = make_error(errc::not_leader);
  hint.leader_address = "n4:1";
  hears("n2:1", hint);
  hears("n4:1", make_error(errc::name_taken, "Another live node has this name."));
  const auto found = why(
    {{"n2:1", {}}, {"n3:1", make_error(errc::unreachable, "n3:1: no route.")}});
  EXPECT_EQ(found.code, errc::name_taken) << found.message;
  EXPECT_THAT(found.message, HasSubstr("n4:1 refuses: Another live node has this name."));
  EXPECT_THAT(found.message, HasSubstr("n3:1: no route."));
}

TEST_F(a_fresh_node, says_the_same_whomever_it_asks_beside_the_one_who_refuses) {
  hears("n2:1", make_error(errc::name_taken, "Another live node has this name."));
  const auto at_first = why({{"n2:1", {}}});
  auto hint = make_error(errc::not_leader);
  hint.leader_address = "n2:1";
  hears("n3:1", hint);
  EXPECT_EQ(why({{"n2:1", {}}, {"n3:1", {}}}).message, at_first.message);
}

TEST_F(a_fresh_node, says_that_another_cluster_is_there) {
  const auto found = why(
    {{"n2:1", make_error(errc::cluster_name_differs, "n2:1: this is cluster b.")},
     {"n3:1", refused}});
  EXPECT_EQ(found.code, errc::cluster_name_differs);
}

TEST_F(a_fresh_node, remembers_few_of_many_who_answer) {
  for (int i = 0; i < 10'000; ++i)
    hears("n" + std::to_string(i) + ":9", make_error(errc::no_leader));
  EXPECT_LT(why().message.size(), 1'000u);
}

} // namespace
} // namespace quorate::driver
