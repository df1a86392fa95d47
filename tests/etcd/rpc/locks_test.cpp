// Tests the Lock and Election services on a single-node cluster.
#include "tests/etcd/rpc/cluster_fixture.hpp"
#include "tests/etcd/rpc/stream_reader.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <string>
#include <utility>

namespace quorate::etcd {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// A long-running RPC, which the destructor cancels.
template <class Request, class Response>
class pending_rpc : public stream_reader<Request, Response> {
public:
  using stream_factory_method = stream_ptr<Request, Response> (rpc_service::*)(ready_callback,
                                                                               bool);

  pending_rpc(rpc_service& service, stream_factory_method open, const Request& request)
    : stream_reader<Request, Response>(
      [&](ready_callback on_ready) { return (service.*open)(std::move(on_ready), false); }) {
    this->send(request);
    this->underlying_stream().on_half_close();
  }

  void cancel() {
    this->underlying_stream().on_disconnect();
  }
};

using pending_lock = pending_rpc<locks::LockRequest, locks::LockResponse>;
using pending_campaign = pending_rpc<elections::CampaignRequest, elections::CampaignResponse>;
using observer = pending_rpc<elections::LeaderRequest, elections::LeaderResponse>;

constexpr milliseconds short_wait{150};

class etcd_locks : public cluster_fixture {
public:
  std::int64_t grant_lease() {
    pb::LeaseGrantRequest request;
    request.set_ttl(60);
    return call<pb::LeaseGrantResponse>(request)->id();
  }
  void revoke_lease(std::int64_t lease) {
    pb::LeaseRevokeRequest request;
    request.set_id(lease);
    EXPECT_TRUE(call<pb::LeaseRevokeResponse>(request).status);
  }
  void unlock(const std::string& key) {
    locks::UnlockRequest request;
    request.set_key(key);
    EXPECT_TRUE(call<locks::UnlockResponse>(request).status);
  }

