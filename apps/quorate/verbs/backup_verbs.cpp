// `backup save`, `verify`, `show` and `restore`.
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

json_object object_of_backup(const backup::contents& x) {
  return {{"made_ms", x.made_ms},
          {"cluster_name", x.cluster_name},
          {"cluster", to_string(x.cluster)},
          {"feature_level", x.feature_level},
          {"revision", x.store.value},
          {"readable", x.readable.value},
          {"keys", x.keys},
          {"bytes", x.bytes},
          {"history_events", x.history_events},
          {"leases", x.leases},
          {"data_bytes", x.data_bytes},
          {"format", x.format == backup::file_format::etcd ? "etcd" : "quorate"}};
}

std::string text_of_backup(const backup::contents& x) {
  const auto number = [](std::uint64_t value) { return std::to_string(value); };
  const bool is_own = x.format == backup::file_format::quorate;
  return table_text({{"saved", is_own ? time_text(x.made_ms) : "-", ""},
                     {"cluster", is_own ? printable(x.cluster_name) : "-",
                      is_own ? to_string(x.cluster) : "an etcd snapshot"},
                     {"revision", number(x.store.value), "of the last write"},
                     {"keys", number(x.keys), ""},
                     {"bytes", number(x.bytes), "of keys and values"},
                     {"leases", number(x.leases), ""},
                     {"history", number(x.history_events), "events"},
                     {"data", number(x.data_bytes), "bytes of the file"}});
}

// -- save, verify, show ---------------------------------------------------------------------------

/// What is behind the pipe has to take it, or nothing is saved.
result<backup::contents> save_to_output(call& in, const client& from,
                                        const backup::save_options& how) {
  auto& out = in.around().out;
  return backup::save(
    from,
    [&out](std::string_view bytes) -> result<void> {
      if (out.write(bytes.data(), static_cast<std::streamsize>(bytes.size())).flush())
        return {};
      return make_error(errc::storage_unreadable, "standard output can't be written.");
    },
    how);
}

/// Whether that file is where standard output leads, as `/dev/stdout` is.
bool is_standard_output(const std::string& file) {
  struct stat named {};
  struct stat output {};
  return file == "-"
         || (::stat(file.c_str(), &named) == 0 && ::fstat(STDOUT_FILENO, &output) == 0
             && named.st_dev == output.st_dev && named.st_ino == output.st_ino);
}

/// A question that isn't answered for so long won't be: with more time, another replica is asked.
constexpr std::chrono::seconds silence_max{10};

int save_backup(call& in) {
  const auto& given = in.given();
  const auto& file = given.operands[0];
  const bool to_output = is_standard_output(file);
  if (to_output && in.json())
    return in.misuse("--json writes to standard output, and so does '" + file
                     + "': give a file name.");
  auto connection = in.connection();
  if (!connection)
    return in.fail(connection.error());
  backup::save_options options;
  options.node = given.value("from").value_or("");
  if (given.value("timeout"))
    options.at_most = connection->deadline;
  options.warning = [&in](const std::string& sentence) {
    in.around().err << "quorate backup save: warning: " << printable(sentence) << '\n';
  };
  connection->deadline = std::min<std::chrono::milliseconds>(connection->deadline, silence_max);
  const auto reached = in.around().connect(*connection);
  if (!reached)
    return in.fail(reached.error());
  const auto from = (*reached)->client();
  const auto done = to_output ? save_to_output(in, from, options)
                              : backup::save(from, file, options);
  if (!done)
    return in.fail(done.error());
  if (to_output)
    return exit_ok;
  return in.answer("cli-backup", object_of_backup(*done), text_of_backup(*done));
}

int tell_backup(call& in, const result<backup::contents>& found, const std::string& after) {
  if (!found)
    return in.fail(found.error());
  return in.answer("cli-backup", object_of_backup(*found), text_of_backup(*found) + after);
}

int verify_backup(call& in) {
  return tell_backup(in, backup::verify(in.given().operands[0]), "The backup is intact.\n");
}

int show_backup(call& in) {
  return tell_backup(in, backup::describe(in.given().operands[0]), "");
}

// -- restore --------------------------------------------------------------------------------------

constexpr std::array<std::string_view, 7> node_options_taken{
  "name", "data-dir", "cluster-name", "listen", "advertise", "memory-limit", "initial-nodes"};

/// As `quorate serve` finds them.
result<option_list<node_options>> node_from(call& in) {
  const auto& given = in.given();
  const auto& environment = in.around().environment;
  node_options presets;
  presets.name = host_name();
  option_list<node_options> list{std::move(presets)};
  for (const auto name : node_options_taken)
    if (auto read = list.set_from(option_source::command_line, name,
                                  given.values(std::string{name}), "--" + std::string{name});
        !read)
      return read.error();
  if (auto read = list.read_environment(environment); !read)
    return read.error();
  const auto file = given.value("config").value_or(environment("QUORATE_CONFIG").value_or(""));
  if (!file.empty())
    if (auto read = list.read_file(file); !read)
      return read.error();
  return list;
}

