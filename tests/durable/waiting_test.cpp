// Waiting requests and parked questions in the engine, and the retries of a request that waits.
#include "runtime/durable/request_retry.hpp"
#include "tests/durable/delivery_fixture.hpp"

namespace quorate::durable {

namespace {

/// The message `w` waits until the state contains a `!`, and `q` asks the entity `k` with a `w`.
class durable_waiting : public durable_delivery {
protected:
  durable_waiting() {
    actions["w"] = [this](handler_result& out) {
      ++wait_runs;
      if (out.reply.view().find('!') == std::string_view::npos)
        out = {make_error(errc::not_ready)};
    };
    actions["q"] = [this](handler_result& out) {
      out.messages.push_back({"set", "k", "w"});
      out.messages.back().question_tag = "tag";
      out.messages.back().question_id = std::to_string(++question_count_);
      out.questions.push_back({out.messages.back().question_id, {"set", "k", "tag"}});
    };
    actions["erase"] = [](handler_result& out) {
      out.state = shared_bytes{};
      out.erases = true;
    };
  }

  call_id wait(const std::string& key = "k") {
    return request(key, "w", {}, waiter_of(call_id{last_call + 1}));
  }
  waiter_id waiter_of(call_id call) const {
    return {1, call.value};
  }
  void change(const std::string& message, const std::string& key = "k") {
    request(key, message);
    settle();
  }

