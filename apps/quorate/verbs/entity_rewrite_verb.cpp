#include "apps/quorate/verbs/entity_rewrite_verb.hpp"

#include "quorate/durable/rewrite.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/entity_database_verbs.hpp"
#include "apps/quorate/verbs/progress_display.hpp"
#include "apps/quorate/verbs/queue_arguments.hpp"

#include <ostream>

namespace quorate::app {

namespace {

std::string rewrite_summary(const rewrite_outcome& outcome) {
  auto out = std::to_string(outcome.rewritten)
             + (outcome.rewritten == 1 ? " state rewritten" : " states rewritten");
  for (const auto& [type, count] : outcome.types)
    out += (outcome.types.size() == 1 ? "" : ", " + std::to_string(count)) + " as "
           + printable(type);
  return outcome.failed == 0 ? out : out + "; " + std::to_string(outcome.failed) + " failed";
}

int report_rewrite(call& context, const rewrite_outcome& outcome) {
  json_object body;
  set_bytes_field(body, "set", context.given().operands[0]);
  body["rewritten"] = outcome.rewritten;
  body["types"] = json_object::array();
  for (const auto& [type, count] : outcome.types)
    body["types"].push_back({{"type", type}, {"count", count}});
  body["failed"] = outcome.failed;
  body["failures"] = json_object::array();
  for (const auto& [key, reason] : outcome.failures) {
    const auto cause = printable(reason.message);
    json_object failure;
    set_bytes_field(failure, "key", key);
    failure["cause"] = cause;
    body["failures"].push_back(std::move(failure));
    context.around().err << "quorate entity rewrite: '" << printable(key) << "': " << cause << '\n';
  }
  return context.answer(outcome.failed == 0 ? exit_ok : exit_failed, "cli-entity-rewrite",
                        std::move(body), rewrite_summary(outcome) + ".\n");
}

int rewrite_set(call& context) {
  rewrite_options options;
  const auto timeout = parse_duration_option(context.given(), "timeout", options.retry_timeout);
  const auto database = open_named_database(context);
  if (!timeout || !database)
    return context.misuse((timeout ? database.error() : timeout.error()).message);
  options.retry_timeout = *timeout;
  options.database = *database;
  options.progress = progress_display(context, rewrite_summary);
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  context.take_any_time();
  const auto done = rewrite_durable_set((*cluster)->client(), context.given().operands[0], options);
  return done ? report_rewrite(context, *done) : fail_bulk_operation(context, done.error());
}

} // namespace

void add_entity_rewrite_verb(verb_table& table) {
  table.push_back(
    {"entity rewrite",
     "SET",
     1,
     1,
     "rewrite all states in the hosts' current type",
     "The running hosts convert and save every state (docs/types.md). Prints the types that were "
     "written. Exits with code 1 if a state can't be converted, and names up to 1,000 such states.\n"
     "A step that fails is retried for one minute, or for --timeout. The command is safe to repeat.",
     {{"entity rewrite accounts", "before removing an upgrade_from"},
      {"entity rewrite orders", "show an added field in the view"}},
     with_connection({database_option()}),
     rewrite_set});
}

} // namespace quorate::app
