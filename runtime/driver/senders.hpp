// Validates the senders of incoming messages.
//
// A message claims to come from a node and from one process of that node. Both claims are checked.
// The connection's certificate must name the node, and if two processes run on a cloned or
// rolled-back data directory, only one is accepted.
//
// A process persists a higher boot counter and a nonce before it sends anything. So no two
// processes of one storage share a boot number, and the later one has the higher counter. The
// network may delay, duplicate and reorder their messages.
#pragma once

#include "messages/controller.hpp"
#include "messages/node.hpp"
#include "runtime/membership/answers/replies.hpp"
#include "runtime/membership/nodes_config.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::driver {

/// Returns whether the message claims a different sender than the connection's certificate names.
/// The claim is looked up in `nodes` (null without a log) and in the `known` members. An unknown
/// sender is accepted, because this node's view may be stale.
bool is_impersonating(const node_mail& incoming, const fingerprint& own_cluster,
                      const membership::nodes_config* nodes, const membership::view& known);

/// The receiving node's identity and clock.
struct receiver_info {
  const storage::marker& identity;
  boot_number boot;
  const std::string& address;
  bool is_leader = false;
  std::uint64_t now_ms = 0;
  /// How long a node's previous process must be silent before a newer process with the same storage
  /// is accepted from another address.
  std::uint64_t previous_process_timeout_ms = 0;
};

/// Maximum number of tracked peer processes, enough for a large cluster. At the limit, processes
/// that have stopped sending are evicted. The Raft core tracks the boot numbers of its replicas
/// separately.
constexpr std::size_t tracked_processes_max = 16'384;

/// Tracks which process currently uses each peer's data directory, and which processes have shut
/// down.
///
/// Thread safety: not thread-safe. Complexity: O(log storages). While the table is full, it is also
/// scanned for silent processes once per `window_ms`.
class peer_processes {
public:
  struct process {
    boot_number boot;
    std::string address;
    std::uint64_t last_contact_ms = 0;
  };

  /// Returns the `storage_in_use` reply if another process holds the sender's storage; the caller
  /// then drops the message. The reply is harmless for a delayed message, whose sender has exited.
  std::optional<storage_in_use> check_sender(const node_mail& incoming, const receiver_info& self);

  /// Records a message from the given process. If a different process is already using the same
  /// storage, returns that other process; otherwise returns null.
  ///
  /// A later process is accepted immediately from the same address (a restart), and from another
  /// address only after the earlier process was silent for `window_ms`. So a clone can't displace a
  /// running node.
  const process* find_conflicting_process(const storage_id& disk, const boot_number& boot,
                                          const std::string& from, std::uint64_t now_ms,
                                          std::uint64_t window_ms);

  std::size_t size() const noexcept {
    return process_by_storage_.size();
  }

  // -- shutdown notices ---------------------------------------------------------------------------

  /// Marks the node with this storage as stopping, until its shutdown notice or its restart.
  void on_stop_request(const storage_id& disk, const boot_number& boot);
  bool is_stopping(const storage_id& disk) const;
  /// Marks the node with this storage as shut down, until a restarted process of that node sends a
  /// message. Delayed messages from the stopped process don't clear the mark.
  void on_shutdown_notice(const storage_id& disk, const boot_number& boot,
                          bool has_failed_handover = false);
  bool has_failed_handover(const storage_id& disk) const;
  bool has_shut_down(const storage_id& disk) const;
  bool has_shut_down(const storage_id& disk, const boot_number& boot) const;
  /// Returns whether the node is stopping, or has shut down.
  bool has_announced_exit(const storage_id& disk) const {
    return shutdowns_.count(disk) != 0;
  }
  /// Adds the nodes that are stopping or have shut down to the report. Also forgets the shutdowns
  /// of nodes that are no longer in `nodes`.
  void report_shutdowns(const membership::nodes_config& nodes, membership::nodes_seen& report);

private:
  struct shutdown {
    boot_number boot;
    bool is_complete = false; ///< The process has sent its shutdown notice.
    bool has_failed_handover = false;
  };

  void evict_silent_processes(std::uint64_t now_ms, std::uint64_t window_ms);
  void clear_shutdown_if_restarted(const storage_id& disk, const boot_number& boot);

  std::map<storage_id, process> process_by_storage_;
  std::uint64_t last_eviction_ms_ = 0;
  std::map<storage_id, shutdown> shutdowns_;
};

} // namespace quorate::driver
