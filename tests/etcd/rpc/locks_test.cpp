// The services Lock and Election, on a cluster of one node.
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

/// A call whose response may take long. It is cancelled when this is destroyed.
template <class Request, class Response>
class pending_call : public stream_reader<Request, Response> {
public:
  using method = stream_ptr<Request, Response> (rpc_service::*)(ready_callback, bool);

  pending_call(rpc_service& of, method open, const Request& request)
    : stream_reader<Request, Response>(
      [&](ready_callback on_ready) { return (of.*open)(std::move(on_ready), false); }) {
    this->send(request);
    this->source().on_half_close();
  }

  void cancel() {
    this->source().on_disconnect();
  }
};

using pending_lock = pending_call<locks::LockRequest, locks::LockResponse>;
using campaign = pending_call<elections::CampaignRequest, elections::CampaignResponse>;
using observer = pending_call<elections::LeaderRequest, elections::LeaderResponse>;

constexpr milliseconds a_moment{150};

class etcd_locks : public cluster_fixture {
public:
  std::int64_t grant() {
    pb::LeaseGrantRequest request;
    request.set_ttl(60);
    return call<pb::LeaseGrantResponse>(request)->id();
  }
  void revoke(std::int64_t lease) {
    pb::LeaseRevokeRequest request;
    request.set_id(lease);
    EXPECT_TRUE(call<pb::LeaseRevokeResponse>(request).status);
  }
  void unlock(const std::string& key) {
    locks::UnlockRequest request;
    request.set_key(key);
    EXPECT_TRUE(call<locks::UnlockResponse>(request).status);
  }

  static locks::LockRequest lock_by(std::int64_t lease, const std::string& name = "door") {
    locks::LockRequest out;
    out.set_name(name);
    out.set_lease(lease);
    return out;
  }
  static elections::CampaignRequest campaign_by(std::int64_t lease, const std::string& value,
                                                const std::string& name = "chair") {
    elections::CampaignRequest out;
    out.set_name(name);
    out.set_value(value);
    out.set_lease(lease);
    return out;
  }
  static elections::LeaderRequest chair() {
    elections::LeaderRequest out;
    out.set_name("chair");
    return out;
  }
};

TEST_F(etcd_locks, are_held_by_one_client_after_the_other) {
  pending_lock first{subject, &rpc_service::lock, lock_by(grant())};
  const auto held = first.next();
  ASSERT_TRUE(held);
  pending_lock second{subject, &rpc_service::lock, lock_by(grant())};
  EXPECT_FALSE(second.next(a_moment));
  unlock(held->key());
  EXPECT_TRUE(second.next());
}

