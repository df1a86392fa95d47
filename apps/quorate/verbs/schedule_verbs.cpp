// The `schedule` subcommands.
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/queue_arguments.hpp"
#include "apps/quorate/verbs/queue_text.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <utility>

namespace quorate::app {

namespace {

int add_schedule(call& in) {
  const auto& words = in.given().operands;
  schedule_options how;
  const auto priority = priority_from(in.given());
  if (!priority)
    return in.misuse("--priority: " + priority.error().message);
  how.priority = *priority;
  how.all_missed = in.given().has("all-missed");
  how.skip_overlap = in.given().has("skip-overlap");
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

} // namespace

void add_schedule_verbs(verb_table& to) {
  to.push_back(
    {"schedule add",
     "QUEUE NAME RULE VALUE|-",
     4,
     4,
     "add a recurring job, by interval or cron",
     "While the queue has a worker, each occurrence adds a job NAME@TIME, where TIME is its due "
     "time in Unix milliseconds. A schedule of the same name is replaced; if its rule is "
     "unchanged, its next occurrence stays. Quote RULE as one argument (docs/schedules.md):\n\n"
     "  'every 15m'                           starting now\n"
     "  '30 2 * * 1-5 Europe/Berlin'          minute, hour, day, month, weekday, zone (default "
     "UTC)\n"
     "  '@daily'                              also @hourly, @weekly, @monthly, @yearly\n",
     {{"schedule add mails digest '0 7 * * * Europe/Berlin' all", "each morning at 7"},
      {"schedule add feeds fetch 'every 15m' all", "four times an hour"}},
     with_connection(
       {priority_option(),
        with_value("all-missed", "", "catch up on every missed occurrence, not only the last"),
        with_value("skip-overlap", "",
                   "skip an occurrence while an earlier occurrence's job is waiting or running")}),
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
