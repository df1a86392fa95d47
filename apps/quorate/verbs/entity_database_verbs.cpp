#include "apps/quorate/verbs/entity_database_verbs.hpp"

#include "quorate/durable/database.hpp"
#include "quorate/internal/durable.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/progress_display.hpp"
#include "apps/quorate/verbs/queue_arguments.hpp"

namespace quorate::app {

namespace {

std::string database_url(const call& context) {
  const auto url = context.given().value("postgres");
  return url ? *url : context.around().environment("QUORATE_POSTGRES").value_or("");
}

bool names_database(const call& context) {
  const auto url = database_url(context);
  return !url.empty() && url != "off";
}

constexpr const char*
  no_postgres_message = "this command was built with QUORATE_BUILD_POSTGRES=OFF.";

int fail_database_change(call& context, const error& reason) {
  if (reason.code == errc::key_absent)
    return context.fail_with_advice(reason, "'quorate entity ls' lists the sets.");
  if (reason.code == errc::precondition_failed || reason.code == errc::database_unavailable)
    return context.fail_with_advice(reason, "See 'quorate help " + context.given().which->path
                                              + "' and docs/postgres.md.");
  return context.fail(reason, "entity ls", "");
}

/// Changes a set, adds the outcome to `body`, and returns the outcome as text.
using set_change = result<std::string> (*)(call&, const client&, const std::string& set,
                                           entity_database&, json_object& body);

/// Fails if the change would refuse a set.
using set_check = result<void> (*)(const call&, const client&, const std::string& set,
                                   entity_database&);

/// Changes no set unless all sets pass the `check`, if there is one. Reports each set when it is
/// done, and a failure then doesn't stop the remaining sets.
int change_all_sets(call& context, const client& store, entity_database& database,
                    set_change change, set_check check) {
  const auto sets = list_database_sets(store, database);
  if (!sets)
    return fail_database_change(context, sets.error());
  for (const auto& set : *sets)
    if (const auto passed = check != nullptr && sets->size() > 1
                              ? check(context, store, set, database)
                              : result<void>{};
        !passed && passed.error().code != errc::key_absent)
      return fail_database_change(
        context,
        make_error(passed.error().code, "Set " + quote_token(set) + ": " + passed.error().message));
  auto done = json_object::array();
  error failure;
  for (const auto& set : *sets) {
    json_object body;
    set_bytes_field(body, "set", set);
    const auto text = change(context, store, set, database, body);
    if (text) {
      done.push_back(std::move(body));
      if (!context.json())
        context.around().out << quote_token(set) << ": " << *text << std::flush;
    } else if (text.error().code != errc::key_absent) {
      failure.code = text.error().code;
      failure.message += (failure.message.empty() ? "Set " : " Set ") + quote_token(set) + ": "
                         + text.error().message;
    }
  }
  if (failure.code != errc::none)
    return fail_database_change(context, failure);
  return context.answer(
    "cli-entity-changes", {{"sets", done}},
    done.empty() ? "no set has a database. To move a set out of the store, name it.\n" : "");
}

template <set_change Change, set_check Check = nullptr>
int change_sets(call& context) {
  const auto& given = context.given();
  if (given.has("all") != given.operands.empty())
    return context.misuse("either SET or --all is required.");
  const auto database = open_named_database(context);
  if (!database || *database == nullptr)
    return context.misuse(database ? "--postgres is required." : database.error().message);
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  disable_default_timeout(context);
  if (given.has("all"))
    return change_all_sets(context, (*cluster)->client(), **database, Change, Check);
  json_object body;
  set_bytes_field(body, "set", given.operands[0]);
  const auto text = Change(context, (*cluster)->client(), given.operands[0], **database, body);
  return text ? context.answer("cli-entity-change", std::move(body), *text)
              : fail_database_change(context, text.error());
}

std::string describe_moved(const move_outcome& moved) {
  return std::to_string(moved.states) + " states, " + std::to_string(moved.rows) + " rows, "
         + std::to_string(moved.reminder_lists) + " lists of reminders and "
         + std::to_string(moved.stored_replies) + " stored replies";
}

void add_moved(const move_outcome& moved, json_object& body) {
  body["changed"] = moved.changed;
  body["states"] = moved.states;
  body["rows"] = moved.rows;
  body["reminder_lists"] = moved.reminder_lists;
  body["stored_replies"] = moved.stored_replies;
}

result<void> check_attachment(const call& context, const client& store, const std::string& set,
                              entity_database& database) {
  const auto& given = context.given();
  return given.has("dry-run") ? result<void>{}
                              : check_durable_attachment(store, set, database,
                                                         {.accept_loss = given.has("accept-loss")});
}

result<std::string> attach_set(call& context, const client& store, const std::string& set,
                               entity_database& database, json_object& body) {
  const auto& given = context.given();
  const bool is_dry_run = given.has("dry-run");
  const auto done = attach_durable_set(
    store, set, database,
    {is_dry_run, given.has("accept-loss"), progress_display(context, describe_moved)});
  if (!done)
    return done.error();
  add_moved(*done, body);
  body["changed"] = done->changed && !is_dry_run;
  if (!done->changed)
    return std::string{"already attached.\n"};
  auto text = (is_dry_run ? "would move " : "moved ") + describe_moved(*done) + " into SQL.";
  if (const auto& target = done->rolled_back_to) {
    body["rolled_back_to"] = target->value;
    text += " The store has been restored, so these are the states as of its revision "
            + std::to_string(target->value) + '.';
  }
  if (!done->loss.empty())
    body["loss"] = done->loss;
  text += done->loss.empty() ? "" : ' ' + printable(done->loss);
  return text + (is_dry_run ? "\n" : " Back up the database and the store now.\n");
}

result<std::string> detach_set(call& context, const client& store, const std::string& set,
                               entity_database& database, json_object& body) {
  const auto done = detach_durable_set(store, set, database,
                                       progress_display(context, describe_moved));
  if (!done)
    return done.error();
  add_moved(*done, body);
  return (done->changed ? "moved " + describe_moved(*done) + " into the store."
                        : "the data was already in the store; the detachment is finished now.")
         + " Start the hosts without the database.\n";
}

result<void> check_reconciliation(const call&, const client& store, const std::string& set,
                                  entity_database& database) {
  return check_durable_reconciliation(store, set, database);
}

result<std::string> reconcile_set(call&, const client& store, const std::string& set,
                                  entity_database& database, json_object& body) {
  if (const auto done = reconcile_durable_set(store, set, database); !done)
    return done.error();
  body["changed"] = true;
  return std::string{"reconciled.\n"};
}

result<std::string> adopt_set(call& context, const client& store, const std::string& set,
                              entity_database& database, json_object& body) {
  const auto done = adopt_durable_set(store, set, database, context.given().has("accept-loss"));
  if (!done)
    return done.error();
  body["changed"] = done->changed;
  body["lossy_partitions"] = done->lossy_partitions;
  body["states"] = done->states;
  if (!done->changed)
    return std::string{"the database matches the store, so nothing is lost.\n"};
  body["loss"] = done->losses;
  return "adopted " + std::to_string(done->states) + " states. " + printable(done->losses)
         + " The set is paused until 'quorate backup resume'.\n";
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

result<std::shared_ptr<entity_database>> open_named_database(const call& context) {
  if (!names_database(context))
    return std::shared_ptr<entity_database>{};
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
  const auto all = with_value("all", "", "all sets that have a database, which they must share");
  table.push_back(
    {"entity attach",
     "[SET]",
     0,
     1,
     "move a set's data into SQL",
     "Moves the states, rows, reminders and stored replies from the store, and from the tables of the releases 0.5.0 to 0.7.0, which stay unchanged (docs/postgres.md). The set must have no host meanwhile, but nodes and other sets may run. After an interruption, the same command continues the copy. A new set needs no command.",
     {{"entity attach orders --postgres postgresql://db/shop --dry-run",
       "checks and counts, while the hosts run"},
      {"entity attach --all --postgres postgresql://db/shop", "after the upgrade from 0.7.0"}},
     with_connection(
       {database_option(), all, with_value("dry-run", "", "only check and count the data"),
        with_value("accept-loss", "",
                   "continue although the tables of an earlier release lack states")}),
     change_sets<attach_set, check_attachment>});
  table.push_back(
    {"entity detach",
     "[SET]",
     0,
     1,
     "move a set's data back into the store",
     "The set must have no host meanwhile, and afterwards needs no database. If the data needs more than 90 % of the store's memory limit, the set stays attached. The command ends by deleting the set's rows in the database. After an interruption, repeat it.",
     {{"entity detach orders --postgres postgresql://db/shop",
       "keep all orders in the store again"}},
     with_connection({database_option(), all}),
     change_sets<detach_set>});
  table.push_back(
    {"entity reconcile",
     "[SET]",
     0,
     1,
     "check that a set's database matches the store",
     "Applies the changes that the database lacks, and names the cause if the two still differ (docs/postgres.md). After a restore or a forced recovery, hosts can't join the set until this command has given the database to the new cluster. It loses nothing, and hosts may keep running.",
     {{"entity reconcile --all --postgres postgresql://db/shop", "after a restore"}},
     with_connection({database_option(), all}),
     change_sets<reconcile_set, check_reconciliation>});
  table.push_back(
    {"entity adopt",
     "[SET]",
     0,
     1,
     "continue from a database that doesn't match the store",
     "For a store that was lost or restored alone, or a database that has lost changes (docs/postgres.md). The set keeps what the database has, and is paused. Without --accept-loss, the command only says what would be lost. After an interruption, repeat it.",
     {{"entity adopt --all --postgres postgresql://db/shop", "shows what would be lost"}},
     with_connection({database_option(), all,
                      with_value("accept-loss", "", "continue from the database's data")}),
     change_sets<adopt_set>});
  table.push_back(
    {"entity ddl",
     "",
     0,
     0,
     "print the SQL that creates the table and the views",
     "Hosts run the same statements if their role may (docs/postgres.md). The script is idempotent, and works in the current schema.",
     {{"entity ddl", "for psql"}},
     {},
     print_database_ddl});
}

} // namespace quorate::app
