#include "apps/quorate/verbs/entity_database_verbs.hpp"

#include "quorate/durable/database.hpp"
#include "quorate/durable/rewrite.hpp"
#include "quorate/internal/durable.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/queue_arguments.hpp"

namespace quorate::app {

namespace {

std::string database_url(const call& context) {
  const auto url = context.given().value("postgres");
  return url ? *url : context.around().environment("QUORATE_POSTGRES").value_or("");
}

constexpr const char*
  no_postgres_message = "this command was built with QUORATE_BUILD_POSTGRES=OFF.";

int fail_database_change(call& context, const error& reason) {
  if (reason.code == errc::key_absent)
    return context.fail_with_advice(reason, "'quorate entity ls' lists the sets.");
  if (reason.code == errc::precondition_failed || reason.code == errc::database_unavailable)
    return context.fail_with_advice(reason, "See 'quorate help " + context.given().which->path
                                              + "' and docs/postgres-operations.md.");
  return context.fail(reason, "entity ls", "");
}

/// Changes a set, adds the outcome to `body`, and returns the outcome as text.
using set_change = result<std::string> (*)(const invocation&, const client&, const std::string& set,
                                           const std::shared_ptr<entity_database>&,
                                           json_object& body);

/// Reports each set when it is done. A failure doesn't stop the remaining sets.
int change_all_sets(call& context, const client& store,
                    const std::shared_ptr<entity_database>& database, set_change change) {
  const auto sets = list_durable_sets(store);
  if (!sets)
    return context.fail(sets.error());
  auto done = json_object::array();
  error failure;
  for (const auto& set : *sets) {
    json_object body;
    set_bytes_field(body, "set", set.name);
    const auto text = change(context.given(), store, set.name, database, body);
    if (text) {
      done.push_back(std::move(body));
      if (!context.json())
        context.around().out << quote_token(set.name) << ": " << *text << std::flush;
    } else if (text.error().code != errc::key_absent) {
      failure.code = text.error().code;
      failure.message += (failure.message.empty() ? "Set " : " Set ") + quote_token(set.name) + ": "
                         + text.error().message;
    }
  }
  if (failure.code != errc::none)
    return fail_database_change(context, failure);
  return context.answer("cli-entity-changes", {{"sets", done}},
                        done.empty() ? "no set has a database.\n" : "");
}

template <set_change Change>
int change_sets(call& context) {
  const auto& given = context.given();
  if (given.has("all") != given.operands.empty())
    return context.misuse("either SET or --all is required.");
  const auto database = open_database(context);
  if (!database)
    return context.misuse(database.error().message);
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  disable_default_timeout(context);
  if (given.has("all"))
    return change_all_sets(context, (*cluster)->client(), *database, Change);
  json_object body;
  set_bytes_field(body, "set", given.operands[0]);
  const auto text = Change(given, (*cluster)->client(), given.operands[0], *database, body);
  return text ? context.answer("cli-entity-change", std::move(body), *text)
              : fail_database_change(context, text.error());
}

result<std::string> reconcile_set(const invocation& given, const client& store,
                                  const std::string& set,
                                  const std::shared_ptr<entity_database>& database,
                                  json_object& body) {
  const auto done = reconcile_durable_set(store, set, *database,
                                          {given.has("roll-back"), given.has("accept-loss")});
  if (!done)
    return done.error();
  body["changed"] = true;
  body["lossy_partitions"] = done->lossy_partitions;
  body["unaudited_partitions"] = done->unaudited_partitions;
  body["states"] = done->states;
  body["states_without_json"] = done->states_without_json;
  std::string text;
  if (const auto& target = done->rolled_back_to) {
    body["rolled_back_to"] = target->value;
    text += "rolled the database back to revision " + std::to_string(target->value) + ".\n";
  }
  if (done->lossy_partitions != 0)
    text += "accepted the loss of evicted states in " + std::to_string(done->lossy_partitions)
            + " of 64 partitions.\n";
  if (done->replaced_rows != 0)
    text += "rows that were newer than their states, and are being replaced: "
            + std::to_string(done->replaced_rows) + ".\n";
  if (done->unaudited_partitions != 0)
    text +=
      std::to_string(done->unaudited_partitions)
      + " of 64 partitions had no checksum to compare with; later audits start from the present rows.\n";
  if (done->states_without_json != 0)
    text += std::to_string(done->states_without_json) + " of " + std::to_string(done->states)
            + " rows have no JSON; see 'quorate entity rewrite'.\n";
  return text + "reconciled.\n";
}

result<std::string> adopt_set(const invocation& given, const client& store, const std::string& set,
                              const std::shared_ptr<entity_database>& database, json_object& body) {
  const auto done = adopt_durable_set(store, set, *database, given.has("accept-loss"));
  if (!done)
    return done.error();
  body["changed"] = done->changed;
  body["lossy_partitions"] = done->lossy_partitions;
  body["states"] = done->states;
  body["replaced_states"] = done->replaced_states;
  if (!done->changed)
    return std::string{"nothing to adopt.\n"};
  for (const auto& [name, count] : {std::pair{"deleted_rows", done->deleted_rows},
                                    {"deleted_reminders", done->deleted_reminders},
                                    {"deleted_messages", done->deleted_messages},
                                    {"closed_questions", done->closed_questions},
                                    {"outdated_rows", done->outdated_rows},
                                    {"outdated_reminders", done->outdated_reminders},
                                    {"outdated_messages", done->outdated_messages},
                                    {"mixed_entities", done->mixed_entities},
                                    {"entities_without_rows", done->entities_without_rows}})
    body[name] = count;
  auto& mixed = body["mixed_keys"] = json_object::array();
  for (const auto& key : done->mixed_keys)
    set_bytes_field(mixed.emplace_back(json_object::object()), "key", key);
  return "adopted " + std::to_string(done->states) + " states, and replaced "
         + std::to_string(done->replaced_states) + " in the store. " + printable(done->losses)
         + " Back up the store and the database now.\n";
}

result<std::string> detach_set(const invocation&, const client& store, const std::string& set,
                               const std::shared_ptr<entity_database>& database,
                               json_object& body) {
  if (const auto done = detach_durable_set(store, set, *database); !done)
    return done.error();
  body["changed"] = true;
  return std::string{"detached; restart the hosts without the database.\n"};
}

result<std::string> evict_reminders(const invocation&, const client& store, const std::string& set,
                                    const std::shared_ptr<entity_database>& database,
                                    json_object& body) {
  rewrite_options options;
  options.database = database;
  const auto done = evict_durable_reminders(store, set, options);
  if (!done)
    return done.error();
  body["changed"] = true;
  body["states"] = done->rewritten;
  const auto failed = "; " + std::to_string(done->failed)
                      + " keep their reminders in the store, and 'quorate entity rewrite' says why";
  return "reminders are evicted from now on. Rewrote " + std::to_string(done->rewritten)
         + " entities" + (done->failed != 0 ? failed : "") + ".\n";
}

int print_database_ddl(call& context) {
  if (!context.around().database_ddl)
    return context.misuse(no_postgres_message);
  context.around().out << context.around().database_ddl();
  return exit_ok;
}

} // namespace

option database_option() {
  return with_value("postgres", "URL", "the set's database; default: $QUORATE_POSTGRES");
}

bool names_database(const call& context) {
  const auto url = database_url(context);
  return !url.empty() && url != "off";
}

result<std::shared_ptr<entity_database>> open_database(const call& context) {
  if (!names_database(context))
    return make_error(errc::invalid_argument, "--postgres is required.");
  if (!context.around().open_database)
    return make_error(errc::invalid_argument, no_postgres_message);
  return context.around().open_database(database_url(context));
}

int fail_bulk_operation(call& context, const error& reason) {
  if (reason.code == errc::key_absent)
    return context.fail_with_advice(reason, "'quorate entity ls' lists the sets.");
  if (reason.code == errc::invalid_argument)
    return context.fail_with_advice(
      reason, reason.message.find("database") != std::string::npos && !names_database(context)
                ? "Give the database with --postgres URL."
                : "See 'quorate help " + context.given().which->path + "'.");
  if (reason.code == errc::permission_denied)
    return context.fail_with_advice(reason, "A role gets the permission by --entities SET.");
  return context.fail_with_advice(
    reason, "The command is safe to repeat. 'quorate shard ls SET' lists the set's hosts.");
}

void add_entity_database_verbs(verb_table& table) {
  const auto all = with_value("all", "", "all sets, which must share the database");
  table.push_back(
    {"entity reconcile",
     "[SET]",
     0,
     1,
     "audit a set's database, and make it match the store",
     "Audits all rows against the store's counts and checksums, and lets the hosts export all other states "
     "again (docs/postgres-operations.md). After a restore or a forced recovery, hosts can't join the set until "
     "this command has rolled the database back.",
     {{"entity reconcile --all --postgres postgresql://db/shop --roll-back", "after a restore"}},
     with_connection(
       {database_option(), all,
        with_value("roll-back", "", "delete the rows that are newer than a restored store"),
        with_value(
          "accept-loss", "",
          "use a database that lacks evicted states; those entities get an older state, or none")}),
     change_sets<reconcile_set>});
  table.push_back(
    {"entity adopt",
     "[SET]",
     0,
     1,
     "continue from the states in a set's database",
     "For a new store after the old store was lost, or for a restored store instead of a rollback (docs/postgres-operations.md). Start the hosts first. Without --accept-loss, the command only says what would be lost. After an interruption, repeat the command.",
     {{"entity adopt --all --postgres postgresql://db/shop", "shows what would be lost"}},
     with_connection(
       {database_option(), all,
        with_value("accept-loss", "",
                   "adopt the states, without the rows and messages that the store lacks")}),
     change_sets<adopt_set>});
  table.push_back(
    {"entity detach",
     "[SET]",
     0,
     1,
     "move a set's evicted states back into the store",
     "Hosts may keep running, and afterwards need no database. If the states need more than 90 % of "
     "the store's memory limit, the set stays attached. The database keeps its rows. After an "
     "interruption, repeat the command.",
     {{"entity detach orders --postgres postgresql://db/shop",
       "keep all orders in the store again"}},
     with_connection({database_option(), all}),
     change_sets<detach_set>});
  table.push_back(
    {"entity evict-reminders",
     "[SET]",
     0,
     1,
     "let a set evict reminders with their states",
     "For a set that an earlier release has attached (docs/compatibility.md). Builds an index, and lets the hosts rewrite the entities that have reminders. After an interruption, repeat the command.",
     {{"entity evict-reminders --all --postgres postgresql://db/shop", "after the upgrade"}},
     with_connection({database_option(), all}),
     change_sets<evict_reminders>});
  table.push_back(
    {"entity ddl",
     "",
     0,
     0,
     "print the SQL that creates or migrates the tables",
     "Hosts run the same statements if their role may (docs/postgres.md). The script is idempotent, and works in the current schema.",
     {{"entity ddl", "for psql"}},
     {},
     print_database_ddl});
}

} // namespace quorate::app
