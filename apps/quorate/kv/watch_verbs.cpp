// `kv watch`: prints changes of keys as they happen.
#include "quorate/watch.hpp"
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/child.hpp"
#include "apps/quorate/kv/kv_options.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <ostream>
#include <utility>

namespace quorate::app {

namespace {

/// Maximum size of a value that is passed in an environment variable. Linux allows 128 KiB,
/// including the variable's name.
constexpr std::size_t env_variable_bytes_max = std::size_t{100} << 10;

const char* event_type_name(const key_event& x) {
  return x.erased ? "erase" : "put";
}

json_object event_to_json(const key_event& event, bool previous) {
  json_object body{{"event", event_type_name(event)}, {"revision", event.now.modified.value}};
  set_bytes_field(body, "key", event.now.key);
  if (!event.erased) {
    set_bytes_field(body, "value", event.now.value);
    body["created"] = event.now.created.value;
    body["version"] = event.now.version;
    body["lease"] = lease_json(event.now.lease);
  }
  if (previous)
    body["previous"] = event.before ? to_json_object(*event.before) : json_object{};
  return body;
}

/// Formats an event as `17 put KEY VALUE`, preceded by a line with the previous value, if any.
std::string text_of_event(const key_event& x) {
  const auto at = std::to_string(x.now.modified.value);
  return (x.before ? at + " was " + format_key_value_line(*x.before) : "") + at + ' '
         + event_type_name(x) + ' '
         + (x.erased ? quote_token(x.now.key) + '\n' : format_key_value_line(x.now));
}

/// Adds a QUORATE_WATCH_ variable, unless the value is too long or contains a NUL byte.
void add_watch_env_variable(child_command& to, const std::string& name, const std::string& value) {
  if (value.size() <= env_variable_bytes_max && value.find('\0') == std::string::npos)
    to.environment.emplace_back("QUORATE_WATCH_" + name, value);
}

/// Runs the `--exec` command for one event, and returns whether it succeeded. A failure is
/// reported, but doesn't stop the watch.
bool run_command_for_event(call& context, const std::string& script, const key_event& event) {
  child_command command;
  command.script = script;
  command.input = event.now.value;
  add_watch_env_variable(command, "EVENT", event_type_name(event));
  add_watch_env_variable(command, "REVISION", std::to_string(event.now.modified.value));
  add_watch_env_variable(command, "KEY", event.now.key);
  if (!event.erased)
    add_watch_env_variable(command, "VALUE", event.now.value);
  if (event.before)
    add_watch_env_variable(command, "PREVIOUS", event.before->value);
  const auto exit_status = run_child(command);
  if (exit_status && *exit_status == 0)
    return true;
  context.around().err << "quorate kv watch: revision " << event.now.modified.value << ": "
                       << (exit_status
                             ? "the command exited with code " + std::to_string(*exit_status) + '.'
                             : exit_status.error().message)
                       << '\n';
  return false;
}

/// Adds the oldest readable revision to a `compacted` error, so that the user knows where to
/// resume.
quorate::error explain_compacted_error(quorate::error failure) {
  if (failure.code == errc::compacted && failure.at)
    failure.message = "History starts at revision " + std::to_string(failure.at.value)
                      + "; earlier revisions are compacted.";
  return failure;
}

int process_watch_events(call& context, quorate::watch& changes, std::uint64_t events_max) {
  const auto command = context.given().value("exec");
  const bool previous = context.given().has("previous");
  int code = exit_ok;
  for (std::uint64_t event_count = 0;;) {
    const auto update = changes.next();
    if (!update)
      return context.fail(explain_compacted_error(update.error()));
    for (const auto& each : update->events) {
      if (command)
        code = run_command_for_event(context, *command, each) ? code : exit_failed;
      else if (!context.tell("cli-kv-event", event_to_json(each, previous), text_of_event(each)))
        return exit_ok; // The write error is reported when the process exits.
      if (++event_count == events_max)
        return code;
    }
  }
}

int watch_keys(call& context) {
  const auto& given = context.given();
  auto keys = parse_key_range_args(given);
  if (!keys)
    return context.fail(keys.error());
  const auto from = parse_number_option(given, "rev");
  if (!from)
    return context.fail(from.error());
  const auto events_max = parse_number_option(given, "events");
  if (!events_max)
    return context.fail(events_max.error());
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  context.take_any_time(); // An established watch has no time limit.
  watch_options options;
  options.from = revision{*from};
  options.previous = given.has("previous");
  auto changes = (*cluster)->client().watch(std::move(*keys), options);
  if (!changes)
    return context.fail(explain_compacted_error(changes.error()));
  return process_watch_events(context, *changes, *events_max);
}

} // namespace

void add_watch_subcommand(verb_table& table) {
  table.push_back(
    {"kv watch",
     "KEY",
     1,
     1,
     "watch a key or a range for changes",
     "Prints one line per change: the revision, put or erase, the key and the value. Runs until "
     "a signal arrives or --events is reached, and survives node failures. No change is skipped "
     "or repeated.\n"
     "With --exec, a shell runs COMMAND for each change instead, sequentially. COMMAND gets "
     "QUORATE_WATCH_EVENT, _REVISION, _KEY, _VALUE and, with --previous, _PREVIOUS in its "
     "environment. The value is also on standard input, because a variable holds no zero bytes "
     "and at most 100 KiB. If COMMAND fails, the watch reports that, continues, and finally "
     "exits with code 1.",
     {{"kv watch job/ --prefix", "from now on"},
      {"kv watch job/ --prefix --rev 17 --json", "from revision 17, one JSON object per line"},
      {"kv watch maintenance --events 1", "wait for a change"},
      {"kv watch site.conf --exec 'cat >site.conf && systemctl reload site'",
       "keep a file up to date"}},
     with_connection(concat_options(
       key_range_flags(), {with_value("rev", "REVISION", "the revision to start from"),
                           with_value("previous", "", "also print the previous value"),
                           with_value("events", "N", "exit after N changes"),
                           with_value("exec", "COMMAND", "run this command for each change")})),
     watch_keys});
}

} // namespace quorate::app
