// What a node is started with.
#pragma once

#include "messages/founding.hpp"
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
  std::string name;               ///< Unique in the cluster, 1 to 255 bytes; kept with the storage.
  std::string address;            ///< Where others reach it.
  std::string cluster_name;       ///< The cluster to join or to found, 1 to 255 bytes.
  std::vector<std::string> seeds; ///< Addresses that may know a cluster.
  bool parked = false;            ///< It registers as `standby`. Counts at the first time only.
  /// What the build understands. Tests of upgrades set another one.
  node_versions versions = membership::this_build;

  /// How often `tick` is called; the unit of all election timing.
  std::uint64_t tick_ms = 20;
  raft::settings consensus;
  /// Whether a member that doesn't lead answers linearizable reads, too: it asks the leader up to
  /// where it has to see. Else it names the leader.
  bool follower_reads = false;
  /// An outsider's heartbeat, jittered by a quarter to both sides.
  std::uint64_t heartbeat_ms = 1'000;
  /// Heartbeats that a leader wants to hear in a second: where there are more nodes than that, it
  /// tells each to send fewer (docs/adr/0008).
  std::uint64_t heartbeats_per_second_max = 1'000;
  /// The pause between attempts to register. It is doubled up to the maximum, and jittered.
  std::uint64_t join_backoff_ms_min = 100;
  std::uint64_t join_backoff_ms_max = 5'000;
  /// How long a node that is to be provisioned waits for its seeds to say that they have no
  /// cluster.
  std::uint64_t discovery_timeout_ms = 500;
  /// How often a leader tells its controller what it sees.
  std::uint64_t report_interval_ms = 100;
  /// A snapshot is taken, and the log cut, after so many entries.
  std::uint64_t snapshot_entries = 10'000;
  /// It isn't taken before the log since the last one has so many times the bytes that it would
  /// have: taking one costs time in proportion to the whole state, so a put's share of it stays the
  /// same however large that is.
  std::uint64_t snapshot_log_ratio = 2;
  /// So much of the applied log stays in memory for late followers, or a quarter of the last
  /// snapshot's bytes if that is more: to send that one would take longer than to send the log.
  std::uint64_t log_memory_bytes_min = std::uint64_t{32} << 20;
  /// A snapshot is written in steps of about so many bytes at most, one with a turn of the node, so
  /// that nobody waits for all of it; and one with each tick at least, whatever is written.
  std::size_t snapshot_step_bytes = std::size_t{64} << 10;
  /// It is done after so long, however little is written and however large it is: until then it is
  /// in memory beside the store.
  std::uint64_t snapshot_ms_max = 120'000;
  /// What the data may take in memory (`machine::memory_bytes`) before this node, if it leads,
  /// proposes nothing that adds to it. Zero: whatever it takes.
  std::uint64_t memory_limit_bytes = 0;
  /// Those that found the cluster together, this one among them; none: an operator founds it. Their
  /// addresses are among the seeds, too.
  std::vector<membership::initial_node> initial_nodes;
  membership_policy initial_policy; ///< Of the cluster that they found.
  /// What it runs for clients while it leads; null: nothing.
  std::shared_ptr<const procedures::table> procedures;
  /// The names of the procedures whose calls fail instead of running again after a failover.
  std::set<std::string> procedures_without_retry;
  /// The node's port has no TLS.
  bool has_plain_port = false;
  /// The port has no TLS and doesn't listen on loopback only: the node halts while auth is enabled.
  bool has_exposed_port = false;
  kv::archive_settings archive;
  /// Keys that are erased, and events that watches read, with one turn of the node: some
  /// milliseconds.
  std::size_t keys_per_iteration = 10'000;
  queues::dispatcher_options queues;
  std::string zone; ///< The node's failure domain; empty: unknown.
  /// Where etcd clients reach the node; empty: nowhere. None: not known yet.
  std::optional<std::string> client_url;
};

} // namespace quorate::driver
