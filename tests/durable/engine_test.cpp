#include "runtime/durable/request_retry.hpp"
#include "runtime/queues/transitions.hpp"
#include "tests/durable/engine_fixture.hpp"

namespace quorate::durable {

namespace {

// -- commits --------------------------------------------------------------------------------------

TEST_F(durable_engine, trusts_no_replica_that_may_lack_a_stored_reply) {
  const auto before = store.current_revision();
  request("k", "a", "id");
  settle();
  subject->request(call_id{100}, "k", {"id", "a", sharding::fnv1a("a")}, never);
  const auto [id, probe] = subject->take_effects().requests.at(0);
  auto stale = std::get<kv::txn_read_reply>(read(std::get<kv::store_request>(probe.content)));
  std::get<kv::range_result>(stale.results.blocks.at(0).steps.at(0)).records.clear();
  stale.store_revision = before;
  subject->on_reply(id, kv::store_reply{stale});
  run();
  settle();
  EXPECT_EQ(replies[call_id{100}], "a");
  EXPECT_EQ(state_of("k"), "a");
}

TEST_F(durable_engine, holds_replies_and_reads_until_the_commit) {
  const auto first = request("k", "a");
  const auto reader = request("k", "?");
  const auto second = request("k", "b");
  EXPECT_TRUE(replies.empty());
  commit();
  EXPECT_EQ(replies, (std::map<call_id, std::string>{{first, "a"}, {reader, "a"}}));
  commit();
  EXPECT_EQ(replies[second], "ab");
  EXPECT_EQ(replies[request("k", "?")], "ab");
  EXPECT_FALSE(write);
}

TEST_F(durable_engine, commits_hot_and_cold_entities_together) {
  for (int i = 0; i < 300; ++i) {
    request("hot", "x");
    request(std::to_string(i), "x");
  }
  settle();
  EXPECT_EQ(state_of("hot").size(), 300U);
  EXPECT_EQ(subject->counts().commits_total, 2U);
  EXPECT_EQ(subject->counts().staged_bytes, 0U);
}

TEST_F(durable_engine, keeps_transactions_within_the_limits_of_the_store) {
  std::size_t jobs = 0;
  for (const std::size_t count : {0U, 1U, 2U, 128U})
    actions[std::to_string(count)] = [&jobs, count](handler_result& out) {
      while (out.jobs.size() < count)
        out.jobs.push_back(
          queues::add_job(queues::queue_keys{"q"}, std::to_string(++jobs % 500), {}, 1));
    };
  for (const auto shards : {94U, 1'000U}) {
    options.shard_count = shards;
    restart();
    for (int i = 0; i < 1'503; ++i)
      request(std::to_string(i),
              i < 900     ? "0"
              : i < 1'200 ? "1"
              : i < 1'500 ? "2"
                          : "128",
              std::to_string(shards));
    settle();
  }
  EXPECT_EQ(replies.size(), 2 * 1'503U);
  EXPECT_EQ(subject->counts().refused_total, 0U);
}

TEST_F(durable_engine, does_not_repeat_a_commit_whose_reply_was_lost) {
  actions["s"] = sends("b", "m");
  const auto call = request("a", "s");
  execute(write->second);
  for (int lost = 0; lost < 2; ++lost) {
    reply_to_write(make_error(errc::outcome_unknown));
    advance(1'000);
  }
  settle();
  EXPECT_EQ(replies[call], "s");
  EXPECT_EQ(state_of("b"), "m");
}

TEST_F(durable_engine, fences_off_a_commit_that_arrives_late) {
  actions["s"] = sends("b", "m");
  request("a", "s");
  const auto late = write->second;
  reply_to_write(make_error(errc::outcome_unknown));
  advance(1'000);
  execute(write->second); // The reply to the abort is lost, too.
  reply_to_write(make_error(errc::outcome_unknown));
  advance(1'000);
  settle();
  EXPECT_FALSE(execute(late).results.blocks.at(0).succeeded);
  EXPECT_EQ(state_of("a") + state_of("b"), "sm");
}

TEST_F(durable_engine, fails_only_the_requests_of_a_lost_shard) {
  std::map<std::string, call_id> calls;
  for (int i = 0; i < 40; ++i)
    calls[std::to_string(i)] = request(std::to_string(i), "x");
  change_owner(0);
  settle();
  for (const auto& [key, call] : calls) {
    const bool is_lost = shard_of(key) == 0;
    EXPECT_EQ(replies[call], is_lost ? "outcome_unknown" : "x");
    EXPECT_EQ(state_of(key), is_lost ? "" : "x");
  }
}

TEST_F(durable_engine, reruns_the_handlers_that_built_on_a_refused_write) {
  request("k", "a");
  const auto other = request("other", "x");
  const auto refused = request("k", "LARGE", "id");
  const auto later = request("k", "b", "later");
  settle("LARGE");
  EXPECT_EQ(replies[other], "x");
  EXPECT_EQ(replies[refused], "memory_full");
  EXPECT_EQ(replies[later], "ab");
  request("k", "LARGE", "id");
  settle();
  EXPECT_EQ(state_of("k"), "abLARGE");
}

TEST_F(durable_engine, bounds_staging_and_expires_waiting_requests) {
  options.staged_bytes_max = 10'000;
  restart();
  const auto first = request("k", std::string(4'000, 'x'));
  actions["grow"] = [](handler_result& out) {
    out.state = std::string(10'000, 'y');
    out.reply = "grown";
  };
  request("large", "grow");
  const auto waiting = request("other", std::string(2'000, 'x'));
  EXPECT_EQ(replies[request("k", "x")], "overloaded");
  advance(10'000);
  settle();
  EXPECT_EQ(replies[first].size(), 4'000U);
  EXPECT_EQ(replies[waiting], "deadline_exceeded");
  EXPECT_EQ(replies[request("k", "?")].size(), 4'000U);
}

TEST_F(durable_engine, discards_all_actions_of_a_call_that_exceeds_a_limit) {
  actions["many"] = [](handler_result& out) {
    out.reminders.push_back({"timer", 0, 0, "r"});
    out.messages.assign(129, {"set", "b", "m"});
  };
  actions["large"] = [](handler_result& out) {
    out.messages.assign(5, {"set", "b", std::string(1 << 20, 'm')});
  };
  actions["unnamed"] = sends("", "m");
  EXPECT_EQ(replies[request("k", "many")], "too_many_keys");
  EXPECT_EQ(replies[request("k", "large")], "value_too_large");
  EXPECT_EQ(replies[request("k", "unnamed")], "invalid_argument");
  EXPECT_FALSE(write);
}

// -- idempotency keys -----------------------------------------------------------------------------

TEST_F(durable_engine, repeats_the_reply_or_error_of_an_idempotency_key) {
  actions["b"] = fails;
  request("k", "a", "1");
  const auto concurrent = request("k", "a", "1");
  request("k", "b", "2");
  request("k", "c");
  settle();
  EXPECT_EQ(replies[concurrent], "a");
  actions.clear();
  restart();
  EXPECT_EQ(replies[request("k", "a", "1")], "a");
  EXPECT_EQ(replies[request("k", "b", "2")], "precondition_failed");
  EXPECT_EQ(replies[request("k", "other", "1")], "invalid_argument");
  EXPECT_EQ(state_of("k"), "ac");
}

TEST_F(durable_engine, replaces_a_revoked_reply_lease) {
  request("k", "a", "1");
  const auto lease = std::get<kv::lease_grant>(write->second);
  EXPECT_GT(lease.ttl_ms, options.reply_retention_ms);
  settle();
  execute(kv::lease_revocation{lease.lease});
  EXPECT_EQ(keys_in(folder::reply), 0U);
  const auto call = request("k", "b", "2");
  settle();
  advance(1'000);
  settle();
  EXPECT_EQ(replies[call], "ab");
}

// -- reminders and messages -----------------------------------------------------------------------

TEST_F(durable_engine, wakes_passivated_entities_after_a_change_of_the_shard_count) {
  constexpr std::size_t count = 2'100; // More than one page of the scan.
  actions["s"] = reminds(now.wall_ms + 500'000, "r");
  for (std::size_t i = 0; i < count; ++i)
    request(std::to_string(i), "s");
  settle();
  advance(options.idle_timeout_ms);
  EXPECT_EQ(subject->counts().active, 0U);
  options.shard_count = 1;
  restart();
  const auto reads_before = reads;
  advance(499'999 - options.idle_timeout_ms);
  EXPECT_EQ(reads, reads_before);
  EXPECT_EQ(subject->counts().scheduled, count);
  EXPECT_EQ(subject->due_ms(), now.steady_ms + 1);
  advance(1);
  settle();
  EXPECT_EQ(subject->counts().changes_total, count);
  EXPECT_EQ(state_of("7"), "sr");
  EXPECT_EQ(keys_in(folder::reminders), 0U);
}

TEST_F(durable_engine, drops_a_due_reminder_that_an_earlier_handler_cancels) {
  actions["s"] = [this](handler_result& out) {
    out.reminders = {{"first", now.wall_ms, 0, "c"}, {"timer", now.wall_ms, 0, "r"}};
  };
  actions["c"] = reminds(0, "");
  request("k", "s");
  settle();
  EXPECT_EQ(state_of("k"), "sc");
  EXPECT_EQ(subject->counts().scheduled, 0U);
}

TEST_F(durable_engine, holds_an_inbox_until_its_failing_message_is_dead_lettered) {
  options.attempts_max = 2;
  restart();
  actions = {{"1", sends("b", "bad")}, {"2", sends("b", "m")}, {"bad", fails}};
  request("a", "1");
  for (int i = 0; i < 300; ++i) // More than one page.
    request("a", "2");
  request("b", "x");
  settle();
  restart();
  EXPECT_EQ(state_of("b"), "x");
  EXPECT_FALSE(write);
  advance(1'000);
  settle();
  EXPECT_EQ(state_of("b"), 'x' + std::string(300, 'm'));
  EXPECT_EQ(keys_in(folder::dead), 1U);
  EXPECT_EQ(keys_in(folder::inbox), 0U);
}

TEST_F(durable_engine, counts_a_refusal_as_an_attempt_unless_the_store_is_full) {
  options.attempts_max = 1;
  restart();
  actions = {{"s", reminds(now.wall_ms, "r")}, {"r", sends("FORBIDDEN", "m")}};
  request("k", "s");
  settle("FORBIDDEN", errc::memory_full);
  EXPECT_EQ(keys_in(folder::dead), 0U);
  advance(options.store_retry_ms);
  settle("FORBIDDEN", errc::permission_denied);
  EXPECT_EQ(keys_in(folder::dead), 1U);
  EXPECT_EQ(keys_in(folder::reminders), 0U);
  EXPECT_EQ(state_of("k"), "s");
}

TEST_F(durable_engine, rescans_an_inbox_whose_watch_has_failed) {
  put(keys.key(folder::inbox, "k", "1"), write_record(delivery{{}, 0, 0, "m"}));
  for (const auto& watch : std::exchange(watches, {}))
    subject->on_watch(watch.id, make_error(errc::compacted));
  advance(1'000);
  settle();
  EXPECT_EQ(state_of("k"), "m");
}

TEST_F(durable_engine, never_overwrites_reminders_of_a_newer_format) {
  put(keys.key(folder::reminders, "k"), "E");
  EXPECT_EQ(replies[request("k", "a")], "malformed");
  EXPECT_FALSE(write);
  EXPECT_EQ(subject->counts().problems_total, 1U);
}

TEST_F(durable_engine, reports_a_stuck_handler_once) {
  request("k", "?");
  subject->request(call_id{99}, "k", {{}, "a"}, never);
  ASSERT_TRUE(subject->next_invocation());
  advance(options.handler_timeout_ms);
  advance(options.handler_timeout_ms);
  EXPECT_EQ(subject->counts().problems_total, 1U);
}

TEST_F(durable_engine, evicts_idle_entities_beyond_the_cache_limit) {
  options.cache_bytes_max = 25'000;
  restart();
  for (const auto* key : {"a", "b", "c"})
    request(key, std::string(10'000, 'x'));
  settle();
  EXPECT_EQ(subject->counts().active, 2U);
  EXPECT_EQ(replies[request("a", "?")].size(), 10'000U);
}

TEST_F(durable_engine, answers_no_read_from_the_cache_of_a_lost_shard) {
  request("k", "a");
  const auto committed = execute(write->second);
  change_all_owners();
  const auto after_old_commit = request("k", "?");
  reply_to_write(kv::store_reply{committed});
  EXPECT_EQ(replies.at(after_old_commit), "unreachable");
  EXPECT_EQ(replies.at(request("k", "?")), "unreachable");
}

TEST_F(durable_engine, answers_a_stale_read_without_a_quorum_but_only_from_committed_state) {
  const auto read_stale = [this] {
    incoming_request content{{}, "?"};
    content.allows_stale = true;
    subject->request(call_id{++last_call}, "k", std::move(content), never);
    run();
    return call_id{last_call};
  };
  request("k", "a");
  settle();
  request("k", "b");
  const auto behind_write = read_stale();
  EXPECT_EQ(replies.count(behind_write), 0U);
  settle();
  EXPECT_EQ(replies.at(behind_write), "ab");
  change_all_owners();
  const auto reads_before = reads;
  EXPECT_EQ(replies.at(read_stale()), "ab");
  EXPECT_EQ(reads, reads_before);
}

TEST_F(durable_engine, answers_a_read_from_its_load_without_another_read) {
  request("k", "a");
  settle();
  restart();
  change_all_owners();
  put(keys.key(folder::state, "k"), "the successor's state");
  const auto reads_before = reads;
  EXPECT_EQ(replies.at(request("k", "?")), "the successor's state");
  EXPECT_EQ(reads, reads_before + 1);
  EXPECT_EQ(replies.at(request("k", "?")), "unreachable");
}

TEST_F(durable_engine, confirms_a_read_whose_load_was_not_atomic) {
  actions["q"] = [](handler_result& out) { out.questions.push_back({"id", {"set", "other"}}); };
  request("k", "q");
  settle();
  restart();
  change_all_owners();
  EXPECT_EQ(replies.at(request("k", "?")), "unreachable");
}

TEST(request_retries, slow_down_after_the_third_unknown_outcome) {
  request_retry retry;
  EXPECT_EQ(retry.on_failure(errc::unreachable, 9'000), 20U);
  EXPECT_FALSE(retry.is_in_doubt());
  EXPECT_TRUE(retry.on_failure(errc::outcome_unknown, 9'000));
  EXPECT_TRUE(retry.on_failure(errc::outcome_unknown, 9'000));
  EXPECT_FALSE(retry.on_failure(errc::outcome_unknown, 9'000));
  EXPECT_EQ(retry.on_failure(errc::outcome_unknown, 60'000), 10'000U);
  EXPECT_FALSE(retry.on_failure(errc::invalid_argument, 60'000));
}

TEST_F(durable_engine, keeps_current_decoded_states_in_a_quarter_of_the_cache) {
  options.cache_bytes_max = 400'000;
  restart();
  std::string decodings;
  actions["?"] = [&](handler_result& out) {
    decodings += out.decoded == nullptr ? 'd' : '-';
    out.decoded = std::make_shared<decoded_state>(decoded_state{handler_state, nullptr});
  };
  for (const auto* key : {"a", "b", "a"}) {
    request(key, std::string(state_of(key).empty() ? 10'000 : 1, 'x'));
    settle();
    request(key, "?");
    request(key, "?");
  }
  EXPECT_EQ(decodings, "d-ddd-");
  EXPECT_EQ(subject->counts().activated_total, 2U);
}

} // namespace

} // namespace quorate::durable
