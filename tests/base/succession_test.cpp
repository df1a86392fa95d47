#include "runtime/base/succession.hpp"

#include <gtest/gtest.h>

namespace quorate::base {

namespace {

constexpr fingerprint first{1, 2};

TEST(a_successors_fingerprint, says_whose_it_is) {
  const auto second = successor_fingerprint(first, 7);
  EXPECT_TRUE(is_recovered_from(second, first));
  EXPECT_FALSE(is_recovered_from(first, second)) << "and not the other way round";
  EXPECT_FALSE(is_recovered_from(first, first));
  EXPECT_FALSE(is_recovered_from(second, fingerprint{1, 3}));
  EXPECT_FALSE(is_recovered_from(second, fingerprint{}));
  EXPECT_FALSE(is_recovered_from(fingerprint{}, first));
}

TEST(a_successors_fingerprint, differs_from_that_of_another_one) {
  const auto one = successor_fingerprint(first, 7);
  const auto other = successor_fingerprint(first, 8);
  EXPECT_NE(one, other);
  EXPECT_FALSE(is_recovered_from(one, other));
  EXPECT_FALSE(is_recovered_from(other, one));
}

/// Clusters of different releases have to agree on it.
TEST(a_successors_fingerprint, is_the_same_in_every_release) {
  EXPECT_EQ(to_string(successor_fingerprint(first, 7)), "00000000000000073838cc8e898f011d");
}

TEST(a_restored_cluster, is_known_by_those_who_have_the_same_backup) {
  const auto one = restored_fingerprint(7, 1);
  EXPECT_TRUE(is_restored_from(one, 7));
  EXPECT_FALSE(is_restored_from(one, 8));
  EXPECT_FALSE(is_restored_from(fingerprint{}, 7));
  EXPECT_NE(one, restored_fingerprint(7, 2));
  EXPECT_FALSE(is_recovered_from(one, restored_fingerprint(7, 2)));
  EXPECT_EQ(to_string(one), "00000000000000013bd75685b18d2431") << "in every release";
  EXPECT_EQ(backup_hash_of(restore_op_id(7)), 7U);
  EXPECT_EQ(backup_hash_of(op_id{1, 7}), 0U) << "an operator's";
}

} // namespace

} // namespace quorate::base
