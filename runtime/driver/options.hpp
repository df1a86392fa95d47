// The options with which a driver starts.
#pragma once

#include "messages/bootstrap.hpp"
#include "messages/membership.hpp"
#include "runtime/kv/archive/archive.hpp"
#include "runtime/procedures/catalog.hpp"
#include "runtime/queues/dispatcher.hpp"
#include "runtime/raft/settings.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate::driver {

struct options {
  std::string name;               ///< Unique in the cluster, 1 to 255 bytes; stored on disk.
  std::string address;            ///< The address that other nodes connect to.
  std::string cluster_name;       ///< The cluster to join or bootstrap, 1 to 255 bytes.
  std::vector<std::string> seeds; ///< Addresses at which to look for the cluster.
  /// If true, the node registers in the `standby` state. Applies only to its first registration.
  bool parked = false;
  /// The protocol versions and feature level of this build. Upgrade tests override them.
  node_versions versions = membership::this_build;

  /// How often `tick` is called; the unit of all election timing.
  std::uint64_t tick_ms = 20;
  raft::settings consensus;
  /// The heartbeat interval of a node without a log, with 25 % jitter in both directions.
  std::uint64_t heartbeat_ms = 1'000;
  /// The maximum total heartbeat rate at the leader. In larger clusters the leader lengthens the
  /// interval (docs/internals/adr/0008).
  std::uint64_t heartbeats_per_second_max = 1'000;
  /// The backoff between registration attempts. It is jittered, and doubles up to the maximum.
  std::uint64_t join_backoff_ms_min = 100;
  std::uint64_t join_backoff_ms_max = 5'000;
  /// How long a bootstrapping node waits for its seeds to confirm that they have no cluster.
  std::uint64_t discovery_timeout_ms = 500;
  /// How often a leader reports the state of the other nodes to its controller.
  std::uint64_t controller_report_interval_ms = 100;
  /// The number of entries after which the node takes a snapshot and compacts its log.
  std::uint64_t snapshot_entries = 10'000;
  /// A snapshot is taken only when the log written since the last snapshot is this many times the
  /// estimated snapshot size. A snapshot costs time proportional to the state, so this keeps the
  /// amortized cost per put constant.
  std::uint64_t snapshot_log_ratio = 2;
  /// A log of this size doesn't wait for `snapshot_entries`, so large entries can't fill the disk.
  std::uint64_t snapshot_log_bytes = std::uint64_t{64} << 20;
  /// The bytes of applied log to keep in memory for lagging followers. Without a paged disk, a
  /// quarter of the snapshot's size is kept if that is larger and fits into the memory limit,
  /// because sending log entries is faster than sending a snapshot.
  std::uint64_t log_memory_bytes_min = std::uint64_t{32} << 20;
  /// Approximate maximum size of one snapshot step. The node encodes at most one step per
  /// event-loop iteration, so that requests aren't blocked, and at least one per tick.
  std::size_t snapshot_step_bytes = std::size_t{64} << 10;
  /// Target for the maximum duration of a snapshot, regardless of size and write load. An
  /// unfinished snapshot takes memory in addition to the store.
  std::uint64_t snapshot_duration_ms_max = 120'000;
  /// Above this memory use (`machine::memory_bytes`), the leader refuses writes that add data. Zero
  /// means no limit.
  std::uint64_t memory_limit_bytes = 0;
  /// The nodes that bootstrap the cluster together, including this one; their addresses are also
  /// seeds. If empty, an operator bootstraps the cluster.
  std::vector<membership::initial_node> initial_nodes;
  membership_policy initial_policy; ///< The policy of the bootstrapped cluster.
  /// The procedures that the node runs while it leads. May be null.
  std::shared_ptr<const procedures::table> procedures;
  /// The names of the procedures whose calls fail instead of running again after a failover.
  std::set<std::string> procedures_without_retry;
  /// True if the node's port doesn't use TLS.
  bool has_plaintext_port = false;
  /// True if users could connect as nodes: the port has no TLS and is reachable from other
  /// machines, or it accepts the certificates of clients. Such a node halts if auth is enabled.
  bool has_exposed_port = false;
  kv::archive_settings archive;
  /// The work budget of one event-loop iteration, in visited keys (`base::work_budget`). Applying
  /// entries, new reads, unfinished reads and watches each get this budget. The default takes a few
  /// milliseconds.
  std::size_t keys_per_loop_iteration = 10'000;
  queues::dispatcher_options queues;
  std::string zone; ///< The node's failure domain, or empty if it is unknown.
  /// The URL for etcd clients. Empty if the node serves none; unset if not known yet.
  std::optional<std::string> client_url;
  /// How often a follower sends its state hash to the leader. Zero means never.
  std::uint64_t hash_report_interval_ms = 2'000;
  /// The size of one read or write of a paged disk: a piece of a snapshot, or a page of the log.
  std::size_t disk_piece_bytes = std::size_t{1} << 20;
  /// The work budget of one event-loop iteration for loading a snapshot and freeing an old store.
  std::size_t loaded_keys_per_step = 10'000;
  /// Deleted data may occupy this much memory before it counts against the limit.
  std::uint64_t tolerated_garbage_bytes = std::uint64_t{32} << 20;
  /// The leader compacts history of this age. Zero means no limit.
  std::uint64_t history_age_ms_max = 0;
  /// How long a stopping member waits until a waiting node has its vote.
  std::uint64_t handover_timeout_ms = 20'000;

  /// A page of the log fills at most one burst of appends.
  std::size_t log_page_entries_max() const noexcept {
    return limits::appends_per_burst_max * consensus.append_entries_max;
  }
};

} // namespace quorate::driver
