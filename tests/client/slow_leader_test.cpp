// Tests a client whose request gets no reply: it waits, probes for a new leader, and doesn't resend
// the request to the same node.
#include "runtime/client/caller.hpp"
#include "runtime/kv/commands.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::client_side {
namespace {

/// A caller with three nodes and a reliable transport.
class reliable_transport_caller_test : public ::testing::Test {
protected:
  reliable_transport_caller_test() : caller_under_test_(options(), base::random{7}) {
    // nop
  }

  static caller_options options() {
    caller_options config;
    config.nodes = {"a", "b", "c"};
    config.deadline_ms = 60'000;
    config.attempt_timeout_ms = 500;
    config.reliable_transport = true;
    config.backoff_ms_max = 100;
    return config;
  }

  /// Advances the time to `ms`, and returns the requests sent meanwhile.
  std::vector<outgoing_request> run_and_collect_requests(std::uint64_t ms) {
    std::vector<outgoing_request> out;
    for (;;) {
      for (auto& x : caller_under_test_.take_effects().requests)
        out.push_back(std::move(x));
      const auto due = caller_under_test_.next_due_ms();
      if (!due || *due > ms)
        break;
      now_ms_ = std::max(now_ms_, *due);
      caller_under_test_.tick(now_ms_);
    }
    now_ms_ = ms;
    return out;
  }

  outgoing_request run_until_next_request() {
    for (;;) {
      auto sent = caller_under_test_.take_effects().requests;
      if (!sent.empty())
        return sent.front();
      const auto due = caller_under_test_.next_due_ms();
      EXPECT_TRUE(due) << "nothing will ever be sent";
      if (!due)
        return {};
      now_ms_ = std::max(now_ms_, *due);
      caller_under_test_.tick(now_ms_);
    }
  }

  void reply(const outgoing_request& to, reply_content content) {
    caller_under_test_.on_reply(to.attempt_id, std::move(content), now_ms_);
  }

  static error error_with_leader_hint(const std::string& address) {
    auto err = make_error(address.empty() ? errc::no_leader : errc::not_leader);
    err.leader_address = address;
    return err;
  }

  /// Opens the session, and sends one write to node "a".
  outgoing_request open_session_and_write() {
    caller_under_test_.submit(call_id{1}, kv::put{"k", "v", {}}, now_ms_);
    reply(run_until_next_request(), kv::reply{kv::session_opened{kv::session_id{40}}});
    return run_until_next_request();
  }

  static bool is_write(const outgoing_request& x) {
    return std::holds_alternative<kv::write_request>(std::get<kv::request>(x.content));
  }

