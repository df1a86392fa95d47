// `backup save`, `verify`, `show`, `restore` and `resume`.
#include "quorate/backup.hpp"
#include "quorate/option_list.hpp"
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/host_name.hpp"
#include "apps/quorate/restored_name.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <ostream>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::app {

namespace {

json_object backup_to_json(const backup::contents& contents) {
  return {{"made_ms", contents.made_ms},
          {"cluster_name", contents.cluster_name},
          {"cluster", to_string(contents.cluster)},
          {"feature_level", contents.feature_level},
          {"revision", contents.store.value},
          {"readable", contents.readable.value},
          {"keys", contents.keys},
          {"bytes", contents.bytes},
          {"history_events", contents.history_events},
          {"leases", contents.leases},
          {"data_bytes", contents.data_bytes},
          {"format", contents.format == backup::file_format::etcd ? "etcd" : "quorate"}};
}

std::string format_backup_metadata(const backup::contents& contents) {
  const auto number = [](std::uint64_t value) { return std::to_string(value); };
  const bool is_native = contents.format == backup::file_format::quorate;
  return table_text(
    {{"saved", is_native ? time_text(contents.made_ms) : "-", ""},
     {"cluster", is_native ? printable(contents.cluster_name) : "-",
      is_native ? to_string(contents.cluster) : "an etcd snapshot"},
     {"revision", number(contents.store.value), "of the last write"},
     {"keys", number(contents.keys), ""},
     {"bytes", number(contents.bytes), "of keys and values"},
     {"leases", number(contents.leases), ""},
     {"history", number(contents.history_events), "events"},
     {"data", number(contents.data_bytes), "bytes of the file"},
     {"level", number(contents.feature_level), "the feature level that a restore needs"}});
}

// -- save, verify, show ---------------------------------------------------------------------------

/// Returns a callback that prints progress at most once per second, so a short run prints nothing.
auto make_progress_printer(std::ostream& out, const char* verb, const char* action) {
  using clock = std::chrono::steady_clock;
  constexpr std::chrono::seconds interval{1};
  return [&out, verb, action, interval, next = clock::now() + interval](std::uint64_t done,
                                                                        std::uint64_t all) mutable {
    if (const auto now = clock::now(); now >= next) {
      next = now + interval;
      out << "quorate backup " << verb << ": " << done * 100 / all << " % " << action << std::endl;
    }
  };
}

/// Streams the backup to standard output. A failed write fails the backup.
result<backup::contents> save_backup_to_stdout(call& context, const client& from,
                                               const backup::save_options& options) {
  auto& out = context.around().out;
  return backup::save(
    from,
    [&out](std::string_view bytes) -> result<void> {
      if (out.write(bytes.data(), static_cast<std::streamsize>(bytes.size())).flush())
        return {};
      return make_error(errc::storage_unreadable, "standard output can't be written.");
    },
    options);
}

/// Returns whether `file` refers to standard output, as `-` and `/dev/stdout` do.
bool is_standard_output(const std::string& file) {
  struct stat named {};
  struct stat output {};
  return file == "-"
         || (::stat(file.c_str(), &named) == 0 && ::fstat(STDOUT_FILENO, &output) == 0
             && named.st_dev == output.st_dev && named.st_ino == output.st_ino);
}

/// Timeout for each request while downloading a backup. After a timeout, the download tries another
/// replica if the overall deadline allows.
constexpr std::chrono::seconds backup_request_timeout{10};

int save_backup(call& context) {
  const auto& given = context.given();
  const auto& file = given.operands[0];
  const bool to_output = is_standard_output(file);
  if (to_output && context.json())
    return context.misuse("--json writes to standard output, and so does '" + file
                          + "': give a file name.");
  auto connection = context.connection();
  if (!connection)
    return context.fail(connection.error());
  backup::save_options options;
  options.node = given.value("from").value_or("");
  options.with_history = given.has("with-history");
  if (given.value("timeout"))
    options.at_most = connection->deadline;
  if (::isatty(STDERR_FILENO) == 1) // A scheduled backup prints only its problems.
    options.progress = make_progress_printer(context.around().err, "save", "done");
  options.warning = [&context](const std::string& message) {
    context.around().err << "quorate backup save: warning: " << printable(message) << '\n';
  };
  connection->deadline = std::min<std::chrono::milliseconds>(connection->deadline,
                                                             backup_request_timeout);
  const auto cluster = context.around().connect(*connection);
  if (!cluster)
    return context.fail(cluster.error());
  const auto from = (*cluster)->client();
  const auto done = to_output ? save_backup_to_stdout(context, from, options)
                              : backup::save(from, file, options);
  if (!done)
    return context.fail(done.error());
  if (to_output)
    return exit_ok;
  return context.answer("cli-backup", backup_to_json(*done), format_backup_metadata(*done));
}

int print_backup_metadata(call& context, const result<backup::contents>& found,
                          const std::string& after) {
  if (!found)
    return context.fail(found.error());
  return context.answer("cli-backup", backup_to_json(*found),
                        format_backup_metadata(*found) + after);
}

int verify_backup(call& context) {
  return print_backup_metadata(context, backup::verify(context.given().operands[0]),
                               "The backup is intact.\n");
}

int show_backup(call& context) {
  return print_backup_metadata(context, backup::describe(context.given().operands[0]), "");
}

// -- restore --------------------------------------------------------------------------------------

constexpr std::array<std::string_view, 7> restore_node_option_names{
  "name", "data-dir", "cluster-name", "listen", "advertise", "memory-limit", "initial-nodes"};

/// Resolves the node options from flags, environment and configuration file, like `quorate serve`.
result<option_list<node_options>> resolve_node_options(call& context) {
  const auto& given = context.given();
  const auto& environment = context.around().environment;
  node_options presets;
  presets.name = host_name();
  option_list<node_options> list{std::move(presets)};
  for (const auto name : restore_node_option_names)
    if (auto read = list.set_from(option_source::command_line, name,
                                  given.values(std::string{name}), "--" + std::string{name});
        !read)
      return read.error();
  if (auto read = list.read_environment(environment); !read)
    return read.error();
  const auto file = detail::configuration_path(given.values("config"), environment);
  if (!file)
    return file.error();
  if (!file->empty())
    if (auto read = list.read_file(*file); !read)
      return read.error();
  return list;
}

backup::restore_options make_restore_options(const option_list<node_options>& list) {
  const auto& node = list.values();
  backup::restore_options out;
  out.name = node.name;
  out.address = node.advertised_address();
  out.initial_node_count = static_cast<std::uint32_t>(node.initial_nodes.size());
  out.memory_limit_bytes = node.memory_limit_bytes;
  if (list.source("cluster-name") != option_source::preset)
    out.cluster_name = node.cluster_name;
  return out;
}

std::string restore_summary(const backup::outcome& outcome, const std::string& directory,
                            const std::string& node) {
  const auto cluster = printable(outcome.cluster_name) + " (" + to_string(outcome.cluster) + ')';
  const auto path = printable(directory);
  const auto name = printable(node);
  if (outcome.changed)
    return path + " now belongs to " + name + ", the only member of a new cluster " + cluster
           + " with " + std::to_string(outcome.what.keys) + " keys at revision "
           + std::to_string(outcome.store.value)
           + ".\n"
             "Start this node, then the others with empty directories: they join automatically.\n";
  return "Nothing was changed: " + path + " already contains this backup, restored for " + name
         + " of cluster " + cluster + ".\n"
         + (outcome.has_begun
              ? "That cluster has started, and its keys may have changed. To return to the backup, "
                "restore it to an empty directory.\n"
              : "Start " + name + " there.\n");
}

/// Returns a line for each kind that has names.
std::string format_queues_and_sets(const std::string& state, const std::vector<std::string>& queues,
                                   const std::vector<std::string>& sets) {
  const auto line = [&state](const char* kind, const std::vector<std::string>& names) {
    std::string text;
    for (const auto& name : names)
      text += (text.empty() ? state + kind : ", ") + printable(name);
    return text.empty() ? text : text + ".\n";
  };
  return line(" queues, with their schedules: ", queues)
         + line(" sets of durable entities: ", sets);
}

std::string pause_summary(const backup::outcome& outcome, bool as_copy) {
  auto text = format_queues_and_sets("Paused", outcome.paused_queues, outcome.paused_sets);
  if (as_copy)
    text += "The cluster is a copy for tests. Never give it the original's database.\n";
  if (!outcome.paused_queues.empty() || !outcome.paused_sets.empty())
    text += "When their jobs and deliveries may run, run 'quorate backup resume'.\n";
  return text;
}

int restore_backup(call& context) {
  const auto& given = context.given();
  const auto node = resolve_node_options(context);
  if (!node)
    return context.fail(node.error());
  const auto& directory = node->values().data_dir;
  if (node->values().name.empty() || directory.empty())
    return context.misuse("restore needs --data-dir, or --config with a file that sets data-dir.");
  auto options = make_restore_options(*node);
  options.nothing_followed = given.has("keep-revision");
  options.as_copy = given.has("copy");
  options.without_checksum = given.has("without-checksum");
  options.progress = make_progress_printer(context.around().err, "restore", "read");
  options.warning = [&context](const std::string& message) {
    context.around().err << "quorate backup restore: warning: " << printable(message) << '\n';
  };
  const auto done = backup::restore(given.operands[0], directory, options);
  if (!done)
    return context.fail(done.error());
  if (done->cluster_name != node_options{}.cluster_name
      && !write_restored_cluster_name(directory, done->cluster_name))
    options.warning("The cluster's name can't be recorded; start the node with --cluster-name.");
  if (done->is_copy && !options.as_copy)
    options.warning("The backup is from a copy for tests, so the new cluster is a copy too. To "
                    "make it an ordinary cluster, run 'quorate kv del _quorate/1/copy' there.");
  json_object body{{"changed", done->changed},
                   {"copy", done->is_copy},
                   {"data_dir", directory},
                   {"node", options.name},
                   {"cluster_name", done->cluster_name},
                   {"cluster", to_string(done->cluster)},
                   {"keys", done->what.keys}};
  if (done->changed)
    body["revision"] = done->store.value;
  else
    body["has_begun"] = done->has_begun;
  auto text = restore_summary(*done, directory, options.name);
  if (done->changed) {
    body["paused_queues"] = done->paused_queues;
    body["paused_sets"] = done->paused_sets;
    text += pause_summary(*done, options.as_copy);
  }
  return context.answer("cli-restored", std::move(body), text);
}

int resume_after_restore(call& context) {
  const auto connection = context.connection();
  const auto cluster = connection ? context.around().connect(*connection) : connection.error();
  const auto done = cluster ? backup::resume((*cluster)->client()) : cluster.error();
  if (!done)
    return context.fail(done.error());
  auto text = format_queues_and_sets("Resumed", done->queues, done->sets);
  for (const auto& name : done->paused_queues)
    text += "Resumed only the schedules of " + printable(name)
            + ", which was paused in the original.\n";
  return context.answer(
    "cli-resumed",
    {{"queues", done->queues}, {"sets", done->sets}, {"paused_queues", done->paused_queues}},
    text.empty() ? "Nothing is paused by a restore.\n" : text);
}

std::vector<option> restore_command_flags() {
  return {
    with_value("config", "FILE", "the node's configuration file, as for 'quorate serve'"),
    with_value("name", "NAME", "the node's name; default: the host name"),
    with_value("data-dir", "PATH", "its data directory, which must be empty or missing"),
    with_value("cluster-name", "NAME", "the new cluster's name; default: the old cluster's name"),
    with_value("listen", "HOST:PORT", "the node's listen address"),
    with_value("advertise", "HOST:PORT",
               "the node's advertised address, if it differs from --listen"),
    with_value("initial-nodes", "LIST",
               "the nodes of the new cluster, as for 'quorate serve'; all of them become voters"),
    with_value("copy", "", "make a copy for tests, which can't take over the original's database"),
    with_value("keep-revision", "",
               "assert that nothing was written after the backup: revisions continue without a "
               "jump, and the backup's history is kept"),
    with_value("memory-limit", "SIZE",
               "the node's memory limit; an etcd snapshot with more data is refused"),
    with_value("without-checksum", "", "accept the file member/snap/db of a stopped etcd member"),
    with_value("json", "", "print one JSON object, as described in docs/schemas")};
}

option json_option() {
  return restore_command_flags().back();
}

void add_backup_file_subcommands(verb_table& table) {
  table.push_back(
    {"backup save",
     "FILE|-",
     1,
     1,
     "save a consistent backup of the store",
     "The backup contains every write that was acknowledged before it started. Clients continue "
     "meanwhile. The file gets its final name only when it is complete and synced. It replaces "
     "only an earlier backup of the same cluster. With '-', the "
     "backup goes to standard output. --timeout limits the whole backup; by default there is no "
     "limit. See docs/backup.md.",
     {{"backup save monday.backup", "from any replica"},
      {"backup save - | zstd >monday.backup.zst", "compressed"}},
     with_connection({with_value("from", "ADDRESS", "the node to read from; default: any replica"),
                      with_value("with-history", "",
                                 "include the history, and thus deleted and replaced values")}),
     save_backup});
  table.push_back(
    {"backup verify",
     "FILE",
     1,
     1,
     "verify a backup's checksums",
     "Reports the offset of any damage. For a compressed backup, use 'zstd -dc FILE | "
     "quorate backup verify /dev/stdin'.",
     {{"backup verify monday.backup", "exit with code 0 if the backup is intact"}},
     {json_option()},
     verify_backup});
  table.push_back({"backup show",
                   "FILE",
                   1,
                   1,
                   "show a backup's metadata",
                   "Reads only the header of a backup, but all of an etcd snapshot.",
                   {{"backup show monday.backup", "its cluster, time and size"}},
                   {json_option()},
                   show_backup});
}

} // namespace

void add_backup_subcommands(verb_table& table) {
  add_backup_file_subcommands(table);
  table.push_back(
    {"backup restore",
     "FILE",
     1,
     1,
     "restore a backup or an etcd snapshot as a new cluster",
     "Works offline: writes the data directory of the new cluster's first node. The command is "
     "idempotent. The node refuses to start while the old cluster is running: stop the old "
     "cluster first. Jobs, schedules and deliveries wait for 'quorate backup resume'.",
     {{"backup restore monday.backup --config /etc/quorate/node.conf", "then start that node"},
      {"backup restore monday.backup --name n1 --data-dir data/n1", "without a configuration file"},
      {"backup restore monday.backup --copy --name copy --data-dir copy", "a copy for tests"},
      {"backup restore etcd.db --name n1 --data-dir data/n1 --keep-revision",
       "migrate from etcd, keeping the revisions"}},
     restore_command_flags(),
     restore_backup});
  table.push_back({"backup resume",
                   "",
                   0,
                   0,
                   "resume the jobs, schedules and deliveries that a restore has paused",
                   "What was paused in the original cluster stays paused.",
                   {{"backup resume", "once the restored cluster may do the pending work"}},
                   with_connection({}),
                   resume_after_restore});
}

} // namespace quorate::app
