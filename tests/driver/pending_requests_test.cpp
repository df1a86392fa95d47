// Tests the bookkeeping of pending reads and writes.
#include "runtime/driver/pending_requests.hpp"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace quorate::driver {
namespace {

pending_read read_of_key(const char* key) {
  return single_key_read{request_token{1}, key};
}

std::string key_of(const pending_read& x) {
  return std::get<single_key_read>(x).key;
}

std::vector<std::string> keys_of(const std::vector<pending_read>& all) {
  std::vector<std::string> out;
  for (const auto& x : all)
    out.push_back(key_of(x));
  return out;
}

TEST(pending_reads, are_ready_once_their_read_index_is_applied) {
  pending_reads subject;
  const auto first = subject.next_token();
  const auto second = subject.next_token();
  subject.add(first, read_of_key("a"));
  subject.add(second, read_of_key("b"));
  EXPECT_TRUE(subject.take_ready(log_index{100}, 9).empty()) << "none is confirmed";
  subject.confirm(first, log_index{7});
  subject.confirm(second, log_index{5});
  EXPECT_TRUE(subject.take_ready(log_index{4}, 9).empty());
  EXPECT_EQ(keys_of(subject.take_ready(log_index{6}, 9)), std::vector<std::string>{"b"});
  EXPECT_EQ(keys_of(subject.take_ready(log_index{7}, 9)), std::vector<std::string>{"a"});
}

TEST(pending_reads, are_taken_in_batches_in_log_order) {
  pending_reads subject;
  for (const auto* key : {"c", "a", "b"})
    subject.add(subject.next_token(), read_of_key(key));
  subject.confirm(raft::read_token{1}, log_index{3});
  subject.confirm(raft::read_token{2}, log_index{1});
  subject.confirm(raft::read_token{3}, log_index{2});
  EXPECT_EQ(keys_of(subject.take_ready(log_index{3}, 2)), (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(keys_of(subject.take_ready(log_index{3}, 2)), std::vector<std::string>{"c"});
}

TEST(pending_reads, can_be_removed_individually_while_unconfirmed) {
  pending_reads subject;
  const auto first = subject.next_token();
  const auto second = subject.next_token();
  subject.add(first, read_of_key("a"));
  subject.add(second, read_of_key("b"));
  EXPECT_EQ(key_of(subject.take(first)), "a");
  EXPECT_EQ(subject.take_unconfirmed().size(), 1U);
  EXPECT_TRUE(subject.take_unconfirmed().empty());
}

TEST(pending_reads, are_drained_separately_if_confirmed_or_not) {
  pending_reads subject;
  for (const auto* key : {"a", "b", "c"})
    subject.add(subject.next_token(), read_of_key(key));
  subject.confirm(raft::read_token{2}, log_index{9});
  const auto confirmed = subject.take_confirmed();
  ASSERT_EQ(confirmed.size(), 1U);
  EXPECT_EQ(key_of(confirmed.front()), "b");
  EXPECT_EQ(subject.take_unconfirmed().size(), 2U);
}

TEST(pending_writes, let_retries_join_the_original_request) {
  pending_writes subject;
  const kv::write_id name{kv::session_id{3}, 1};
  EXPECT_FALSE(subject.attach_retry(name, request_token{1}));
  subject.add({log_index{4}, term{2}}, name, request_token{1});
  EXPECT_TRUE(subject.attach_retry(name, request_token{2}));
  EXPECT_TRUE(subject.attach_retry(name, request_token{3}));
  EXPECT_EQ(subject.take_retries(request_token{1}),
            (std::vector<request_token>{request_token{2}, request_token{3}}));
  subject.erase(subject.find(log_index{4}));
  EXPECT_FALSE(subject.attach_retry(name, request_token{4})) << "it isn't under way any more";
}

} // namespace
} // namespace quorate::driver
