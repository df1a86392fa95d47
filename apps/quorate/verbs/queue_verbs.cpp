// The `queue` subcommands, except `queue work`.
#include "service/json.hpp"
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

int add_job(call& context) {
  const auto& operands = context.given().operands;
  job_options options;
  const auto priority = parse_priority_option(context.given());
  if (!priority)
    return context.misuse("--priority: " + priority.error().message);
  options.priority = *priority;
  const auto delay = parse_duration_option(context.given(), "delay");
  const auto timeout = parse_duration_option(context.given(), "job-timeout");
  if (!delay || !timeout)
    return context.fail(delay ? timeout.error() : delay.error());
  options.delay = *delay;
  options.timeout = *timeout;
  if (const auto typed = context.given().value("at")) {
    const auto at = parse_time(*typed);
    if (!at)
      return context.misuse("--at: " + at.error().message);
    options.run_at = *at;
  }
  auto value = read_value_argument(context, operands[2]);
  if (!value)
    return context.fail(value.error());
  auto jobs = connect_to_queue(context);
  if (!jobs)
    return context.fail(jobs.error());
  return report_queue_change(context, jobs->add(operands[1], std::move(*value), options), "added.",
                             "already exists, or was completed within the result retention.");
}

int cancel_job(call& context) {
  auto jobs = connect_to_queue(context);
  if (!jobs)
    return context.fail(jobs.error());
  return report_queue_change(context, jobs->cancel(context.given().operands[1]), "cancelled.",
                             "is neither waiting nor failed.");
}

int report_affected_job_count(call& context, const result<std::uint64_t>& count,
                              const std::string& schema, const std::string& participle,
                              json_object body = json_object::object()) {
  const auto& name = context.given().operands[0];
  if (!count)
    return context.fail(count.error(), "queue ls", shell_quoted(name));
  set_bytes_field(body, "queue", name);
  body["count"] = *count;
  return context.answer(schema, std::move(body),
                        std::to_string(*count) + (*count == 1 ? " job " : " jobs ") + participle
                          + ".\n");
}

int retry_job(call& context) {
  const bool retries_all = context.given().has("all");
  if (retries_all == (context.given().operands.size() > 1))
    return context.misuse("give either the name of a job, or --all.");
  auto jobs = connect_to_queue(context);
  if (!jobs)
    return context.fail(jobs.error());
  if (!retries_all)
    return report_queue_change(context, jobs->retry(context.given().operands[1]),
                               "the job is waiting again.", "isn't in the failed list.");
  disable_default_timeout(context);
  const auto counts = jobs->retry_all({context.given().has("include-answered")});
  if (!counts)
    return report_affected_job_count(context, counts.error(), {}, {});
  if (counts->skipped != 0)
    context.around().err << "quorate queue retry: skipped " << counts->skipped
                         << " of the jobs, because their askers were told of the failure and may "
                            "have compensated. --include-answered retries them.\n";
  return report_affected_job_count(context, counts->retried, "cli-queue-retried", "retried",
                                   {{"skipped", counts->skipped}});
}

int pause_queue(call& context) {
  auto jobs = connect_to_queue(context);
  return jobs ? report_queue_change(context, jobs->pause(), "paused.", "is already paused.")
              : context.fail(jobs.error());
}

int resume_queue(call& context) {
  auto jobs = connect_to_queue(context);
  return jobs ? report_queue_change(context, jobs->resume(), "resumed.", "isn't paused.")
              : context.fail(jobs.error());
}

// -- settings -------------------------------------------------------------------------------------

int show_or_change_queue_settings(call& context) {
  const auto& given = context.given();
  const auto limit = parse_number_option(given, "concurrency-limit", 0, 0, UINT32_MAX);
  if (!limit)
    return context.misuse(limit.error().message);
  const auto retention = parse_duration_option(given, "keep-done");
  if (!retention)
    return context.fail(retention.error());
  auto jobs = connect_to_queue(context);
  if (!jobs)
    return context.fail(jobs.error());
  // The retention comes first, so that nothing is changed if the library finds it invalid.
  auto changed = given.has("keep-done") ? jobs->set_result_retention(*retention) : result<void>{};
  if (changed && given.has("concurrency-limit"))
    changed = jobs->set_concurrency_limit(*limit);
  if (!changed)
    return context.fail(changed.error(), "queue settings", shell_quoted(given.operands[0]));
  const auto settings = jobs->settings();
  if (!settings)
    return context.fail(settings.error());
  json_object body;
  set_bytes_field(body, "queue", given.operands[0]);
  body["concurrency_limit"] = settings->concurrency_limit;
  body["keep_done_ms"] = settings->result_retention.count();
  return context.answer("cli-queue-settings", std::move(body), format_queue_settings(*settings));
}

// -- listing and clearing -------------------------------------------------------------------------