  caller caller_under_test_;
  std::uint64_t now_ms_ = 1'000;
};

TEST_F(reliable_transport_caller_test, sends_a_write_once_to_a_leader_that_is_slow) {
  const auto request = open_session_and_write();
  ASSERT_EQ(request.address, "a");
  std::size_t probes = 0;
  while (now_ms_ < 31'000)
    for (const auto& x : run_and_collect_requests(now_ms_ + 50)) {
      EXPECT_FALSE(is_write(x));
      EXPECT_NE(x.address, "a") << "which has enough to do";
      ++probes;
      reply(x, kv::reply{error_with_leader_hint("a")});
    }
  EXPECT_GT(probes, 5u);
  EXPECT_LT(probes, 50u) << "in half a minute";
  reply(request, kv::reply{kv::write_result{errc::none, revision{5}, {}}});
  const auto done = caller_under_test_.take_effects().finished_calls;
  ASSERT_EQ(done.size(), 1u);
  EXPECT_EQ(std::get<kv::write_result>(done.front().content).at, revision{5});
  EXPECT_TRUE(run_and_collect_requests(now_ms_ + 60'000).empty()) << "and nobody is asked any more";
}

TEST_F(reliable_transport_caller_test, fails_a_call_at_its_own_timeout) {
  caller_under_test_.submit(call_id{1}, kv::read_request{"k", kv::consistency::linearizable},
                            now_ms_, {300});
  run_and_collect_requests(now_ms_ + 299);
  EXPECT_EQ(caller_under_test_.next_due_ms(), now_ms_ + 1);
  caller_under_test_.tick(now_ms_ + 1);
  const auto ended = caller_under_test_.take_effects().finished_calls;
  ASSERT_EQ(ended.size(), 1u);
  EXPECT_EQ(std::get<error>(ended.front().content).code, errc::deadline_exceeded);
}

TEST_F(reliable_transport_caller_test, sends_nothing_with_a_zero_timeout) {
  caller_under_test_.submit(call_id{1}, kv::put{"k", "v", {}}, now_ms_, {0});
  const auto effects = caller_under_test_.take_effects();
  EXPECT_TRUE(effects.requests.empty());
  ASSERT_EQ(effects.finished_calls.size(), 1u);
  EXPECT_EQ(std::get<error>(effects.finished_calls.front().content).code, errc::deadline_exceeded);
}

TEST_F(reliable_transport_caller_test, resends_a_write_to_the_new_leader) {
  const auto first = open_session_and_write();
  auto probe = run_until_next_request();
  EXPECT_NE(probe.address, "a");
  reply(probe, kv::reply{error_with_leader_hint("a")});
  probe = run_until_next_request();
  reply(probe, kv::reply{error_with_leader_hint("")}); // An election is in progress.
  probe = run_until_next_request();
  EXPECT_LT(now_ms_, 2'000u);
  reply(probe, kv::reply{error_with_leader_hint("b")});
  const auto second = run_until_next_request();
  EXPECT_EQ(second.address, "b");
  ASSERT_TRUE(is_write(second));
  const auto number = [](const outgoing_request& x) {
    const auto& asked = std::get<kv::write_request>(std::get<kv::request>(x.content));
    return kv::read_write_request(asked)->sequence;
  };
  EXPECT_EQ(number(second), number(first));
}

TEST_F(reliable_transport_caller_test, treats_a_node_that_serves_the_probe_as_leader) {
  open_session_and_write();
  const auto probe = run_until_next_request();
  reply(probe, kv::reply{kv::read_result{}});
  EXPECT_EQ(run_until_next_request().address, probe.address);
}

TEST_F(reliable_transport_caller_test, redirects_all_requests_of_a_deposed_leader) {
  open_session_and_write();
  caller_under_test_.submit(call_id{2}, kv::put{"k", "v", {}}, now_ms_ + 400);
  caller_under_test_.submit(call_id{3}, kv::read_request{"k"}, now_ms_ + 400);
  auto sent = caller_under_test_.take_effects().requests;
  ASSERT_EQ(sent.size(), 2u);
  reply(run_until_next_request(), kv::reply{error_with_leader_hint("c")});
  sent = run_and_collect_requests(now_ms_ + 50);
  EXPECT_EQ(sent.size(), 3u);
  for (const auto& x : sent)
    EXPECT_EQ(x.address, "c");
}

class caller_after_a_stale_hint : public reliable_transport_caller_test {
protected:
  /// Among many nodes, a search would reach the slow leader "a" last.
  void SetUp() override {
    caller_under_test_.set_node_addresses({"a", "b", "c", "d", "e", "f", "old"});
    ASSERT_EQ(open_session_and_write().address, "a");
    reply(run_until_next_request(), kv::reply{error_with_leader_hint("old")});
    redirected_ = run_until_next_request();
    ASSERT_EQ(redirected_.address, "old");
  }

  outgoing_request redirected_;
};

TEST_F(caller_after_a_stale_hint, returns_to_its_leader_if_the_hinted_node_has_halted) {
  reply(redirected_, kv::reply{make_error(errc::node_halted)});
  EXPECT_EQ(run_until_next_request().address, "a");
}

TEST_F(caller_after_a_stale_hint, returns_to_its_leader_once_if_the_hinted_node_is_unreachable) {
  reply(redirected_, make_error(errc::unreachable));
  auto sent = run_until_next_request();
  for (; sent.forward_to == "old"; sent = run_until_next_request())
    reply(sent, make_error(errc::unreachable));
  ASSERT_EQ(sent.address, "a");
  reply(sent, kv::reply{make_error(errc::node_halted)});
  EXPECT_THAT(run_until_next_request().address, testing::AnyOf("b", "c", "d", "e", "f"));
}

/// The hinted node may have just been elected, while "a" is frozen.
TEST_F(caller_after_a_stale_hint, searches_if_the_hinted_node_knows_no_leader) {
  reply(redirected_, kv::reply{error_with_leader_hint("")});
  EXPECT_NE(run_until_next_request().address, "a");
}

TEST_F(reliable_transport_caller_test, probes_another_node_if_a_probe_times_out) {
  open_session_and_write();
  const auto first = run_until_next_request();
  const auto second = run_until_next_request();
  EXPECT_NE(second.address, first.address);
  EXPECT_NE(second.address, "a");
}

TEST_F(reliable_transport_caller_test, retries_promptly_after_a_disconnect) {
  open_session_and_write();
  caller_under_test_.on_disconnect("a", now_ms_);
  const auto before = now_ms_;
  EXPECT_TRUE(is_write(run_until_next_request()));
  EXPECT_LT(now_ms_, before + 10);
}

TEST_F(reliable_transport_caller_test, opens_one_session_however_long_that_takes) {
  caller_under_test_.submit(call_id{1}, kv::put{"k", "v", {}}, now_ms_);
  const auto opening = run_until_next_request();
  while (now_ms_ < 20'000)
    for (const auto& x : run_and_collect_requests(now_ms_ + 50)) {
      EXPECT_FALSE(
        std::holds_alternative<kv::open_session_request>(std::get<kv::request>(x.content)));
      reply(x, kv::reply{error_with_leader_hint(opening.address)});
    }
  reply(opening, kv::reply{kv::session_opened{kv::session_id{40}}});
  EXPECT_TRUE(is_write(run_until_next_request()));
}

TEST_F(reliable_transport_caller_test, names_the_unresponsive_node_in_the_error) {
  open_session_and_write();
  run_and_collect_requests(2'000);
  caller_under_test_.tick(now_ms_ = 61'000);
  const auto done = caller_under_test_.take_effects().finished_calls;
  ASSERT_EQ(done.size(), 1u);
  const auto& failure = std::get<error>(done.front().content);
  EXPECT_EQ(failure.code, errc::outcome_unknown);
  EXPECT_NE(failure.message.find("a hasn't responded yet."), std::string::npos) << failure.message;
}

TEST_F(reliable_transport_caller_test, backs_off_when_all_nodes_refuse_connections) {
  caller_under_test_.submit(call_id{1}, kv::read_request{"k"}, now_ms_);
  std::vector<std::uint64_t> sent_ms;
  std::set<std::string> first_three;
  while (now_ms_ < 59'000) {
    const auto x = run_until_next_request();
    sent_ms.push_back(now_ms_);
    if (sent_ms.size() <= 3)
      first_three.insert(x.address);
    reply(x, make_error(errc::unreachable, "It takes no more clients."));
  }
  EXPECT_EQ(first_three.size(), 3u);
  EXPECT_LT(sent_ms[2], 1'050u) << "each of them is asked quickly";
  EXPECT_GT(sent_ms.back() - sent_ms[sent_ms.size() - 2], 1'500u) << "the pause grows";
}

TEST_F(reliable_transport_caller_test, backs_off_from_an_overloaded_leader) {
  auto x = open_session_and_write();
  std::size_t sent = 1;
  while (now_ms_ < 11'000) {
    reply(x, kv::reply{make_error(errc::overloaded)});
    x = run_until_next_request();
    ++sent;
  }
  EXPECT_LT(sent, 30u) << "in ten seconds";
}

} // namespace
} // namespace quorate::client_side
