// Events that a node reports to the service that embeds it.
#pragma once

#include <quorate/export.hpp>
#include <quorate/result.hpp>
#include <quorate/status.hpp>
#include <quorate/types.hpp>

#include <cstdint>
#include <string>

namespace quorate {

/// The kind of a `notice`.
enum class notice_kind : std::uint8_t {
  halted = 1,    ///< The node has halted; `why` has the cause and the remedy.
  leader = 2,    ///< The node has a new leader: see `leader`.
  no_leader = 3, ///< The node has lost its leader; usually an election follows.
  room = 4,      ///< The level of free disk space has changed: see `room`.
  /// The node has contacted another cluster of the same name, which is usually a mistake; `why` has
  /// the remedy. Reported once per cluster and address.
  other_cluster = 5,
  /// The limit of open files is too low for `node_options::connections_max`; `why` has the numbers.
  /// Reported once per process.
  few_files = 6,
  /// This node leads, and the data of a replica differs from its own; `why` names the replicas.
  state_diverged = 7,
  /// The node has refused a process whose release is too old; `why` names the process and the
  /// upgrade step. Reported for up to 64 processes.
  unsupported_peer = 8,
};

/// An event of this process's node, passed to `node_options::on_notice`.
///
/// Thread safety: plain values.
struct notice {
  notice_kind kind = notice_kind::halted;
  std::string node{}; ///< The node's name.
  error why{};
  node_id leader{};
  std::string leader_name{}; ///< The leader's name; empty if it is not known yet.
  disk_room room = disk_room::enough;
};

/// Formats the notice as a log line, without a newline.
QUORATE_EXPORT std::string to_string(const notice& event);

} // namespace quorate
