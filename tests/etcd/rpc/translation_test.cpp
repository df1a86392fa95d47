// Tests the conversion between etcd messages and store types, without a store.
#include "quorate/error_kind.hpp"
#include "quorate/internal/errors.hpp"
#include "service/etcd/rpc/headers.hpp"
#include "service/etcd/rpc/members.hpp"
#include "service/etcd/rpc/ranges.hpp"
#include "service/etcd/rpc/texts.hpp"
#include "service/etcd/rpc/txns.hpp"
#include "service/etcd/rpc/watches/watch_responses.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace quorate::etcd {
namespace {

using testing::ElementsAre;

key_value make_key_value(std::string key, std::uint64_t created, std::uint64_t version = 1) {
  key_value out;
  out.key = std::move(key);
  out.value = "v";
  out.created = out.modified = revision{created};
  out.version = version;
  return out;
}

std::vector<std::string> response_keys(const pb::RangeResponse& x) {
  std::vector<std::string> out;
  for (const auto& each : x.kvs())
    out.push_back(each.key());
  return out;
}

TEST(etcd_ranges, convert_range_end) {
  EXPECT_EQ(to_key_range("a", "").to, only("a").to);
  EXPECT_EQ(to_key_range("a", std::string(1, '\0')).to, "") << "there is no end";
  EXPECT_EQ(to_key_range("a", "c").to, "c");
}

TEST(etcd_ranges, sort_only_the_first_keys_if_the_order_is_none) {
  pb::RangeRequest request;
  request.set_key("a");
  request.set_range_end("z");
  request.set_sort_target(pb::RangeRequest::CREATE);
  request.set_limit(2);
  const auto converted = to_store_request(request);
  EXPECT_EQ(converted.how.limit, 3u);
  EXPECT_EQ(converted.how.order, sort_by::key);
  range_result found;
  found.entries = {make_key_value("a", 9), make_key_value("b", 5), make_key_value("c", 7)};
  found.more = true;
  pb::RangeResponse to;
  fill_proto(to, request, found);
  EXPECT_THAT(response_keys(to), ElementsAre("b", "c"));
  EXPECT_TRUE(to.more());
}

TEST(etcd_ranges, are_sorted_by_the_store_given_a_limit_and_an_order) {
  pb::RangeRequest request;
  request.set_key("a");
  request.set_range_end("z");
  request.set_sort_target(pb::RangeRequest::VERSION);
  request.set_sort_order(pb::RangeRequest::DESCEND);
  request.set_limit(2);
  const auto converted = to_store_request(request);
  EXPECT_EQ(converted.how.limit, 2u);
  EXPECT_EQ(converted.how.order, sort_by::version);
  EXPECT_TRUE(converted.how.descending);
  EXPECT_TRUE(converted.how.counted) << "the count is that of all keys";
}

TEST(etcd_ranges, reject_an_invalid_sort_target) {
  pb::RangeRequest x;
  x.set_key("a");
  x.set_sort_target(static_cast<pb::RangeRequest::SortTarget>(9));
  EXPECT_EQ(validate_request(x).message, "etcdserver: invalid sort option");
}

void add_put(pb::TxnRequest& to, const std::string& key) {
  to.add_success()->mutable_request_put()->set_key(key);
}

TEST(etcd_transactions, share_the_operation_limit_with_nested_transactions) {
  pb::TxnRequest request;
  for (int i = 0; i < 100; ++i)
    add_put(request, "k" + std::to_string(i));
  auto& inner = *request.add_success()->mutable_request_txn();
  for (int i = 0; i < 27; ++i)
    add_put(inner, "i" + std::to_string(i));
  EXPECT_TRUE(validate_request(request));
  add_put(inner, "one more");
  EXPECT_EQ(validate_request(request).message, "etcdserver: too many operations in txn request");
}

TEST(etcd_transactions, reject_an_empty_operation) {
  pb::TxnRequest x;
  x.add_failure();
  EXPECT_EQ(validate_request(x).message, "etcdserver: key not found");
}

TEST(etcd_transactions, report_an_error_in_a_nested_transaction_before_a_later_error) {
  pb::TxnRequest request;
  request.add_success()->mutable_request_txn()->add_success()->mutable_request_put();
  request.add_success();
  EXPECT_EQ(validate_request(request).message, texts::key_not_provided);
}

TEST(etcd_transactions, tell_the_revision_that_each_operation_saw) {
  pb::TxnRequest request;
  request.add_success()->mutable_request_range()->set_key("a");
  auto& inner = *request.add_success()->mutable_request_txn();
  inner.add_failure()->mutable_request_range()->set_key("a");
  add_put(request, "a");
  request.add_success()->mutable_request_range()->set_key("a");
  txn_result within;
  within.steps = {range_result{}};
  txn_result found;
  found.succeeded = true;
  found.at = revision{7};
  found.steps = {range_result{}, std::make_shared<const txn_result>(within), put_result{},
                 range_result{}};
  pb::TxnResponse response;
  fill_proto(response, request, found);
  ASSERT_EQ(response.responses_size(), 4);
  EXPECT_EQ(response.responses(0).response_range().header().revision(), 6);
  EXPECT_EQ(response.responses(1).response_txn().responses(0).response_range().header().revision(),
            6);
  EXPECT_EQ(response.responses(2).response_put().header().revision(), 7);
  EXPECT_EQ(response.responses(3).response_range().header().revision(), 7);
}

TEST(etcd_transactions, compare_with_numbers_below_zero) {
  pb::TxnRequest request;
  for (const auto op : {pb::Compare::GREATER, pb::Compare::LESS}) {
    auto& each = *request.add_compare();
    each.set_key("a");
    each.set_result(op);
    each.set_version(-1);
  }
  const auto change = to_store_request(request);
  EXPECT_EQ(change.when[0].how, relation::unequal) << "which all versions are";
  EXPECT_EQ(change.when[1].how, relation::less);
  EXPECT_EQ(change.when[1].number, 0U) << "which no version is less than";
}

TEST(etcd_transactions, do_not_find_a_negative_lease_id_less_than_itself) {
  pb::TxnRequest request;
  auto& condition = *request.add_compare();
  condition.set_key("a");
  condition.set_target(pb::Compare::LEASE);
  condition.set_result(pb::Compare::LESS);
  condition.set_lease(-5);
  const auto change = to_store_request(request);
  EXPECT_EQ(change.when[0].how, relation::less);
  EXPECT_EQ(change.when[0].number, 0U);
}

TEST(etcd_watches, convert_key_ranges_and_filters) {
  pb::WatchCreateRequest request;
  EXPECT_EQ(to_create_request(request).keys.from, std::string(1, '\0')) << "without a key";
  request.set_key("b");
  request.set_range_end("a");
  EXPECT_EQ(to_create_request(request).keys.to, "a");
  request.add_filters(pb::WatchCreateRequest::NOPUT);
  EXPECT_FALSE(to_create_request(request).options.puts);
  EXPECT_TRUE(to_create_request(request).options.erasures);
}

TEST(etcd_watches, set_the_fragment_flag) {
  headers known;
  const auto part = to_proto_response({response_kind::events, 3, revision{8}, {}, {{}, {}}, true},
                                      known);
  EXPECT_TRUE(part.fragment());
  EXPECT_EQ(part.events_size(), 2);
  EXPECT_EQ(part.watch_id(), 3);
  EXPECT_EQ(part.header().revision(), 8);
}

node_row make_node_row(std::uint32_t id, node_role role) {
  node_row out;
  out.record.id = node_id{id};
  out.record.name = "n" + std::to_string(id);
  out.role = role;
  return out;
}

TEST(etcd_members, are_listed_with_their_own_url_or_none) {
  nodes_view view;
  view.rows = {make_node_row(1, node_role::voter), make_node_row(2, node_role::voter),
               make_node_row(3, node_role::learner), make_node_row(4, node_role::outsider),
               make_node_row(5, node_role::outsider)};
  view.labels = {{node_id{2}, "", "http://b"}};
  const auto all = to_etcd_members(
    roster{view, {}},
    {node_id{1}, "http://a", {{node_id{2}, "http://outdated"}, {node_id{5}, "http://e"}}});
  std::vector<std::string> shown;
  for (const auto& each : all)
    shown.push_back(each.name() + ' ' + (each.clienturls().empty() ? "-" : each.clienturls(0))
                    + (each.islearner() ? " learner" : ""));
  EXPECT_THAT(shown,
              ElementsAre("n1 http://a", "n2 http://b", "n3 - learner", "n5 http://e learner"));
}

// Incomplete headers trigger faster polling, so that a new member does not keep reporting term 0.
TEST(etcd_headers, are_complete_once_the_node_knows_its_term) {
  headers known;
  node_status of_node;
  of_node.cluster = fingerprint{1, 2};
  of_node.id = node_id{3};
  known.update(of_node);
  EXPECT_FALSE(known.has_ids_and_term());
  of_node.has_log = true;
  of_node.current_term = term{2};
  known.update(of_node);
  EXPECT_TRUE(known.has_ids_and_term());
}

TEST(etcd_refusals, map_unreachable_errors_to_unavailable) {
  for (const auto each : all_errcs())
    if (kind_of(each) == error_kind::unreachable) {
      EXPECT_EQ(outcome_of(make_error(each)).code, status_code::unavailable) << to_string(each);
    }
  EXPECT_EQ(outcome_of(make_error(errc::outcome_unknown)).code, status_code::deadline_exceeded)
    << "a client that asked again could write twice";
}

} // namespace
} // namespace quorate::etcd