  static locks::LockRequest make_lock_request(std::int64_t lease,
                                              const std::string& name = "door") {
    locks::LockRequest out;
    out.set_name(name);
    out.set_lease(lease);
    return out;
  }
  static elections::CampaignRequest make_campaign_request(std::int64_t lease,
                                                          const std::string& value,
                                                          const std::string& name = "chair") {
    elections::CampaignRequest out;
    out.set_name(name);
    out.set_value(value);
    out.set_lease(lease);
    return out;
  }
  static elections::LeaderRequest make_leader_request() {
    elections::LeaderRequest out;
    out.set_name("chair");
    return out;
  }
};

TEST_F(etcd_locks, are_held_by_one_client_after_the_other) {
  pending_lock first{service, &rpc_service::lock, make_lock_request(grant_lease())};
  const auto held = first.next();
  ASSERT_TRUE(held);
  pending_lock second{service, &rpc_service::lock, make_lock_request(grant_lease())};
  EXPECT_FALSE(second.next(short_wait));
  unlock(held->key());
  EXPECT_TRUE(second.next());
}

TEST_F(etcd_locks, have_the_keys_and_revisions_of_etcd) {
  const auto lease = grant_lease();
  const auto before = put("a", "1")->header().revision();
  pending_lock call{service, &rpc_service::lock, make_lock_request(lease)};
  const auto held = call.next();
  ASSERT_TRUE(held);
  char digits[17];
  static_cast<void>(std::snprintf(digits, sizeof(digits), "%llx", static_cast<long long>(lease)));
  EXPECT_EQ(held->key(), "door/" + std::string{digits});
  EXPECT_EQ(held->header().revision(), before + 1);
  const auto key = get(held->key());
  ASSERT_EQ(key->kvs_size(), 1);
  EXPECT_EQ(key->kvs(0).lease(), lease);
  EXPECT_EQ(key->kvs(0).create_revision(), before + 1);
}

TEST_F(etcd_locks, stay_held_after_the_rpc_completes) {
  {
    pending_lock first{service, &rpc_service::lock, make_lock_request(grant_lease())};
    ASSERT_TRUE(first.next());
  }
  pending_lock second{service, &rpc_service::lock, make_lock_request(grant_lease())};
  EXPECT_FALSE(second.next(short_wait));
}

TEST_F(etcd_locks, drop_a_waiter_that_disconnects) {
  pending_lock first{service, &rpc_service::lock, make_lock_request(grant_lease())};
  const auto held = first.next();
  ASSERT_TRUE(held);
  pending_lock second{service, &rpc_service::lock, make_lock_request(grant_lease())};
  pending_lock third{service, &rpc_service::lock, make_lock_request(grant_lease())};
  EXPECT_FALSE(third.next(short_wait));
  second.cancel();
  unlock(held->key());
  EXPECT_TRUE(third.next()) << "it waits for one that has gone";
}

TEST_F(etcd_locks, are_released_when_their_lease_is_revoked) {
  const auto lease = grant_lease();
  pending_lock first{service, &rpc_service::lock, make_lock_request(lease)};
  ASSERT_TRUE(first.next());
  pending_lock second{service, &rpc_service::lock, make_lock_request(0)};
  EXPECT_FALSE(second.next(short_wait));
  revoke_lease(lease);
  EXPECT_TRUE(second.next());
}

TEST_F(etcd_locks, tell_a_waiting_client_that_its_lease_has_ended) {
  pending_lock first{service, &rpc_service::lock, make_lock_request(grant_lease())};
  ASSERT_TRUE(first.next());
  const auto lease = grant_lease();
  pending_lock second{service, &rpc_service::lock, make_lock_request(lease)};
  EXPECT_FALSE(second.next(short_wait));
  revoke_lease(lease);
  unlock(get("door/", "door0")->kvs(0).key());
  EXPECT_FALSE(second.next());
  ASSERT_TRUE(second.underlying_stream().final_outcome());
  EXPECT_EQ(second.underlying_stream().final_outcome()->message, "mutex: session is expired");
  pending_lock third{service, &rpc_service::lock, make_lock_request(lease)};
  EXPECT_FALSE(third.next());
  EXPECT_EQ(third.underlying_stream().final_outcome()->message,
            "etcdserver: requested lease not found");
}

TEST_F(etcd_locks, ignore_locks_with_nested_names) {
  pending_lock inner{service, &rpc_service::lock, make_lock_request(grant_lease(), "door/inner")};
  ASSERT_TRUE(inner.next());
  pending_lock outer{service, &rpc_service::lock, make_lock_request(grant_lease())};
  EXPECT_TRUE(outer.next());
}

TEST_F(etcd_locks, exclude_clients_of_the_store) {
  auto client = nodes.client();
  auto native_lock = client.lock("door");
  ASSERT_TRUE(native_lock) << to_string(native_lock.error());
  pending_lock other{service, &rpc_service::lock, make_lock_request(grant_lease())};
  EXPECT_FALSE(other.next(short_wait));
  EXPECT_TRUE(native_lock->release());
  EXPECT_TRUE(other.next());
}

TEST_F(etcd_locks, report_the_election_leader_to_observers) {
  EXPECT_EQ(call<elections::LeaderResponse>(make_leader_request()).status.message,
            "election: no leader");
  observer sees{service, &rpc_service::observe, make_leader_request()};
  EXPECT_FALSE(sees.next(short_wait));
  pending_campaign anna{service, &rpc_service::campaign,
                        make_campaign_request(grant_lease(), "anna")};
  const auto won = anna.next();
  ASSERT_TRUE(won);
  EXPECT_EQ(call<elections::LeaderResponse>(make_leader_request())->kv().value(), "anna");
  EXPECT_EQ(sees.next()->kv().value(), "anna");

  pending_campaign ben{service, &rpc_service::campaign,
                       make_campaign_request(grant_lease(), "ben")};
  EXPECT_FALSE(ben.next(short_wait));
  elections::ProclaimRequest proclaims;
  *proclaims.mutable_leader() = won->leader();
  proclaims.set_value("anna says");
  EXPECT_TRUE(call<elections::ProclaimResponse>(proclaims).status);
  EXPECT_EQ(sees.next()->kv().value(), "anna says");

  elections::ResignRequest resigns;
  *resigns.mutable_leader() = won->leader();
  EXPECT_TRUE(call<elections::ResignResponse>(resigns).status);
  EXPECT_TRUE(ben.next());
  EXPECT_EQ(sees.next()->kv().value(), "ben");
  EXPECT_EQ(call<elections::ProclaimResponse>(proclaims).status.message, "election: not leader");
}

TEST_F(etcd_locks, keep_the_position_of_a_candidate_that_campaigns_again) {
  const auto lease = grant_lease();
  pending_campaign first{service, &rpc_service::campaign, make_campaign_request(lease, "anna")};
  const auto won = first.next();
  ASSERT_TRUE(won);
  pending_campaign other{service, &rpc_service::campaign,
                         make_campaign_request(grant_lease(), "ben")};
  EXPECT_FALSE(other.next(short_wait));
  pending_campaign again{service, &rpc_service::campaign,
                         make_campaign_request(lease, "anna again")};
  const auto still = again.next();
  ASSERT_TRUE(still);
  EXPECT_EQ(still->leader().rev(), won->leader().rev());
  EXPECT_EQ(call<elections::LeaderResponse>(make_leader_request())->kv().value(), "anna again");
}

TEST_F(etcd_locks, ignore_candidates_of_nested_election_names) {
  pending_campaign inner{service, &rpc_service::campaign,
                         make_campaign_request(grant_lease(), "inner", "chair/inner")};
  ASSERT_TRUE(inner.next());
  EXPECT_EQ(call<elections::LeaderResponse>(make_leader_request()).status.message,
            "election: no leader");
  pending_campaign outer{service, &rpc_service::campaign,
                         make_campaign_request(grant_lease(), "outer")};
  ASSERT_TRUE(outer.next());
  EXPECT_EQ(call<elections::LeaderResponse>(make_leader_request())->kv().value(), "outer");
  observer sees{service, &rpc_service::observe, make_leader_request()};
  EXPECT_EQ(sees.next()->kv().value(), "outer");
}

} // namespace
} // namespace quorate::etcd
