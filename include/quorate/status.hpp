// What a node says of itself, and what a cluster says of its nodes.
//
// Thread safety: plain values.
#pragma once

#include <quorate/export.hpp>
#include <quorate/membership.hpp>
#include <quorate/result.hpp>
#include <quorate/types.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// One number of the table of counters: `transitions_total{kind="park"}` has the name
/// `transitions_total` and the label `park`. Those that end with `_total` or `_bucket` only rise,
/// within one life of the node; the others are as of now.
struct counter {
  std::string name{};
  std::string label{};
  std::uint64_t value = 0;
};

/// What a disk has room for, as long as a reserve is kept free for what has to be written.
enum class disk_room : std::uint8_t {
  enough = 1,
  /// The reserve is touched. What clients write is refused, and a leader hands over; members are
  /// still changed, and what others have in their logs is still taken.
  low = 2,
  /// Half of the reserve is gone: the log takes nothing more until there is room again.
  none = 3,
};

QUORATE_EXPORT std::string_view to_string(disk_room x) noexcept;

/// Where a node serves another protocol than quorate's own (`node::serves`).
struct served_protocol {
  std::string protocol{}; ///< Its name, like `etcd` or `http`.
  std::string at{};       ///< An address or a URL.
};

/// What a node knows of itself, without asking anybody.
struct node_status {
  node_id id{};
  std::string name{};
  std::string address{};
  std::string cluster_name{}; ///< Empty: unprovisioned.
  fingerprint cluster{};
  std::string position{}; ///< By its own record, e.g. `member/voter`.
  bool has_log = false;
  bool leads = false; ///< And its controller is active.
  node_id leader{};
  term current_term{};
  log_index commit{};
  log_index applied{};
  log_index first{};                  ///< The oldest entry that it has in memory.
  log_index snapshot{};               ///< Of its newest snapshot; 0: none.
  bool snapshot_under_way = false;    ///< It is taking one, or its disk is writing one.
  disk_room room = disk_room::enough; ///< Of its disk.
  config_version version{};           ///< Of the nodes config that it knows.
  revision store{};
  std::uint64_t keys = 0;
  std::uint64_t state_hash = 0; ///< Of everything replicated, as of `applied`: equal on all
                                ///< replicas there.
  error halted{};               ///< Why the node stopped taking part, if it did.
  std::vector<counter> counters{};
  /// For what the node waits that hasn't joined or knows no leader, whom it tried, and why that
  /// failed; `none`: for nothing.
  error waits_for{};
  std::vector<served_protocol> serves{};
};

/// Where the node serves that protocol, by `node_status::serves`; empty: it doesn't.
QUORATE_EXPORT std::string served_at(const node_status& x, std::string_view protocol);

/// Whether a member or learner can do its job. Health, readiness, the membership guards and the
/// choice of a leader count only replicas that are `ready`.
enum class replica_condition : std::uint8_t {
  ready = 1,
  loading = 2,   ///< The replica loads its snapshot, or replays its log.
  diverged = 3,  ///< The replica's data differs from the data of a majority of the voters.
  slow_disk = 4, ///< The replica's disk is stuck, or much slower than the disks of a quorum.
  lagging = 5,   ///< The replica doesn't keep up with the leader, for example with a full disk.
};

/// One row of the nodes table.
struct node_row {
  node_record record{};
  node_role role = node_role::outsider;
};

/// The nodes table as of one version.
struct nodes_view {
  config_version version{};
  node_id leader{};
  std::string cluster_name{};
  fingerprint cluster{};
  membership_policy policy{};
  automation_pause pause{};          ///< The newest one, also if it is over.
  std::uint64_t log_time_ms = 0;     ///< Log time by the leader; a pause ends at its `until_ms`.
  bool joint = false;                ///< A joint change is in progress.
  std::vector<node_row> rows{};      ///< Ascending by id.
  std::vector<transition> history{}; ///< The last 256 transitions, oldest first, registrations
                                     ///< apart.
  std::vector<node_labels> labels{}; ///< Of the rows that have labels, ascending by id.
};

/// Returns a node's zone and client URL, which are empty if it has none.
QUORATE_EXPORT node_labels labels_of(const nodes_view& nodes, node_id node);

/// Returns the zones whose failure would leave no quorum, in alphabetical order, given that the
/// voters in `down` have already failed. An empty list means that any one zone may fail. Returns
/// `nullopt` unless every voter has a zone.
QUORATE_EXPORT std::optional<std::vector<std::string>> critical_zones(
  const nodes_view& nodes, const std::vector<node_id>& down = {});

/// Which rows of the nodes table are wanted. Those of members, learners and whoever is leaving
/// always are: there are few.
struct nodes_filter {
  bool parked = false;              ///< Also those that are parked.
  bool waiting = false;             ///< Also those that wait as `auto_join` without a part in
                                    ///< consensus.
  std::vector<std::string> names{}; ///< Also those with one of these names, or
  std::vector<node_id> ids{};       ///< with one of these ids: 64 of both together at most.
  node_id after{};                  ///< Only those with a higher id: `nodes_page::next`.
};

/// The nodes that aren't members. A worker is never a spare.
struct spare_counts {
  std::uint64_t warm = 0;    ///< Learners that are live and ready.
  std::uint64_t waiting = 0; ///< Live servers that wait to become learners.
  std::uint64_t parked = 0;  ///< Servers that wait for an operator.
  std::uint64_t workers = 0;
};

/// Some rows of the nodes table, and how many it has.
struct nodes_page {
  nodes_view nodes{};        ///< Without history, and with 1,000 rows at most.
  std::uint64_t parked = 0;  ///< Of the whole table.
  std::uint64_t waiting = 0; ///< Likewise: `auto_join`, without a part in consensus, and alive.
  node_id next{};            ///< There are more behind this id; none: these were the last.
  /// The `waiting` nodes that aren't workers.
  std::optional<std::uint64_t> waiting_servers{};
  /// The counts for the whole table. The leader always sets them.
  std::optional<spare_counts> spares{};
};

/// What one member or learner has shown since its leader was asked.
struct member_health {
  node_id node{};
  bool voter = false; ///< Else a learner.
  /// It has written the leader's entry to its disk: it is there, under the storage that the cluster
  /// knows, and has everything before it. False unless its `replica_condition` is `ready`.
  bool written = false;
  std::uint64_t lacks = 0;     ///< How many entries, up to that one, it isn't known to have.
  std::uint64_t silent_ms = 0; ///< Since its last word of any kind.
};

/// How the members are, by what they did after the question arrived.
struct health_report {
  node_id leader{};
  term leader_term{};
  log_index entry{}; ///< What the leader has written because it was asked.
  config_version version{};
  std::vector<member_health> nodes{}; ///< Ascending by id.
};

} // namespace quorate
