// Tests the Lease service on a single-node cluster.
#include "tests/etcd/rpc/cluster_fixture.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <future>
#include <vector>

namespace quorate::etcd {
namespace {

class etcd_leases : public cluster_fixture {
public:
  std::int64_t grant(std::int64_t seconds, std::int64_t id = 0) {
    pb::LeaseGrantRequest x;
    x.set_ttl(seconds);
    x.set_id(id);
    return call<pb::LeaseGrantResponse>(x)->id();
  }

  rpc_result<pb::LeaseTimeToLiveResponse> time_to_live(std::int64_t id) {
    pb::LeaseTimeToLiveRequest x;
    x.set_id(id);
    x.set_keys(true);
    return call<pb::LeaseTimeToLiveResponse>(x);
  }
};

TEST_F(etcd_leases, get_large_generated_ids) {
  EXPECT_GT(grant(60), std::int64_t{1} << 53);
}

TEST_F(etcd_leases, with_equal_ttl_are_listed_in_grant_order) {
  std::vector<std::int64_t> granted(100);
  for (auto& each : granted)
    each = grant(60);
  const auto all = call<pb::LeaseLeasesResponse>(pb::LeaseLeasesRequest{});
  std::vector<std::int64_t> listed;
  for (const auto& each : all->leases())
    listed.push_back(each.id());
  EXPECT_EQ(listed, granted);
}

TEST_F(etcd_leases, keep_attached_keys_until_revoked) {
  const auto id = grant(60);
  put("a", "1", id);
  EXPECT_EQ(time_to_live(id)->keys(0), "a");
  pb::LeaseRevokeRequest request;
  request.set_id(id);
  EXPECT_TRUE(call<pb::LeaseRevokeResponse>(request).status);
  EXPECT_EQ(get("a")->count(), 0);
  EXPECT_EQ(time_to_live(id)->ttl(), -1);
  EXPECT_EQ(call<pb::LeaseRevokeResponse>(request).status.message,
            "etcdserver: requested lease not found");
}

TEST_F(etcd_leases, are_detached_by_a_put_without_a_lease) {
  const auto id = grant(60);
  put("a", "1", id);
  put("a", "2");
  EXPECT_EQ(time_to_live(id)->keys_size(), 0);
  EXPECT_EQ(get("a")->kvs(0).lease(), 0);
}

TEST_F(etcd_leases, are_kept_alive_in_the_order_of_the_requests) {
  const std::vector<std::int64_t> ids{grant(60), 12'345, grant(7), grant(1)};
  std::promise<void> ready;
  auto waits = ready.get_future();
  const auto stream = service.keep_alive([&] { std::exchange(ready, {}).set_value(); });
  for (const auto id : ids) {
    pb::LeaseKeepAliveRequest x;
    x.set_id(id);
    stream->on_request(x);
  }
  stream->on_half_close();
  std::vector<std::pair<std::int64_t, std::int64_t>> got;
  while (!stream->final_outcome())
    if (const auto next = stream->take()) {
      got.emplace_back(next->id(), next->ttl());
    } else if (!stream->final_outcome()) {
      waits.wait();
      waits = ready.get_future();
    }
  const std::vector<std::pair<std::int64_t, std::int64_t>> expected{
    {ids[0], 60}, {ids[1], 0}, {ids[2], 7}, {ids[3], 2}};
  EXPECT_EQ(got, expected);
  EXPECT_TRUE(*stream->final_outcome());
}

} // namespace
} // namespace quorate::etcd
