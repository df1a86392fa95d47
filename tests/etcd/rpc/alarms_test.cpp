// Tests manually raised alarms on a single-node cluster.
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
  static constexpr auto no_space_message = "etcdserver: mvcc: database space exceeded";

  /// Sends an alarm request. Returns the member ids in the response, or the error message.
  std::string send_alarm_request(pb::AlarmRequest::AlarmAction action, std::uint64_t member = 0,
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

  static std::string error_message_of_put(rpc_service& endpoint) {
    pb::PutRequest x;
    x.set_key("a");
    return call_endpoint<pb::PutResponse>(endpoint, x).status.message;
  }
};

TEST_F(etcd_alarms, refuse_puts_until_the_last_one_is_disarmed) {
  EXPECT_EQ(send_alarm_request(pb::AlarmRequest::ACTIVATE, 7), "7;");
  EXPECT_EQ(send_alarm_request(pb::AlarmRequest::ACTIVATE, 0), "0;");
  EXPECT_EQ(send_alarm_request(pb::AlarmRequest::GET, 0, pb::NONE), "0;7;");
  EXPECT_EQ(send_alarm_request(pb::AlarmRequest::DEACTIVATE, 0), "0;");
  EXPECT_EQ(error_message_of_put(service), no_space_message);
  EXPECT_TRUE(service.cached_cluster_state().is_out_of_space);
  EXPECT_EQ(call<pb::StatusResponse>(pb::StatusRequest{})->errors_size(), 1);
  EXPECT_EQ(send_alarm_request(pb::AlarmRequest::DEACTIVATE, 7), "7;");
  EXPECT_EQ(get(std::string(1, '\0'), std::string(1, '\0'))->count(), 0);
  EXPECT_EQ(error_message_of_put(service), "");
  EXPECT_FALSE(service.cached_cluster_state().is_out_of_space);
}

TEST_F(etcd_alarms, refuse_only_requests_that_add_data) {
  put("a", "1");
  send_alarm_request(pb::AlarmRequest::ACTIVATE);
  EXPECT_EQ(call<pb::LeaseGrantResponse>(pb::LeaseGrantRequest{}).status.message, no_space_message);
  stream_reader<locks::LockRequest, locks::LockResponse> waiting{
    [this](ready_callback on_ready) { return service.lock(std::move(on_ready)); }};
  locks::LockRequest acquire;
  acquire.set_name("lock");
  waiting.send(acquire);
  EXPECT_FALSE(waiting.next());
  EXPECT_EQ(waiting.underlying_stream().final_outcome().value_or(outcome{}).message,
            no_space_message);
  pb::TxnRequest request;
  request.add_success()->mutable_request_delete_range()->set_key("a");
  auto& first = *request.add_failure()->mutable_request_txn();
  auto& second = *request.add_failure()->mutable_request_txn();
  EXPECT_TRUE(call<pb::TxnResponse>(request).status);
  EXPECT_EQ(get("a")->count(), 0);
  for (auto* nested : {&first, &second}) {
    nested->add_success()->mutable_request_txn()->add_failure()->mutable_request_put()->set_key(
      "b");
    EXPECT_EQ(call<pb::TxnResponse>(request).status.message, no_space_message);
    nested->Clear();
  }
}

TEST_F(etcd_alarms, apply_and_clear_immediately_at_a_newly_started_endpoint) {
  send_alarm_request(pb::AlarmRequest::ACTIVATE);
  rpc_service later{make_local_backend(nodes, "n1")};
  EXPECT_EQ(error_message_of_put(later), no_space_message);
  send_alarm_request(pb::AlarmRequest::DEACTIVATE);
  EXPECT_EQ(error_message_of_put(later), "");
}

TEST_F(etcd_alarms, cost_no_revision_unless_one_is_raised) {
  const auto before = put("a", "1")->header().revision();
  EXPECT_EQ(send_alarm_request(pb::AlarmRequest::DEACTIVATE), "");
  EXPECT_EQ(send_alarm_request(pb::AlarmRequest::ACTIVATE, 0, pb::NONE), "");
  EXPECT_EQ(send_alarm_request(pb::AlarmRequest::ACTIVATE, 0, pb::CORRUPT),
            "etcdserver: the only alarm is NOSPACE");
  EXPECT_EQ(put("a", "2")->header().revision(), before + 1);
}

} // namespace
} // namespace quorate::etcd
