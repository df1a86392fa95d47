// `kv get`, `kv ls`, `kv put` and `kv erase`.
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

/// The store's own limit (see `client`): what is longer isn't read to its end.
constexpr std::size_t value_bytes_max = std::size_t{2} << 20;

result<condition> condition_from(const invocation& given) {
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

/// The value's bytes as they are, without a newline of ours: it may be a file's content.
int show_value(call& in, const std::string& key, const std::optional<versioned_value>& found) {
  json_object body;
  put_bytes(body, "key", key);
  body["found"] = found.has_value();
  if (!found) {
    in.around().err << "quorate kv get: '" << printable(key) << "' has no value.\n";
    return in.answer(exit_failed, "cli-kv-value", std::move(body), "");
  }
  put_bytes(body, "value", found->value);
  body["revision"] = found->revision.value;
  return in.answer("cli-kv-value", std::move(body), found->value);
}

int get_one(call& in, const range_request& request) {
  const auto& key = in.given().operands[0];
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  auto client = (*reached)->client();
  if (!request.how.at) { // Which a cluster without history answers, too.
    const auto found = client.get(key, request.how.level);
    return found ? show_value(in, key, *found) : in.fail(found.error());
  }
  const auto then = client.range(request.keys, request.how);
  if (!then)
    return in.fail(then.error());
  if (then->entries.empty())
    return show_value(in, key, std::nullopt);
  const auto& only_one = then->entries.front();
  return show_value(in, key, versioned_value{only_one.value, only_one.modified});
}

int show_range(call& in, range_request what) {
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  if (!in.given().value("timeout")) // Many pages take as long as they need, if nobody objects.
    in.take_any_time();
  const auto found = (*reached)->client().range(std::move(what.keys), what.how);
  if (!found)
    return in.fail(found.error());
  return in.json() ? in.answer("cli-kv-range", object_of(*found, what.how), {})
                   : in.answer({}, {}, text_of(*found, what.how));
}

int get(call& in) {
  const auto& given = in.given();
  const auto what = range_from(given);
  if (!what)
    return in.fail(what.error());
  const bool several = names_range(given) || given.has("keys-only") || given.has("count-only");
  return several ? show_range(in, *what) : get_one(in, *what);
}

int ls(call& in) {
  const auto how = reading_from(in.given());
  if (!how)
    return in.fail(how.error());
  range_request what{prefix(in.given().operands.empty() ? "" : in.given().operands[0]), *how};
  what.how.keys_only = true;
  return show_range(in, std::move(what));
}

// -- put ------------------------------------------------------------------------------------------

int tell_written(call& in, const put_request& what, revision at,
                 const std::optional<key_value>& had) {
  json_object body;
  put_bytes(body, "key", what.key);
  body["revision"] = at.value;
  auto text = "written at revision " + std::to_string(at.value) + ".\n";
  if (what.previous) {
    body["previous"] = had ? object_of(*had) : json_object{};
    text += had ? "was " + line_of(*had) : "it had no value.\n";
  }
  return in.answer("cli-kv-write", std::move(body), text);
}

/// A condition with a lease, or with an answer: a transaction of one step.
int put_by_txn(call& in, client store, const put_request& request, const condition& pre) {
  txn all;
  if (pre.what() == condition::kind::absent)
    all.when.push_back(is_absent(request.key));
  else if (pre.what() == condition::kind::matches)
    all.when.push_back(is_unchanged(request.key, pre.expected()));
  all.then.emplace_back(request);
  range_request now{only(request.key), {}};
  now.how.keys_only = true;
  all.otherwise.emplace_back(std::move(now));
  const auto done = store.run(std::move(all));
  if (!done)
    return in.fail(done.error(), "kv get", shell_quoted(request.key));
  if (const auto* put = std::get_if<put_result>(&done->steps.at(0)))
    return tell_written(in, request, done->at, put->previous);
  auto refused = make_error(errc::precondition_failed);
  if (const auto* found = std::get_if<range_result>(&done->steps.at(0)); !found->entries.empty())
    refused.at = found->entries.front().modified;
  return in.fail(refused);
}

int put(call& in) {
  const auto pre = condition_from(in.given());
  if (!pre)
    return in.fail(pre.error());
  auto request = put_from(in.given());
  if (!request)
    return in.fail(request.error());
  if (request->value == "-") {
    auto bytes = read_all(in.around().in, value_bytes_max, "standard input");
    if (!bytes)
      return in.fail(bytes.error());
    request->value = std::move(*bytes);
  }
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  if (request->lease || request->keep_lease || request->previous)
    return put_by_txn(in, (*reached)->client(), *request, *pre);
  const auto written = (*reached)->client().put(request->key, request->value, *pre);
  if (!written)
    return in.fail(written.error(), "kv get", shell_quoted(request->key));
  return tell_written(in, *request, *written, std::nullopt);
}

// -- erase ----------------------------------------------------------------------------------------

int erase_one(call& in, const condition& pre) {
  const auto& key = in.given().operands[0];
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  const auto erased = (*reached)->client().erase(key, pre);
  if (!erased)
    return in.fail(erased.error(), "kv get", shell_quoted(key));
  json_object body;
  put_bytes(body, "key", key);
  body["revision"] = erased->value;
  return in.answer("cli-kv-write", std::move(body),
                   "it has no value at revision " + std::to_string(erased->value) + ".\n");
}

int erase(call& in) {
  const auto& given = in.given();
  const auto pre = condition_from(given);
  if (!pre)
    return in.fail(pre.error());
  auto request = erasure_from(given);
  if (!request)
    return in.fail(request.error());
  if (!names_range(given) && !request->previous)
    return erase_one(in, *pre);
  if (given.has("cas"))
    return in.misuse("--cas applies to one key; use 'quorate kv txn' for several keys.");
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  const auto done = (*reached)->client().erase(std::move(*request));
  if (!done)
    return in.fail(done.error(), "kv ls", shell_quoted(given.operands[0]));
  auto text = std::to_string(done->count) + (done->count == 1 ? " key" : " keys")
              + " erased; revision " + std::to_string(done->at.value) + ".\n";
  for (const auto& each : done->previous)
    text += "was " + line_of(each);
  return in.answer("cli-kv-erasure", object_of(*done), text);
}

// -- the table ------------------------------------------------------------------------------------

option compare_option(std::string help) {
  return with_value("cas", "REVISION", std::move(help));
}

void add_reading(verb_table& to) {
  to.push_back(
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
     with_connection(joined(joined(range_options_of_keys(), reading_options()),
                            {with_value("keys-only", "", "without values")})),
     get});
  to.push_back({"kv ls",
                "[PREFIX]",
                0,
                1,
                "list keys",
                "Prints one key per line, and succeeds even if there is none. Without --timeout, a "
                "long listing has no time limit.",
                {{"kv ls", "all"},
                 {"kv ls job/", "the keys with the prefix job/"},
                 {"kv ls job/ --count-only", "their number"}},
                with_connection(reading_options()),
                ls});
}

} // namespace

void add_kv_verbs(verb_table& to) {
  add_reading(to);
  to.push_back(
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
     with_connection(
       joined({compare_option(
                "compare-and-swap: write only if the key was last written at this revision, or "
                "with 'absent' if it doesn't exist")},
              putting_options())),
     put});
  to.push_back(
    {"kv erase",
     "KEY",
     1,
     1,
     "delete a key, or a range of keys",
     "Deleting a missing key succeeds. With --previous, at most 100,000 keys can be deleted at "
     "once.",
     {{"kv erase greeting", "delete unconditionally"},
      {"kv erase job/ --prefix", "all keys with the prefix job/"}},
     with_connection(
       joined(joined({compare_option("delete only if the key was last written at this revision")},
                     range_options_of_keys()),
              erasing_options())),
     erase});
}

} // namespace quorate::app
