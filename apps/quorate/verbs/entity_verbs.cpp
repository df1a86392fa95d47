// The `entity` subcommands, which inspect durable entities and manage their dead letters.
#include "quorate/durable/inspection.hpp"
#include "web/base64.hpp"
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_options.hpp"
#include "apps/quorate/kv/kv_text.hpp"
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

constexpr std::array<item_category, 4> item_categories{{
  {durable_item_kind::state, "states", "state"},
  {durable_item_kind::reminder, "reminders", "reminder"},
  {durable_item_kind::message, "messages", "message"},
  {durable_item_kind::dead_letter, "dead", "dead_letter"},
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
  out["base64"] = web::to_base64(item.bytes);
  if (category.kind == durable_item_kind::state)
    return out;
  set_bytes_field(out, "reminder", item.reminder);
  out["time_ms"] = item.time_ms;
  out["attempts"] = item.attempts;
  set_bytes_field(out, "cause", item.cause);
  return out;
}

/// The fields are printed as ASCII, so they can't contain a terminal's control characters.
std::string text_of_item(const durable_item& item) {
  auto out = quote_token(item.type) + '/' + std::to_string(item.version) + ' '
             + (item.json.empty() ? quote_token(item.bytes) : fields_of(item).dump(-1, ' ', true));
  if (!item.reminder.empty())
    out += ", named " + quote_token(item.reminder);
  if (item.time_ms != 0)
    out += (item.cause.empty() ? ", due " : ", failed ") + time_text(item.time_ms);
  if (item.attempts != 0)
    out += ", attempts " + std::to_string(item.attempts);
  return out + (item.cause.empty() ? "" : ": " + quote_last_field(item.cause)) + '\n';
}

/// Prints up to `--limit` items of each category: of the entity `key`, or of all entities.
int print_items(call& context, const std::vector<item_category>& categories,
                const std::string& key) {
  const auto limit = context.given().has("limit") ? parse_number_option(context.given(), "limit")
                                                  : result<std::uint64_t>{1'000};
  auto cluster = limit ? context.cluster() : limit.error();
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
      const auto page = list_durable_items(store, context.given().operands[0], category.kind, key,
                                           cursor);
      if (!page)
        return context.fail(page.error());
      cursor = page->next;
      for (const auto& item : page->items) {
        if (*limit != 0 && ++count > *limit)
          has_more = true;
        else if (context.json())
          items.push_back(object_of_item(category, item));
        else
          text += (key.empty() ? quote_token(item.key) : category.name) + ' ' + text_of_item(item);
      }
    } while (!cursor.empty() && count <= *limit);
  }
  if (!key.empty() && items.empty() && text.empty())
    return context.fail_with_advice(
      make_error(errc::key_absent, "Nothing is stored for that entity."),
      "'quorate entity ls' lists the sets, and 'quorate entity ls SET' their entities.");
  if (has_more && !context.json())
    context.around().err << "There are more items; --limit 0 lists all.\n";
  return context.answer("cli-entity-items", {{"items", std::move(items)}, {"more", has_more}},
                        text);
}

int print_entity_sets(call& context) {
  auto cluster = context.cluster();
  const auto sets = cluster ? list_durable_sets((*cluster)->client()) : cluster.error();
  if (!sets)
    return context.fail(sets.error());
  json_object body{{"sets", json_object::array()}};
  std::vector<std::vector<std::string>> rows{
    {"SET", "ENTITIES", "WITH REMINDERS", "MESSAGES", "DEAD LETTERS"}};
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
  return context.misuse("expected states, reminders, messages or dead, not '"
                        + printable(operands[1]) + "'.");
}

int show_entity(call& context) {
  const auto& key = context.given().operands[1];
  if (key.empty())
    return context.misuse("an entity's key can't be empty.");
  return print_items(context, {item_categories.begin(), item_categories.end()}, key);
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
  const auto count = Retries ? retry_dead_letters(store, operands[0], key)
                             : discard_dead_letters(store, operands[0], key);
  if (!count)
    return context.fail(count.error(), "entity ls", shell_quoted(operands[0]) + " dead");
  return context.answer("cli-entity-dead-letters", {{"count", *count}},
                        std::to_string(*count) + (*count == 1 ? " dead letter " : " dead letters ")
                          + (Retries ? "retried.\n" : "discarded.\n"));
}

} // namespace

void add_entity_verbs(verb_table& table) {
  const auto limit = with_value("limit", "N",
                                "print at most N items of a kind; default 1000, 0: all");
  const auto all = with_value("all", "", "the dead letters of all entities in the set");
  table.push_back(
    {"entity ls",
     "[SET [states|reminders|messages|dead]]",
     0,
     2,
     "list durable entities or their reminders",
     "Without SET, prints the counts of each set of durable entities (docs/durable.md). With SET, "
     "prints each entity's key and state, or the reminders, undelivered messages or dead letters.",
     {{"entity ls", "all sets"},
      {"entity ls accounts dead", "failed deliveries, with their errors"}},
     with_connection({limit}),
     list_entities});
  table.push_back(
    {"entity show",
     "SET KEY",
     2,
     2,
     "show a durable entity",
     "Prints the entity's committed state, reminders, undelivered messages and dead letters, "
     "without activating it. Exits with code 1 if nothing is stored for the key.",
     {{"entity show accounts ada", "inspect one account"}},
     with_connection({limit}),
     show_entity});
  table.push_back(
    {"entity retry",
     "SET [KEY]",
     1,
     2,
     "deliver dead letters again",
     "Moves dead letters to their entities' inboxes, where they get all attempts again.",
     {{"entity retry accounts --all", "after fixing a handler"}},
     with_connection({all}),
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
}

} // namespace quorate::app
