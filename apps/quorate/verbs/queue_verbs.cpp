// The `queue` subcommands, except `queue work`.
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_options.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/queue_arguments.hpp"
#include "apps/quorate/verbs/queue_text.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <iterator>
#include <ostream>
#include <utility>

namespace quorate::app {

namespace {

int add_job(call& in) {
  const auto& words = in.given().operands;
  job_options how;
  const auto priority = priority_from(in.given());
  if (!priority)
    return in.misuse("--priority: " + priority.error().message);
  how.priority = *priority;
  const auto delay = duration_option(in.given(), "delay");
  const auto timeout = duration_option(in.given(), "job-timeout");
  if (!delay || !timeout)
    return in.fail(delay ? timeout.error() : delay.error());
  how.delay = *delay;
  how.timeout = *timeout;
  if (const auto typed = in.given().value("at")) {
    const auto at = parse_time(*typed);
    if (!at)
      return in.misuse("--at: " + at.error().message);
    how.run_at = *at;
  }
  auto value = value_from(in, words[2]);
  if (!value)
    return in.fail(value.error());
  auto jobs = queue_from(in);
  if (!jobs)
    return in.fail(jobs.error());
  return tell_change(in, jobs->add(words[1], std::move(*value), how), "added.",
                     "already exists, or was completed in the last ten minutes.");
}

int cancel_job(call& in) {
  auto jobs = queue_from(in);
  if (!jobs)
    return in.fail(jobs.error());
  return tell_change(in, jobs->cancel(in.given().operands[1]), "cancelled.",
                     "is neither waiting nor failed.");
}

int tell_count(call& in, const result<std::uint64_t>& count, const std::string& schema,
               const std::string& participle) {
  const auto& name = in.given().operands[0];
  if (!count)
    return in.fail(count.error(), "queue ls", shell_quoted(name));
  json_object body;
  put_bytes(body, "queue", name);
  body["count"] = *count;
  return in.answer(schema, std::move(body),
                   std::to_string(*count) + (*count == 1 ? " job " : " jobs ") + participle
                     + ".\n");
}

int retry_job(call& in) {
  const bool retries_all = in.given().has("all");
  if (retries_all == (in.given().operands.size() > 1))
    return in.misuse("give either the name of a job, or --all.");
  auto jobs = queue_from(in);
  if (!jobs)
    return in.fail(jobs.error());
  if (!retries_all)
    return tell_change(in, jobs->retry(in.given().operands[1]), "the job is waiting again.",
                       "isn't in the failed list.");
  take_time_for_pages(in);
  return tell_count(in, jobs->retry_all(), "cli-queue-retried", "retried");
}

int pause_queue(call& in) {
  auto jobs = queue_from(in);
  return jobs ? tell_change(in, jobs->pause(), "paused.", "is already paused.")
              : in.fail(jobs.error());
}

int resume_queue(call& in) {
  auto jobs = queue_from(in);
  return jobs ? tell_change(in, jobs->resume(), "resumed.", "isn't paused.")
              : in.fail(jobs.error());
}

// -- many jobs --------------------------------------------------------------------------------------

int list_all_queues(call& in, std::uint64_t limit) {
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  auto all = list_queues((*reached)->client());
  if (!all)
    return in.fail(all.error());
  if (limit != 0 && all->size() > limit)
    all->resize(limit);
  json_object body;
  body["queues"] = json_object::array();
  for (const auto& each : *all)
    body["queues"].push_back(object_of(each));
  return in.answer("cli-queues", std::move(body), text_of_queues(*all));
}

int list_jobs(call& in) {
  const auto& words = in.given().operands;
  const auto which = words.size() > 1 ? job_state_in(words[1]) : job_state::waiting;
  if (!which)
    return in.misuse("the state must be waiting, running, done or failed, not '"
                     + printable(words[1]) + "'.");
  const auto limit = number_from(in.given(), "limit");
  if (!limit)
    return in.fail(limit.error());
  if (words.empty())
    return list_all_queues(in, *limit);
  auto jobs = queue_from(in);
  if (!jobs)
    return in.fail(jobs.error());
  take_time_for_pages(in);
  constexpr std::size_t page_max = 1'000;
  std::vector<job_info> all;
  job_page page;
  do {
    auto next = jobs->list(*which, page.next,
                           *limit == 0 || *limit > page_max ? page_max : *limit + 1 - all.size());
    if (!next)
      return in.fail(next.error());
    page = std::move(*next);
    std::move(page.jobs.begin(), page.jobs.end(), std::back_inserter(all));
  } while (!page.next.empty() && (*limit == 0 || all.size() <= *limit));
  const bool has_more = *limit != 0 && all.size() > *limit;
  if (has_more)
    all.resize(*limit);
  if (!in.json())
    return in.answer({}, {}, text_of_jobs(*which, all));
  json_object body;
  put_bytes(body, "queue", words[0]);
  body["state"] = app::name_of(*which);
  body["jobs"] = json_object::array();
  for (const auto& each : all)
    body["jobs"].push_back(object_of(each));
  body["more"] = has_more;
  return in.answer("cli-queue-jobs", std::move(body), {});
}

int clear_jobs(call& in) {
  const auto& words = in.given().operands;
  const auto which = job_state_in(words[1]);
  if (which != job_state::waiting && which != job_state::failed)
    return in.misuse("only failed or waiting jobs can be cleared, not '" + printable(words[1])
                     + "'.");
  auto jobs = queue_from(in);
  if (!jobs)
    return in.fail(jobs.error());
  take_time_for_pages(in);
  return tell_count(in, jobs->clear(*which), "cli-queue-cleared", "removed");
}

// -- the table --------------------------------------------------------------------------------------

void add_job_verbs(verb_table& to) {
  to.push_back(
    {"queue add",
     "QUEUE NAME VALUE|-",
     3,
     3,
     "enqueue a job",
     "Job names deduplicate: the command exits with code 1 if the queue contains a job of that "
     "name, or completed one in the last ten minutes. So it is safe to retry after an unknown "
     "outcome. With '-', the value is read from standard input, up to 1 MiB. See docs/queues.md.",
     {{"queue add mails welcome/17 ann@example.org", "runs as soon as a worker is free"},
      {"queue add mails remind/17 ann@example.org --delay 24h", "tomorrow"},
      {"queue add images 17 - <image.png", "from a file"}},
     with_connection(
       {priority_option(),
        with_value("delay", "DURATION", "run the job no earlier than after this delay"),
        with_value("at", "TIME",
                   "run the job no earlier than at this time, such as 2027-01-31T07:00:00+01:00"),
        with_value("job-timeout", "DURATION", "fail an attempt that takes longer")}),
     add_job});
  add_queue_work_verb(to);
  to.push_back(
    {"queue ls",
     "[QUEUE [waiting|running|done|failed]]",
     0,
     2,
     "list all queues, or the jobs of a queue",
     "Without QUEUE, shows each queue's job counts, its workers, and the age of its oldest ready "
     "job; this needs feature level 5.\n"
     "The default state is waiting, which includes running and delayed jobs. done lists the jobs "
     "completed in the last ten minutes, with their output. failed is the dead-letter list: jobs "
     "that used all their attempts, with the last error. Long values are shortened, except with "
     "--json.",
     {{"queue ls", "all queues"},
      {"queue ls mails", "the pending jobs"},
      {"queue ls mails failed", "the dead-letter list; see 'queue retry'"}},
     with_connection({with_value("limit", "N", "list at most N jobs or queues")}),
     list_jobs});
}

void add_control_verbs(verb_table& to) {
  to.push_back({"queue cancel",
                "QUEUE NAME",
                2,
                2,
                "cancel a job, even a running job",
                "A running job's worker terminates its command. Exits with code 1 if the job "
                "doesn't exist.",
                {{"queue cancel mails remind/17", "cancel the reminder"}},
                with_connection(),
                cancel_job});
  to.push_back({"queue retry",
                "QUEUE [NAME]",
                1,
                2,
                "retry a failed job, or all failed jobs",
                "The job gets all its attempts again. Exits with code 1 if the job isn't in the "
                "failed list.",
                {{"queue retry mails welcome/17", "after fixing the cause"},
                 {"queue retry mails --all", "after an outage"}},
                with_connection({with_value("all", "", "retry all jobs in the failed list")}),
                retry_job});
  to.push_back({"queue clear",
                "QUEUE failed|waiting",
                2,
                2,
                "remove all failed or all waiting jobs",
                "Running jobs stay. Without --timeout there is no time limit. If the command is "
                "interrupted, the remaining jobs stay.",
                {{"queue clear mails failed", "empty the dead-letter list"}},
                with_connection(),
                clear_jobs});
  to.push_back(
    {"queue pause",
     "QUEUE",
     1,
     1,
     "stop starting the jobs of a queue",
     "Running jobs finish, and new jobs are accepted. Workers of 0.3.0 ignore the pause. "
     "Exits with code 1 if the queue is already paused.",
     {{"queue pause mails", "while the mail server is down"}},
     with_connection(),
     pause_queue});
  to.push_back({"queue resume",
                "QUEUE",
                1,
                1,
                "end the pause of a queue",
                "Exits with code 1 if the queue isn't paused.",
                {{"queue resume mails", "the workers continue"}},
                with_connection(),
                resume_queue});
}

} // namespace

void add_queue_verbs(verb_table& to) {
  add_job_verbs(to);
  add_control_verbs(to);
  add_schedule_verbs(to);
}

} // namespace quorate::app
