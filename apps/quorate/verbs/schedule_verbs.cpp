// The `schedule` subcommands.
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/queue_arguments.hpp"
#include "apps/quorate/verbs/queue_text.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <utility>

namespace quorate::app {

namespace {

int add_schedule(call& context) {
  const auto& operands = context.given().operands;
  schedule_options options;
  const auto priority = parse_priority_option(context.given());
  if (!priority)
    return context.misuse("--priority: " + priority.error().message);
  options.priority = *priority;
  options.all_missed = context.given().has("catch-up");
  options.skip_overlap = context.given().has("skip-overlap");
  auto value = read_value_argument(context, operands[3]);
  if (!value)
    return context.fail(value.error());
  auto jobs = connect_to_queue(context);
  if (!jobs)
    return context.fail(jobs.error());
  const auto done = jobs->schedule(operands[1], operands[2], std::move(*value), options);
  return report_queue_change(context, done ? result<bool>{true} : done.error(), "scheduled.", "");
}

int list_schedules(call& context) {
  auto jobs = connect_to_queue(context);
  if (!jobs)
    return context.fail(jobs.error());
  disable_default_timeout(context);
  const auto schedules = jobs->schedules();
  if (!schedules)
    return context.fail(schedules.error());
  json_object body;
  set_bytes_field(body, "queue", context.given().operands[0]);
  body["schedules"] = json_object::array();
  for (const auto& each : *schedules)
    body["schedules"].push_back(to_json_object(each));
  return context.answer("cli-schedules", std::move(body), format_schedules_table(*schedules));
}

int remove_schedule(call& context) {
  auto jobs = connect_to_queue(context);
  if (!jobs)
    return context.fail(jobs.error());
  return report_queue_change(context, jobs->unschedule(context.given().operands[1]), "removed.",
                             "has no schedule.");
}

} // namespace

void add_schedule_subcommands(verb_table& table) {
  table.push_back(
    {"schedule add",
     "QUEUE NAME RULE VALUE|-",
     4,
     4,
     "add a recurring job, by interval or cron",
     "While the queue has a worker, each occurrence adds a job NAME@TIME, where TIME is its due "
     "time in Unix milliseconds. A schedule of the same name is replaced; if its rule is "
     "unchanged, its next occurrence stays. Quote RULE as one argument (docs/queues.md):\n\n"
     "  'every 15m'                           starting now\n"
     "  '30 2 * * 1-5 Europe/Berlin'          minute, hour, day, month, weekday, zone (default "
     "UTC)\n"
     "  '@daily'                              also @hourly, @weekly, @monthly, @yearly\n",
     {{"schedule add mails digest '0 7 * * * Europe/Berlin' all", "each morning at 7"},
      {"schedule add feeds fetch 'every 15m' all", "four times an hour"}},
     with_connection(
       {priority_option(),
        with_value("catch-up", "", "catch up on every missed occurrence, not only the last"),
        with_value("skip-overlap", "",
                   "skip an occurrence while an earlier occurrence's job is waiting or running")}),
     add_schedule});
  table.push_back({"schedule ls",
                   "QUEUE",
                   1,
                   1,
                   "list a queue's schedules and their next occurrences",
                   "",
                   {{"schedule ls mails", "show the next run times"}},
                   with_connection(),
                   list_schedules});
  table.push_back(
    {"schedule rm",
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