/// A user who may read only the queue gets no askers.
result<std::vector<std::optional<asking_entity>>> find_visible_askers(
  queue& jobs, const std::vector<job_info>& listed) {
  std::vector<std::string> names;
  for (const auto& each : listed)
    if (each.state == job_state::waiting || each.state == job_state::running)
      names.push_back(each.name);
  auto askers = jobs.find_askers(names);
  if (names.empty() || (!askers && askers.error().code == errc::permission_denied))
    return std::vector<std::optional<asking_entity>>(listed.size());
  return askers;
}

json_object job_object_with_asker(const job_info& job, const std::optional<asking_entity>& asker) {
  json_object out = service::job_object(job);
  if (asker) {
    set_bytes_field(out, "asker_set", asker->set);
    set_bytes_field(out, "asker", asker->key);
  }
  return out;
}

int list_all_queues(call& context, std::uint64_t limit) {
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  auto queues = list_queues((*cluster)->client());
  if (!queues)
    return context.fail(queues.error());
  if (limit != 0 && queues->size() > limit)
    queues->resize(limit);
  json_object body;
  body["queues"] = json_object::array();
  for (const auto& each : *queues)
    body["queues"].push_back(to_json_object(each));
  return context.answer("cli-queues", std::move(body), format_queues_table(*queues));
}

int list_jobs(call& context) {
  const auto& operands = context.given().operands;
  const auto state = operands.size() > 1 ? parse_job_state(operands[1]) : job_state::waiting;
  if (!state)
    return context.misuse("the state must be waiting, running, done or failed, not '"
                          + printable(operands[1]) + "'.");
  const auto limit = parse_number_option(context.given(), "limit");
  if (!limit)
    return context.fail(limit.error());
  if (operands.empty())
    return list_all_queues(context, *limit);
  auto jobs = connect_to_queue(context);
  if (!jobs)
    return context.fail(jobs.error());
  disable_default_timeout(context);
  constexpr std::size_t page_max = 1'000;
  std::vector<job_info> listed;
  job_page page;
  do {
    auto next = jobs->list(
      *state, page.next, *limit == 0 || *limit > page_max ? page_max : *limit + 1 - listed.size());
    if (!next)
      return context.fail(next.error());
    page = std::move(*next);
    std::move(page.jobs.begin(), page.jobs.end(), std::back_inserter(listed));
  } while (!page.next.empty() && (*limit == 0 || listed.size() <= *limit));
  const bool has_more = *limit != 0 && listed.size() > *limit;
  if (has_more)
    listed.resize(*limit);
  const auto askers = find_visible_askers(*jobs, listed);
  if (!askers)
    return context.fail(askers.error());
  if (!context.json())
    return context.answer({}, {}, format_jobs_table(*state, listed, *askers));
  json_object body;
  set_bytes_field(body, "queue", operands[0]);
  body["state"] = service::job_state_name(*state);
  body["jobs"] = json_object::array();
  for (std::size_t i = 0; i < listed.size(); ++i)
    body["jobs"].push_back(job_object_with_asker(listed[i], askers->at(i)));
  body["more"] = has_more;
  return context.answer("cli-queue-jobs", std::move(body), {});
}

int show_job(call& context) {
  const auto& operands = context.given().operands;
  auto jobs = connect_to_queue(context);
  if (!jobs)
    return context.fail(jobs.error());
  const auto found = jobs->find(operands[1]);
  if (!found)
    return context.fail(found.error());
  json_object body;
  set_bytes_field(body, "queue", operands[0]);
  if (!*found) {
    context.around().err << "quorate queue show: '" << printable(operands[1])
                         << "' doesn't exist, or its result retention is over.\n";
    return context.answer(exit_failed, "cli-queue-job", std::move(body), {});
  }
  body["state"] = service::job_state_name((*found)->state);
  const auto askers = find_visible_askers(*jobs, {**found});
  if (!askers)
    return context.fail(askers.error());
  body["job"] = job_object_with_asker(**found, askers->front());
  return context.answer("cli-queue-job", std::move(body), format_job(**found, askers->front()));
}

int clear_jobs(call& context) {
  const auto& operands = context.given().operands;
  const auto state = parse_job_state(operands[1]);
  if (!state || state == job_state::running)
    return context.misuse("only done, failed or waiting jobs can be cleared, not '"
                          + printable(operands[1]) + "'.");
  auto jobs = connect_to_queue(context);
  if (!jobs)
    return context.fail(jobs.error());
  disable_default_timeout(context);
  return report_affected_job_count(context, jobs->clear(*state), "cli-queue-cleared", "removed");
}

// -- subcommand definitions -----------------------------------------------------------------------

