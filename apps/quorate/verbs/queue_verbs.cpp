// `queue add`, `ls`, `cancel`, `retry` and `clear`, and `schedule`. What does jobs is in
// queue_work_verb.cpp.
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_options.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/queue_text.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <iterator>
#include <ostream>
#include <set>
#include <utility>

namespace quorate::app {

namespace {

/// The library's own limit (see `queue`): what is longer isn't read to its end.
constexpr std::size_t job_value_max = std::size_t{1} << 20;

result<std::string> value_from(call& in, const std::string& typed) {
  return typed == "-" ? read_all(in.around().in, job_value_max, "standard input")
                      : result<std::string>{typed};
}

result<std::int32_t> priority_from(const invocation& given) {
  const auto typed = given.value("priority");
  return typed ? parse_priority(*typed) : result<std::int32_t>{0};
}

result<queue> queue_from(call& in) {
  auto reached = in.cluster();
  if (!reached)
    return reached.error();
  return queue{(*reached)->client(), in.given().operands[0]};
}

/// Many pages take as long as they need, if nobody objects.
void take_time_for_pages(call& in) {
  if (!in.given().value("timeout"))
    in.take_any_time();
}

// -- one job, or one schedule -----------------------------------------------------------------------

/// `done`: whether anything has changed; `no` says why not.
int tell_change(call& in, const result<bool>& done, const std::string& yes, const std::string& no) {
  const auto& words = in.given().operands;
  if (!done)
    return in.fail(done.error(),
                   in.given().which->path.substr(0, 5) == "queue" ? "queue ls" : "schedule ls",
                   shell_quoted(words[0]));
  json_object body;
  put_bytes(body, "queue", words[0]);
  put_bytes(body, "name", words[1]);
  body["changed"] = *done;
  if (!*done)
    in.around().err << "quorate " << in.given().which->path << ": '" << printable(words[1]) << "' "
                    << no << '\n';
  return in.answer(*done ? exit_ok : exit_failed, "cli-queue-change", std::move(body),
                   *done ? yes + '\n' : "");
}

int add_job(call& in) {
  const auto& words = in.given().operands;
  job_options how;
  const auto priority = priority_from(in.given());
  if (!priority)
    return in.misuse("--priority: " + priority.error().message);
  how.priority = *priority;
  if (const auto typed = in.given().value("delay")) {
    const auto delay = parse_duration(*typed);
    if (!delay)
      return in.misuse("--delay: " + delay.error().message);
    how.delay = *delay;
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

int retry_job(call& in) {
  auto jobs = queue_from(in);
  if (!jobs)
    return in.fail(jobs.error());
  return tell_change(in, jobs->retry(in.given().operands[1]), "the job is waiting again.",
                     "isn't in the failed list.");
}

// -- many jobs --------------------------------------------------------------------------------------

int list_jobs(call& in) {
  const auto& words = in.given().operands;
  const auto which = words.size() > 1 ? job_state_in(words[1]) : job_state::waiting;
  if (!which)
    return in.misuse("the state must be waiting, running, done or failed, not '"
                     + printable(words[1]) + "'.");
  const auto limit = number_from(in.given(), "limit");
  if (!limit)
    return in.fail(limit.error());
  auto jobs = queue_from(in);
  if (!jobs)
    return in.fail(jobs.error());
  take_time_for_pages(in);
  std::vector<job_info> all;
  job_page page;
  do {
    auto next = jobs->list(*which, page.next);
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

result<std::set<std::string>> names_of_running(queue& jobs) {
  std::set<std::string> out;
  job_page page;
  do {
    auto next = jobs.list(job_state::running, page.next);
    if (!next)
      return next.error();
    page = std::move(*next);
    for (auto& each : page.jobs)
      out.insert(std::move(each.name));
  } while (!page.next.empty());
  return out;
}

/// Of one page. What is being done isn't what waits.
result<std::uint64_t> cancel_page(queue& jobs, job_state which, const job_page& page) {
  std::set<std::string> kept;
  if (which == job_state::waiting) {
    auto running = names_of_running(jobs);
    if (!running)
      return running.error();
    kept = std::move(*running);
  }
  std::uint64_t count = 0;
  for (const auto& each : page.jobs) {
    if (kept.count(each.name) != 0)
      continue;
    const auto done = jobs.cancel(each.name);
    if (!done)
      return done.error();
    count += *done ? 1 : 0;
  }
  return count;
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
  std::uint64_t count = 0;
  job_page page;
  do {
    auto next = jobs->list(*which, page.next);
    if (!next)
      return in.fail(next.error());
    page = std::move(*next);
    const auto cancelled = cancel_page(*jobs, *which, page);
    if (!cancelled)
      return in.fail(cancelled.error(), "queue ls", shell_quoted(words[0]));
    count += *cancelled;
  } while (!page.next.empty());
  json_object body;
  put_bytes(body, "queue", words[0]);
  body["count"] = count;
  return in.answer("cli-queue-cleared", std::move(body),
                   std::to_string(count) + (count == 1 ? " job" : " jobs") + " removed.\n");
}

// -- schedules --------------------------------------------------------------------------------------

int add_schedule(call& in) {
  const auto& words = in.given().operands;
  schedule_options how;
  const auto priority = priority_from(in.given());
  if (!priority)
    return in.misuse("--priority: " + priority.error().message);
  how.priority = *priority;
  how.all_missed = in.given().has("all-missed");
  auto value = value_from(in, words[3]);
  if (!value)
    return in.fail(value.error());
  auto jobs = queue_from(in);
  if (!jobs)
    return in.fail(jobs.error());
  const auto done = jobs->schedule(words[1], words[2], std::move(*value), how);
  return tell_change(in, done ? result<bool>{true} : done.error(), "scheduled.", "");
}

int list_schedules(call& in) {
  auto jobs = queue_from(in);
  if (!jobs)
    return in.fail(jobs.error());
  take_time_for_pages(in);
  const auto all = jobs->schedules();
  if (!all)
    return in.fail(all.error());
  json_object body;
  put_bytes(body, "queue", in.given().operands[0]);
  body["schedules"] = json_object::array();
  for (const auto& each : *all)
    body["schedules"].push_back(object_of(each));
  return in.answer("cli-schedules", std::move(body), text_of_schedules(*all));
}

int remove_schedule(call& in) {
  auto jobs = queue_from(in);
  if (!jobs)
    return in.fail(jobs.error());
  return tell_change(in, jobs->unschedule(in.given().operands[1]), "removed.", "has no schedule.");
}

// -- the table --------------------------------------------------------------------------------------

option priority_option() {
  return with_value("priority", "N",
                    "higher priorities run first, equal priorities oldest first; default 0");
}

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
        with_value("delay", "DURATION", "run the job no earlier than after this delay")}),
     add_job});
  add_queue_work_verb(to);
  to.push_back(
    {"queue ls",
     "QUEUE [waiting|running|done|failed]",
     1,
     2,
     "list the jobs of a queue",
     "The default state is waiting, which includes running and delayed jobs. done lists the jobs "
     "completed in the last ten minutes, with their output. failed is the dead-letter list: jobs "
     "that used all their attempts, with the last error. Long values are shortened, except with "
     "--json.",
     {{"queue ls mails", "the pending jobs"},
      {"queue ls mails failed", "the dead-letter list; see 'queue retry'"}},
     with_connection({with_value("limit", "N", "list at most N jobs")}),
     list_jobs});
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
                "QUEUE NAME",
                2,
                2,
                "retry a failed job",
                "The job gets all its attempts again. Exits with code 1 if the job isn't in the "
                "failed list.",
                {{"queue retry mails welcome/17", "after fixing the cause"}},
                with_connection(),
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
}

} // namespace