  /// Stores a withdrawal for each parked question of the entity `k`.
  void withdraw_all() {
    for (const auto& stored : records_in(keys.parked("k"))) {
      question_record closed{"set", "k"};
      closed.inbox_id = unparked_id(stored.key);
      execute(txns::single_block_txn(withdraw_if_parked(closed)));
    }
  }
  /// Restarts with a record that counts too many crashes for everything in the entity's inbox.
  void restart_with_blamed_inbox(const std::string& key) {
    owner_record record;
    for (const auto& stored : records_in(range_of(keys, folder::inbox, key))) {
      task blamed;
      blamed.origin = task::source::inbox;
      blamed.inbox_key = stored.key;
      record.suspects.push_back({key, blamed.delivery_hash(), options.crashes_max});
    }
    ASSERT_FALSE(record.suspects.empty());
    put(keys.owner(shard_of(key)), write_record(record));
    replace_engine();
    pass(1'000);
  }

  int wait_runs = 0;

private:
  int question_count_ = 0;
};

TEST_F(durable_waiting, costs_no_write_and_survives_the_passivation) {
  const auto before = store.current_revision();
  const auto waiter = wait();
  advance(5'000);
  EXPECT_FALSE(write);
  EXPECT_EQ(store.current_revision(), before);
  EXPECT_EQ(subject->counts().waiting_requests, 1U);
  actions["p"] = [](handler_result& out) { out.passivates = true; };
  change("p");
  EXPECT_EQ(subject->counts().active, 0U);
  change("!");
  EXPECT_EQ(replies.at(waiter), "p!w");
}

TEST_F(durable_waiting, wakes_the_oldest_request_first_and_replies_after_the_commit) {
  const auto newer = request("k", "w", {}, {20, 1});
  const auto older = request("k", "w", {}, {10, 2});
  request("k", "?");
  EXPECT_EQ(wait_runs, 2); // A read wakes no waiter.
  request("k", "!");
  const auto later = request("k", "x");
  EXPECT_EQ(replies.count(older), 0U);
  settle();
  EXPECT_EQ(replies.at(older), "!w");
  EXPECT_EQ(replies.at(newer), "!ww");
  EXPECT_EQ(replies.at(later), "!wwx");
}

TEST_F(durable_waiting, goes_on_after_the_store_has_refused_the_change) {
  actions["w"] = [](handler_result& out) {
    out.state.reset();
    if (out.reply.view().find('!') == std::string_view::npos)
      out = {make_error(errc::not_ready)};
  };
  const auto waiter = wait();
  request("k", "refused!");
  settle("refused!");
  EXPECT_EQ(replies.count(waiter), 0U);
  change("!");
  EXPECT_EQ(replies.at(waiter), "!w");
}

TEST_F(durable_waiting, ends_before_the_deadline_and_when_the_caller_stops) {
  EXPECT_EQ(replies.at(request("k", "w")), "not_ready");
  const auto stopped = wait();
  const auto expired = wait();
  subject->stop_waiting("k", waiter_of(stopped));
  advance(10'000 - wait_margin_ms - 1);
  EXPECT_EQ(replies.at(stopped), "not_ready");
  EXPECT_EQ(replies.count(expired), 0U);
  advance(1);
  EXPECT_EQ(replies.at(expired), "not_ready");
  EXPECT_EQ(subject->counts().waiting_requests, 0U);
}

TEST_F(durable_waiting, delays_no_hand_off) {
  const auto early = wait();
  for (std::uint32_t shard = 0; shard < options.shard_count; ++shard)
    subject->drain(shard);
  EXPECT_EQ(replies.at(wait()), "not_ready");
  EXPECT_EQ(replies.at(early), "not_ready");
}

TEST_F(durable_waiting, replaces_an_attempt_from_a_lost_connection) {
  const auto lost = request("k", "w", {}, {1, 1});
  const auto repeated = request("k", "w", {}, {1, 1});
  change("!");
  EXPECT_EQ(replies.at(lost), "outcome_unknown");
  EXPECT_EQ(replies.at(repeated), "!w");
  EXPECT_EQ(state_of("k"), "!w");
}

TEST_F(durable_waiting, is_refused_beyond_the_limit_of_its_entity) {
  options.waiters_max = 2;
  restart();
  const auto first = wait();
  wait();
  EXPECT_EQ(replies.at(wait()), "overloaded");
  EXPECT_EQ(replies.count(wait("other")), 0U);
  change("x");
  change("!");
  EXPECT_EQ(replies.at(first), "x!w");
}

TEST_F(durable_waiting, ends_when_an_operator_removes_the_entity) {
  change("x");
  const auto waiter = wait();
  operate(editor().remove_entity("k", false));
  deliver();
  EXPECT_EQ(replies.at(waiter), "key_absent");
}

TEST_F(durable_waiting, keeps_a_question_that_blocks_no_later_message) {
  change("q", "asker");
  add_message("k", "later");
  deliver();
  EXPECT_EQ(state_of("k"), "later");
  const auto before = store.current_revision();
  const auto runs_before = wait_runs;
  pass(hour_ms);
  EXPECT_EQ(store.current_revision(), before);
  EXPECT_EQ(wait_runs, runs_before);
  EXPECT_EQ(keys_in(folder::inbox), 1U);
}

TEST_F(durable_waiting, wakes_a_question_after_a_crash_that_follows_the_change) {
  change("q", "asker");
  put(keys.key(folder::state, "k"), "!"); // The owner has crashed before it ran the question.
  restart();
  pass(1'000);
  EXPECT_EQ(state_of("k"), "!w");
  EXPECT_EQ(state_of("asker"), "q!w");
  EXPECT_EQ(keys_in(folder::inbox), 0U);
}

TEST_F(durable_waiting, lets_no_request_interrupt_a_round_of_questions) {
  change("q", "first");
  change("q", "second");
  actions["w"] = [this, is_first_run = true](handler_result& out) mutable {
    if (std::exchange(is_first_run, false))
      subject->request(call_id{++last_call}, "k", {{}, std::string{"!"}}, never);
    if (out.reply.view() != "x!w")
      out = {make_error(errc::not_ready)};
  };
  change("x");
  EXPECT_EQ(state_of("first"), "qx!w");
  EXPECT_EQ(state_of("second"), "q");
}

TEST_F(durable_waiting, runs_requests_and_questions_by_their_age) {
  const auto first = request("k", "w", {}, {now.wall_ms, 1});
  pass(1);
  change("q", "second");
  pass(1);
  const auto third = request("k", "w", {}, {now.wall_ms, 2});
  request("k", "!");
  const auto later = request("k", "x");
  settle();
  EXPECT_EQ(replies.at(first), "!w");
  EXPECT_EQ(state_of("second"), "q!ww");
  EXPECT_EQ(replies.at(third), "!www");
  EXPECT_EQ(replies.at(later), "!wwwx");
}

TEST_F(durable_waiting, ends_when_its_caller_has_left) {
  const auto sleeping = wait();
  const auto woken = wait();
  subject->cancel("k", sleeping);
  actions["!"] = [this, woken](handler_result&) { subject->cancel("k", woken); };
  change("!");
  EXPECT_EQ(replies.at(sleeping), "not_ready");
  EXPECT_EQ(replies.at(woken), "not_ready");
  EXPECT_EQ(state_of("k"), "!");
}

TEST_F(durable_waiting, has_no_effect_after_another_attempt_has_denied_it) {
  const auto lost = request("k", "w", "key", {1, 1});
  EXPECT_EQ(replies.at(request("k", "w", "key")), "not_ready");
  change("!");
  EXPECT_EQ(replies.at(lost), "not_ready");
  EXPECT_EQ(state_of("k"), "!");
}

TEST_F(durable_waiting, gets_the_reply_of_another_attempt_that_has_changed_no_state) {
  const auto first = request("k", "w", "key", {1, 1});
  actions["w"] = [](handler_result& out) { out.state.reset(); };
  request("k", "w", "key");
  subject->stop_waiting("k", {1, 1});
  deliver();
  EXPECT_EQ(replies.at(first), "w");
}

TEST_F(durable_waiting, goes_on_when_the_entity_loses_its_last_row) {
  actions["put"] = [](handler_result& out) {
    out.state.reset();
    out.rows.puts.emplace("t/lock", "row");
  };
  actions["release"] = [](handler_result& out) {
    out.state.reset();
    out.rows.erased.emplace("t/", "t0");
  };
  change("put");
  const auto waiter = wait();
  change("q", "asker");
  change("release");
  EXPECT_EQ(replies.count(waiter), 0U);
  change("!");
  EXPECT_EQ(replies.at(waiter), "!w");
  EXPECT_EQ(state_of("asker"), "q!ww");
}

TEST_F(durable_waiting, ends_by_an_erasure_even_if_the_key_is_reused_before_a_crash) {
  change("x");
  change("q", "asker");
  request("k", "erase");
  execute(write.value().second);
  put(keys.key(folder::state, "k"), "!");
  restart();
  pass(1'000);
  EXPECT_EQ(state_of("k"), "!");
  EXPECT_THAT(state_of("asker"), testing::HasSubstr("was erased"));
  EXPECT_EQ(keys_in(folder::inbox), 0U);
}

TEST_F(durable_waiting, goes_on_after_the_store_has_refused_an_erasure) {
  change("x");
  const auto waiter = wait();
  request("k", "erase");
  reply_to_write(make_error(errc::permission_denied));
  change("!");
  EXPECT_EQ(replies.at(waiter), "x!w");
}

TEST_F(durable_waiting, ends_when_an_operator_removes_a_busy_entity) {
  change("x");
  const auto waiter = wait();
  request("k", "y");
  operate(editor().remove_entity("k"));
  deliver();
  EXPECT_EQ(replies.at(waiter), "key_absent");
}

TEST_F(durable_waiting, withdraws_all_questions_of_an_erased_or_removed_asker_after_a_crash) {
  for (const bool is_removed : {false, true}) {
    for (int count = 0; count < 300; ++count)
      change("q", "asker");
    if (is_removed) {
      operate(editor().remove_entity("asker"));
    } else {
      request("asker", "erase");
      execute(write.value().second);
    }
    restart();
    pass(1'000);
    EXPECT_EQ(keys_in(folder::inbox) + keys_in(folder::open), 0U);
  }
}

TEST_F(durable_waiting, applies_more_than_a_page_of_withdrawals_before_their_questions) {
  for (int count = 0; count < 300; ++count)
    change("q", "asker");
  operate(editor().set_paused(true));
  change("!");
  withdraw_all();
  operate(editor().set_paused(false));
  pass(1'000);
  EXPECT_EQ(state_of("k"), "!");
  EXPECT_EQ(keys_in(folder::inbox), 0U);
}

TEST_F(durable_waiting, blames_no_crash_on_the_erasure_of_an_asker) {
  change("q", "asker");
  operate(editor().remove_entity("asker"));
  restart_with_blamed_inbox("asker");
  EXPECT_EQ(keys_in(folder::dead), 0U);
  EXPECT_EQ(keys_in(folder::inbox) + keys_in(folder::open), 0U);
}

TEST_F(durable_waiting, blames_no_crash_on_the_erasure_of_a_receiver) {
  change("q", "asker");
  put(keys.erasure_notice("k"), write_record(erasure_notice()));
  restart_with_blamed_inbox("k");
  EXPECT_EQ(keys_in(folder::dead), 0U);
  EXPECT_THAT(state_of("asker"), testing::HasSubstr("was erased"));
}

TEST_F(durable_waiting, blames_no_crash_on_a_withdrawal) {
  change("q", "asker");
  withdraw_all();
  restart_with_blamed_inbox("k");
  EXPECT_EQ(keys_in(folder::dead), 0U);
  EXPECT_THAT(state_of("asker"), testing::HasSubstr("was withdrawn"));
}

TEST_F(durable_waiting, ends_a_question_after_the_store_has_refused_its_reply_for_long) {
  options.attempts_max = 10;
  for (const bool is_erased : {false, true}) {
    const std::string asker = is_erased ? "second" : "first";
    change("q", asker);
    if (is_erased)
      put(keys.erasure_notice("k"), write_record(erasure_notice()));
    else
      withdraw_all();
    replace_engine();
    for (std::uint32_t round = 0; round < 2 * options.attempts_max; ++round) {
      settle(keys.key(folder::inbox, asker, {}), errc::permission_denied);
      advance(hour_ms);
    }
    EXPECT_THAT(problems, testing::HasSubstr("The store refused a write"));
    settle();
    pass(1'000);
    EXPECT_EQ(keys_in(folder::dead), 0U) << asker;
    EXPECT_THAT(state_of(asker), testing::HasSubstr(is_erased ? "was erased" : "was withdrawn"));
  }
}

TEST_F(durable_waiting, retries_a_message_that_waits_although_it_is_no_question) {
  add_message("k", "w");
  deliver();
  EXPECT_EQ(read_delivery(records_in(range_of(keys, folder::inbox, "k")).at(0).value).attempts, 1U);
  EXPECT_THAT(problems, testing::HasSubstr("only a request or a question may wait"));
}

TEST(request_retries, repeat_a_waiting_request_in_doubt_only_as_a_read) {
  request_retry retry{request_retry::kind::at_most_once};
  EXPECT_FALSE(request_retry{retry}.on_failure(errc::outcome_unknown, 9'000));
  EXPECT_EQ(retry.on_failure(errc::not_ready, 9'000), 0U);
  EXPECT_EQ(retry.attempt_timeout_ms(hour_ms), 60'000 + wait_margin_ms);
  EXPECT_TRUE(retry.on_failure(errc::outcome_unknown, 9'000));
  EXPECT_TRUE(retry.only_reads());
  EXPECT_TRUE(retry.on_failure(errc::not_ready, 9'000));
  EXPECT_FALSE(retry.only_reads() || retry.is_in_doubt());
  EXPECT_FALSE(retry.on_failure(errc::not_ready, 0));
}

} // namespace

} // namespace quorate::durable
