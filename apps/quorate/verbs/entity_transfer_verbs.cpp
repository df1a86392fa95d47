#include "apps/quorate/verbs/entity_transfer_verbs.hpp"

#include "quorate/durable/transfer.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/entity_database_verbs.hpp"
#include "apps/quorate/verbs/progress_display.hpp"
#include "apps/quorate/verbs/queue_arguments.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <fstream>

namespace quorate::app {

namespace {

std::string counted_entities(std::uint64_t count) {
  return std::to_string(count) + (count == 1 ? " entity" : " entities");
}

/// Prints the failures on standard error, and returns them as JSON.
json_object report_transfer_failures(call& context, const transfer_failures& failures) {
  auto& err = context.around().err;
  json_object out{{"count", failures.count}, {"listed", json_object::array()}};
  for (const auto& each : failures.listed) {
    auto& row = out["listed"].emplace_back(json_object{{"line", each.line}});
    set_bytes_field(row, "key", each.key);
    row["cause"] = printable(each.cause);
    err << "quorate " << context.given().which->path << ": "
        << (each.line != 0 ? "line " + std::to_string(each.line) + ": " : "")
        << (each.key.empty() ? "" : '\'' + printable(each.key) + "': ") << printable(each.cause)
        << '\n';
  }
  if (failures.count > failures.listed.size())
    err << failures.count - failures.listed.size() << " more aren't listed.\n";
  return out;
}

// -- export ---------------------------------------------------------------------------------------

std::string export_summary(const export_outcome& outcome) {
  return counted_entities(outcome.entities) + " with " + std::to_string(outcome.rows)
         + (outcome.rows == 1 ? " row exported" : " rows exported")
         + (outcome.refused.count == 0 ? ""
                                       : "; " + std::to_string(outcome.refused.count) + " refused");
}

int export_entities(call& context) {
  const auto& given = context.given();
  export_options options;
  options.is_prefix = given.has("prefix");
  options.omits_pending = given.has("omit-pending");
  options.key = given.operands.size() > 1 ? given.operands[1] : given.value("prefix").value_or("");
  if (given.operands.size() > 1 && (options.is_prefix || options.key.empty()))
    return context.misuse("give either a key that isn't empty, or --prefix.");
  const auto timeout = parse_duration_option(given, "timeout", options.retry_timeout);
  const auto database = open_named_database(context);
  if (!timeout || !database)
    return context.misuse((timeout ? database.error() : timeout.error()).message);
  options.retry_timeout = *timeout;
  options.database = *database;
  options.progress = progress_display(context, export_summary);
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  context.take_any_time();
  const auto done = export_durable_entities((*cluster)->client(), given.operands[0],
                                            context.around().out, options);
  if (!done && !context.around().out)
    return context.fail_with_advice(done.error(), "Check the free space of the output's disk.");
  if (!done)
    return fail_bulk_operation(context, done.error());
  if (given.operands.size() > 1 && done->entities + done->refused.count == 0)
    return context.fail_with_advice(
      make_error(errc::key_absent, "That entity has no state, rows or reminders."),
      "'quorate entity ls SET' lists the entities.");
  report_transfer_failures(context, done->refused);
  context.around().err << export_summary(*done) << ".\n";
  return done->refused.count == 0 ? exit_ok : exit_failed;
}

// -- import ---------------------------------------------------------------------------------------

/// Copies a pipe into a file without a name, because an import reads its input twice.
result<void> spool_input(const call& context, std::istream& from, std::fstream& to) {
  const auto directory = context.around().environment("TMPDIR").value_or("/tmp");
  auto path = directory + "/quorate-import-XXXXXX";
  if (const int file = ::mkstemp(path.data()); file >= 0) {
    to.open(path, std::ios::in | std::ios::out | std::ios::binary);
    ::unlink(path.c_str());
    ::close(file);
  }
  for (std::array<char, 65'536> block{}; to.is_open() && to && from;)
    to.write(block.data(), from.read(block.data(), block.size()).gcount());
  if (from.bad())
    return make_error(errc::invalid_argument, "The input can't be read.");
  if (!to.is_open() || !to.flush() || !to.seekg(0))
    return make_error(errc::invalid_argument, "The input can't be copied to " + directory
                                                + ". Give a file, or set TMPDIR.");
  return {};
}

std::string import_summary(const import_outcome& outcome) {
  return counted_entities(outcome.entities) + " checked: " + std::to_string(outcome.created)
         + " created, " + std::to_string(outcome.replaced) + " replaced, "
         + std::to_string(outcome.unchanged) + " unchanged, "
         + std::to_string(outcome.conflicts.count) + " in conflict";
}

int report_import(call& context, const import_outcome& outcome, const import_options& options) {
  json_object body;
  set_bytes_field(body, "set", context.given().operands[0]);
  body.update(json_object{{"dry_run", options.is_dry_run},
                          {"entities", outcome.entities},
                          {"created", outcome.created},
                          {"replaced", outcome.replaced},
                          {"unchanged", outcome.unchanged},
                          {"bad_lines", report_transfer_failures(context, outcome.bad_lines)},
                          {"conflicts", report_transfer_failures(context, outcome.conflicts)}});
  auto& err = context.around().err;
  auto text = (options.is_dry_run ? "Dry run: " : "") + import_summary(outcome) + ".\n";
  if (const auto count = outcome.bad_lines.count; count != 0)
    text = std::to_string(count) + (count == 1 ? " line is" : " lines are")
           + " bad, so nothing was changed.\n";
  if (outcome.conflicts.count != 0)
    err << "--overwrite replaces an entity that still has its line's stamp, or that of --stamp.\n";
  return context.answer(outcome.bad_lines.count + outcome.conflicts.count == 0 ? exit_ok
                                                                               : exit_failed,
                        "cli-entity-import", std::move(body), text);
}

int import_entities(call& context) {
  const auto& given = context.given();
  import_options options{given.has("overwrite"), given.value("stamp").value_or(""),
                         given.has("dry-run")};
  if (given.has("stamp") && (!options.overwrites || options.stamp.empty()))
    return context.misuse("--stamp needs a value, and --overwrite.");
  const auto timeout = parse_duration_option(given, "timeout", options.retry_timeout);
  if (!timeout)
    return context.misuse(timeout.error().message);
  options.retry_timeout = *timeout;
  options.progress = progress_display(context, import_summary);
  const bool has_file = given.operands.size() > 1 && given.operands[1] != "-";
  std::ifstream file;
  if (has_file)
    file.open(given.operands[1], std::ios::binary);
  if (has_file && !file)
    return context.misuse("the file " + printable(given.operands[1]) + " can't be opened.");
  std::fstream copy;
  if (!has_file || file.tellg() == std::istream::pos_type(-1))
    if (const auto copied = spool_input(context, has_file ? file : context.around().in, copy);
        !copied)
      return context.misuse(copied.error().message);
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  context.take_any_time();
  std::istream& input = copy.is_open() ? static_cast<std::istream&>(copy) : file;
  const auto done = import_durable_entities((*cluster)->client(), given.operands[0], input,
                                            options);
  return done ? report_import(context, *done, options) : fail_bulk_operation(context, done.error());
}

} // namespace

void add_entity_transfer_verbs(verb_table& table) {
  table.push_back(
    {"entity export",
     "SET [KEY]",
     1,
     2,
     "print entities as JSON Lines",
     "Prints one entity, those with a prefix, or all, and needs no host (docs/durable-operations.md). A set "
     "with a database needs --postgres. The export has the states, rows, reminders and expiries."
     " An entity with pending messages, open questions or dead letters is refused. Exits with "
     "code 1 if any entity is refused, and names up to 1,000 of them.",
     {{"entity export stock tea", "one entity, to repair it"},
      {"entity export orders --prefix 2027- --postgres postgresql://db/shop", "from a set in SQL"}},
     with_connection({with_value("prefix", "TEXT", "the entities whose keys start with this text"),
                      with_value("omit-pending", "",
                                 "accept the loss of pending messages, questions and dead letters"),
                      database_option()}),
     export_entities});
  table.push_back(
    {"entity import",
     "SET [FILE]",
     1,
     2,
     "write entities from JSON Lines",
     "The running hosts check all lines, and then create the absent entities with their "
     "reminders and expiries (docs/durable-operations.md). Without FILE, reads standard input. An import "
     "doesn't change pending messages, open questions or stored replies.\n"
     "Exits with code 1 if a line is bad, which changes nothing, or if an entity is in conflict,"
     " which skips that entity. A step that fails is retried for one minute, or for --timeout. "
     "The command is safe to repeat, and needs the permission --entities.",
     {{"entity import stock stock.jsonl --dry-run", "count what would change"},
      {"entity import stock tea.jsonl --overwrite", "write an edited export back"}},
     with_connection(
       {with_value("overwrite", "", "replace the entities that haven't changed since their export"),
        with_value("stamp", "STAMP", "for a single entity: the stamp that it must have instead"),
        with_value("dry-run", "", "show what would happen, and change nothing")}),
     import_entities});
}

} // namespace quorate::app
