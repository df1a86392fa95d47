#include "actors/client/backup/backup_file.hpp"

#include "actors/client/backup/etcd_snapshot.hpp"
#include "platform/descriptor.hpp"
#include "runtime/backup/etcd/bolt_format.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <filesystem>
#include <system_error>
#include <utility>

namespace quorate::backup {

namespace {

constexpr std::size_t read_buffer_bytes = std::size_t{1} << 20;

std::string errno_message() {
  return std::generic_category().message(errno);
}

/// Returns the number of bytes read: 0 at end of file, negative on error.
ssize_t read_some(const platform::descriptor& file, std::string& into) {
  for (;;) {
    const auto got = ::read(file.get(), into.data(), into.size());
    if (got >= 0 || errno != EINTR)
      return got;
  }
}

} // namespace

error prepend_file_name(const std::string& file, const error& failure) {
  return make_error(failure.code, file + ": " + failure.message);
}

contents describe_header(const file_header& from) {
  contents out;
  out.format = from.is_etcd_snapshot ? file_format::etcd : file_format::quorate;
  // An etcd snapshot has no reliable creation time: a stored time may be inherited from an older
  // snapshot that etcd was restored from.
  out.made_ms = from.is_etcd_snapshot ? 0 : from.created_ms;
  out.cluster_name = from.is_etcd_snapshot ? "" : from.source_metadata.cluster_name;
  out.cluster = from.source_metadata.cluster;
  out.feature_level = from.source_metadata.feature_level;
  out.store = from.source_metadata.store_revision;
  out.readable = from.source_metadata.first_readable_revision;
  out.keys = from.source_metadata.key_count;
  out.bytes = from.source_metadata.key_value_bytes;
  out.history_events = from.source_metadata.history_event_count;
  out.leases = from.source_metadata.lease_count;
  out.data_bytes = from.image_bytes;
  return out;
}

// -- replacing ------------------------------------------------------------------------------------

std::optional<contents> find_newer_backup(const std::string& file, const contents& saved) {
  const auto is_newer = [&saved](const result<contents>& found) {
    return found && found->cluster == saved.cluster && found->store > saved.store;
  };
  std::error_code problem; // Only read regular files: reading a pipe would consume its data.
  if (!std::filesystem::is_regular_file(file, problem) || is_etcd_snapshot(file)
      || !is_newer(describe(file)))
    return std::nullopt;
  const auto whole = verify(file);
  return is_newer(whole) ? std::optional{*whole} : std::nullopt;
}

result<void> check_replaceable(const std::string& file, const contents& saved) {
  std::error_code problem;
  if (const auto bytes = std::filesystem::file_size(file, problem);
      problem == std::errc::no_such_file_or_directory || bytes == 0)
    return {};
  const auto refusal = [&file](const std::string& cause) {
    return make_error(errc::storage_not_empty,
                      file + ' ' + cause + ". Choose another name, or move that file away.");
  };
  if (is_etcd_snapshot(file))
    return source_of_etcd_snapshot(file) == saved.cluster
             ? result<void>{}
             : refusal("is an etcd snapshot that doesn't name this cluster");
  const auto found = describe(file);
  if (!found)
    return refusal("exists, and can't be read as a backup");
  if (found->cluster != saved.cluster)
    return refusal("is a backup of another cluster, " + found->cluster_name + " ("
                   + to_string(found->cluster) + ')');
  return find_newer_backup(file, saved) ? refusal("is a newer backup of this cluster")
                                        : result<void>{};
}

// -- reading --------------------------------------------------------------------------------------

result<file_header> read_backup(
  const std::string& file, std::function<void(std::string_view)> image, bool header_only,
  const std::function<void(std::uint64_t done, std::uint64_t all)>& progress) {
  const platform::descriptor from{::open(file.c_str(), O_RDONLY | O_CLOEXEC)};
  const auto unreadable = [&file] {
    return make_error(errc::storage_unreadable, file + " can't be read: " + errno_message() + '.');
  };
  if (!from.is_open())
    return unreadable();
  part_reader reader{std::move(image)};
  std::string bytes(read_buffer_bytes, '\0');
  for (bool is_first = true;;) {
    const auto got = read_some(from, bytes);
    if (got < 0)
      return unreadable();
    if (got == 0)
      break;
    const std::string_view next{bytes.data(), static_cast<std::size_t>(got)};
    if (std::exchange(is_first, false) && bolt::has_bolt_magic(next))
      return make_error(errc::malformed, file
                                           + " is a snapshot of etcd, which can't be read from a "
                                           + "pipe: write it to a file first.");
    const auto taken = reader.parse_bytes(next);
    if (header_only && reader.header())
      return *reader.header(); // Errors after the header don't matter.
    if (!taken)
      return prepend_file_name(file, taken.error());
    if (const auto& header = reader.header(); progress && header && header->image_bytes != 0)
      progress(std::min(reader.image_bytes(), header->image_bytes), header->image_bytes);
  }
  if (auto whole = reader.finish(); !whole)
    return prepend_file_name(file, whole.error());
  return *reader.header();
}

} // namespace quorate::backup
