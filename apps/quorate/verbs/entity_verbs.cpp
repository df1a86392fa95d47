// The `entity` subcommands, which call, inspect, pause and remove durable entities, and manage
// their dead letters.
#include "quorate/access_control.hpp"
#include "quorate/durable.hpp"
#include "quorate/durable/inspection.hpp"
#include "quorate/internal/durable.hpp"
#include "runtime/base/text/base64.hpp"
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/entity_database_verbs.hpp"
#include "apps/quorate/verbs/entity_diagnosis_verbs.hpp"
#include "apps/quorate/verbs/entity_rewrite_verb.hpp"
#include "apps/quorate/verbs/entity_transfer_verbs.hpp"
#include "apps/quorate/verbs/queue_arguments.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <algorithm>
#include <array>
#include <ostream>

namespace quorate::app {

namespace {

struct item_category {
  durable_item_kind kind;
  const char* argument;
  const char* name;
};

constexpr std::array<item_category, 6> item_categories{{
  {durable_item_kind::state, "states", "state"},
  {durable_item_kind::reminder, "reminders", "reminder"},
  {durable_item_kind::message, "messages", "message"},
  {durable_item_kind::dead_letter, "dead", "dead_letter"},
  {durable_item_kind::question, "questions", "question"},
  {durable_item_kind::row, "rows", "row"},
}};

json_object fields_of(const durable_item& item) {
  return item.json.empty() ? json_object{} : json_object::parse(item.json);
}

json_object object_of_item(const item_category& category, const durable_item& item) {
  json_object out{{"kind", category.name}};
  set_bytes_field(out, "key", item.key);
  set_bytes_field(out, "type", item.type);
  out["version"] = item.version;
  out["fields"] = fields_of(item);
  out["base64"] = base::to_base64(item.bytes);
  if (category.kind == durable_item_kind::row) {
    set_bytes_field(out, "table", item.table);
    out["row_key"] = json_object::parse(item.row_key);
  }
  if (category.kind == durable_item_kind::state || category.kind == durable_item_kind::row)
    return out;
  set_bytes_field(out, "reminder", item.reminder);
  out["time_ms"] = item.time_ms;
  out["attempts"] = item.attempts;
  set_bytes_field(out, "cause", item.cause);
  if (!item.id.empty())
    set_bytes_field(out, "id", item.id);
  if (!item.note.empty())
    set_bytes_field(out, "note", item.note);
  if (item.is_answered)
    out["answered"] = true;
  return out;
}

/// The fields are printed as ASCII, so they can't contain a terminal's control characters.
std::string text_of_item(const item_category& category, const durable_item& item) {
  auto out = quote_token(item.type) + '/' + std::to_string(item.version) + ' '
             + (item.json.empty() ? quote_token(item.bytes)
                                  : json_object::parse(item.display_json).dump(-1, ' ', true));
  if (category.kind == durable_item_kind::row)
    out = quote_token(item.table) + ' ' + json_object::parse(item.row_key).dump(-1, ' ', true) + ' '
          + out;
  if (category.kind == durable_item_kind::message)
    out += ", id " + quote_token(item.id);
  if (!item.reminder.empty())
    out += ", named " + quote_token(item.reminder);
  if (!item.note.empty())
    out += ", " + printable(item.note);
  if (item.is_answered)
    out += ", answered as failed";
  if (item.time_ms != 0)
    out += (category.kind != durable_item_kind::dead_letter ? ", due " : ", failed ")
           + time_text(item.time_ms);
  if (item.attempts != 0)
    out += ", attempts " + std::to_string(item.attempts);
  return out + (item.cause.empty() ? "" : ": " + quote_last_field(item.cause)) + '\n';
}

/// Prints up to `--limit` items of each category: of the entity `key`, or of all entities.
int print_items(call& context, const std::vector<item_category>& categories,
                const std::string& key) {
  const auto limit = parse_number_option(context.given(), "limit", 1000, 0, UINT64_MAX);
  if (!limit)
    return context.misuse(limit.error().message);
  const auto database = open_named_database(context);
  if (!database)
    return context.misuse(database.error().message);
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  disable_default_timeout(context);
  const auto store = (*cluster)->client();
  auto items = json_object::array();
  std::string text;
  bool has_more = false;
  for (const auto& category : categories) {
    std::uint64_t count = 0;
    std::string cursor;
    do {
      const auto page = read_durable_page(store, context.given().operands[0], category.kind, key,
                                          cursor, database->get());
      if (!page && page.error().code == errc::unreachable && *database == nullptr
          && has_durable_database(store, context.given().operands[0]).value_or(false))
        return context.fail_with_advice(page.error(),
                                        "With --postgres URL, the command needs no host.");
      if (!page && page.error().code == errc::precondition_failed)
        return context.fail_with_advice(page.error(), "See docs/postgres.md.");
      if (!page)
        return context.fail(page.error());
      cursor = page->next;
      for (const auto& item : page->items) {
        if (*limit != 0 && ++count > *limit)
          has_more = true;
        else if (context.json())
          items.push_back(object_of_item(category, item));
        else
          text += (key.empty() ? quote_token(item.key) : category.name) + ' '
                  + text_of_item(category, item);
      }
    } while (!cursor.empty() && count <= *limit);
  }
  if (!key.empty() && items.empty() && text.empty())
    return context.fail_with_advice(
      make_error(errc::key_absent, "Nothing is stored for that entity."),
      "'quorate entity ls' lists the sets, and 'quorate entity ls SET' their entities.");
  if (has_more && !context.json())
    context.around().err << "There are more items; --limit 0 lists all.\n";
  json_object body{{"items", std::move(items)}, {"more", has_more}};
  // A role may be allowed to read the items, but not whether the set is paused.
  const auto paused = is_durable_set_paused(store, context.given().operands[0]);
  if (paused)
    body["paused"] = *paused;
  if (paused.value_or(false) && !context.json())
    context.around().err
      << "The set is paused; 'quorate entity resume' continues its deliveries.\n";
  return context.answer("cli-entity-items", std::move(body), text);
}

int print_entity_sets(call& context) {
  constexpr const char* in_sql = "in SQL";
  auto cluster = context.cluster();
  const auto sets = cluster ? list_durable_sets((*cluster)->client()) : cluster.error();
  if (!sets)
    return context.fail(sets.error());
  json_object body{{"sets", json_object::array()}};
  std::vector<std::vector<std::string>> rows{
    {"SET", "ENTITIES", "WITH REMINDERS", "MESSAGES", "DEAD LETTERS"}};
  const bool has_paused = std::any_of(sets->begin(), sets->end(),
                                      [](const durable_set_info& x) { return x.paused; });
  if (has_paused)
    rows.back().emplace_back("STATE");
  rows.back().insert(rows.back().end(), {"ROWS", "BYTES"});
  for (const auto& set : *sets) {
    auto& object = body["sets"].emplace_back();
    set_bytes_field(object, "name", set.name);
    rows.push_back({quote_token(set.name)});
    for (const auto& [name, count] :
         {std::pair{"entities", set.entities}, std::pair{"with_reminders", set.with_reminders},
          std::pair{"messages", set.messages}, std::pair{"dead_letters", set.dead_letters}}) {
      object[name] = count;
      rows.back().push_back(std::to_string(count));
    }
    object["stored_replies"] = set.stored_replies;
    object["rows"] = set.rows;
    object["paused"] = set.paused;
    object["has_database"] = set.has_database;
    object["bytes"] = set.bytes;
    object["is_size_estimated"] = set.is_size_estimated;
    if (set.has_database)
      rows.back()[1] = rows.back()[2] = in_sql;
    if (has_paused)
      rows.back().emplace_back(set.paused ? "paused" : "active");
    rows.back().push_back(set.has_database ? in_sql : std::to_string(set.rows));
    rows.back().push_back((set.is_size_estimated ? "~" : "") + std::to_string(set.bytes));
  }
  return context.answer("cli-entity-sets", std::move(body), table_text(rows));
}

int list_entities(call& context) {
  const auto& operands = context.given().operands;
  if (operands.empty())
    return context.given().has("limit") ? context.misuse("--limit needs a SET.")
                                        : print_entity_sets(context);
  for (const auto& category : item_categories)
    if (operands.size() == 1 || operands[1] == category.argument)
      return print_items(context, {category}, {});
  return context.misuse("expected states, reminders, messages, dead, questions or rows, not '"
                        + printable(operands[1]) + "'.");
}

int show_entity(call& context) {
  const auto& key = context.given().operands[1];
  if (key.empty())
    return context.misuse("an entity's key can't be empty.");
  return print_items(context, {item_categories.begin(), item_categories.end()}, key);
}

int call_entity(call& context) {
  const auto& operands = context.given().operands;
  const auto body = read_value_argument(context, operands.size() > 3 ? operands[3] : "{}");
  auto cluster = body ? context.cluster() : body.error();
  if (!cluster)
    return context.fail(cluster.error());
  auto store = (*cluster)->client();
  // Connecting to a mistyped name would create a shard set, and wait for its owners.
  range_options first_key;
  first_key.limit = 1;
  const auto found = store.range(permissions_for_shards(operands[0]).back().keys, first_key);
  if (found && found->entries.empty())
    return context.fail_with_advice(make_error(errc::key_absent, "No process hosts that set."),
                                    "'quorate shard ls' lists the sets.");
  const auto set = found ? durable_entities::connect(store, operands[0]) : found.error();
  const auto reply = set
                       ? set->request_json(operands[1], operands[2], *body,
                                           {context.given().value("idempotency-key").value_or("")})
                       : set.error();
  if (!reply)
    return context.fail_with_advice(
      reply.error(), reply.error().code == errc::outcome_unknown
                       ? "Repeat the request only with the same --idempotency-key."
                       : "The service's /openapi.json describes the messages that it exposes.");
  if (reply->failure.code != errc::none)
    return context.fail_with_advice(reply->failure,
                                    "The entity's handler has returned this error.");
  auto value = json_object::parse(reply->json);
  const auto text = value.dump(-1, ' ', true) + '\n';
  return context.answer("cli-entity-reply", {{"reply", std::move(value)}}, text);
}

/// Reports a failed change. The usual advice for these codes concerns nodes and single keys.
int fail_entity_change(call& context, const error& reason, const char* listed_items) {
  const auto& set = context.given().operands[0];
  switch (reason.code) {
  case errc::key_absent:
    return context.fail_with_advice(reason, "'quorate entity ls' lists the sets.");
  case errc::precondition_failed:
    return context.fail_with_advice(reason, "'quorate shard ls SET' lists the set's hosts.");
  case errc::too_many_keys:
    return context.fail_with_advice(reason, "'quorate entity ls SET dead' lists the dead letters.");
  default:
    return context.fail(reason, "entity ls", shell_quoted(set) + listed_items);
  }
}

/// Prints `text`: as the result if the set has changed, and otherwise as the reason for exit
/// code 1.
int report_entity_change(call& context, bool has_changed, const std::string& text) {
  json_object body;
  set_bytes_field(body, "set", context.given().operands[0]);
  body["changed"] = has_changed;
  if (!has_changed)
    context.around().err << "quorate " << context.given().which->path << ": " << text << '\n';
  return context.answer(has_changed ? exit_ok : exit_failed, "cli-entity-change", std::move(body),
                        has_changed ? text + '\n' : "");
}

template <bool Pauses>
int pause_or_resume_set(call& context) {
  const auto& set = context.given().operands[0];
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  const auto store = (*cluster)->client();
  const auto changed = Pauses ? pause_durable_set(store, set) : resume_durable_set(store, set);
  if (!changed)
    return fail_entity_change(context, changed.error(), "");
  if (*changed)
    return report_entity_change(context, true, Pauses ? "paused." : "resumed.");
  return report_entity_change(
    context, false, '\'' + printable(set) + (Pauses ? "' is already paused." : "' isn't paused."));
}

struct bulk_removal {
  const char* plural; ///< Also the name of the option.
  const char* singular;
  decltype(&remove_durable_messages) run;
};

const std::array<bulk_removal, 3> bulk_removals{{
  {"messages", "message", remove_durable_messages},
  {"replies", "reply", remove_durable_replies},
  {"questions", "question", remove_durable_questions},
}};

int remove_all_items(call& context, const client& store, const std::string& key,
                     const bulk_removal& removal) {
  const auto& set = context.given().operands[0];
  const auto count = removal.run(store, set, key);
  if (!count)
    return fail_entity_change(context, count.error(), " messages");
  json_object body;
  set_bytes_field(body, "set", set);
  body["count"] = *count;
  return context.answer("cli-entity-cleared", std::move(body),
                        std::to_string(*count) + ' '
                          + (*count == 1 ? removal.singular : removal.plural) + " removed.\n");
}

int remove_entity_items(call& context) {
  const auto& given = context.given();
  const auto& set = given.operands[0];
  const auto key = given.operands.size() > 1 ? given.operands[1] : std::string{};
  const auto reminder = given.value("reminder");
  const auto message = given.value("message");
  const auto index = given.value("index");
  const auto bulk_count = std::count_if(bulk_removals.begin(), bulk_removals.end(),
                                        [&](const auto& x) { return given.has(x.plural); });
  if (int{reminder.has_value()} + int{message.has_value()} + int{index.has_value()} + bulk_count
      > 1)
    return context.misuse(
      "--replies, --questions, --reminder, --message, --messages and --index are mutually exclusive.");
  if (given.operands.size() > 1 && key.empty())
    return context.misuse("an entity's key can't be empty.");
  if (index && !key.empty())
    return context.misuse("--index takes no key.");
  if (key.empty() && bulk_count == 0 && !index)
    return context.misuse("give the key of an entity, or --messages.");
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  disable_default_timeout(context);
  const auto store = (*cluster)->client();
  for (const auto& removal : bulk_removals)
    if (given.has(removal.plural))
      return remove_all_items(context, store, key, removal);
  const auto removed = reminder  ? remove_durable_reminder(store, set, key, *reminder)
                       : message ? remove_durable_message(store, set, key, *message)
                       : index   ? remove_durable_index(store, set, *index)
                                 : remove_durable_entity(store, set, key);
  if (removed)
    return report_entity_change(context, true, "removed.");
  if (removed.error().code == errc::key_absent)
    return report_entity_change(context, false, removed.error().message);
  return fail_entity_change(context, removed.error(),
                            reminder ? " reminders" : (message ? " messages" : ""));
}

template <bool Retries>
int resolve_dead_letters(call& context) {
  const auto& operands = context.given().operands;
  const auto key = operands.size() > 1 ? operands[1] : std::string{};
  if (context.given().has("all") != key.empty())
    return context.misuse("give either the key of an entity, or --all.");
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  disable_default_timeout(context);
  const auto store = (*cluster)->client();
  const auto retry = Retries ? redeliver_dead_letters(store, operands[0], key,
                                                      context.given().has("include-answered"))
                             : dead_letter_counts{};
  if (!retry)
    return fail_entity_change(context, retry.error(), " dead");
  const auto count = Retries ? retry->retried : discard_dead_letters(store, operands[0], key);
  if (!count)
    return fail_entity_change(context, count.error(), " dead");
  json_object body{{"count", *count}};
  if (retry->failing != 0)
    body["failing"] = retry->failing;
  if (retry->skipped != 0)
    body["skipped"] = retry->skipped;
  if (retry->skipped != 0 && !context.json())
    context.around().err
      << retry->skipped
      << " skipped, because their askers were told of the failure; --include-answered retries them.\n";
  const auto failing = retry->failing == 0 ? ""
                       : retry->failing == 1
                         ? "1 failing delivery is due now.\n"
                         : std::to_string(retry->failing) + " failing deliveries are due now.\n";
  return context.answer("cli-entity-dead-letters", std::move(body),
                        std::to_string(*count) + (*count == 1 ? " dead letter " : " dead letters ")
                          + (Retries ? "retried.\n" : "discarded.\n") + failing);
}

void add_entity_control_verbs(verb_table& table) {
  table.push_back(
    {"entity call",
     "SET KEY MESSAGE [JSON]",
     3,
     4,
     "send a request to a durable entity",
     "Sends a message that the service exposes, and prints the reply as JSON "
     "(docs/http.md). JSON defaults to {}; '-' reads it from standard input.",
     {{"entity call orders 17 cancel", "a message without fields"},
      {R"(entity call stock tea restock '{"count":5}' --idempotency-key d1)", "safe to repeat"}},
     with_connection({with_value("idempotency-key", "KEY",
                                 "requests to the entity with this key take effect once")}),
     call_entity});
  table.push_back(
    {"entity pause",
     "SET",
     1,
     1,
     "stop delivering the reminders and messages of a set",
     "Requests are still served, and new reminders and messages are stored. Exits with "
     "code 1 if the set is already paused.",
     {{"entity pause accounts", "while a handler is being fixed"}},
     with_connection(),
     pause_or_resume_set<true>});
  table.push_back({"entity resume",
                   "SET",
                   1,
                   1,
                   "end the pause of a set",
                   "Exits with code 1 if the set isn't paused.",
                   {{"entity resume accounts", "overdue reminders and messages are delivered"}},
                   with_connection(),
                   pause_or_resume_set<false>});
  table.push_back(
    {"entity rm",
     "SET [KEY]",
     1,
     2,
     "remove an entity, a reminder or messages",
     "Without an option, deletes the entity's state, rows, reminders, pending messages and dead letters. "
     "Its own questions are closed, and removed questions are answered with key_absent. "
     "Its stored replies stay, so that a repeated request isn't applied again. Exits with code 1 "
     "if the entity, reminder or message doesn't exist.\n"
     "Hosts may keep running. In a set in SQL, removing an entity, a reminder or replies needs a running host. "
     "So does removing an entity that has a change hook or an index.",
     {{"entity rm accounts ada", "the whole entity"},
      {"entity rm accounts ada --reminder hotel", "one reminder"},
      {"entity rm acounts --messages", "all messages to a mistyped set"}},
     with_connection(
       {with_value("reminder", "NAME", "only this reminder, and its dead letters"),
        with_value("message", "ID", "only this pending message; 'entity show' prints the ids"),
        with_value("messages", "", "only the pending messages; without KEY, of all entities"),
        with_value("replies", "",
                   "likewise the stored replies; a repeated request then runs again"),
        with_value("questions", "", "likewise the records of questions that will get no reply"),
        with_value("index", "NAME",
                   "the entries of this index; hosts that have it fill it again")}),
     remove_entity_items});
}

} // namespace

void add_entity_verbs(verb_table& table) {
  const auto limit = with_value("limit", "N",
                                "print at most N items of a kind; default 1000, 0: all");
  const auto all = with_value("all", "", "the dead letters of all entities in the set");
  table.push_back(
    {"entity ls",
     "[SET [states|reminders|messages|dead|questions|rows]]",
     0,
     2,
     "list durable entities or their reminders",
     "Without SET, prints the counts of each set of durable entities (docs/durable.md), and the "
     "bytes of its keys and values; ~ marks a size that is extrapolated from the first keys. With SET, "
     "prints each entity's key and state, or the reminders, undelivered messages, dead letters, unanswered questions or rows. "
     "The items of a set in SQL aren't counted, and listing them needs a running host or --postgres.",
     {{"entity ls", "all sets"},
      {"entity ls accounts dead", "failed deliveries, with their errors"}},
     with_connection({limit, database_option()}),
     list_entities});
  table.push_back(
    {"entity show",
     "SET KEY",
     2,
     2,
     "show a durable entity",
     "Prints the entity's committed state, reminders, undelivered messages, dead letters, unanswered questions and rows, "
     "without activating it. Exits with code 1 if nothing is stored for the key. A set in "
     "SQL needs a running host or --postgres.",
     {{"entity show accounts ada", "inspect one account"}},
     with_connection({limit, database_option()}),
     show_entity});
  table.push_back(
    {"entity retry",
     "SET [KEY]",
     1,
     2,
     "retry dead letters and failing deliveries now",
     "Gives dead letters all attempts again. A message goes in front of the messages that wait in "
     "its inbox. A reminder is due immediately, and can be cancelled again. "
     "If the entity has a reminder or a newer dead "
     "letter of the same name, a reminder's letter is deleted, and isn't counted. "
     "Questions whose askers have been told of the failure are skipped. "
     "A failing or held message or reminder runs without waiting for its next attempt.",
     {{"entity retry accounts --all", "after fixing a handler"}},
     with_connection({all, with_value("include-answered", "",
                                      "also those questions; they send no second reply")}),
     resolve_dead_letters<true>});
  table.push_back({"entity discard",
                   "SET [KEY]",
                   1,
                   2,
                   "delete dead letters",
                   "Deletes dead letters permanently. States, reminders and inboxes stay.",
                   {{"entity discard accounts ada", "give up on one account's dead letters"}},
                   with_connection({all}),
                   resolve_dead_letters<false>});
  add_entity_control_verbs(table);
  add_entity_diagnosis_verbs(table);
  add_entity_transfer_verbs(table);
  add_entity_rewrite_verb(table);
  add_entity_database_verbs(table);
}

} // namespace quorate::app
