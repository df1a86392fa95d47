// Decoding and validation of a received bootstrap entry.
#include "runtime/membership/bootstrap_entry.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/membership/nodes_config.hpp"
#include "runtime/membership/plan.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace quorate::membership {
namespace {

std::vector<initial_member> make_three_initial_members() {
  std::vector<initial_member> out;
  for (std::uint64_t i = 1; i <= 3; ++i)
    out.push_back({"n" + std::to_string(i), "host-" + std::to_string(i), storage_id{i, i},
                   boot_number{i, 7}, this_build});
  return out;
}

delta bootstrap_delta(bool forced = false) {
  return make_bootstrap_delta({fingerprint{1, 2}, "home"}, make_three_initial_members(), {}, forced)
    .value();
}

shared_bytes bytes_of(const delta& x) {
  return shared_bytes{base::encode(x)};
}

TEST(bootstrap_entry, round_trips_and_can_be_applied) {
  for (const bool forced : {false, true}) {
    const auto read = decode_bootstrap_entry(quorate::term{4}, bytes_of(bootstrap_delta(forced)));
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(read->members().size(), 3U);
    EXPECT_EQ(read->proposer().name, "n1");
    EXPECT_EQ(read->is_forced(), forced);
    ASSERT_NE(read->find_by_storage_id(storage_id{2, 2}), nullptr);
    EXPECT_EQ(read->find_by_storage_id(storage_id{2, 2})->id, node_id{2});
    EXPECT_EQ(read->find_by_name("n4"), nullptr);
    const auto entry = read->to_raft_entry();
    EXPECT_EQ(entry.index, log_index{1});
    EXPECT_EQ(entry.entry_term, quorate::term{4});
    nodes_config config;
    ASSERT_TRUE(config.apply(read->content));
    EXPECT_EQ(config.members().size(), 3U);
    EXPECT_EQ(config.configuration(), *entry.config);
    config.check_invariants();
  }
}

TEST(bootstrap_entry, uses_the_lowest_feature_level_of_its_members) {
  auto nodes = make_three_initial_members();
  nodes[1].versions = {1, 1, 1, 2};
  const auto change = make_bootstrap_delta({fingerprint{1, 2}, "home"}, nodes, {}, false).value();
  ASSERT_TRUE(decode_bootstrap_entry(quorate::term{1}, bytes_of(change)));
  nodes_config config;
  ASSERT_TRUE(config.apply(change));
  EXPECT_EQ(config.feature_level(), 2U);
}

TEST(bootstrap_entry, is_rejected_if_modified_or_truncated) {
  const auto refused = [](const delta& x, quorate::term at = quorate::term{1}) {
    return !decode_bootstrap_entry(at, bytes_of(x));
  };
  EXPECT_TRUE(refused(bootstrap_delta(), {}));
  EXPECT_TRUE(refused(delta{}));
  auto change = bootstrap_delta();
  change.changed[1].state = node_state::standby;
  EXPECT_TRUE(refused(change));
  change = bootstrap_delta();
  change.changed.clear();
  EXPECT_TRUE(refused(change));
  change = bootstrap_delta();
  change.result.value ^= 1;
  EXPECT_TRUE(refused(change));
  change = bootstrap_delta();
  change.config.voters.pop_back();
  EXPECT_TRUE(refused(change));
  change = bootstrap_delta();
  change.identity->cluster = {};
  EXPECT_TRUE(refused(change));
  const auto whole = base::encode(bootstrap_delta());
  for (std::size_t i = 0; i < whole.size(); ++i)
    EXPECT_FALSE(decode_bootstrap_entry(quorate::term{1}, shared_bytes{whole.substr(0, i)}));
}

} // namespace
} // namespace quorate::membership
