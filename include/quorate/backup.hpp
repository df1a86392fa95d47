// Backups: the store of a running cluster as one file, and a new cluster that begins with it
// (docs/backup.md, docs/adr/0024). Snapshots of etcd are read and written, too.
//
//   auto kept = quorate::backup::save(cluster.client(), "monday.backup");
//   // Later, perhaps elsewhere; then that node is started as always.
//   auto made = quorate::backup::restore("monday.backup", "data/n1", {"n1", "10.0.0.1:7400"});
//
// Thread safety: free functions without shared state. They wait for a network or a disk, and are
// refused in a callback of a client (`invalid_argument`).
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>
#include <quorate/types.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace quorate::backup {

enum class file_format : std::uint8_t {
  quorate,
  etcd, ///< As `etcdctl snapshot save` writes it. It doesn't say when, nor of which cluster.
};

/// What is in a backup: the store of one moment.
struct contents {
  std::uint64_t made_ms = 0; ///< When it was saved, in milliseconds since 1970.
  std::string cluster_name{};
  fingerprint cluster{};
  /// A build that restores it knows that level: 3, unless the cluster has used procedures or
  /// rights.
  std::uint16_t feature_level = 0;
  revision store{};
  revision readable{}; ///< The first revision that could be read.
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0; ///< Of keys and values.
  std::uint64_t history_events = 0;
  std::uint64_t leases = 0;
  std::uint64_t data_bytes = 0; ///< Of the file, about.
  file_format format = file_format::quorate;
};

struct save_options {
  /// The address of the replica that gives it; empty: any.
  std::string node{};
  /// Told now and then how far it is, in bytes. May be empty.
  std::function<void(std::uint64_t done, std::uint64_t all)> progress{};
  /// How long all of it may take. Zero: as long as answers come, each within the client's deadline.
  std::chrono::milliseconds at_most{0};
  /// Told what isn't as it should be with a file that is whole. May be empty.
  std::function<void(const std::string&)> warning{};
  /// etcd's has another order than the store. So that takes 64 bytes of memory for each key here,
  /// and as much as the store is large unless the replica is in this process. `progress` is told
  /// the file's size before its first byte.
  file_format format = file_format::quorate;
};

/// Takes the next bytes. An error ends what brings them.
using sink = std::function<result<void>(std::string_view bytes)>;

/// Everything that was acknowledged before the call, and nothing that comes after some moment
/// within it, from one replica. Writers go on meanwhile. Takes a few MiB of memory here, and
/// as much as the store is large in the node, until all of it is here.
///
/// Errors: those of the client; `overloaded` while somebody else saves a backup of that node;
/// `feature_level_too_low` below level 3; `not_authorised` for whoever isn't an operator; the
/// sink's.
QUORATE_EXPORT result<contents> save(const client& from, const sink& to,
                                     const save_options& how = {});
/// The same as a file, which gets its name once all of it is durable; one that was there is
/// replaced then, unless it is a whole backup of a later moment: several may save under one name at
/// a time. Readable by its owner only. A link stays, and what it names is written; pipes and
/// devices get the bytes as they come. Errors: `storage_unreadable`, too.
QUORATE_EXPORT result<contents> save(const client& from, const std::string& file,
                                     const save_options& how = {});

/// Reads what stands in front. Errors: `storage_unreadable`; `malformed`, with the place in the
/// file; `storage_format_newer`.
QUORATE_EXPORT result<contents> describe(const std::string& file);
/// Reads all of it, a MiB at a time. Errors: the same.
///
/// Of a snapshot of etcd, both read all as `restore` does, with its memory and its errors.
QUORATE_EXPORT result<contents> verify(const std::string& file);

/// The first node of the new cluster.
struct restore_options {
  std::string name{};         ///< As the node will be started.
  std::string address{};      ///< Where it is reached. Wrong, it is put right when the node starts.
  std::string cluster_name{}; ///< Empty: the old one's.
  /// Nobody wrote to the old cluster after the backup. So revisions go on with the next one, and
  /// history stays: who watched goes on without a gap. If it isn't true, watches miss changes.
  bool nothing_followed = false;

  // -- for a snapshot of etcd

  /// As the node's (`node_options`): one with more data is refused.
  std::uint64_t memory_limit_bytes = 0;
  /// Also take a file that ends without a checksum, as `member/snap/db` of a stopped etcd does.
  bool without_checksum = false;
  /// Told now and then how far it is with the file, which it reads twice. May be empty.
  std::function<void(std::uint64_t done, std::uint64_t all)> progress{};
  /// Told what is different in the new cluster, or what its nodes need. May be empty.
  std::function<void(const std::string&)> warning{};
};

/// What has become of a directory.
struct outcome {
  bool changed = false; ///< False: that backup was restored there already.
  contents what{};
  fingerprint cluster{}; ///< The new one.
  revision store{};      ///< With which it begins; zero if nothing was changed.
  std::string cluster_name{};
  /// If nothing was changed: the node has been started since, so it may have more than the backup.
  bool has_begun = false;
};

/// Writes the data directory of a node that will be the only member of a new cluster with the keys,
/// leases and policy of the old one. A crash leaves the directory empty, but for files without
/// content, or as it shall be; repeat the call then. Takes as much memory as the node will.
///
/// The file may be a snapshot of etcd 3: keys with their revisions, leases, users and roles come
/// along then. It is a regular file, and all of it is checked before anything is written.
///
/// As the superuser, a directory that isn't there yet is made for the owner of the one that it lies
/// in.
///
/// Errors: those of `verify`; `storage_not_empty` if another node is kept there, or the same backup
/// under another name;
/// `storage_locked`; `storage_unreadable`; `storage_failed`; `feature_level_too_low`;
/// `invalid_argument` for names that can't be any, or if quorate was built without storage on disk;
/// `memory_full`, `value_too_large` and the like if etcd has had more than a store takes.
QUORATE_EXPORT result<outcome> restore(const std::string& file, const std::string& directory,
                                       const restore_options& as);

} // namespace quorate::backup
