// Diagnostics that a node reports to its own process.
#pragma once

#include <quorate/result.hpp>
#include <quorate/types.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// A slow request with its latency breakdown, accurate to the node's tick. `disk_ms` and
/// `quorum_ms` overlap, because the members write concurrently.
struct slow_request {
  /// The sequence number of this slow request, counted since the node started.
  std::uint64_t number = 0;
  /// `put`, `erase`, `get`, `range`, `txn`, `call`, `open_session`, or `write` for another change.
  std::string what{};
  std::string key{};          ///< The key, shortened if it is long; empty: none.
  std::uint64_t took_ms = 0;  ///< The total latency, or the latency so far.
  std::uint64_t queue_ms = 0; ///< The time until the write reached the node's disk.
  /// The time from the end of `queue_ms` until the local sync completed.
  std::uint64_t disk_ms = 0;
  /// The time from the end of `queue_ms` until a quorum had stored the write or, for a read,
  /// confirmed the leader.
  std::uint64_t quorum_ms = 0;
  bool answered = true;      ///< False: the request is still pending.
  errc outcome = errc::none; ///< The error code, if the request was refused.
};

/// A procedure with a run that took longer than 50 ms, which delayed all writes.
struct slow_procedure {
  std::string name{};
  std::uint64_t slow_runs = 0;
  std::uint64_t longest_ms = 0;
};

/// A procedure whose calls have crashed or blocked another node. Such calls are not run again.
struct faulty_procedure {
  std::string name{};
  std::uint64_t calls = 0;
  std::string node{}; ///< The node that ran the latest of these calls.
  /// True if the latest call crashed its node. False if that call was instead stuck for about half
  /// an election timeout or longer.
  bool crashed = false;
};

/// A voter or learner, as this node sees it.
struct member_contact {
  node_id id{};
  std::string name{};
  std::string address{};
  bool voter = false;
  /// Whether the member responds to this node. Empty: unknown. For example, a follower exchanges
  /// messages with the leader only.
  std::optional<bool> reachable{};
  std::uint64_t silent_ms = 0; ///< A lower bound of the time since an unreachable member responded.
};

/// The kind of an `audit_record`.
enum class audit_kind : std::uint8_t {
  auth_change = 1, ///< This node has applied a change of auth, users or roles.
  denied = 2,      ///< This node has denied a request.
  backup = 3,      ///< This node has started to send a backup.
};

/// An entry of the audit trail. It never contains a password, a token or a value. Fields that don't
/// apply are empty or zero.
struct audit_record {
  std::uint64_t number = 0; ///< The record's sequence number, starting from 1 when the node starts.
  audit_kind kind = audit_kind::auth_change;
  std::string operation{}; ///< For example `add_user`, `write` or `login`.
  std::string requester{}; ///< The requesting user. Empty: anonymous, a node or an operator.
  std::string user{};      ///< The changed user.
  std::string role{};      ///< The changed, granted or revoked role.
  std::string access{};    ///< The granted access: `read`, `write` or `readwrite`.
  std::string key{};       ///< The start of a permission's key range.
  std::string range_end{};
  std::uint64_t revision = 0; ///< The auth revision after a change; the store revision of a backup.
  bool replayed = false;      ///< The change was committed before this node started.
  error reason{};             ///< Why the request was denied.
  /// If nonzero, this is a summary record: the number of denials that were not recorded because of
  /// the rate limit.
  std::uint64_t suppressed = 0;
};

/// The result of `node::diagnostics`. Thread safety: plain values.
struct node_diagnostics {
  /// Set if the node is unregistered, has no leader, or has halted and is retrying. Describes what
  /// the node tried and how that failed. The code is `none` if the node isn't waiting.
  error waits_for{};
  /// The number of requests slower than `node_options::slow_request` since the node started.
  std::uint64_t slow_total = 0;
  /// Details of up to 16 recent slow requests, oldest first. If many requests are slow at once,
  /// they are sampled.
  std::vector<slow_request> slow{};
  /// Set if the process has contacted another cluster of the same name, which is usually a mistake.
  /// The message names that cluster and the remedy.
  error other_cluster{};
  /// If the initial nodes found their disks empty and bootstrapped a new cluster since this node
  /// started: their number, including this node. If a cluster was expected to exist, this means
  /// that its disks are missing. Zero if the cluster already existed, or was provisioned on one
  /// node.
  std::uint64_t founders = 0;
  /// Set if the limit of open files is too low for `node_options::connections_max`. The message has
  /// the numbers and the remedy.
  error few_files{};
  /// Shards that this process lost because their callback timed out or threw, such as `feeds/17`.
  std::vector<std::string> hanging_shards{};
  /// Calls that `on_call` hasn't answered within `shards_options::patience`, by set and key, such
  /// as `carts/customer/17`.
  std::vector<std::string> hanging_calls{};
  /// Procedures that ran slowly since this node started, by name.
  std::vector<slow_procedure> slow_procedures{};
  /// Procedures found faulty since this node started, by name.
  std::vector<faulty_procedure> faulty_procedures{};
  /// The voters and learners that this node knows of, including itself. Needs no leader.
  std::vector<member_contact> members{};
  /// The audit trail of the last minute, up to 1,024 records, oldest first.
  std::vector<audit_record> audit{};
  /// Set if this node leads, and the data of a replica differs from its own. The message names the
  /// replicas. Also set if this node is `replica_condition::diverged`.
  error divergence{};
  /// The number of nested shard calls that this process has refused because all threads for
  /// `on_call` were waiting for other calls (`shards_options::handler_threads_max`).
  std::uint64_t refused_nested_calls = 0;
  /// How often the node has found its snapshot or its log damaged, and has started a new snapshot.
  std::uint64_t storage_damage_count = 0;
  /// The first 64 peers that this process has refused for their release, oldest first. Each message
  /// names the peer and the upgrade step.
  std::vector<error> unsupported_peers{};
  /// If this node leads: the voters and learners whose wall clock differs from the cluster's time.
  std::vector<std::string> wrong_clocks{};
};

} // namespace quorate
