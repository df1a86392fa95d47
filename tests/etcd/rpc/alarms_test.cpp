// Alarms that are raised by hand, on a cluster of one node.
#include "tests/etcd/rpc/cluster_fixture.hpp"
#include "tests/etcd/rpc/stream_reader.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>

namespace quorate::etcd {
namespace {

class etcd_alarms : public cluster_fixture {
public:
  static constexpr auto no_space = "etcdserver: mvcc: database space exceeded";

  /// The members that the answer names, or its refusal.
  std::string alarm(pb::AlarmRequest::AlarmAction action, std::uint64_t member = 0,
                    pb::AlarmType type = pb::NOSPACE) {
    pb::AlarmRequest x;
    x.set_action(action);
    x.set_memberid(member);
    x.set_alarm(type);
    const auto found = call<pb::AlarmResponse>(x);
    auto out = found.status.message;
    for (const auto& each : found.response.alarms())
      out += std::to_string(each.memberid()) + ';';
    return out;
  }

  static std::string refusal_of_a_put(rpc_service& endpoint) {
    pb::PutRequest x;
    x.set_key("a");
    return call_at<pb::PutResponse>(endpoint, x).status.message;
  }
};

TEST_F(etcd_alarms, refuse_puts_until_the_last_one_is_disarmed) {
  EXPECT_EQ(alarm(pb::AlarmRequest::ACTIVATE, 7), "7;");
  EXPECT_EQ(alarm(pb::AlarmRequest::ACTIVATE, 0), "0;");
  EXPECT_EQ(alarm(pb::AlarmRequest::GET, 0, pb::NONE), "0;7;");
  EXPECT_EQ(alarm(pb::AlarmRequest::DEACTIVATE, 0), "0;");
  EXPECT_EQ(refusal_of_a_put(subject), no_space);
  EXPECT_TRUE(subject.cached_state().is_full);
  EXPECT_EQ(call<pb::StatusResponse>(pb::StatusRequest{})->errors_size(), 1);
  EXPECT_EQ(alarm(pb::AlarmRequest::DEACTIVATE, 7), "7;");
  EXPECT_EQ(get(std::string(1, '\0'), std::string(1, '\0'))->count(), 0);
  EXPECT_EQ(refusal_of_a_put(subject), "");
  EXPECT_FALSE(subject.cached_state().is_full);
}

TEST_F(etcd_alarms, refuse_all_that_adds_to_the_data_and_nothing_else) {
  put("a", "1");
  alarm(pb::AlarmRequest::ACTIVATE);
  EXPECT_EQ(call<pb::LeaseGrantResponse>(pb::LeaseGrantRequest{}).status.message, no_space);
  stream_reader<locks::LockRequest, locks::LockResponse> waiting{
    [this](ready_callback on_ready) { return subject.lock(std::move(on_ready)); }};
  locks::LockRequest wish;
  wish.set_name("lock");
  waiting.send(wish);
  EXPECT_FALSE(waiting.next());
  EXPECT_EQ(waiting.source().final_outcome().value_or(outcome{}).message, no_space);
  pb::TxnRequest x;
  x.add_success()->mutable_request_delete_range()->set_key("a");
  auto& first = *x.add_failure()->mutable_request_txn();
  auto& second = *x.add_failure()->mutable_request_txn();
  EXPECT_TRUE(call<pb::TxnResponse>(x).status);
  EXPECT_EQ(get("a")->count(), 0);
  for (auto* nested : {&first, &second}) {
    nested->add_success()->mutable_request_txn()->add_failure()->mutable_request_put()->set_key(
      "b");
    EXPECT_EQ(call<pb::TxnResponse>(x).status.message, no_space);
    nested->Clear();
  }
}

TEST_F(etcd_alarms, hold_at_an_endpoint_that_begins_later_and_end_there_at_once) {
  alarm(pb::AlarmRequest::ACTIVATE);
  rpc_service later{cluster_of(nodes, "n1")};
  EXPECT_EQ(refusal_of_a_put(later), no_space);
  alarm(pb::AlarmRequest::DEACTIVATE);
  EXPECT_EQ(refusal_of_a_put(later), "");
}

TEST_F(etcd_alarms, cost_no_revision_unless_one_is_raised) {
  const auto before = put("a", "1")->header().revision();
  EXPECT_EQ(alarm(pb::AlarmRequest::DEACTIVATE), "");
  EXPECT_EQ(alarm(pb::AlarmRequest::ACTIVATE, 0, pb::NONE), "");
  EXPECT_EQ(alarm(pb::AlarmRequest::ACTIVATE, 0, pb::CORRUPT),
            "etcdserver: the only alarm is NOSPACE");
  EXPECT_EQ(put("a", "2")->header().revision(), before + 1);
}

} // namespace
} // namespace quorate::etcd
