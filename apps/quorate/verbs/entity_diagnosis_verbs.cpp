#include "apps/quorate/verbs/entity_diagnosis_verbs.hpp"

#include "quorate/durable/inspection.hpp"
#include "quorate/internal/durable.hpp"
#include "service/durable_json.hpp"
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/queue_arguments.hpp"

#include <algorithm>

namespace quorate::app {

namespace {

constexpr std::uint64_t diagnosis_limit_max = 1'000;

std::string work_table(const std::string& title, const work_list& list,
                       std::vector<std::string> header) {
  const auto or_dash = [](const std::string& x) { return x.empty() ? "-" : x; };
  std::vector<std::vector<std::string>> rows{std::move(header)};
  for (const auto& work : list.oldest)
    rows.push_back({work.age_ms ? rough_time(*work.age_ms) : "?", quote_token(work.name),
                    quote_token(work.key), or_dash(work.message),
                    work.peer_name.empty()
                      ? "-"
                      : work.peer_name + (work.is_peer_job ? ' ' : '/') + work.peer_key,
                    or_dash(work.trace_id), work.note});
  return title + ": " + std::to_string(list.count) + '\n'
         + (list.oldest.empty() ? "" : table_text(rows) + '\n');
}

int list_oldest_work(call& context) {
  const auto limit = parse_number_option(context.given(), "limit", 10, 1, diagnosis_limit_max);
  if (!limit)
    return context.misuse(limit.error().message);
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  disable_default_timeout(context);
  const auto store = (*cluster)->client();
  const auto& named = context.given().operands;
  const auto sets = list_stored_durable_sets(store);
  if (!sets && named.empty())
    return context.fail_with_advice(sets.error(), "A user who may read only some sets gives SET.");
  if (sets && !named.empty() && std::count(sets->begin(), sets->end(), named.front()) == 0)
    return context.fail_with_advice(make_error(errc::key_absent, "That set doesn't exist."),
                                    "'quorate entity ls' lists the sets.");
  const auto work = find_oldest_work(store, named.empty() ? *sets : named, {*limit, named.empty()});
  if (!work)
    return context.fail(work.error());
  auto text = work_table("Open questions", work->questions,
                         {"AGE", "SET", "KEY", "MESSAGE", "AWAITS", "TRACE", "NOTE"});
  if (named.empty())
    text += work_table("Running jobs", work->running_jobs,
                       {"AGE", "QUEUE", "JOB", "MESSAGE", "ASKER", "TRACE", "NOTE"});
  text += work_table("Overdue deliveries", work->deliveries,
                     {"AGE", "SET", "KEY", "MESSAGE", "FROM", "TRACE", "NOTE"});
  for (const auto& set : work->paused_sets)
    text += "The set " + quote_token(set) + " is paused.\n";
  for (const auto& queue : work->paused_queues)
    text += "The queue " + quote_token(queue) + " is paused.\n";
  for (const auto& omission : work->omissions)
    text += printable(omission) + '\n';
  return context.answer("cli-entity-oldest", service::oldest_work_json(*work), text);
}

std::string precise_time_text(std::uint64_t ms) {
  auto out = time_text(ms);
  return out.insert(out.rfind(' '), '.' + std::to_string(1'000 + ms % 1'000).substr(1));
}

int show_entity_history(call& context) {
  const auto& operands = context.given().operands;
  const auto limit = parse_number_option(context.given(), "limit", 100, 1, diagnosis_limit_max);
  if (!limit)
    return context.misuse(limit.error().message);
  auto cluster = context.cluster();
  const auto history = cluster ? read_entity_history((*cluster)->client(), operands[0], operands[1],
                                                     *limit)
                               : cluster.error();
  if (!history && history.error().code == errc::key_absent)
    return context.fail_with_advice(history.error(), "'quorate entity ls' lists the sets.");
  if (!history)
    return context.fail_with_advice(history.error(),
                                    "'quorate shard locate SET KEY' names the entity's owner.");
  const bool is_enabled = history->start != history_start::disabled;
  auto text = (is_enabled ? precise_time_text(history->since_ms) + ' ' : "")
              + printable(describe_start(*history)) + '\n';
  for (const auto& each : history->calls)
    text += precise_time_text(each.time_ms) + ' ' + printable(to_string(each))
            + (each.trace_id.empty() ? "" : "; trace " + printable(each.trace_id)) + '\n';
  return context.answer(is_enabled ? exit_ok : exit_failed, "cli-entity-history",
                        service::history_json(*history), text);
}

} // namespace

void add_entity_diagnosis_verbs(verb_table& table) {
  table.push_back(
    {"entity oldest",
     "[SET]",
     0,
     1,
     "list the work that has waited longest",
     "Prints the oldest open questions, running jobs and overdue deliveries with their ages, and "
     "the paused sets (docs/durable-operations.md). With SET, prints only that set's questions and deliveries. "
     "Reads all questions, inboxes and reminders in the store, and needs no host.",
     {{"entity oldest", "find a stuck order"}},
     with_connection({with_value("limit", "N", "the length of each list; default 10")}),
     list_oldest_work});
  table.push_back(
    {"entity history",
     "SET KEY",
     2,
     2,
     "show the recent calls of a durable entity",
     "Prints where the history begins, and then each call's time, caller or sender, message, "
     "outcome, outputs and trace id (docs/durable-operations.md). Exits with code 1 if the entity's owner keeps "
     "no history. Needs the permission --entities.",
     {{"entity history orders 17", "explain how an order has ended"}},
     with_connection({with_value("limit", "N", "print the latest N calls; default 100")}),
     show_entity_history});
}

} // namespace quorate::app
