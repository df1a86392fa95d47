// Tests a client whose request gets no reply: it waits, probes for a new leader, and doesn't resend
// the request to the same node.
#include "runtime/client/caller.hpp"
#include "runtime/kv/commands.hpp"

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
class a_networked_caller : public ::testing::Test {
protected:
  a_networked_caller() : subject_(options(), base::random{7}) {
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
  std::vector<outgoing_request> sent_until(std::uint64_t ms) {
    std::vector<outgoing_request> out;
    for (;;) {
      for (auto& x : subject_.take_effects().requests)
        out.push_back(std::move(x));
      const auto due = subject_.next_due_ms();
      if (!due || *due > ms)
        break;
      now_ms_ = std::max(now_ms_, *due);
      subject_.tick(now_ms_);
    }
    now_ms_ = ms;
    return out;
  }

  outgoing_request next() {
    for (;;) {
      auto sent = subject_.take_effects().requests;
      if (!sent.empty())
        return sent.front();
      const auto due = subject_.next_due_ms();
      EXPECT_TRUE(due) << "nothing will ever be sent";
      if (!due)
        return {};
      now_ms_ = std::max(now_ms_, *due);
      subject_.tick(now_ms_);
    }
  }

  void reply(const outgoing_request& to, reply_content content) {
    subject_.on_reply(to.attempt_id, std::move(content), now_ms_);
  }

  static error leader_is(const std::string& address) {
    auto err = make_error(address.empty() ? errc::no_leader : errc::not_leader);
    err.leader_address = address;
    return err;
  }

  /// Opens the session, and sends one write to node "a".
  outgoing_request write() {
    subject_.submit(call_id{1}, kv::put{"k", "v", {}}, now_ms_);
    reply(next(), kv::reply{kv::session_opened{kv::session_id{40}}});
    return next();
  }

  static bool is_write(const outgoing_request& x) {
    return std::holds_alternative<kv::write_request>(std::get<kv::request>(x.content));
  }

  caller subject_;
  std::uint64_t now_ms_ = 1'000;
};

TEST_F(a_networked_caller, sends_a_write_once_to_a_leader_that_is_slow) {
  const auto request = write();
  ASSERT_EQ(request.address, "a");
  std::size_t probes = 0;
  while (now_ms_ < 31'000)
    for (const auto& x : sent_until(now_ms_ + 50)) {
      EXPECT_FALSE(is_write(x));
      EXPECT_NE(x.address, "a") << "which has enough to do";
      ++probes;
      reply(x, kv::reply{leader_is("a")});
    }
  EXPECT_GT(probes, 5u);
  EXPECT_LT(probes, 50u) << "in half a minute";
  reply(request, kv::reply{kv::write_result{errc::none, revision{5}, {}}});
  const auto done = subject_.take_effects().finished_calls;
  ASSERT_EQ(done.size(), 1u);
  EXPECT_EQ(std::get<kv::write_result>(done.front().content).at, revision{5});
  EXPECT_TRUE(sent_until(now_ms_ + 60'000).empty()) << "and nobody is asked any more";
}

TEST_F(a_networked_caller, fails_a_call_at_its_own_timeout) {
  subject_.submit(call_id{1}, kv::read_request{"k", kv::consistency::linearizable}, now_ms_, {300});
  sent_until(now_ms_ + 299);
  EXPECT_EQ(subject_.next_due_ms(), now_ms_ + 1);
  subject_.tick(now_ms_ + 1);
  const auto ended = subject_.take_effects().finished_calls;
  ASSERT_EQ(ended.size(), 1u);
  EXPECT_EQ(std::get<error>(ended.front().content).code, errc::deadline_exceeded);
}

TEST_F(a_networked_caller, sends_nothing_with_a_zero_timeout) {
  subject_.submit(call_id{1}, kv::put{"k", "v", {}}, now_ms_, {0});
  const auto effects = subject_.take_effects();
  EXPECT_TRUE(effects.requests.empty());
  ASSERT_EQ(effects.finished_calls.size(), 1u);
  EXPECT_EQ(std::get<error>(effects.finished_calls.front().content).code, errc::deadline_exceeded);
}

TEST_F(a_networked_caller, resends_a_write_to_the_new_leader) {
  const auto first = write();
  auto probe = next();
  EXPECT_NE(probe.address, "a");
  reply(probe, kv::reply{leader_is("a")});
  probe = next();
  reply(probe, kv::reply{leader_is("")}); // An election is in progress.
  probe = next();
  EXPECT_LT(now_ms_, 2'000u);
  reply(probe, kv::reply{leader_is("b")});
  const auto second = next();
  EXPECT_EQ(second.address, "b");
  ASSERT_TRUE(is_write(second));
  const auto number = [](const outgoing_request& x) {
    const auto& asked = std::get<kv::write_request>(std::get<kv::request>(x.content));
    return kv::read_write_request(asked)->sequence;
  };
  EXPECT_EQ(number(second), number(first));
}

TEST_F(a_networked_caller, treats_a_node_that_serves_the_probe_as_leader) {
  write();
  const auto probe = next();
  reply(probe, kv::reply{kv::read_result{}});
  EXPECT_EQ(next().address, probe.address);
}

TEST_F(a_networked_caller, redirects_all_requests_of_a_deposed_leader) {
  write();
  subject_.submit(call_id{2}, kv::put{"k", "v", {}}, now_ms_ + 400);
  subject_.submit(call_id{3}, kv::read_request{"k"}, now_ms_ + 400);
  auto sent = subject_.take_effects().requests;
  ASSERT_EQ(sent.size(), 2u);
  reply(next(), kv::reply{leader_is("c")});
  sent = sent_until(now_ms_ + 50);
  EXPECT_EQ(sent.size(), 3u);
  for (const auto& x : sent)
    EXPECT_EQ(x.address, "c");
}

TEST_F(a_networked_caller, probes_another_node_if_a_probe_times_out) {
  write();
  const auto first = next();
  const auto second = next();
  EXPECT_NE(second.address, first.address);
  EXPECT_NE(second.address, "a");
}

TEST_F(a_networked_caller, retries_promptly_after_a_disconnect) {
  write();
  subject_.on_disconnect("a", now_ms_);
  const auto before = now_ms_;
  EXPECT_TRUE(is_write(next()));
  EXPECT_LT(now_ms_, before + 10);
}

TEST_F(a_networked_caller, opens_one_session_however_long_that_takes) {
  subject_.submit(call_id{1}, kv::put{"k", "v", {}}, now_ms_);
  const auto opening = next();
  while (now_ms_ < 20'000)
    for (const auto& x : sent_until(now_ms_ + 50)) {
      EXPECT_FALSE(
        std::holds_alternative<kv::open_session_request>(std::get<kv::request>(x.content)));
      reply(x, kv::reply{leader_is(opening.address)});
    }
  reply(opening, kv::reply{kv::session_opened{kv::session_id{40}}});
  EXPECT_TRUE(is_write(next()));
}

TEST_F(a_networked_caller, names_the_unresponsive_node_in_the_error) {
  write();
  sent_until(2'000);
  subject_.tick(now_ms_ = 61'000);
  const auto done = subject_.take_effects().finished_calls;
  ASSERT_EQ(done.size(), 1u);
  const auto& failure = std::get<error>(done.front().content);
  EXPECT_EQ(failure.code, errc::outcome_unknown);
  EXPECT_NE(failure.message.find("a hasn't responded yet."), std::string::npos) << failure.message;
}

TEST_F(a_networked_caller, backs_off_when_all_nodes_refuse_connections) {
  subject_.submit(call_id{1}, kv::read_request{"k"}, now_ms_);
  std::vector<std::uint64_t> sent_ms;
  std::set<std::string> first_three;
  while (now_ms_ < 59'000) {
    const auto x = next();
    sent_ms.push_back(now_ms_);
    if (sent_ms.size() <= 3)
      first_three.insert(x.address);
    reply(x, make_error(errc::unreachable, "It takes no more clients."));
  }
  EXPECT_EQ(first_three.size(), 3u);
  EXPECT_LT(sent_ms[2], 1'050u) << "each of them is asked quickly";
  EXPECT_GT(sent_ms.back() - sent_ms[sent_ms.size() - 2], 1'500u) << "the pause grows";
}

TEST_F(a_networked_caller, backs_off_from_an_overloaded_leader) {
  auto x = write();
  std::size_t sent = 1;
  while (now_ms_ < 11'000) {
    reply(x, kv::reply{make_error(errc::overloaded)});
    x = next();
    ++sent;
  }
  EXPECT_LT(sent, 30u) << "in ten seconds";
}

} // namespace
} // namespace quorate::client_side
