#include "actors/process/etcd_data.hpp"

#include "runtime/base/text/shell_quoted.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <system_error>
#include <utility>

namespace quorate::api {

namespace {

struct file_times {
  using instant = std::pair<time_t, long>;
  instant modified; ///< Survives moves, changes of the owner, and faithful copies.
  instant changed;  ///< Is renewed by all of these.
};

std::optional<file_times> file_times_of(const std::string& path) {
  struct stat found {};
  if (::stat(path.c_str(), &found) != 0)
    return std::nullopt;
  return file_times{{found.st_mtim.tv_sec, found.st_mtim.tv_nsec},
                    {found.st_ctim.tv_sec, found.st_ctim.tv_nsec}};
}

/// A restore by another user leaves `member` inaccessible, which counts as having a database.
bool has_etcd_database(const std::string& directory) {
  return file_times_of(directory + "/member/snap/db")
         || (errno == EACCES && file_times_of(directory + "/member"));
}

/// Returns whether etcd's data is left over from a migration into the same directory.
bool is_etcd_data_superseded(const std::string& directory, const file_times& last_write) {
  const auto database = file_times_of(directory + "/member/snap/db");
  if (database && database->modified > last_write.modified)
    return false;
  // The lock file is created with the node's data, and is never written.
  const auto creation = file_times_of(directory + "/lock").value_or(last_write);
  const auto member = file_times_of(directory + "/member").value_or(creation);
  // `changed` also reveals an old `member` that was moved here. It means nothing once the whole
  // directory was copied or given to another owner, which the lock file reveals.
  const bool is_original = creation.changed == creation.modified;
  return (is_original ? member.changed : member.modified) <= creation.modified;
}

std::string etcd_import_command(const node_options& node) {
  auto out = "quorate backup restore " + base::shell_quoted(node.data_dir + "/member/snap/db")
             + " --without-checksum --data-dir " + base::shell_quoted(node.data_dir) + " --name "
             + base::shell_quoted(node.name) + " --advertise "
             + base::shell_quoted(node.advertised_address());
  if (node.cluster_name != node_options{}.cluster_name)
    out += " --cluster-name " + base::shell_quoted(node.cluster_name);
  if (node.memory_limit_bytes != 0)
    out += " --memory-limit " + std::to_string(node.memory_limit_bytes) + 'B';
  std::string initial_nodes;
  for (const auto& each : node.initial_nodes)
    initial_nodes += (initial_nodes.empty() ? "" : ",") + each;
  return initial_nodes.empty() ? out
                               : out + " --initial-nodes " + base::shell_quoted(initial_nodes);
}

/// Returns a command that moves the node's files into a new subdirectory, because the directory
/// itself may be a mount point. `member` moves last: if the import fails, the node still refuses to
/// start, instead of starting empty.
std::string etcd_replace_command(const node_options& node) {
  std::set<std::string> files{"durable_mark"};
  std::error_code unreadable;
  for (std::filesystem::directory_iterator at{node.data_dir, unreadable}, end;
       !unreadable && at != end; at.increment(unreadable))
    if (auto name = at->path().filename().string();
        name == "lock" || name == "table" || name == "history" || name.rfind("image-", 0) == 0)
      files.insert(std::move(name));
  std::string target = "replaced-1";
  for (int i = 2; file_times_of(node.data_dir + '/' + target); ++i)
    target = "replaced-" + std::to_string(i);
  auto out = "(cd " + base::shell_quoted(node.data_dir) + " && mkdir " + target + " && mv";
  for (const auto& name : files)
    out += ' ' + base::shell_quoted(name);
  return out + ' ' + target + ") && " + etcd_import_command(node) + " && mv "
         + base::shell_quoted(node.data_dir + "/member") + ' '
         + base::shell_quoted(node.data_dir + '/' + target);
}

} // namespace

result<void> check_no_etcd_data(const node_options& node) {
  const auto& directory = node.data_dir;
  if (!has_etcd_database(directory))
    return {};
  const auto last_write = file_times_of(directory + "/durable_mark");
  if (last_write && is_etcd_data_superseded(directory, *last_write))
    return {};
  const auto cause = last_write
                       ? "/member has etcd's data, which appeared after this node's data, as in a "
                         "restore by etcd's tools. To keep the node's data, move 'member' away. To "
                         "replace it, stop all nodes"
                       : " is an etcd data directory. To start without its data, use an empty "
                         "directory. To import the data, stop all etcd members gracefully";
  return make_error(errc::invalid_argument,
                    "data_dir: " + directory + cause
                      + ", run this command on one machine, and start the other nodes with empty "
                        "directories:\n  "
                      + (last_write ? etcd_replace_command(node) : etcd_import_command(node)));
}

} // namespace quorate::api
