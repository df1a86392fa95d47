// Tests the JSON encoding of the gateway.
#include "service/etcd/gateway/json.hpp"

#include "etcd/proto/rpc.pb.h"

#include <gtest/gtest.h>

#include <string>

namespace quorate::etcd {
namespace {

namespace pb = ::etcdserverpb;

template <class Message>
Message parse_json_message(const std::string& text) {
  Message out;
  const auto status = read_json(text, out);
  EXPECT_TRUE(status) << status.message;
  return out;
}

TEST(json, has_long_numbers_as_strings_and_bytes_in_base64) {
  pb::RangeResponse response;
  response.mutable_header()->set_cluster_id(15875391935852295136U);
  response.mutable_header()->set_revision(7);
  auto& pair = *response.add_kvs();
  pair.set_key("hk");
  pair.set_value(std::string{"\0\xFF\xFE", 3});
  pair.set_lease(1353510433780988128);
  response.set_count(1);
  EXPECT_EQ(json_of(response),
            R"({"header":{"cluster_id":"15875391935852295136","revision":"7"},)"
            R"("kvs":[{"key":"aGs=","value":"AP/+","lease":"1353510433780988128"}],)"
            R"("count":"1"})");
}

TEST(json, omits_default_values) {
  pb::WatchResponse response;
  response.set_created(false);
  response.set_watch_id(0);
  response.add_events()->set_type(mvccpb::Event::PUT);
  response.add_events()->set_type(mvccpb::Event::DELETE);
  EXPECT_EQ(json_of(response), R"({"events":[{},{"type":"DELETE"}]})");
  pb::LeaseKeepAliveResponse expired;
  expired.set_id(12345);
  EXPECT_EQ(json_of(expired), R"({"ID":"12345"})");
}

TEST(json, keeps_all_digits_of_a_number) {
  for (const char* text :
       {R"({"ID":1353510433780988127,"TTL":10})", R"({"ID":"1353510433780988127","TTL":"10"})"}) {
    const auto x = parse_json_message<pb::LeaseGrantRequest>(text);
    EXPECT_EQ(x.id(), 1353510433780988127);
    EXPECT_EQ(x.ttl(), 10);
  }
  EXPECT_EQ(parse_json_message<pb::LeaseRevokeRequest>(R"({"ID":9223372036854775807})").id(),
            9223372036854775807);
}

TEST(json, accepts_camel_case_names_and_numeric_enums) {
  for (const char* text :
       {R"({"key":"aGs=","range_end":"AA==","sort_order":"DESCEND","sort_target":"MOD"})",
        R"({"key":"aGs=","rangeEnd":"AA==","sortOrder":2,"sortTarget":3})"}) {
    const auto x = parse_json_message<pb::RangeRequest>(text);
    EXPECT_EQ(x.key(), "hk");
    EXPECT_EQ(x.range_end(), std::string(1, '\0'));
    EXPECT_EQ(x.sort_order(), pb::RangeRequest::DESCEND);
    EXPECT_EQ(x.sort_target(), pb::RangeRequest::MOD);
  }
}

TEST(json, accepts_empty_input_and_unknown_fields) {
  for (const char* text : {"", " \r\n", "{}", R"({"nofield":1,"other":{"a":[1,2]}})"})
    EXPECT_EQ(parse_json_message<pb::PutRequest>(text).ByteSizeLong(), 0U) << text;
}

TEST(json, may_have_line_breaks_in_base64) {
  EXPECT_EQ(parse_json_message<pb::PutRequest>(R"({"key":"aGVs\r\nbG8=\n"})").key(), "hello");
  EXPECT_EQ(parse_json_message<pb::AuthUserAddRequest>(R"({"password":"a\nb"})").password(),
            "a\nb");
}

TEST(json, that_cannot_be_read_is_an_invalid_argument) {
  for (const char* text :
       {"{bad", R"({"key":"a*"})", R"({"lease":"x"})", "[1]", R"({"key":"aGs="}{)"}) {
    pb::PutRequest x;
    const auto status = read_json(text, x);
    EXPECT_EQ(status.code, status_code::invalid_argument) << text;
    EXPECT_FALSE(status.message.empty()) << text;
  }
}

TEST(json, formats_unary_and_stream_errors) {
  const outcome why{status_code::not_found, "etcdserver: \"x\"\n"};
  EXPECT_EQ(json_of(why), R"({"error":"etcdserver: \"x\"\n","message":"etcdserver: \"x\"\n",)"
                          R"("code":5})");
  EXPECT_EQ(stream_error_json({status_code::cancelled, "context canceled"}),
            R"({"error":{"grpc_code":1,"http_code":408,"message":"context canceled",)"
            R"("http_status":"Request Timeout"}})");
  EXPECT_EQ(http_status_of(status_code::failed_precondition), 412);
  EXPECT_EQ(http_status_of(status_code::unavailable), 503);
}

} // namespace
} // namespace quorate::etcd
