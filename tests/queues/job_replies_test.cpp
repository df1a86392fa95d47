// Tests how the leader sends a job's outcome to the entity that has asked for the job.
#include "runtime/base/limits.hpp"
#include "runtime/client/queues/queue_worker.hpp"
#include "runtime/queues/outcome_marks.hpp"
#include "tests/queues/fake_leader.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::queues {
namespace {

class asked_job : public testing::Test, protected fake_leader {
protected:
  asked_job() {
    auto block = add_job(keys, "j", {0, 0, 0, "x"}, 0);
    add_asker(block, key, {kv::envelope_kind::job_reply, "jobs", "j", {}, "0/a/", "tag"});
    write(std::move(block));
  }

  std::vector<kv::record> inboxes() const {
    return store.range({kv::prefix_range("_quorate/1/entities/s/inbox/")})->records;
  }
  /// Returns each reply's error code and content.
  std::string outcomes() {
    run_for(3'000);
    std::string out;
    for (const auto& record : inboxes()) {
      const auto reply = kv::read_envelope(record.value.view()).value();
      out.append(to_string(static_cast<errc>(reply.code))).append(" ").append(reply.content.view());
    }
    return out;
  }
  void finish(kv::attempt_outcome outcome, const std::string& text) {
    add_job_result(worker, poll_and_wait(worker).jobs.at(0), outcome, text);
    poll_and_wait(worker);
  }
  kv::job_result_status fail(const error& reason) {
    const auto attempt = to_attempt_result({}, reason);
    add_job_result(worker, poll_and_wait(worker).jobs.at(0), attempt.outcome,
                   std::string{attempt.output_or_error.view()});
    return poll_and_wait(worker).results.at(0);
  }
  bool is_answered() const {
    return parse_failed_job_record(value_of(keys.failed_key("j"))).job.is_answered;
  }

  const std::string key = asked_key("_quorate/1/entities/s/", "jobs", "j");
  kv::poll_request worker = new_worker("w", 1);
};

TEST_F(asked_job, replies_in_the_transaction_that_completes_it) {
  simulate_leader_change();
  finish(kv::attempt_outcome::done, "result");
  EXPECT_EQ(outcomes(), "none result");
  EXPECT_EQ(inboxes().at(0).create_revision,
            store.find_content(keys.done_key("j"))->create_revision);
  EXPECT_FALSE(has_key(key));
}

TEST_F(asked_job, replies_only_in_the_transaction_of_its_last_failure) {
  worker.policy = {2, 5, 1, 1, 0};
  finish(kv::attempt_outcome::failed, "first");
  EXPECT_EQ(outcomes(), "");
  finish(kv::attempt_outcome::failed, "second");
  EXPECT_EQ(outcomes(), "job_rejected second");
  EXPECT_TRUE(is_answered());
  EXPECT_EQ(inboxes().at(0).create_revision,
            store.find_content(keys.failed_key("j"))->create_revision);
}

TEST_F(asked_job, replies_when_it_has_crashed_too_many_workers) {
  poll_and_wait(worker);
  execute(kv::lease_revocation{worker.lease});
  worker = new_worker("v", 1);
  worker.policy.crashes_max = 1;
  poll_and_wait(worker);
  EXPECT_THAT(outcomes(), testing::StartsWith("job_rejected The job's worker crashed"));
}

TEST_F(asked_job, replies_after_a_worker_of_0_3_has_written_the_result_itself) {
  write({{}, {erase(keys.waiting_key("j")), put(keys.done_key("j"), "old result")}, {}});
  simulate_leader_change();
  EXPECT_EQ(outcomes(), "none old result");
}

TEST_F(asked_job, replies_after_a_worker_of_0_3_has_dead_lettered_it) {
  write({{}, {erase(keys.waiting_key("j")), put(keys.failed_key("j"), "why\n0 1 0 x")}, {}});
  EXPECT_EQ(outcomes(), "job_rejected why");
  EXPECT_TRUE(is_answered());
}

TEST_F(asked_job, replies_once_if_a_cancellation_races_with_its_result) {
  add_job_result(worker, poll_and_wait(worker).jobs.at(0), kv::attempt_outcome::done, "late");
  send_poll(worker);
  step();
  write({{}, {erase(keys.waiting_key("j")), erase(keys.claim_key("j"))}, {}});
  EXPECT_EQ(outcomes(), "key_absent The job was cancelled.");
}

TEST_F(asked_job, does_not_take_the_result_of_a_later_job_of_its_name) {
  write({{}, {erase(keys.waiting_key("j"))}, {}});
  enqueue_job("j");
  finish(kv::attempt_outcome::done, "other");
  EXPECT_EQ(outcomes(), "key_absent The job was cancelled.");
}

TEST_F(asked_job, ignores_the_key_of_another_set_that_did_not_add_it) {
  const auto forged = asked_key("_quorate/1/entities/other/", "jobs", "j");
  write({{}, {put(forged, "unreadable")}, {}});
  finish(kv::attempt_outcome::done, "result");
  EXPECT_EQ(outcomes(), "none result");
  EXPECT_TRUE(store.range({kv::prefix_range("_quorate/1/entities/other/")})->records.empty());
}

TEST_F(asked_job, says_that_a_full_store_has_dropped_its_result) {
  is_store_full = true;
  finish(kv::attempt_outcome::done, std::string(limits::job_bytes_max, 'r'));
  EXPECT_EQ(outcomes(),
            to_string(errc::response_lost).data() + (' ' + lost_result_error().message));
}

TEST_F(asked_job, says_that_its_worker_has_dropped_its_result) {
  finish(kv::attempt_outcome::done, std::string{dropped_result});
  EXPECT_EQ(outcomes(),
            to_string(errc::response_lost).data() + (' ' + lost_result_error().message));
}

TEST_F(asked_job, stays_refused_when_its_reason_is_dropped) {
  const std::string reason(1'000, 'r');
  EXPECT_EQ(fail({errc::refused, reason}), kv::job_result_status::recorded);
  excess_memory_bytes = 1'000;
  EXPECT_EQ(outcomes(), "refused " + reason);
  EXPECT_FALSE(has_key(keys.failed_key("j")));
  EXPECT_EQ(value_of(keys.done_key("j")), "(refused by its worker) (dropped: the store was full)");
}

TEST_F(asked_job, is_refused_in_a_full_store) {
  is_store_full = true;
  EXPECT_EQ(fail({errc::refused, "declined"}), kv::job_result_status::output_dropped);
  EXPECT_EQ(outcomes(), "refused declined");
  EXPECT_TRUE(has_mark(value_of(keys.done_key("j")), refusal_mark));
}

TEST_F(asked_job, is_postponed_ever_longer_without_using_an_attempt) {
  worker.policy.attempts_max = 1;
  for (int i = 0; i < 20; ++i) {
    is_store_full = i > 15;
    ASSERT_EQ(fail(make_error(errc::memory_full)), kv::job_result_status::recorded);
    const auto stored = value_of(keys.waiting_key("j"));
    const auto record = parse_job_record(stored).value();
    EXPECT_EQ(record.failed_attempts, 0U);
    EXPECT_LE(record.due_ms - wall_ms, i == 0 ? 1'000U : 60'000U);
    EXPECT_GE(record.due_ms - wall_ms, i < 12 ? 700U : 44'000U);
    wall_ms = record.due_ms;
    simulate_leader_change();
  }
  EXPECT_EQ(outcomes(), "");
}

TEST_F(asked_job, is_listed_after_a_minute_of_postponements_without_a_requested_delay) {
  ASSERT_EQ(fail(make_error(errc::memory_full)), kv::job_result_status::recorded);
  EXPECT_TRUE(list_queues()->postponed_counts.empty());
  run_for(62'000);
  EXPECT_EQ(list_queues()->postponed_counts, std::vector<std::uint64_t>{1});
  ASSERT_EQ(fail(error{errc::overloaded, postponement_text("later", 7'200'000)}),
            kv::job_result_status::recorded);
  const auto stored = value_of(keys.waiting_key("j"));
  EXPECT_NEAR(parse_job_record(stored).value().due_ms, wall_ms + 7'200'000, 1'000);
  EXPECT_TRUE(list_queues()->postponed_counts.empty());
  EXPECT_FALSE(requested_delay_ms(postponement_text("(for 5 ms) a cause", std::nullopt)));
}

TEST_F(asked_job, is_listed_a_minute_after_its_third_failure_until_it_is_done) {
  worker.policy = {500, 5, 1, 1, 0};
  finish(kv::attempt_outcome::failed, "first");
  finish(kv::attempt_outcome::failed, "second");
  run_for(62'000);
  EXPECT_TRUE(list_queues()->postponed_counts.empty());
  finish(kv::attempt_outcome::failed, "third");
  EXPECT_TRUE(list_queues()->postponed_counts.empty());
  run_for(62'000);
  EXPECT_EQ(list_queues()->postponed_counts, std::vector<std::uint64_t>{1});
  finish(kv::attempt_outcome::done, "result");
  EXPECT_TRUE(list_queues()->postponed_counts.empty());
}

TEST(job_outcome, does_not_depend_on_a_text_that_looks_like_a_mark) {
  const std::string refusal{refusal_mark};
  EXPECT_FALSE(completes_job(to_attempt_result({}, refusal)));
  EXPECT_FALSE(completes_job(to_attempt_result({}, error{errc::job_rejected, refusal})));
  EXPECT_FALSE(is_postponement(
    to_attempt_result({}, error{errc::invalid_argument, std::string{postponement_mark}})));
}

TEST(answered_job, keeps_its_priority) {
  for (const std::int32_t priority : {INT32_MIN, -1, 0, 10})
    for (const bool is_answered : {false, true}) {
      const auto text = to_text(job_record{priority, 0, 0, "x", 17, is_answered});
      EXPECT_EQ(parse_job_record(text).value().priority, priority);
      EXPECT_EQ(parse_job_record(text).value().is_answered, is_answered);
    }
}

} // namespace
} // namespace quorate::queues
