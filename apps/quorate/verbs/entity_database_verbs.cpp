#include "apps/quorate/verbs/entity_database_verbs.hpp"

#include "quorate/durable/database.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/queue_arguments.hpp"

namespace quorate::app {

namespace {

std::string database_url(const call& context) {
  const auto url = context.given().value("postgres");
  return url ? *url : context.around().environment("QUORATE_POSTGRES").value_or("");
}

/// Calls `change(store, database)`, which returns the exit code.
template <class Change>
int with_set_database(call& context, Change change) {
  const auto database = open_database(context);
  if (!database)
    return context.misuse(database.error().message);
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  disable_default_timeout(context);
  return change((*cluster)->client(), **database);
}

int fail_database_change(call& context, const error& reason) {
  if (reason.code == errc::key_absent)
    return context.fail_with_advice(reason, "'quorate entity ls' lists the sets.");
  if (reason.code == errc::precondition_failed || reason.code == errc::database_unavailable)
    return context.fail_with_advice(reason,
                                    "See 'quorate help entity reconcile' and docs/postgres.md.");
  return context.fail(reason, "entity ls", "");
}

int reconcile_set(call& context) {
  return with_set_database(context, [&](const client& store, entity_database& database) {
    const auto& given = context.given();
    const auto done = reconcile_durable_set(store, given.operands[0], database,
                                            {given.has("roll-back"), given.has("accept-loss")});
    if (!done)
      return fail_database_change(context, done.error());
    json_object body;
    set_bytes_field(body, "set", given.operands[0]);
    body["changed"] = true;
    body["lossy_partitions"] = done->lossy_partitions;
    std::string text;
    if (const auto& target = done->rolled_back_to) {
      body["rolled_back_to"] = target->value;
      text += "rolled the database back to revision " + std::to_string(target->value) + ".\n";
    }
    if (done->lossy_partitions != 0)
      text += "accepted the loss of evicted states in " + std::to_string(done->lossy_partitions)
              + " of 64 partitions.\n";
    return context.answer("cli-entity-change", std::move(body), text + "reconciled.\n");
  });
}

int detach_set(call& context) {
  return with_set_database(context, [&](const client& store, entity_database& database) {
    const auto& set = context.given().operands[0];
    if (const auto done = detach_durable_set(store, set, database); !done)
      return fail_database_change(context, done.error());
    json_object body;
    set_bytes_field(body, "set", set);
    body["changed"] = true;
    return context.answer("cli-entity-change", std::move(body),
                          "detached; restart the hosts without the database.\n");
  });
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
    return make_error(errc::invalid_argument,
                      "this command was built with QUORATE_BUILD_POSTGRES=OFF.");
  return context.around().open_database(database_url(context));
}

void add_entity_database_verbs(verb_table& table) {
  table.push_back(
    {"entity reconcile",
     "SET",
     1,
     1,
     "make a set's database match the store",
     "Checks that the database has every evicted state, and lets the hosts export all other states "
     "again (docs/postgres.md). After a restore or a forced recovery, hosts can't join the set until "
     "this command has rolled the database back.",
     {{"entity reconcile orders --postgres postgresql://db/shop --roll-back", "after a restore"}},
     with_connection(
       {database_option(),
        with_value("roll-back", "", "delete the rows that are newer than a restored store"),
        with_value(
          "accept-loss", "",
          "use a database that lacks evicted states; those entities get an older state, or none")}),
     reconcile_set});
  table.push_back(
    {"entity detach",
     "SET",
     1,
     1,
     "move a set's evicted states back into the store",
     "Hosts may keep running, and afterwards need no database. If the states need more than 90 % of "
     "the store's memory limit, the set stays attached. The database keeps its rows. After an "
     "interruption, repeat the command.",
     {{"entity detach orders --postgres postgresql://db/shop", "before a downgrade to 0.4.0"}},
     with_connection({database_option()}),
     detach_set});
}

} // namespace quorate::app