TEST_F(etcd_locks, have_the_keys_and_revisions_of_etcd) {
  const auto lease = grant();
  const auto before = put("a", "1")->header().revision();
  pending_lock call{subject, &rpc_service::lock, lock_by(lease)};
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

TEST_F(etcd_locks, are_kept_when_the_call_that_took_them_is_over) {
  {
    pending_lock first{subject, &rpc_service::lock, lock_by(grant())};
    ASSERT_TRUE(first.next());
  }
  pending_lock second{subject, &rpc_service::lock, lock_by(grant())};
  EXPECT_FALSE(second.next(a_moment));
}

TEST_F(etcd_locks, are_lost_by_a_client_that_goes_while_it_waits) {
  pending_lock first{subject, &rpc_service::lock, lock_by(grant())};
  const auto held = first.next();
  ASSERT_TRUE(held);
  pending_lock second{subject, &rpc_service::lock, lock_by(grant())};
  pending_lock third{subject, &rpc_service::lock, lock_by(grant())};
  EXPECT_FALSE(third.next(a_moment));
  second.cancel();
  unlock(held->key());
  EXPECT_TRUE(third.next()) << "it waits for one that has gone";
}

TEST_F(etcd_locks, end_with_their_lease) {
  const auto lease = grant();
  pending_lock first{subject, &rpc_service::lock, lock_by(lease)};
  ASSERT_TRUE(first.next());
  pending_lock second{subject, &rpc_service::lock, lock_by(0)};
  EXPECT_FALSE(second.next(a_moment));
  revoke(lease);
  EXPECT_TRUE(second.next());
}

TEST_F(etcd_locks, tell_a_waiting_client_that_its_lease_has_ended) {
  pending_lock first{subject, &rpc_service::lock, lock_by(grant())};
  ASSERT_TRUE(first.next());
  const auto lease = grant();
  pending_lock second{subject, &rpc_service::lock, lock_by(lease)};
  EXPECT_FALSE(second.next(a_moment));
  revoke(lease);
  unlock(get("door/", "door0")->kvs(0).key());
  EXPECT_FALSE(second.next());
  ASSERT_TRUE(second.source().final_outcome());
  EXPECT_EQ(second.source().final_outcome()->message, "mutex: session is expired");
  pending_lock third{subject, &rpc_service::lock, lock_by(lease)};
  EXPECT_FALSE(third.next());
  EXPECT_EQ(third.source().final_outcome()->message, "etcdserver: requested lease not found");
}

TEST_F(etcd_locks, do_not_wait_for_names_within_their_own) {
  pending_lock inner{subject, &rpc_service::lock, lock_by(grant(), "door/inner")};
  ASSERT_TRUE(inner.next());
  pending_lock outer{subject, &rpc_service::lock, lock_by(grant())};
  EXPECT_TRUE(outer.next());
}

TEST_F(etcd_locks, exclude_clients_of_the_store) {
  auto client = nodes.client();
  auto own = client.lock("door");
  ASSERT_TRUE(own) << to_string(own.error());
  pending_lock other{subject, &rpc_service::lock, lock_by(grant())};
  EXPECT_FALSE(other.next(a_moment));
  EXPECT_TRUE(own->release());
  EXPECT_TRUE(other.next());
}

TEST_F(etcd_locks, elect_a_leader_whom_all_see) {
  EXPECT_EQ(call<elections::LeaderResponse>(chair()).status.message, "election: no leader");
  observer sees{subject, &rpc_service::observe, chair()};
  EXPECT_FALSE(sees.next(a_moment));
  campaign anna{subject, &rpc_service::campaign, campaign_by(grant(), "anna")};
  const auto won = anna.next();
  ASSERT_TRUE(won);
  EXPECT_EQ(call<elections::LeaderResponse>(chair())->kv().value(), "anna");
  EXPECT_EQ(sees.next()->kv().value(), "anna");

  campaign ben{subject, &rpc_service::campaign, campaign_by(grant(), "ben")};
  EXPECT_FALSE(ben.next(a_moment));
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

TEST_F(etcd_locks, keep_the_place_of_a_candidate_who_asks_again) {
  const auto lease = grant();
  campaign first{subject, &rpc_service::campaign, campaign_by(lease, "anna")};
  const auto won = first.next();
  ASSERT_TRUE(won);
  campaign other{subject, &rpc_service::campaign, campaign_by(grant(), "ben")};
  EXPECT_FALSE(other.next(a_moment));
  campaign again{subject, &rpc_service::campaign, campaign_by(lease, "anna again")};
  const auto still = again.next();
  ASSERT_TRUE(still);
  EXPECT_EQ(still->leader().rev(), won->leader().rev());
  EXPECT_EQ(call<elections::LeaderResponse>(chair())->kv().value(), "anna again");
}

TEST_F(etcd_locks, elect_nobody_by_names_within_their_own) {
  campaign inner{subject, &rpc_service::campaign, campaign_by(grant(), "inner", "chair/inner")};
  ASSERT_TRUE(inner.next());
  EXPECT_EQ(call<elections::LeaderResponse>(chair()).status.message, "election: no leader");
  campaign outer{subject, &rpc_service::campaign, campaign_by(grant(), "outer")};
  ASSERT_TRUE(outer.next());
  EXPECT_EQ(call<elections::LeaderResponse>(chair())->kv().value(), "outer");
  observer sees{subject, &rpc_service::observe, chair()};
  EXPECT_EQ(sees.next()->kv().value(), "outer");
}

} // namespace
} // namespace quorate::etcd
