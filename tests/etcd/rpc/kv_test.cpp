// Tests the KV service on a single-node cluster.
#include "tests/etcd/rpc/cluster_fixture.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::etcd {
namespace {

using etcd_kv = cluster_fixture;

TEST_F(etcd_kv, counts_revisions_as_etcd_does) {
  EXPECT_EQ(get("a")->header().revision(), 1) << "of an empty store";
  EXPECT_EQ(put("a", "1")->header().revision(), 2);
  const auto found = get("a");
  ASSERT_EQ(found->kvs_size(), 1);
  EXPECT_EQ(found->kvs(0).create_revision(), 2);
  EXPECT_EQ(found->kvs(0).version(), 1);
  EXPECT_EQ(found->count(), 1);
}

TEST_F(etcd_kv, sets_cluster_member_and_term_in_each_header) {
  const auto header = put("a", "1")->header();
  EXPECT_NE(header.cluster_id(), 0u);
  EXPECT_NE(header.member_id(), 0u);
  EXPECT_NE(header.raft_term(), 0u);
}

TEST_F(etcd_kv, historical_range_reports_the_current_revision) {
  put("a", "1");
  put("a", "2");
  pb::RangeRequest x;
  x.set_key("a");
  x.set_revision(2);
  const auto found = call<pb::RangeResponse>(x);
  EXPECT_EQ(found->header().revision(), 3);
  EXPECT_EQ(found->kvs(0).value(), "1");
}

TEST_F(etcd_kv, accepts_keys_up_to_the_request_size_limit) {
  const std::string key(1'500'000, 'k');
  EXPECT_TRUE(put(key, "1").status);
  EXPECT_EQ(get(key)->kvs(0).value(), "1");
  const auto refused = put(std::string(1'600'000, 'k'), "1");
  EXPECT_EQ(refused.status.message, "etcdserver: request is too large");
}

} // namespace
} // namespace quorate::etcd
