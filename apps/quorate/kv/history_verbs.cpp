// `kv compact`, `kv limit-history` and `kv status`.
#include "quorate/option_list.hpp"
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <algorithm>
#include <utility>

namespace quorate::app {

namespace {

/// Parses a size such as `64MiB`, by reusing the parser of the `memory-limit` option.
result<std::uint64_t> parse_size_argument(const std::string& typed, const std::string& label) {
  option_list<node_options> list;
  if (auto read = list.set_from(option_source::command_line, "memory-limit", {typed}, label); !read)
    return read.error();
  return list.values().memory_limit_bytes;
}

int print_compaction_result(call& context, bool changed, revision readable) {
  return context.answer("cli-kv-compaction", {{"changed", changed}, {"readable", readable.value}},
                        "history before revision " + std::to_string(readable.value)
                          + " is compacted" + (changed ? ".\n" : " already.\n"));
}

int compact_history(call& context) {
  const auto& given = context.given();
  const auto up_to = parse_number(given.operands[0], 1, UINT64_MAX);
  if (!up_to)
    return context.misuse("REVISION: " + up_to.error().message);
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  const auto done = (*cluster)->client().compact(revision{*up_to});
  if (done)
    return print_compaction_result(context, true, revision{*up_to});
  if (done.error().code == errc::compacted)
    return print_compaction_result(context, false, done.error().at);
  return context.fail(done.error());
}

int limit_history(call& context) {
  const auto bytes = parse_size_argument(context.given().operands[0], "SIZE");
  if (!bytes)
    return context.fail(bytes.error());
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  const auto done = (*cluster)->client().limit_history(*bytes);
  if (!done)
    return context.fail(done.error());
  return context.answer("cli-kv-history-limit", {{"history_limit", *bytes}},
                        "history is now limited to " + std::to_string(*bytes) + " bytes.\n");
}

int show_store_status(call& context) {
  const auto level = context.given().has("local") ? read_level::local : read_level::linearizable;
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  const auto status = (*cluster)->client().status(level);
  if (!status)
    return context.fail(status.error());
  json_object body{{"revision", status->current.value},
                   {"readable", std::max<std::uint64_t>(status->readable.value, 1)},
                   {"keys", status->keys},
                   {"bytes", status->bytes},
                   {"history_events", status->history_events},
                   {"history_bytes", status->history_bytes},
                   {"history_limit", status->history_limit},
                   {"leases", status->leases},
                   {"watches", status->watches}};
  const auto row = [&](const char* name, const char* meaning) {
    return std::vector<std::string>{name, body[name].dump(), meaning};
  };
  return context.answer("cli-kv-status", body,
                        table_text({row("revision", "of the last write"),
                                    row("readable", "the oldest readable revision"),
                                    row("keys", ""), row("bytes", "of keys and values"),
                                    row("history_events", "events that can be watched"),
                                    row("history_bytes", "memory used by these events"),
                                    row("history_limit", "older history is compacted"),
                                    row("leases", ""), row("watches", "at the queried node")}));
}

} // namespace

void add_history_subcommands(verb_table& table) {
  table.push_back(
    {"kv compact",
     "REVISION",
     1,
     1,
     "discard the history before a revision",
     "Compacted revisions can no longer be read or watched. The cluster also compacts "
     "automatically, down to the limit that 'kv limit-history' sets.",
     {{"kv compact 17", "make 17 the oldest readable revision"}},
     with_connection(),
     compact_history});
  table.push_back(
    {"kv limit-history",
     "SIZE",
     1,
     1,
     "set how much history is retained",
     "Applies to the whole cluster. The default is 64 MiB while a client watches or lists keys, "
     "and for a minute afterwards. Otherwise it is a quarter of the data, but at least 1 MiB.",
     {{"kv limit-history 256MiB", "four times the default"}},
     with_connection(),
     limit_history});
  table.push_back({"kv status",
                   "",
                   0,
                   0,
                   "show revisions and counts of keys, events, leases and watches",
                   "Revisions before the oldest readable revision are compacted.",
                   {{"kv status", "as a table"}},
                   with_connection({with_value(
                     "local", "", "read the queried node's local state, which may be stale")}),
                   show_store_status});
}

} // namespace quorate::app
