// The client's side of the protocol, one event after the other: who is asked, what is repeated,
// what is answered.
#include "runtime/client/caller.hpp"

#include "runtime/kv/commands.hpp"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <utility>
#include <variant>

namespace quorate::client_side {
namespace {

kv::put put_of(std::string key) {
  return {std::move(key), "value", {}};
}

kv::read_request read_of(std::string key) {
  return {std::move(key), kv::consistency::linearizable};
}

error hint(const std::string& address) {
  auto err = make_error(errc::not_leader);
  err.leader = node_id{2};
  err.leader_address = address;
  return err;
}

/// A caller that knows three nodes, and the time.
class caller_of_three_nodes : public ::testing::Test {
protected:
  caller_of_three_nodes() : subject_(options(), base::random{7}) {
    // nop
  }

  static caller_options options() {
    caller_options x;
    x.nodes = {"a", "b", "c"};
    return x;
  }

  outgoing_request only_request() {
    auto effects = subject_.take_effects();
    EXPECT_EQ(effects.requests.size(), 1U);
    EXPECT_TRUE(effects.finished_calls.empty());
    return effects.requests.empty() ? outgoing_request{} : effects.requests.front();
  }

  finished_call only_answer() {
    auto effects = subject_.take_effects();
    EXPECT_EQ(effects.finished_calls.size(), 1U);
    return effects.finished_calls.empty() ? finished_call{} : effects.finished_calls.front();
  }

  void reply(const outgoing_request& to, reply_content content) {
    subject_.on_reply(to.attempt_id, std::move(content), now_ms_);
  }

  /// Lets time pass until the caller has something to do.
  void wait() {
    auto due = subject_.next_due_ms();
    ASSERT_TRUE(due.has_value());
    now_ms_ = std::max(now_ms_, *due);
    subject_.tick(now_ms_);
  }

  static kv::session_write write_in(const outgoing_request& x) {
    const auto& asked = std::get<kv::request>(x.content);
    return kv::read_write_request(std::get<kv::write_request>(asked)).value();
  }

  /// Opens the session that the first write asks for.
  void open_session() {
    auto asked = only_request();
    EXPECT_TRUE(
      std::holds_alternative<kv::open_session_request>(std::get<kv::request>(asked.content)));
    reply(asked, kv::reply{kv::session_opened{kv::session_id{40}}});
  }

