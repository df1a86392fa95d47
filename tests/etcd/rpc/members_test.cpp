// Tests the Cluster and Maintenance services, and RPCs during leader failure.
#include "service/etcd/rpc/announcements.hpp"
#include "service/etcd/rpc/headers.hpp"
#include "tests/etcd/rpc/cluster_fixture.hpp"
#include "tests/etcd/rpc/stream_reader.hpp"
#include "tests/network/network.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>
#include <thread>
#include <vector>

namespace quorate::etcd {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

struct etcd_cluster : cluster_fixture {
  etcd_cluster() : cluster_fixture(3) {
    // nop
  }

  std::uint64_t leader_member_id() {
    const auto found = nodes.status("n1");
    return found ? etcd_member_id(found->leader) : 0;
  }
  std::uint64_t member_id_of(const std::string& name) {
    const auto found = nodes.status(name);
    return found ? etcd_member_id(found->id) : 0;
  }
};

TEST_F(etcd_cluster, lists_each_member_with_its_own_url) {
  const auto listed = call<pb::MemberListResponse>(pb::MemberListRequest{});
  ASSERT_EQ(listed->members_size(), 3);
  for (const auto& member : listed->members()) {
    EXPECT_NE(member.id(), 0u);
    EXPECT_FALSE(member.islearner());
    ASSERT_EQ(member.clienturls_size(), member.name() == "n3" ? 0 : 1);
    if (member.name() == "n3")
      continue;
    EXPECT_EQ(member.clienturls(0),
              member.name() == "n2" ? "http://n2:2379" : "http://127.0.0.1:2379");
  }
  const auto local_id = listed->header().member_id();
  EXPECT_TRUE(std::any_of(listed->members().begin(), listed->members().end(),
                          [&](const auto& x) { return x.id() == local_id && x.name() == "n1"; }));
  EXPECT_EQ(listed->header().revision(), 0);
}

TEST_F(etcd_cluster, status_reports_the_leader) {
  const auto found = call<pb::StatusResponse>(pb::StatusRequest{});
  EXPECT_EQ(found->leader(), leader_member_id());
  EXPECT_EQ(found->errors_size(), 0);
  EXPECT_GT(found->dbsize(), 0);
  EXPECT_EQ(call<pb::AlarmResponse>(pb::AlarmRequest{})->alarms_size(), 0);
}

TEST_F(etcd_cluster, db_size_grows_with_history_until_compaction) {
  const auto size = [this] { return call<pb::StatusResponse>(pb::StatusRequest{})->dbsize(); };
  constexpr std::int64_t value_bytes = 4'096;
  constexpr std::int64_t puts = 25;
  pb::CompactionRequest compaction;
  for (std::int64_t i = 0; i < puts; ++i)
    compaction.set_revision(put("k", std::string(value_bytes, 'v'))->header().revision());
  EXPECT_GT(size(), puts * value_bytes);
  ASSERT_TRUE(call<pb::CompactionResponse>(compaction).status);
  EXPECT_LT(size(), puts * value_bytes / 2);
}

TEST_F(etcd_cluster, transfers_leadership) {
  ASSERT_EQ(leader_member_id(), member_id_of("n1"));
  pb::MoveLeaderRequest request;
  request.set_targetid(etcd_member_id(node_id{99}));
  EXPECT_EQ(call<pb::MoveLeaderResponse>(request).status.message,
            "etcdserver: bad leader transferee");
  request.set_targetid(member_id_of("n2"));
  EXPECT_TRUE(call<pb::MoveLeaderResponse>(request).status);
  EXPECT_EQ(leader_member_id(), member_id_of("n2"));
  EXPECT_EQ(call<pb::MoveLeaderResponse>(request).status.message, "etcdserver: not leader");
}

TEST_F(etcd_cluster, removes_one_of_three_members) {
  pb::MemberRemoveRequest x;
  x.set_id(member_id_of("n3"));
  EXPECT_EQ(call<pb::MemberRemoveResponse>(x)->members_size(), 2);
}

TEST_F(etcd_cluster, hash_depends_only_on_the_revision) {
  const auto hash_at = [this](std::int64_t at) {
    pb::HashKVRequest x;
    x.set_revision(at);
    return call<pb::HashKVResponse>(x)->hash();
  };
  for (int i = 0; i < 300; ++i) // More than a page.
    put(std::to_string(i), "first");
  const auto written_at = put("last", "first")->header().revision();
  const auto first = hash_at(0);
  ASSERT_TRUE(nodes.client().grant(std::chrono::seconds{60}));
  EXPECT_EQ(hash_at(0), first);
  put("last", "second");
  EXPECT_NE(hash_at(0), first);
  EXPECT_EQ(hash_at(written_at), first);
}

TEST_F(etcd_cluster, lists_leases_in_expiry_order) {
  for (const std::uint64_t id : {1, 2, 3})
    ASSERT_TRUE(nodes.client().grant(std::chrono::minutes{id == 2 ? 1 : 9 - id}, lease_id{id}));
  const auto all = call<pb::LeaseLeasesResponse>(pb::LeaseLeasesRequest{});
  std::string ids;
  for (const auto& each : all->leases())
    ids += std::to_string(each.id());
  EXPECT_EQ(ids, "231");
}

TEST_F(etcd_cluster, lists_an_added_member_everywhere_until_it_is_removed) {
  const auto target = [this] { return nodes.membership().nodes()->policy.target_members; };
  pb::MemberAddRequest add;
  add.add_peerurls("http://n9:2380");
  const auto added = call<pb::MemberAddResponse>(add);
  EXPECT_EQ(added->member().peerurls(0), "http://n9:2380");
  EXPECT_EQ(added->members_size(), 4);
  EXPECT_EQ(target(), 4U);
  rpc_service other{make_local_backend(nodes, "n2")};
  EXPECT_EQ(call_endpoint<pb::MemberAddResponse>(other, add).status.message,
            "etcdserver: Peer URLs already exists");
  pb::MemberRemoveRequest x;
  x.set_id(added->member().id());
  EXPECT_EQ(call_endpoint<pb::MemberRemoveResponse>(other, x)->members_size(), 3);
  EXPECT_EQ(target(), 3U);
  EXPECT_EQ(get(member_announcements_key)->count(), 0);
}

TEST_F(etcd_cluster, has_every_acknowledged_change_in_a_linearizable_list) {
  rpc_service other{make_local_backend(nodes, "n2")};
  pb::MemberListRequest request;
  request.set_linearizable(true);
  EXPECT_EQ(call_endpoint<pb::MemberListResponse>(other, request)->members_size(), 3);
  pb::MemberAddRequest add;
  add.add_peerurls("http://n9:2380");
  ASSERT_TRUE(call<pb::MemberAddResponse>(add).status);
  EXPECT_EQ(call_endpoint<pb::MemberListResponse>(other, request)->members_size(), 4);
}

TEST_F(etcd_cluster, removes_only_a_dead_voter_while_an_added_member_has_no_vote) {
  pb::MemberAddRequest add;
  add.add_peerurls("http://n9:2380");
  ASSERT_TRUE(call<pb::MemberAddResponse>(add).status);
  pb::MemberRemoveRequest remove;
  remove.set_id(member_id_of("n3"));
  EXPECT_THAT(call<pb::MemberRemoveResponse>(remove).status.message,
              HasSubstr("n9:2380 isn't a voter yet"));
  ASSERT_TRUE(nodes.kill("n3"));
  EXPECT_EQ(call<pb::MemberRemoveResponse>(remove)->members_size(), 3);
  EXPECT_EQ(nodes.membership().nodes()->policy.target_members, 3U);
}

TEST_F(etcd_cluster, keeps_both_of_two_concurrently_added_members) {
  const auto add = [this](const std::string& url) {
    rpc_service endpoint{make_local_backend(nodes, "n2")};
    pb::MemberAddRequest x;
    x.add_peerurls(url);
    EXPECT_NE(call_endpoint<pb::MemberAddResponse>(endpoint, x)->member().id(), 0U);
  };
  std::thread beside{add, "http://n8:2380"};
  add("http://n9:2380");
  beside.join();
  EXPECT_THAT(get(member_announcements_key)->kvs(0).value(),
              AllOf(HasSubstr("n8:"), HasSubstr("n9:")));
  EXPECT_EQ(nodes.membership().nodes()->policy.target_members, 5U);
}

TEST_F(etcd_cluster, adds_no_member_beyond_the_highest_target) {
  pb::MemberAddRequest add;
  add.add_peerurls();
  for (int i = 4; i <= 9; ++i) {
    add.set_peerurls(0, "http://n" + std::to_string(i) + ":2380");
    EXPECT_EQ(call<pb::MemberAddResponse>(add)->members_size(), i);
  }
  add.set_peerurls(0, "http://n10:2380");
  EXPECT_THAT(call<pb::MemberAddResponse>(add).status.message, HasSubstr("target_out_of_range"));
  EXPECT_THAT(get(member_announcements_key)->kvs(0).value(), Not(HasSubstr("n10")));
}

TEST_F(etcd_cluster, promotes_a_warm_spare_but_no_member) {
  pb::MemberPromoteRequest request;
  request.set_id(member_id_of("n1"));
  EXPECT_EQ(call<pb::MemberPromoteResponse>(request).status.message,
            "etcdserver: can only promote a learner member");
  const auto name = nodes.start_node();
  ASSERT_TRUE(name && nodes.wait_until_joined({*name}, std::chrono::seconds{60}));
  request.set_id(member_id_of(*name));
  ASSERT_TRUE(wait_until([&] { return bool{call<pb::MemberPromoteResponse>(request).status}; }));
  const auto after = nodes.membership().nodes();
  EXPECT_EQ(after->rows.back().role, node_role::voter);
  EXPECT_EQ(after->policy.target_members, 4U);
}

TEST_F(etcd_cluster, lists_updated_peer_urls) {
  pb::MemberUpdateRequest request;
  request.set_id(member_id_of("n1"));
  request.add_peerurls("http://n9:2380");
  EXPECT_EQ(call<pb::MemberUpdateResponse>(request)->members(0).peerurls(0), "http://n9:2380");
  request.set_peerurls(0, "http://" + nodes.status("n1")->address);
  EXPECT_THAT(call<pb::MemberUpdateResponse>(request)->members(0).peerurls(0),
              HasSubstr(nodes.status("n1")->address));
  request.set_id(etcd_member_id(node_id{99}));
  EXPECT_EQ(call<pb::MemberUpdateResponse>(request).status.message, "etcdserver: member not found");
}

TEST_F(etcd_cluster, refuses_to_promote_a_parked_node_with_a_hint) {
  local_node_options parked;
  parked.parked = true;
  const auto name = nodes.start_node(parked);
  ASSERT_TRUE(name && nodes.wait_until_joined({*name}, std::chrono::seconds{60}));
  rpc_service its_own{make_local_backend(nodes, *name)};
  pb::MemberPromoteRequest x;
  x.set_id(member_id_of(*name));
  EXPECT_THAT(call_endpoint<pb::MemberPromoteResponse>(its_own, x).status.message,
              HasSubstr("quorate node activate " + *name));
}

TEST_F(etcd_cluster, adds_a_parked_node_and_removes_it) {
  local_node_options parked;
  parked.parked = true;
  const auto name = nodes.start_node(parked);
  ASSERT_TRUE(name && nodes.wait_until_joined({*name}, std::chrono::seconds{60}));
  pb::MemberAddRequest add;
  add.add_peerurls("http://" + nodes.status(*name)->address);
  const auto added = call<pb::MemberAddResponse>(add);
  EXPECT_TRUE(added.status) << added.status.message;
  EXPECT_EQ(call<pb::MemberAddResponse>(add).status.message,
            "etcdserver: Peer URLs already exists");
  pb::MemberRemoveRequest request;
  request.set_id(member_id_of(*name));
  const auto removed = call<pb::MemberRemoveResponse>(request);
  EXPECT_TRUE(removed.status) << removed.status.message;
  EXPECT_EQ(removed->members_size(), 3);
  request.set_id(etcd_member_id(node_id{99}));
  EXPECT_EQ(call<pb::MemberRemoveResponse>(request).status.message, "etcdserver: member not found");
}

/// Each write compares against the previous write's revision, which exposes duplicate and lost
/// writes.
TEST_F(etcd_cluster, writes_exactly_once_across_failovers) {
  std::atomic<bool> over{false};
  std::uint64_t counted = 0;
  std::thread counts{[&] {
    for (std::int64_t written_at = 0; !over; ++counted) {
      pb::TxnRequest request;
      auto& condition = *request.add_compare();
      condition.set_key("count");
      condition.set_target(pb::Compare::MOD);
      condition.set_mod_revision(written_at);
      auto& put = *request.add_success()->mutable_request_put();
      put.set_key("count");
      put.set_value(std::to_string(counted + 1));
      const auto done = call<pb::TxnResponse>(request);
      ASSERT_TRUE(done.status) << done.status.message;
      ASSERT_TRUE(done->succeeded());
      written_at = done->header().revision();
    }
  }};
  for (int i = 0; i < 3; ++i) {
    const std::string dies = i % 2 == 0 ? "n2" : "n3";
    EXPECT_TRUE(nodes.membership().transfer_leadership(node_id_of_member(member_id_of(dies))));
    EXPECT_TRUE(nodes.kill(dies));
    std::this_thread::sleep_for(std::chrono::milliseconds{500});
    EXPECT_TRUE(nodes.restart(dies));
    EXPECT_TRUE(nodes.wait_until_joined({dies}, std::chrono::seconds{60}));
  }
  over = true;
  counts.join();
  EXPECT_GT(counted, 100u);
  EXPECT_EQ(get("count")->kvs(0).value(), std::to_string(counted));
}

TEST_F(etcd_cluster, closes_streams_that_require_a_leader_when_there_is_none) {
  stream_reader<pb::WatchRequest, pb::WatchResponse> patient{
    [this](ready_callback on_ready) { return service.watch(std::move(on_ready)); }};
  stream_reader<pb::WatchRequest, pb::WatchResponse> other{
    [this](ready_callback on_ready) { return service.watch(std::move(on_ready), true); }};
  EXPECT_TRUE(nodes.kill("n2"));
  EXPECT_TRUE(nodes.kill("n3"));
  EXPECT_FALSE(other.next());
  ASSERT_TRUE(other.underlying_stream().final_outcome());
  EXPECT_EQ(other.underlying_stream().final_outcome()->message, "etcdserver: no leader");
  EXPECT_FALSE(patient.underlying_stream().final_outcome());
  EXPECT_EQ(call<pb::MemberListResponse>(pb::MemberListRequest{}).status.message, "");
}

} // namespace
} // namespace quorate::etcd
