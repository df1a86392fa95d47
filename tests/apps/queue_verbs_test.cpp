// Tests the `queue` and `schedule` subcommands.
#include "quorate/durable.hpp"
#include "quorate/queue.hpp"
#include "apps/quorate/verbs/job_command.hpp"
#include "apps/quorate/verbs/queue_arguments.hpp"
#include "apps/quorate/verbs/queue_text.hpp"
#include "tests/apps/command_cluster.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <thread>

namespace quorate::app {

namespace {

using namespace std::chrono_literals;
using testing::AllOf;
using testing::HasSubstr;

// -- the command of one job -----------------------------------------------------------------------

result<std::string> run_shell(const std::string& script, const std::string& input = {}) {
  return run_job_command(
    {{"sh", "-c", script}, {{"ADDED", "a b"}}, input, [] { return true; }, {}});
}

std::string failure_message_of(const std::string& script) {
  const auto done = run_shell(script);
  return done ? "it ended well" : done.error().message;
}

TEST(run_job_command, returns_the_exact_output) {
  const std::string bytes{"\0\xFF\n", 3};
  EXPECT_EQ(run_shell("cat; printf \"$ADDED\"", bytes).value(), bytes + "a b");
  EXPECT_EQ(run_shell("exec >&- 2>&-; sleep 0.2").value(), "");
}

TEST(run_job_command, reports_a_summary_and_standard_error_on_failure) {
  EXPECT_EQ(failure_message_of("echo 'no route' >&2; echo 'to  host' >&2; exit 3"),
            "it exited with code 3: no route to host\nno route\nto  host\n");
  EXPECT_EQ(failure_message_of("exit 4"), "it exited with code 4");
  EXPECT_EQ(failure_message_of("kill -9 $$"), "it exited with code 137");
  EXPECT_THAT(
    run_job_command({{"/no/such/command"}, {}, {}, [] { return true; }, {}}).error().message,
    HasSubstr("can't be started"));
}

TEST(run_job_command, lets_a_command_finish_whose_output_exceeds_1_MiB) {
  EXPECT_EQ(run_shell("head -c 1048576 /dev/zero").value().size(), job_output_bytes_max);
  EXPECT_EQ(run_shell("head -c 5000000 /dev/zero").value().size(), job_output_bytes_max + 1);
  EXPECT_EQ(failure_message_of("head -c 5000000 /dev/zero; exit 4"), "it exited with code 4");
}

TEST(run_job_command, terminates_a_cancelled_command_with_endless_output) {
  int checks = 0;
  EXPECT_FALSE(run_job_command({{"yes"}, {}, {}, [&] { return ++checks < 5; }, {}}));
}

TEST(run_job_command, does_not_wait_for_background_processes) {
  const temporary_directory gate; // The background process runs until the test has ended.
  EXPECT_EQ(run_shell("while [ -d '" + gate / "." + "' ]; do sleep 0.1; done & echo left").value(),
            "left\n");
}

TEST(run_job_command, terminates_the_process_group_on_cancellation) {
  const std::string
    inner = "trap 'echo got TERM >&2; exit' TERM; echo >&2; while sleep 0.1; do :; done";
  std::string errors;
  const auto done = run_job_command({{"sh", "-c", "sh -c \"$0\"; true", inner},
                                     {},
                                     {},
                                     [&] { return errors.empty(); },
                                     [&](std::string_view bytes) { errors += bytes; }});
  EXPECT_FALSE(done);
  EXPECT_THAT(errors, HasSubstr("got TERM")) << "the last of them had to be killed";
}

TEST(run_job_command, includes_late_output_of_child_processes) {
  EXPECT_EQ(run_shell("(sleep 0.2; echo late) &").value(), "late\n");
}

TEST(run_job_command, fails_an_interrupted_command_that_exits_with_0) {
  std::atomic<bool> is_ready{false};
  const auto done = run_job_command({{"sh", "-c", "trap 'exit 0' TERM; echo >&2; sleep 60 & wait"},
                                     {},
                                     {},
                                     [&] { return !is_ready; },
                                     [&](std::string_view) { is_ready = true; }});
  EXPECT_EQ(done.error().message, "it was interrupted");
}

TEST(times, are_rfc_3339_with_an_offset_or_unix_seconds) {
  const std::chrono::system_clock::time_point expected{1'801'375'200s};
  for (const auto* typed :
       {"2027-01-31T06:00:00Z", "2027-01-31T07:00:00+01:00", "2027-01-31 06:00:00 UTC",
        "2027-01-31 07:00:00 +0100", "2027-01-31T05:59:59.5Z", "@1801375200"})
    EXPECT_EQ(parse_time(typed).value(), expected) << typed;
  for (const auto* wrong : {"", "@", "tomorrow", "2027-01-31", "2027-01-31T06:00:00",
                            "2027-02-30T06:00:00Z", "9999-01-01T00:00:00Z", "@1801375200000"})
    EXPECT_FALSE(parse_time(wrong)) << wrong;
}

TEST(stderr_summary, keeps_the_tail_on_one_line) {
  EXPECT_EQ(stderr_summary(" a\r\n\tb \n"), "a b");
  EXPECT_EQ(stderr_summary(std::string(5'000, 'x')).size(), 1'000U);
  std::string umlauts;
  for (int i = 0; i < 1'000; ++i)
    umlauts += "\xC3\xA4";
  EXPECT_EQ(stderr_summary(umlauts + "b").size(), 999U);
}

TEST(priorities, may_be_below_0) {
  EXPECT_EQ(parse_priority("-2147483648").value(), INT32_MIN);
  for (const auto* wrong : {"", "1.5", "2147483648", "+", "high"})
    EXPECT_FALSE(parse_priority(wrong)) << wrong;
}

// -- subcommands ----------------------------------------------------------------------------------

TEST(queue_verbs, add_show_and_cancel_jobs) {
  command_cluster quorate{1};
  EXPECT_EQ(quorate.run({"queue", "add", "mails", "a b", "-", "--priority", "-3"}, "hello\n").out,
            "added.\n");
  const auto again = quorate.run({"queue", "add", "mails", "a b", "x", "--json"});
  EXPECT_EQ(again.code, exit_failed) << again;
  EXPECT_EQ(again.object()["changed"], false);
  EXPECT_THAT(again.err, HasSubstr("already exists"));
  EXPECT_EQ(quorate.run({"queue", "add", "mails", "later", "x", "--delay", "1h"}).code, exit_ok);
  EXPECT_THAT(quorate.run({"queue", "ls", "mails"}).out,
              AllOf(HasSubstr("a b    -3        0         -"), HasSubstr(" UTC  x\n")));
  const auto limited = quorate.run({"queue", "ls", "mails", "waiting", "--limit", "1", "--json"});
  EXPECT_EQ(limited.object()["jobs"].size(), 1U) << limited;
  EXPECT_EQ(limited.object()["more"], true);
  EXPECT_EQ(quorate.run({"queue", "cancel", "mails", "a b"}).out, "cancelled.\n");
  EXPECT_EQ(quorate.run({"queue", "cancel", "mails", "a b"}).code, exit_failed);
  EXPECT_EQ(quorate.run({"queue", "retry", "mails", "later"}).code, exit_failed);
  EXPECT_EQ(quorate.run({"queue", "clear", "mails", "waiting"}).out, "1 job removed.\n");
  for (const auto& wrong : std::vector<std::vector<std::string>>{
         {"queue", "ls", "mails", "lost"},
         {"queue", "clear", "mails", "running"},
         {"queue", "add", "mails", "x", "y", "--delay", "36601d"},
         {"queue", "settings", "mails", "--concurrency-limit", "many"},
         {"queue", "add", "mails", "x", "y", "--priority", "high"},
         {"queue", "add", "mails", "x", "y", "--delay", "soon"},
         {"queue", "add", "mails", "", "y"},
         {"queue", "work", "mails", "--concurrency", "0", "true"},
         {"schedule", "add", "mails", "x", "every day", "y"}})
    EXPECT_EQ(quorate.run(wrong).code, exit_usage) << wrong[1];
}

TEST(queue_work, starts_the_jobs_of_a_transaction_in_order_and_refuses_by_exit_code) {
  command_cluster quorate{1};
  EXPECT_THAT(
    quorate.run({"kv", "txn"}, "\nenqueue q c 1\nenqueue q a 2\nenqueue q b 3\nenqueue q a \"\"\n")
      .out,
    HasSubstr("job added\njob exists already\n"));
  const auto refused = quorate.run({"kv", "txn"}, "\nput order 1\nenqueue q a 4\n");
  EXPECT_EQ(refused.code, exit_refused);
  EXPECT_THAT(refused.err, HasSubstr("already has a job 'a'"));
  EXPECT_NE(quorate.run({"kv", "get", "order"}).code, exit_ok);
  const auto worked = quorate.run({"queue", "work", "q", "--once", "--refusal-exit-code", "9", "--",
                                   "sh", "-c", "cat; echo; exit 9"});
  EXPECT_EQ(worked.code, exit_ok);
  EXPECT_EQ(worked.out, "refused c: 1\nrefused a: 2\nrefused b: 3\n");
  EXPECT_THAT(quorate.run({"queue", "ls", "q", "done"}).out, HasSubstr("(refused) 1\n"));
  EXPECT_EQ(quorate.run({"queue", "show", "q", "c", "--json"}).object()["job"]["cause"], "1");
}

struct asking_order {
  int replies = 0;
  QUORATE_SCHEMA("order", 1, replies)
};
struct asked_charge {
  QUORATE_SCHEMA("charge", 1)
};

TEST(queue_verbs, show_the_asker_and_skip_its_answered_job_in_a_bulk_retry) {
  command_cluster quorate{1};
  durable_behavior<asking_order> behavior;
  behavior
    .on<asked_charge>(
      [](auto& self, const asked_charge& x) { self.ask(job_queue<asked_charge>{"q"}, x); })
    .on_reply<asked_charge>([](auto& self, const result<void>&) { ++self->replies; });
  const auto host = durable_entities::join(quorate.nodes().client(), "orders", behavior).value();
  ASSERT_TRUE(host.request("a/1", asked_charge{}));
  queue jobs{quorate.nodes().client(), "q"};
  const auto fail_next = [&](const error& reason) {
    return jobs.complete(jobs.claim({"w", 60s, 60s}).value().value().handle, reason).value();
  };
  ASSERT_TRUE(fail_next(postpone("no bank")));
  EXPECT_THAT(quorate.run({"queue", "ls", "q"}).out,
              HasSubstr("orders/a/1  (postponed by its worker) no bank\n"));
  EXPECT_EQ(quorate.run({"queue", "ls", "q", "--json"}).object()["jobs"][0]["asker"], "a/1");
  for (int round = 0; round < 2; ++round) {
    ASSERT_TRUE(fail_next(make_error(errc::job_rejected)));
    EXPECT_THAT(quorate.run({"queue", "ls", "q", "failed"}).out, HasSubstr("(answered)"));
    EXPECT_EQ(jobs.retry_all().value(), 0U);
    EXPECT_EQ(quorate.run({"queue", "retry", "q", "--all", "--json"}).object()["skipped"], 1);
    EXPECT_EQ(quorate.run({"queue", "retry", "q", "--all", "--include-answered"}).out,
              "1 job retried.\n");
  }
}

TEST(queue_work, gives_each_job_to_a_command_and_records_what_it_prints) {
  command_cluster quorate{1};
  auto jobs = queue{quorate.nodes().client(), "mails"};
  ASSERT_TRUE(jobs.add("good", "some value") && jobs.add("bad", "x"));
  const auto worked = quorate.run({"queue", "work", "mails", "--once", "--max-attempts", "1",
                                   "--concurrency", "2", "--", "sh", "-c",
                                   "test $QUORATE_JOB = good || { echo \"no $QUORATE_JOB\" >&2; "
                                   "exit 7; }; test $QUORATE_TOKEN -gt 1 || exit 1; "
                                   "echo \"$QUORATE_ATTEMPT $(cat)\""});
  EXPECT_EQ(worked.code, exit_failed) << "one was put aside" << worked;
  EXPECT_THAT(worked.out, AllOf(HasSubstr("done good\n"),
                                HasSubstr("failed bad: it exited with code 7: no bad\n")));
  EXPECT_EQ(worked.err, "no bad\n");
  EXPECT_THAT(quorate.run({"queue", "ls", "mails", "done"}).out, HasSubstr("good  1 some value\n"));
  const auto failed = quorate.run({"queue", "ls", "mails", "failed", "--json"}).object();
  EXPECT_EQ(failed["jobs"][0]["why"], "it exited with code 7: no bad");
  EXPECT_EQ(failed["jobs"][0]["value"], "x");
  EXPECT_EQ(quorate.run({"queue", "retry", "mails", "bad"}).out, "the job is waiting again.\n");
  const auto better = quorate.run({"queue", "work", "mails", "--once", "--json", "cat"});
  EXPECT_EQ(better.code, exit_ok);
  EXPECT_EQ(better.object()["outcome"], "done") << better;
  EXPECT_THAT(quorate.run({"queue", "ls", "mails", "done", "--json"}).out,
              HasSubstr(R"("result":"x")"));
}

TEST(queue_work, completes_a_job_without_its_output_if_that_exceeds_1_MiB) {
  command_cluster quorate{1};
  auto jobs = queue{quorate.nodes().client(), "mails"};
  ASSERT_TRUE(jobs.add("job", ""));
  EXPECT_EQ(
    quorate.run({"queue", "work", "mails", "--once", "--", "head", "-c", "2000000", "/dev/zero"})
      .out,
    "done job\n");
  EXPECT_TRUE(jobs.find("job").value().value().is_result_dropped);
}

TEST(queue_work, terminates_the_command_of_a_cancelled_job) {
  command_cluster quorate{1};
  auto jobs = queue{quorate.nodes().client(), "mails"};
  ASSERT_TRUE(jobs.add("long", ""));
  auto working = std::async(std::launch::async, [&] {
    return quorate.run({"queue", "work", "mails", "--once", "sleep", "60"});
  });
  while (jobs.list(job_state::running).value().jobs.empty())
    std::this_thread::sleep_for(10ms);
  EXPECT_THAT(quorate.run({"queue", "ls", "mails", "running"}).out, HasSubstr("long  "));
  EXPECT_EQ(quorate.run({"queue", "clear", "mails", "waiting"}).out, "0 jobs removed.\n");
  EXPECT_EQ(quorate.run({"queue", "cancel", "mails", "long"}).code, exit_ok);
  EXPECT_EQ(working.get().out, "lost long\n");
}

TEST(queue_work, refuses_a_missing_command_before_it_takes_a_job) {
  command_cluster quorate{1};
  ASSERT_EQ(quorate.run({"queue", "add", "mails", "job", "x"}).code, exit_ok);
  for (const auto* command : {"./no-such-command", "no-such-command", "/"})
    EXPECT_THAT(quorate.run({"queue", "work", "mails", command}).err,
                HasSubstr("can't be started"));
  EXPECT_EQ(quorate.run({"queue", "ls", "mails", "--json"}).object()["jobs"][0]["attempts"], 0);
}

TEST(queue_work, fails_a_job_by_its_timeout_or_permanently_by_its_exit_code) {
  command_cluster quorate{1};
  ASSERT_EQ(quorate.run({"queue", "add", "slow", "job", "x", "--job-timeout", "200ms"}).code,
            exit_ok);
  EXPECT_EQ(
    quorate.run({"queue", "work", "slow", "--once", "--max-attempts", "1", "sleep", "60"}).out,
    "failed job: The job timed out after 200 ms.\n");
  ASSERT_EQ(quorate.run({"kv", "txn"}, "\nput order 1\nenqueue bad job x\n").code, exit_ok);
  const auto worked = quorate.run(
    {"queue", "work", "bad", "--once", "--permanent-exit-code", "65", "--", "sh", "-c", "exit 65"});
  EXPECT_EQ(worked.code, exit_failed) << worked;
  const auto failed = quorate.run({"queue", "ls", "bad", "failed", "--json"}).object()["jobs"][0];
  EXPECT_EQ(failed["attempts"], 1);
  EXPECT_GT(failed["failed_ms"], 0);
  EXPECT_EQ(quorate.run({"queue", "retry", "bad", "--all", "--json"}).object()["count"], 1);
}

TEST(queue_work, leaves_a_job_that_keeps_failing_in_the_queue_when_it_runs_once) {
  command_cluster quorate{1};
  auto jobs = queue{quorate.nodes().client(), "mails"};
  ASSERT_TRUE(jobs.add("failing", ""));
  claim_options waiting;
  waiting.wait = 20s;
  for (int attempt = 1; attempt <= 10; ++attempt) {
    work_options retries;
    retries.first_pause = retries.longest_pause = attempt < 10 ? 0h : 1h;
    const auto claimed = jobs.claim(waiting).value().value();
    ASSERT_TRUE(jobs.complete(claimed.handle, make_error(errc::unreachable), retries).value());
  }
  const auto worked = quorate.run({"queue", "work", "mails", "--once", "true"});
  EXPECT_EQ(worked.code, exit_failed) << worked;
  EXPECT_EQ(jobs.find("failing").value().value().state, job_state::waiting);
}

TEST(queue_verbs, list_pause_and_resume_queues) {
  command_cluster quorate{1};
  ASSERT_EQ(quorate.run({"queue", "add", "mails", "job", "x", "--at", "2200-01-01T00:00:00Z"}).code,
            exit_ok);
  EXPECT_EQ(quorate.run({"queue", "pause", "mails", "--json"}).code, exit_ok);
  EXPECT_THAT(quorate.run({"queue", "pause", "mails"}).err, HasSubstr("'mails' is already paused"));
  EXPECT_THAT(quorate.run({"queue", "ls"}).out, HasSubstr("mails  paused  0      -       1"));
  EXPECT_EQ(quorate.run({"queue", "resume", "mails"}).out, "resumed.\n");
  EXPECT_EQ(quorate.run({"queue", "ls", "--json"}).object()["queues"][0]["paused"], false);
}

TEST(queue_verbs, show_a_job_and_clear_its_result) {
  command_cluster quorate{1};
  ASSERT_EQ(quorate.run({"queue", "add", "mails", "job", "x"}).code, exit_ok);
  EXPECT_EQ(quorate.run({"queue", "show", "mails", "job", "--json"}).object()["state"], "waiting");
  ASSERT_EQ(quorate.run({"queue", "work", "mails", "--once", "--keep-failed", "365d", "cat"}).out,
            "done job\n");
  EXPECT_EQ(quorate.run({"queue", "show", "mails", "job"}).out,
            "STATE   done\nNAME    job\nRESULT  x\n");
  const auto listed = quorate.run({"queue", "ls", "mails", "done", "--json"}).object();
  EXPECT_EQ(listed["jobs"][0]["is_result_dropped"], false);
  EXPECT_EQ(quorate.run({"queue", "clear", "mails", "done"}).out, "1 job removed.\n");
  const auto missing = quorate.run({"queue", "show", "mails", "job", "--json"});
  EXPECT_EQ(missing.code, exit_failed);
  EXPECT_THAT(missing.err, HasSubstr("'job' doesn't exist"));
  EXPECT_EQ(quorate.run({"queue", "add", "mails", "job", "x", "--delay", "90d"}).code, exit_ok);
}

TEST(job_tables, tell_a_dropped_result_from_an_empty_result) {
  job_info job{"job", job_state::done};
  job.is_result_dropped = true;
  EXPECT_THAT(format_jobs_table(job_state::done, {job}), HasSubstr("job   (dropped"));
}

TEST(queue_settings_verb, changes_only_the_given_settings) {
  command_cluster quorate{1};
  EXPECT_EQ(quorate.run({"queue", "settings", "mails"}).out,
            "CONCURRENCY LIMIT  none\nKEEP DONE          10m\n");
  EXPECT_EQ(quorate.run({"queue", "settings", "mails", "--concurrency-limit", "5"}).code, exit_ok);
  EXPECT_EQ(
    quorate.run({"queue", "settings", "mails", "--concurrency-limit", "6", "--keep-done", "0s"})
      .code,
    exit_usage);
  const auto changed = quorate.run({"queue", "settings", "mails", "--keep-done", "90d", "--json"});
  EXPECT_EQ(changed.object()["concurrency_limit"], 5) << changed;
  EXPECT_EQ(changed.object()["keep_done_ms"], 7'776'000'000);
}

TEST(help, never_runs_the_subcommand) {
  command_cluster quorate{1};
  EXPECT_THAT(quorate.run({"help", "kv", "put", "--", "key"}).out, HasSubstr("quorate kv put"));
  EXPECT_NE(quorate.run({"kv", "get", "key"}).code, exit_ok);
}

TEST(schedule_verbs, add_show_and_remove_schedules) {
  command_cluster quorate{1};
  EXPECT_EQ(quorate.run({"schedule", "add", "mails", "tick", "every 1s", "x", "--json"}).code,
            exit_ok);
  EXPECT_THAT(quorate.run({"schedule", "ls", "mails"}).out,
              AllOf(HasSubstr("tick  "), HasSubstr(" UTC  0         every 1s  x\n")));
  EXPECT_EQ(quorate.run({"schedule", "ls", "mails", "--json"}).object()["schedules"][0]["name"],
            "tick");
  EXPECT_EQ(quorate.run({"schedule", "rm", "mails", "tick"}).out, "removed.\n");
  EXPECT_EQ(quorate.run({"schedule", "rm", "mails", "tick"}).code, exit_failed);
}

} // namespace

} // namespace quorate::app
