// What a client does across a network while it gets no answer: it waits, looks for another leader,
// and sends nothing twice to whoever has it already.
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

/// A caller of three nodes whose requests are all answered, or lost with their connection.
class a_patient_caller : public ::testing::Test {
protected:
  a_patient_caller() : subject_(options(), base::random{7}) {
    // nop
  }

  static caller_options options() {
    caller_options x;
    x.nodes = {"a", "b", "c"};
    x.deadline_ms = 60'000;
    x.attempt_ms_max = 500;
    x.reliable_transport = true;
    x.backoff_ms_max = 100;
    return x;
  }

  /// What it sends until then.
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
    subject_.received(to.attempt, std::move(content), now_ms_);
  }

  static error leader_is(const std::string& address) {
    auto err = make_error(address.empty() ? errc::no_leader : errc::not_leader);
    err.leader_address = address;
    return err;
  }

  /// Opens the session and sends one write, to "a", which takes it.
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

TEST_F(a_patient_caller, sends_a_write_once_to_a_leader_that_is_slow) {
  const auto asked = write();
  ASSERT_EQ(asked.address, "a");
  std::size_t looks = 0;
  while (now_ms_ < 31'000)
    for (const auto& x : sent_until(now_ms_ + 50)) {
      EXPECT_FALSE(is_write(x));
      EXPECT_NE(x.address, "a") << "which has enough to do";
      ++looks;
      reply(x, kv::reply{leader_is("a")});
    }
  EXPECT_GT(looks, 5u);
  EXPECT_LT(looks, 50u) << "in half a minute";
  reply(asked, kv::reply{kv::write_result{errc::none, revision{5}, {}}});
  const auto done = subject_.take_effects().finished;
  ASSERT_EQ(done.size(), 1u);
  EXPECT_EQ(std::get<kv::write_result>(done.front().content).at, revision{5});
  EXPECT_TRUE(sent_until(now_ms_ + 60'000).empty()) << "and nobody is asked any more";
}

TEST_F(a_patient_caller, ends_a_call_when_the_time_for_several_is_over) {
  subject_.submit(call_id{1}, kv::read_request{"k", kv::consistency::linearizable}, now_ms_, {300});
  sent_until(now_ms_ + 299);
  EXPECT_EQ(subject_.next_due_ms(), now_ms_ + 1);
  subject_.tick(now_ms_ + 1);
  const auto ended = subject_.take_effects().finished;
  ASSERT_EQ(ended.size(), 1u);
  EXPECT_EQ(std::get<error>(ended.front().content).code, errc::deadline_exceeded);
}

TEST_F(a_patient_caller, sends_nothing_for_a_call_without_any_time) {
  subject_.submit(call_id{1}, kv::put{"k", "v", {}}, now_ms_, {0});
  const auto effects = subject_.take_effects();
  EXPECT_TRUE(effects.requests.empty());
  ASSERT_EQ(effects.finished.size(), 1u);
  EXPECT_EQ(std::get<error>(effects.finished.front().content).code, errc::deadline_exceeded);
}

TEST_F(a_patient_caller, repeats_its_write_where_somebody_else_leads) {
  const auto first = write();
  auto look = next();
  EXPECT_NE(look.address, "a");
  reply(look, kv::reply{leader_is("a")});
  look = next();
  reply(look, kv::reply{leader_is("")}); // They are electing.
  look = next();
  EXPECT_LT(now_ms_, 2'000u);
  reply(look, kv::reply{leader_is("b")});
  const auto second = next();
  EXPECT_EQ(second.address, "b");
  ASSERT_TRUE(is_write(second));
  const auto number = [](const outgoing_request& x) {
    const auto& asked = std::get<kv::write_request>(std::get<kv::request>(x.content));
    return kv::read_write_request(asked)->sequence;
  };
  EXPECT_EQ(number(second), number(first));
}

TEST_F(a_patient_caller, finds_the_new_leader_also_by_asking_it) {
  write();
  const auto look = next();
  reply(look, kv::reply{kv::read_result{}});
  EXPECT_EQ(next().address, look.address);
}

TEST_F(a_patient_caller, moves_all_that_a_deposed_leader_was_asked) {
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

TEST_F(a_patient_caller, asks_another_node_if_the_one_asked_who_leads_is_silent_too) {
  write();
  const auto first = next();
  const auto second = next();
  EXPECT_NE(second.address, first.address);
  EXPECT_NE(second.address, "a");
}

TEST_F(a_patient_caller, repeats_at_once_what_was_asked_on_a_connection_that_ended) {
  write();
  subject_.on_disconnect("a", now_ms_);
  const auto before = now_ms_;
  EXPECT_TRUE(is_write(next()));
  EXPECT_LT(now_ms_, before + 10);
}

TEST_F(a_patient_caller, opens_one_session_however_long_that_takes) {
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

TEST_F(a_patient_caller, says_who_did_not_answer) {
  write();
  sent_until(2'000);
  subject_.tick(now_ms_ = 61'000);
  const auto done = subject_.take_effects().finished;
  ASSERT_EQ(done.size(), 1u);
  const auto& why = std::get<error>(done.front().content);
  EXPECT_EQ(why.code, errc::outcome_unknown);
  EXPECT_NE(why.message.find("a hasn't responded yet."), std::string::npos) << why.message;
}

TEST_F(a_patient_caller, comes_back_ever_more_seldom_where_nobody_has_room) {
  subject_.submit(call_id{1}, kv::read_request{"k"}, now_ms_);
  std::vector<std::uint64_t> at;
  std::set<std::string> first_three;
  while (now_ms_ < 59'000) {
    const auto x = next();
    at.push_back(now_ms_);
    if (at.size() <= 3)
      first_three.insert(x.address);
    reply(x, make_error(errc::unreachable, "It takes no more clients."));
  }
  EXPECT_EQ(first_three.size(), 3u);
  EXPECT_LT(at[2], 1'050u) << "each of them is asked quickly";
  EXPECT_GT(at.back() - at[at.size() - 2], 1'500u) << "the pause grows";
}

TEST_F(a_patient_caller, does_not_send_the_whole_again_and_again_to_a_leader_that_is_overloaded) {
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