void add_queue_verbs(verb_table& to) {
  add_job_verbs(to);
  to.push_back(
    {"schedule add",
     "QUEUE NAME RULE VALUE|-",
     4,
     4,
     "add a recurring job, by interval or cron",
     "While the queue has a worker, each occurrence adds a job NAME@TIME, where TIME is its due "
     "time in Unix milliseconds. A schedule of the same name is replaced. Quote RULE as one "
     "argument:\n\n"
     "  'every 15m'                           starting now\n"
     "  'cron 30 2 * * 1-5 Europe/Berlin'     minute, hour, day, month, weekday, zone (default "
     "UTC)\n",
     {{"schedule add mails digest 'cron 0 7 * * * Europe/Berlin' all", "each morning at 7"},
      {"schedule add feeds fetch 'every 15m' all", "four times an hour"}},
     with_connection(
       {priority_option(),
        with_value("all-missed", "", "catch up on every missed occurrence, not only the last")}),
     add_schedule});
  to.push_back({"schedule ls",
                "QUEUE",
                1,
                1,
                "list a queue's schedules and their next occurrences",
                "",
                {{"schedule ls mails", "show the next run times"}},
                with_connection(),
                list_schedules});
  to.push_back({"schedule rm",
                "QUEUE NAME",
                2,
                2,
                "remove a schedule",
                "Jobs that the schedule has added stay. Exits with code 1 if the schedule doesn't "
                "exist.",
                {{"schedule rm mails digest", "stop the digest"}},
                with_connection(),
                remove_schedule});
}

} // namespace quorate::app