void add_job_subcommands(verb_table& table) {
  table.push_back(
    {"queue add",
     "QUEUE NAME VALUE|-",
     3,
     3,
     "enqueue a job",
     "Job names deduplicate: the command exits with code 1 if the queue contains a job of that "
     "name, or has completed such a job within its result retention (see 'queue settings'). So it "
     "is safe to retry after an unknown outcome. With '-', the value is read from standard input, "
     "up to 1 MiB. See docs/queues.md.",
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
  add_queue_work_subcommand(table);
  table.push_back(
    {"queue ls",
     "[QUEUE [waiting|running|done|failed]]",
     0,
     2,
     "list all queues, or the jobs of a queue",
     "Without QUEUE, shows each queue's job counts, its workers, and the age of its oldest ready "
     "job.\n"
     "The default state is waiting, which includes running and delayed jobs. done lists the jobs "
     "completed within the result retention, with their output. failed is the dead-letter list: "
     "jobs that used all their attempts, with the last error. Long values are shortened, except "
     "with --json. ASKER is the durable entity that waits for a job, if you may read all sets. WHY "
     "is the cause of the last failure or postponement.",
     {{"queue ls", "all queues"},
      {"queue ls mails", "the pending jobs"},
      {"queue ls mails failed", "the dead-letter list; see 'queue retry'"}},
     with_connection({with_value("limit", "N", "list at most N jobs or queues")}),
     list_jobs});
  table.push_back({"queue show",
                   "QUEUE NAME",
                   2,
                   2,
                   "show a job's state, and its value or result",
                   "The state is waiting, running, done or failed. Long values are shortened, "
                   "except with --json. Exits with code 1 if the job doesn't exist.",
                   {{"queue show mails welcome/17", "check whether the mail was sent"}},
                   with_connection(),
                   show_job});
}

void add_queue_control_subcommands(verb_table& table) {
  table.push_back({"queue cancel",
                   "QUEUE NAME",
                   2,
                   2,
                   "cancel a job, even a running job",
                   "A running job's worker terminates its command. Exits with code 1 if the job "
                   "doesn't exist.",
                   {{"queue cancel mails remind/17", "cancel the reminder"}},
                   with_connection(),
                   cancel_job});
  table.push_back({"queue retry",
                   "QUEUE [NAME]",
                   1,
                   2,
                   "retry a failed job, or all failed jobs",
                   "The job gets all its attempts again. Exits with code 1 if the job isn't in the "
                   "failed list. --all skips a job if the durable entity that asked for it was "
                   "told of the failure, because the entity may have compensated.",
                   {{"queue retry mails welcome/17", "after fixing the cause"},
                    {"queue retry mails --all", "after an outage"}},
                   with_connection({with_value("all", "", "retry all jobs in the failed list"),
                                    with_value("include-answered", "", "with --all: skip no job")}),
                   retry_job});
  table.push_back({"queue clear",
                   "QUEUE done|failed|waiting",
                   2,
                   2,
                   "remove all done, all failed or all waiting jobs",
                   "Running jobs stay. The names of the removed jobs can be added again, so after "
                   "clearing done jobs, a repeated 'queue add' runs its job a second time. Without "
                   "--timeout there is no time limit. If the command is interrupted, the remaining "
                   "jobs stay.",
                   {{"queue clear mails failed", "empty the dead-letter list"},
                    {"queue clear mails done", "free the memory of the results"}},
                   with_connection(),
                   clear_jobs});
  table.push_back({"queue pause",
                   "QUEUE",
                   1,
                   1,
                   "stop starting the jobs of a queue",
                   "Running jobs finish, and new jobs are accepted. "
                   "Exits with code 1 if the queue is already paused.",
                   {{"queue pause mails", "while the mail server is down"}},
                   with_connection(),
                   pause_queue});
  table.push_back({"queue resume",
                   "QUEUE",
                   1,
                   1,
                   "end the pause of a queue",
                   "Exits with code 1 if the queue isn't paused.",
                   {{"queue resume mails", "the workers continue"}},
                   with_connection(),
                   resume_queue});
}

void add_queue_settings_subcommand(verb_table& table) {
  table.push_back(
    {"queue settings",
     "QUEUE",
     1,
     1,
     "show or change a queue's concurrency limit and result retention",
     "The settings are stored in the cluster, and apply to all workers. A lower limit stops no "
     "running job, and a new retention applies to the jobs that complete from now on. A completed "
     "job's name can't be added again during the retention.",
     {{"queue settings mails", "show the settings"},
      {"queue settings mails --concurrency-limit 5 --keep-done 24h", "change both"}},
     with_connection(
       {with_value("concurrency-limit", "N",
                   "the maximum number of running jobs across all workers; 0: none, the default"),
        with_value("keep-done", "DURATION",
                   "the result retention, from 1s to 100 years; initially 10m")}),
     show_or_change_queue_settings});
}

} // namespace

void add_queue_subcommands(verb_table& to) {
  add_job_subcommands(to);
  add_queue_control_subcommands(to);
  add_queue_settings_subcommand(to);
  add_schedule_subcommands(to);
}

} // namespace quorate::app
