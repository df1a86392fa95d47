// Tests how the leader sends a job's outcome to the entity that has asked for the job.
#include "runtime/base/limits.hpp"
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

} // namespace
} // namespace quorate::queues