  caller subject_;
  std::uint64_t now_ms_ = 1'000;
};

TEST_F(caller_of_three_nodes, opens_a_session_before_its_first_write_and_numbers_writes_in_order) {
  subject_.submit(call_id{1}, put_of("x"), now_ms_);
  subject_.submit(call_id{2}, put_of("y"), now_ms_);
  open_session();
  auto effects = subject_.take_effects();
  ASSERT_EQ(effects.requests.size(), 2U);
  EXPECT_EQ(write_in(effects.requests[0]).session, kv::session_id{40});
  EXPECT_EQ(write_in(effects.requests[0]).sequence, 1U);
  EXPECT_EQ(write_in(effects.requests[1]).sequence, 2U);
}

TEST_F(caller_of_three_nodes, repeats_nothing_that_its_user_has_abandoned) {
  const auto abandoned = std::make_shared<std::atomic<bool>>(false);
  submit_options terms;
  terms.cancelled = abandoned;
  subject_.submit(call_id{1}, put_of("x"), now_ms_, terms);
  open_session();
  reply(only_request(), kv::reply{hint("b")});
  *abandoned = true;
  wait();
  const auto effects = subject_.take_effects();
  EXPECT_TRUE(effects.requests.empty());
  ASSERT_EQ(effects.finished_calls.size(), 1U);
  EXPECT_EQ(std::get<error>(effects.finished_calls[0].content).code, errc::deadline_exceeded);
}

TEST_F(caller_of_three_nodes, repeats_a_write_with_the_same_number_after_an_unknown_outcome) {
  subject_.submit(call_id{1}, put_of("x"), now_ms_);
  open_session();
  auto first = only_request();
  reply(first, kv::reply{make_error(errc::outcome_unknown)});
  wait();
  auto second = only_request();
  EXPECT_EQ(write_in(second).sequence, write_in(first).sequence);
  reply(second, kv::reply{kv::write_result{errc::none, revision{5}, {}}});
  EXPECT_EQ(std::get<kv::write_result>(only_answer().content).at, revision{5});
}

TEST_F(caller_of_three_nodes, follows_a_hint_and_stays_with_the_leader) {
  subject_.submit(call_id{1}, read_of("x"), now_ms_);
  reply(only_request(), kv::reply{hint("b")});
  wait();
  auto second = only_request();
  EXPECT_EQ(second.address, "b");
  reply(second, kv::reply{kv::read_result{}});
  subject_.take_effects();
  subject_.submit(call_id{2}, read_of("y"), now_ms_);
  EXPECT_EQ(only_request().address, "b");
}

TEST_F(caller_of_three_nodes, asks_another_node_if_one_does_not_answer) {
  subject_.submit(call_id{1}, read_of("x"), now_ms_);
  auto first = only_request();
  wait(); // The attempt is given up,
  wait(); // and after the backoff another one begins.
  EXPECT_NE(only_request().address, first.address);
}

TEST_F(caller_of_three_nodes, asks_elsewhere_when_the_asked_node_is_gone) {
  subject_.submit(call_id{1}, read_of("x"), now_ms_);
  auto first = only_request();
  subject_.on_disconnect(first.address, now_ms_);
  wait();
  EXPECT_NE(only_request().address, first.address);
}

TEST_F(caller_of_three_nodes, answers_a_call_that_was_never_proposed_with_deadline_exceeded) {
  subject_.submit(call_id{1}, put_of("x"), now_ms_);
  only_request(); // The session request, never answered.
  now_ms_ += 60'000;
  subject_.tick(now_ms_);
  EXPECT_EQ(std::get<error>(only_answer().content).code, errc::deadline_exceeded);
}

TEST_F(caller_of_three_nodes, answers_a_write_that_may_have_been_proposed_with_outcome_unknown) {
  subject_.submit(call_id{1}, put_of("x"), now_ms_);
  open_session();
  only_request();
  now_ms_ += 60'000;
  subject_.tick(now_ms_);
  EXPECT_EQ(std::get<error>(only_answer().content).code, errc::outcome_unknown);
}

TEST_F(caller_of_three_nodes, says_at_once_that_disks_are_full) {
  subject_.submit(call_id{1}, put_of("x"), now_ms_);
  open_session();
  reply(only_request(), kv::reply{make_error(errc::storage_full)});
  EXPECT_EQ(std::get<error>(only_answer().content).code, errc::storage_full);
  subject_.submit(call_id{2}, put_of("y"), now_ms_);
  reply(only_request(), kv::reply{kv::write_result{errc::none, revision{5}, {}}});
  EXPECT_EQ(std::get<kv::write_result>(only_answer().content).at, revision{5});
}

TEST_F(caller_of_three_nodes, says_so_at_once_also_if_it_had_to_look_for_the_leader) {
  subject_.submit(call_id{1}, put_of("x"), now_ms_);
  open_session();
  reply(only_request(), kv::reply{make_error(errc::no_leader)});
  wait();
  reply(only_request(), kv::reply{hint("b")});
  wait();
  reply(only_request(), kv::reply{make_error(errc::storage_full)});
  EXPECT_EQ(std::get<error>(only_answer().content).code, errc::storage_full);
}

TEST_F(caller_of_three_nodes, says_that_nothing_happened_if_nobody_led) {
  subject_.submit(call_id{1}, put_of("x"), now_ms_);
  open_session();
  reply(only_request(), kv::reply{make_error(errc::no_leader)});
  now_ms_ += 60'000;
  subject_.tick(now_ms_);
  EXPECT_EQ(std::get<error>(only_answer().content).code, errc::deadline_exceeded);
}

TEST_F(caller_of_three_nodes, stays_with_a_leader_that_has_no_room) {
  subject_.submit(call_id{1}, put_of("x"), now_ms_);
  open_session();
  reply(only_request(), kv::reply{make_error(errc::outcome_unknown)});
  wait();
  reply(only_request(), kv::reply{hint("a")});
  wait();
  reply(only_request(), kv::reply{make_error(errc::storage_full)});
  wait();
  EXPECT_EQ(only_request().address, "a");
}

TEST_F(caller_of_three_nodes,
       does_not_say_that_nothing_happened_where_an_earlier_attempt_may_have) {
  subject_.submit(call_id{1}, put_of("x"), now_ms_);
  open_session();
  const auto first = only_request();
  reply(first, kv::reply{make_error(errc::outcome_unknown)});
  wait();
  reply(only_request(), kv::reply{make_error(errc::storage_full)});
  wait();
  const auto third = only_request();
  EXPECT_EQ(write_in(third).sequence, write_in(first).sequence);
  now_ms_ += 60'000;
  subject_.tick(now_ms_);
  EXPECT_EQ(std::get<error>(only_answer().content).code, errc::outcome_unknown);
}

TEST_F(caller_of_three_nodes, refuses_what_waits_for_a_session_that_finds_no_room) {
  subject_.submit(call_id{1}, put_of("x"), now_ms_);
  subject_.submit(call_id{2}, put_of("y"), now_ms_);
  reply(only_request(), kv::reply{make_error(errc::storage_full)});
  const auto effects = subject_.take_effects();
  ASSERT_EQ(effects.finished_calls.size(), 2U);
  for (const auto& x : effects.finished_calls)
    EXPECT_EQ(std::get<error>(x.content).code, errc::storage_full);
  EXPECT_FALSE(subject_.next_due_ms()) << "nobody waits for a session";
  now_ms_ += 10'000;
  subject_.submit(call_id{3}, put_of("z"), now_ms_);
  open_session();
  EXPECT_EQ(write_in(only_request()).sequence, 1U);
}

TEST_F(caller_of_three_nodes,
       asks_elsewhere_where_no_connection_came_about_and_says_so_in_the_end) {
  subject_.submit(call_id{1}, put_of("x"), now_ms_);
  open_session();
  const auto first = only_request();
  reply(first, make_error(errc::unreachable, "connection refused."));
  wait();
  const auto second = only_request();
  EXPECT_NE(second.address, first.address);
  reply(second, make_error(errc::unreachable, "connection refused."));
  now_ms_ += 60'000;
  subject_.tick(now_ms_);
  const auto why = std::get<error>(only_answer().content);
  EXPECT_EQ(why.code, errc::deadline_exceeded) << "it was passed on to nobody";
  EXPECT_NE(why.message.find("connection refused."), std::string::npos) << why.message;
}

TEST_F(caller_of_three_nodes, says_at_once_that_it_may_not) {
  subject_.submit(call_id{1}, put_of("x"), now_ms_);
  reply(only_request(), make_error(errc::untrusted_peer));
  EXPECT_EQ(std::get<error>(only_answer().content).code, errc::untrusted_peer);
}

TEST_F(caller_of_three_nodes, asks_a_question_where_the_hint_leads) {
  subject_.submit(call_id{1}, ops::question{ops::plan_request{}}, now_ms_);
  reply(only_request(), ops::question_reply{ops::plan_reply{hint("c"), {}}});
  wait();
  auto second = only_request();
  EXPECT_EQ(second.address, "c");
  ops::plan_reply told;
  told.plan.members = 3;
  reply(second, ops::question_reply{std::move(told)});
  const auto said = *std::get<base::boxed<ops::question_reply>>(only_answer().content);
  EXPECT_EQ(std::get<ops::plan_reply>(said).plan.members, 3U);
}

TEST_F(caller_of_three_nodes, answers_a_question_that_nobody_answers_with_deadline_exceeded) {
  subject_.submit(call_id{1}, ops::question{ops::explain_request{node_id{1}}}, now_ms_);
  only_request(); // Nothing is changed by it, so nothing is in doubt.
  now_ms_ += 60'000;
  subject_.tick(now_ms_);
  EXPECT_EQ(std::get<error>(only_answer().content).code, errc::deadline_exceeded);
}

TEST_F(caller_of_three_nodes, ignores_the_answer_to_an_attempt_that_it_gave_up) {
  subject_.submit(call_id{1}, read_of("x"), now_ms_);
  auto first = only_request();
  wait();
  reply(first, kv::reply{kv::read_result{"old", revision{1}, revision{1}}});
  EXPECT_TRUE(subject_.take_effects().finished_calls.empty());
}

TEST_F(caller_of_three_nodes, starts_a_write_anew_if_its_session_ended_before_its_only_attempt) {
  subject_.submit(call_id{1}, put_of("x"), now_ms_);
  open_session();
  reply(only_request(), kv::reply{kv::write_result{errc::session_expired, {}, {}}});
  auto reopened = only_request();
  reply(reopened, kv::reply{kv::session_opened{kv::session_id{90}}});
  auto again = only_request();
  EXPECT_EQ(write_in(again).session, kv::session_id{90});
  EXPECT_EQ(write_in(again).sequence, 1U);
}

TEST_F(caller_of_three_nodes, does_not_guess_if_the_session_ended_after_an_earlier_attempt) {
  subject_.submit(call_id{1}, put_of("x"), now_ms_);
  open_session();
  reply(only_request(), kv::reply{make_error(errc::outcome_unknown)});
  wait();
  reply(only_request(), kv::reply{kv::write_result{errc::session_expired, {}, {}}});
  EXPECT_EQ(std::get<error>(only_answer().content).code, errc::outcome_unknown);
}

/// What a repeated transaction is told whose first answer wasn't kept.
reply_content forgotten(bool succeeded, kv::txn_step_result step) {
  kv::change_result out;
  out.outcome = errc::response_lost;
  out.at_revision = revision{9};
  out.results.blocks.push_back({succeeded, {std::move(step)}});
  return kv::store_reply{out};
}

std::uint64_t number_of(const outgoing_request& x) {
  const auto& asked = std::get<kv::store_request>(x.content);
  const auto command = kv::read_command(std::get<kv::change_request>(asked).command);
  return std::get<kv::session_change>(command->content).sequence;
}

TEST_F(caller_of_three_nodes, does_a_transaction_anew_that_only_read_and_whose_answer_is_gone) {
  kv::txn claim;
  claim.blocks.emplace_back().then.emplace_back(kv::put_step{"x", "mine"});
  claim.blocks[0].otherwise.emplace_back(kv::range_query{});
  subject_.submit(call_id{1}, kv::change{claim}, now_ms_);
  open_session();
  reply(only_request(), kv::reply{make_error(errc::outcome_unknown)});
  wait();
  const auto repeated = only_request();
  EXPECT_EQ(number_of(repeated), 1U);
  reply(repeated, forgotten(false, kv::range_result{}));
  const auto anew = only_request();
  EXPECT_EQ(number_of(anew), 2U);
  reply(anew, forgotten(true, kv::put_done{}));
  const auto done = std::get<kv::store_reply>(only_answer().content);
  EXPECT_EQ(std::get<kv::change_result>(done).outcome, errc::response_lost) << "it has put";
}

TEST_F(caller_of_three_nodes, keeps_more_writes_waiting_than_a_session_remembers) {
  for (std::uint64_t i = 1; i <= 200; ++i)
    subject_.submit(call_id{i}, put_of("x"), now_ms_);
  open_session();
  auto started = subject_.take_effects().requests;
  EXPECT_EQ(started.size(), caller_options{}.writes_in_flight_max);
  reply(started.front(), kv::reply{kv::write_result{errc::none, revision{1}, {}}});
  auto next = subject_.take_effects().requests;
  ASSERT_EQ(next.size(), 1U);
  EXPECT_EQ(write_in(next.front()).ack_below, 2U);
}

TEST_F(caller_of_three_nodes, refuses_what_is_out_of_bounds_before_it_is_sent) {
  subject_.submit(call_id{1}, put_of(""), now_ms_);
  EXPECT_EQ(std::get<error>(only_answer().content).code, errc::key_empty);
}

TEST_F(caller_of_three_nodes, answers_everything_when_it_stops) {
  subject_.submit(call_id{1}, put_of("x"), now_ms_);
  subject_.submit(call_id{2}, read_of("x"), now_ms_);
  subject_.take_effects();
  subject_.stop(errc::shutting_down);
  auto effects = subject_.take_effects();
  ASSERT_EQ(effects.finished_calls.size(), 2U);
  for (const auto& x : effects.finished_calls)
    EXPECT_EQ(std::get<error>(x.content).code, errc::shutting_down);
}

TEST_F(caller_of_three_nodes, goes_on_with_an_image_where_it_was_begun) {
  const auto image_at = [](const std::string& node, std::uint64_t offset) {
    return kv::store_request{kv::image_request{kv::image_id{5}, node, offset}};
  };
  subject_.submit(call_id{1}, image_at("c", 10), now_ms_);
  const auto first = only_request();
  EXPECT_EQ(first.address, "c");
  reply(first, hint("a"));
  wait();
  EXPECT_EQ(only_request().address, "c") << "nobody else has it, whoever leads";
}

TEST_F(caller_of_three_nodes, skips_a_local_node_without_a_replica_for_a_second) {
  const kv::read_request local_read{"key", kv::consistency::local};
  subject_.set_node_addresses({"a", "b", "c"}, "a");
  subject_.submit(call_id{1}, local_read, 0);
  subject_.on_reply(only_request().attempt_id, kv::reply{hint("b")}, 0);
  subject_.submit(call_id{2}, local_read, 999);
  EXPECT_EQ(only_request().address, "b");
  subject_.submit(call_id{3}, local_read, 1'000);
  EXPECT_EQ(only_request().address, "a");
}

TEST_F(caller_of_three_nodes, renews_a_lease_at_a_named_replica_once_its_own_nodes_are_gone) {
  const kv::store_request renewal{kv::keep_alive_request{{lease_id{1}}}};
  subject_.submit(call_id{1}, renewal, now_ms_);
  reply(only_request(), kv::store_reply{kv::lease_reply{{}, {"new"}}});
  only_answer();
  subject_.submit(call_id{2}, renewal, now_ms_);
  std::set<std::string> failed;
  for (auto request = only_request(); request.address != "new"; request = only_request()) {
    ASSERT_LT(now_ms_, 2'000U);
    failed.insert(request.address);
    reply(request, make_error(errc::unreachable));
    wait();
  }
  EXPECT_EQ(failed, (std::set<std::string>{"a", "b", "c"}));
}

} // namespace
} // namespace quorate::client_side