backup::restore_options first_node_from(const option_list<node_options>& list) {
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

std::string text_of_restored(const backup::outcome& x, const std::string& directory,
                             const std::string& node) {
  const auto cluster = printable(x.cluster_name) + " (" + to_string(x.cluster) + ')';
  const auto where = printable(directory);
  const auto name = printable(node);
  if (x.changed)
    return where + " now belongs to " + name + ", the only member of a new cluster " + cluster
           + " with " + std::to_string(x.what.keys) + " keys at revision "
           + std::to_string(x.store.value)
           + ".\n"
             "Start this node, then the others with empty directories: they join automatically.\n";
  return "Nothing was changed: " + where + " already contains this backup, restored for " + name
         + " of cluster " + cluster + ".\n"
         + (x.has_begun
              ? "That cluster has started, and its keys may have changed. To return to the backup, "
                "restore it to an empty directory.\n"
              : "Start " + name + " there.\n");
}

/// A line every second: so a short run says nothing, and a log isn't flooded.
auto progress_lines(std::ostream& to) {
  using clock = std::chrono::steady_clock;
  constexpr std::chrono::seconds pause{1};
  return [&to, pause, next = clock::now() + pause](std::uint64_t done, std::uint64_t all) mutable {
    if (const auto now = clock::now(); now >= next) {
      next = now + pause;
      to << "quorate backup restore: " << done * 100 / all << " % read" << std::endl;
    }
  };
}

int restore_backup(call& in) {
  const auto& given = in.given();
  const auto node = node_from(in);
  if (!node)
    return in.fail(node.error());
  const auto& directory = node->values().data_dir;
  if (node->values().name.empty() || directory.empty())
    return in.misuse("restore needs --data-dir, or --config with a file that sets data-dir.");
  auto as = first_node_from(*node);
  as.nothing_followed = given.has("nothing-followed");
  as.without_checksum = given.has("without-checksum");
  as.progress = progress_lines(in.around().err);
  as.warning = [&in](const std::string& sentence) {
    in.around().err << "quorate backup restore: warning: " << printable(sentence) << '\n';
  };
  const auto done = backup::restore(given.operands[0], directory, as);
  if (!done)
    return in.fail(done.error());
  if (done->cluster_name != node_options{}.cluster_name
      && !write_restored_name(directory, done->cluster_name))
    as.warning("The cluster's name can't be recorded; start the node with --cluster-name.");
  json_object body{{"changed", done->changed},
                   {"data_dir", directory},
                   {"node", as.name},
                   {"cluster_name", done->cluster_name},
                   {"cluster", to_string(done->cluster)},
                   {"keys", done->what.keys}};
  if (done->changed)
    body["revision"] = done->store.value;
  else
    body["has_begun"] = done->has_begun;
  return in.answer("cli-restored", std::move(body), text_of_restored(*done, directory, as.name));
}

std::vector<option> restore_options() {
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
    with_value("nothing-followed", "",
               "assert that nothing was written after the backup: revisions continue without a "
               "jump, and history is kept"),
    with_value("memory-limit", "SIZE",
               "the node's memory limit; an etcd snapshot with more data is refused"),
    with_value("without-checksum", "", "accept the file member/snap/db of a stopped etcd member"),
    with_value("json", "", "print one JSON object, as described in docs/schemas")};
}

option json_option() {
  return restore_options().back();
}

} // namespace

void add_backup_verbs(verb_table& to) {
  to.push_back(
    {"backup save",
     "FILE|-",
     1,
     1,
     "save a consistent backup of the store",
     "The backup contains every write that was acknowledged before it started. Clients continue "
     "meanwhile. The file gets its final name only when it is complete and synced. With '-', the "
     "backup goes to standard output. --timeout limits the whole backup; by default there is no "
     "limit. See docs/backup.md.",
     {{"backup save monday.backup", "from any replica"},
      {"backup save - | zstd >monday.backup.zst", "compressed"}},
     with_connection(
       {with_value("from", "ADDRESS", "the node to read from; default: any replica")}),
     save_backup});
  to.push_back({"backup verify",
                "FILE",
                1,
                1,
                "verify a backup's checksums",
                "Reports the offset of any damage. For a compressed backup, use 'zstd -dc FILE | "
                "quorate backup verify /dev/stdin'.",
                {{"backup verify monday.backup", "exit with code 0 if the backup is intact"}},
                {json_option()},
                verify_backup});
  to.push_back({"backup show",
                "FILE",
                1,
                1,
                "show a backup's metadata",
                "Reads only the header of a backup, but all of an etcd snapshot.",
                {{"backup show monday.backup", "its cluster, time and size"}},
                {json_option()},
                show_backup});
  to.push_back(
    {"backup restore",
     "FILE",
     1,
     1,
     "restore a backup or an etcd snapshot as a new cluster",
     "Works offline: writes the data directory of the new cluster's first node. The command is "
     "idempotent. The node refuses to start while the old cluster is running: stop the old "
     "cluster first.",
     {{"backup restore monday.backup --config /etc/quorate/node.conf", "then start that node"},
      {"backup restore monday.backup --name n1 --data-dir data/n1", "without a configuration file"},
      {"backup restore etcd.db --name n1 --data-dir data/n1 --nothing-followed",
       "migrate from etcd, keeping the revisions"}},
     restore_options(),
     restore_backup});
}

} // namespace quorate::app
