// `kv get`, `kv ls`, `kv put` and `kv del`.
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_options.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <ostream>
#include <utility>

namespace quorate::app {

namespace {

/// The maximum value size that the store accepts (see `client`). Standard input is not read beyond
/// this size.
constexpr std::size_t value_bytes_max = std::size_t{2} << 20;

result<condition> parse_cas_condition(const invocation& given) {
  const auto typed = given.value("cas");
  if (!typed)
    return any;
  if (*typed == "absent")
    return absent;
  const auto number = parse_number(*typed, 1, UINT64_MAX);
  if (!number)
    return make_error(errc::invalid_argument,
                      "--cas must be 'absent' or a revision: " + number.error().message);
  return matches(quorate::revision{*number});
}

// -- get and ls -----------------------------------------------------------------------------------

/// Prints the raw value without a trailing newline, because it may be the content of a file.
int show_value(call& context, const std::string& key, const std::optional<versioned_value>& found) {
  json_object body;
  set_bytes_field(body, "key", key);
  body["found"] = found.has_value();
  if (!found) {
    context.around().err << "quorate kv get: '" << printable(key) << "' has no value.\n";
    return context.answer(exit_failed, "cli-kv-value", std::move(body), "");
  }
  set_bytes_field(body, "value", found->value);
  body["revision"] = found->revision.value;
  return context.answer("cli-kv-value", std::move(body), found->value);
}

int get_single_key(call& context, const range_request& request) {
  const auto& key = context.given().operands[0];
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  auto client = (*cluster)->client();
  if (!request.how.at) { // A plain get also works on clusters without history.
    const auto found = client.get(key, request.how.level);
    return found ? show_value(context, key, *found) : context.fail(found.error());
  }
  const auto past = client.range(request.keys, request.how);
  if (!past)
    return context.fail(past.error());
  if (past->entries.empty())
    return show_value(context, key, std::nullopt);
  const auto& entry = past->entries.front();
  return show_value(context, key, versioned_value{entry.value, entry.modified});
}

int show_range(call& context, range_request request) {
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  if (!context.given().value("timeout")) // A long paginated read has no default timeout.
    context.take_any_time();
  const auto found = (*cluster)->client().range(std::move(request.keys), request.how);
  if (!found)
    return context.fail(found.error());
  return context.json() ? context.answer("cli-kv-range", to_json_object(*found, request.how), {})
                        : context.answer({}, {}, format_range_result(*found, request.how));
}

int run_kv_get(call& context) {
  const auto& given = context.given();
  const auto request = parse_range_request(given);
  if (!request)
    return context.fail(request.error());
  const bool several = has_range_option(given) || given.has("keys-only") || given.has("count-only");
  return several ? show_range(context, *request) : get_single_key(context, *request);
}

int list_keys(call& context) {
  const auto options = parse_range_options(context.given());
  if (!options)
    return context.fail(options.error());
  range_request request{prefix(context.given().operands.empty() ? "" : context.given().operands[0]),
                        *options};
  request.how.keys_only = true;
  return show_range(context, std::move(request));
}

// -- put ------------------------------------------------------------------------------------------

int print_put_result(call& context, const put_request& request, revision written_at,
                     const std::optional<key_value>& previous) {
  json_object body;
  set_bytes_field(body, "key", request.key);
  body["revision"] = written_at.value;
  auto text = "written at revision " + std::to_string(written_at.value) + ".\n";
  if (request.previous) {
    body["previous"] = previous ? to_json_object(*previous) : json_object{};
    text += previous ? "was " + format_key_value_line(*previous) : "it had no value.\n";
  }
  return context.answer("cli-kv-write", std::move(body), text);
}

/// Runs a put as a one-step transaction, which can combine a condition with a lease or with
/// returning the previous value.
int put_by_txn(call& context, client store, const put_request& request,
               const condition& precondition) {
  txn transaction;
  if (precondition.what() == condition::kind::absent)
    transaction.when.push_back(is_absent(request.key));
  else if (precondition.what() == condition::kind::matches)
    transaction.when.push_back(is_unchanged(request.key, precondition.expected()));
  transaction.then.emplace_back(request);
  range_request read_current{only(request.key), {}};
  read_current.how.keys_only = true;
  transaction.otherwise.emplace_back(std::move(read_current));
  const auto done = store.run(std::move(transaction));
  if (!done)
    return context.fail(done.error(), "kv get", shell_quoted(request.key));
  if (const auto* put = std::get_if<put_result>(&done->steps.at(0)))
    return print_put_result(context, request, done->at, put->previous);
  auto refused = make_error(errc::precondition_failed);
  if (const auto* found = std::get_if<range_result>(&done->steps.at(0)); !found->entries.empty())
    refused.at = found->entries.front().modified;
  return context.fail(refused);
}

int run_kv_put(call& context) {
  const auto precondition = parse_cas_condition(context.given());
  if (!precondition)
    return context.fail(precondition.error());
  auto request = parse_put_request(context.given());
  if (!request)
    return context.fail(request.error());
  if (request->value == "-") {
    auto bytes = read_all(context.around().in, value_bytes_max, "standard input");
    if (!bytes)
      return context.fail(bytes.error());
    request->value = std::move(*bytes);
  }
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  if (request->lease || request->keep_lease || request->previous)
    return put_by_txn(context, (*cluster)->client(), *request, *precondition);
  const auto written = (*cluster)->client().put(request->key, request->value, *precondition);
  if (!written)
    return context.fail(written.error(), "kv get", shell_quoted(request->key));
  return print_put_result(context, *request, *written, std::nullopt);
}

// -- erase ----------------------------------------------------------------------------------------

int erase_single_key(call& context, const condition& precondition) {
  const auto& key = context.given().operands[0];
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  const auto erased = (*cluster)->client().erase(key, precondition);
  if (!erased)
    return context.fail(erased.error(), "kv get", shell_quoted(key));
  json_object body;
  set_bytes_field(body, "key", key);
  body["revision"] = erased->value;
  return context.answer("cli-kv-write", std::move(body),
                        "it has no value at revision " + std::to_string(erased->value) + ".\n");
}

int run_kv_erase(call& context) {
  const auto& given = context.given();
  const auto precondition = parse_cas_condition(given);
  if (!precondition)
    return context.fail(precondition.error());
  auto request = parse_erase_request(given);
  if (!request)
    return context.fail(request.error());
  if (!has_range_option(given) && !request->previous)
    return erase_single_key(context, *precondition);
  if (given.has("cas"))
    return context.misuse("--cas applies to one key; use 'quorate kv txn' for several keys.");
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  const auto done = (*cluster)->client().erase(std::move(*request));
  if (!done)
    return context.fail(done.error(), "kv ls", shell_quoted(given.operands[0]));
  auto text = std::to_string(done->count) + (done->count == 1 ? " key" : " keys")
              + " erased; revision " + std::to_string(done->at.value) + ".\n";
  for (const auto& each : done->previous)
    text += "was " + format_key_value_line(each);
  return context.answer("cli-kv-erasure", to_json_object(*done), text);
}

// -- subcommand definitions -----------------------------------------------------------------------

option cas_option(std::string help) {
  return with_value("cas", "REVISION", std::move(help));
}

void add_read_subcommands(verb_table& table) {
  table.push_back(
    {"kv get",
     "KEY",
     1,
     1,
     "read a key, or a range of keys",
     "Prints the value's bytes without a trailing newline. Exits with code 1 if the key doesn't "
     "exist.\n"
     "For a range, prints one line per key: the key, a space, the value. Anything but plain text "
     "is quoted as 'kv txn' expects it.",
     {{"kv get greeting", "the value"},
      {"kv get greeting --json", "with its revision; base64 if the value isn't UTF-8"},
      {"kv get greeting --rev 17", "the value at revision 17"},
      {"kv get job/ --prefix", "all keys with the prefix job/"},
      {"kv get job/ --prefix --sort-by modified --descending --limit 3", "the three newest"},
      {"kv get greeting --keys-only --json", "its creation revision, version and lease"}},
     with_connection(concat_options(concat_options(key_range_flags(), range_read_flags()),
                                    {with_value("keys-only", "", "without values")})),
     run_kv_get});
  table.push_back(
    {"kv ls",
     "[PREFIX]",
     0,
     1,
     "list keys",
     "Prints one key per line, and succeeds even if there is none. Without --timeout, a "
     "long listing has no time limit.",
     {{"kv ls", "all"},
      {"kv ls job/", "the keys with the prefix job/"},
      {"kv ls job/ --count-only", "their number"}},
     with_connection(range_read_flags()),
     list_keys});
}

} // namespace

void add_kv_subcommands(verb_table& table) {
  add_read_subcommands(table);
  table.push_back(
    {"kv put",
     "KEY VALUE|-",
     2,
     2,
     "write a key",
     "With '-', the value is read from standard input, up to 2 MiB. Put '--' before a value that "
     "starts with '-'.",
     {{"kv put greeting hello", "write unconditionally"},
      {"kv put greeting hello --cas absent", "only if the key doesn't exist"},
      {"kv put greeting bye --cas 17", "only if it was last written at revision 17"},
      {"kv put image - <image.png", "from a file"},
      {"kv put greeting bye --previous", "also print the previous value"}},
     with_connection(concat_options(
       {cas_option("compare-and-swap: write only if the key was last written at this revision, or "
                   "with 'absent' if it doesn't exist")},
       flags_for_put())),
     run_kv_put});
  table.push_back(
    {"kv del",
     "KEY",
     1,
     1,
     "delete a key, or a range of keys",
     "Deleting a missing key succeeds. With --previous, at most 100,000 keys can be deleted at "
     "once.",
     {{"kv del greeting", "delete unconditionally"},
      {"kv del job/ --prefix", "all keys with the prefix job/"}},
     with_connection(concat_options(
       concat_options({cas_option("delete only if the key was last written at this revision")},
                      key_range_flags()),
       flags_for_erase())),
     run_kv_erase});
}

} // namespace quorate::app
