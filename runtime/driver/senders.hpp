// Who may speak to this node.
//
// A message says from which node it comes, and from which process of that node. Neither is taken on
// trust: the certificate of the connection names a node, and of two processes that run on copies of
// one data directory, or on one that was rolled back, only one is heard.
//
// A process writes a higher boot counter, with a nonce, before it says anything. So no two
// processes of one storage have the same boot, and the later one has the higher counter. Peers hear
// them over links that may delay, repeat and reorder.
#pragma once

#include "messages/node.hpp"
#include "runtime/membership/answers/answers.hpp"
#include "runtime/membership/nodes_config.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::driver {

/// Whether `mail` names a node of another name than the one at the other end of its connection. By
/// `nodes`, which is null for a node without a log, and by the `known` members. A node that neither
/// has counts as the one it says it is: this node may be behind.
bool is_impersonating(const node_mail& incoming, const fingerprint& own_cluster,
                      const membership::nodes_config* nodes, const membership::view& known);

/// The node that hears a message, and when.
struct receiver_info {
  const storage::marker& identity;
  boot_number boot;
  const std::string& address;
  bool leads = false;
  std::uint64_t now_ms = 0;
  /// How long the earlier process of a storage has to be silent, before a later one at another
  /// address is heard.
  std::uint64_t silence_ms = 0;
};

/// Storages whose processes are remembered: all nodes of a large cluster. Beyond, those that were
/// silent for longest go first; the core remembers the boots of its replicas all the same.
constexpr std::size_t processes_max = 16'384;

/// Which process speaks for each storage, and which of them have said goodbye.
///
/// Thread safety: none. Complexity: O(log storages), and a sweep in each window when it is full.
class peer_processes {
public:
  struct process {
    boot_number boot;
    std::string address;
    std::uint64_t last_contact_ms = 0;
  };

  /// What the sender is told if another process speaks for its storage; the message doesn't count
  /// then. That does no harm to a message which is only late: the process that sent it has ended.
  std::optional<storage_in_use> check_sender(const node_mail& incoming, const receiver_info& self);

  /// A message in the name of `whose` came from there. Returns null if that process speaks for the
  /// storage, else the one that does.
  ///
  /// A later process is heard at once if it comes from the same address (it was restarted), and
  /// otherwise when the earlier one has been silent for `window_ms`: whoever starts a copy
  /// elsewhere shall not push out the node that works.
  const process* find_conflicting_process(const storage_id& disk, const boot_number& boot,
                                          const std::string& from, std::uint64_t now_ms,
                                          std::uint64_t window_ms);

  std::size_t size() const noexcept {
    return known_.size();
  }

  // -- goodbyes -----------------------------------------------------------------------------------

  /// It counts as gone until a later process of that storage is heard; what still comes of this one
  /// was said before.
  void on_shutdown_notice(const storage_id& disk, const boot_number& boot);
  bool has_shut_down(const storage_id& disk) const {
    return shut_down_.count(disk) != 0;
  }
  bool has_shut_down(const storage_id& disk, const boot_number& boot) const;
  /// The nodes of the config that are gone; others are forgotten.
  std::vector<node_id> shut_down_nodes(const membership::nodes_config& nodes);

private:
  void sweep(std::uint64_t now_ms, std::uint64_t window_ms);
  void clear_shutdown_if_restarted(const storage_id& disk, const boot_number& boot);

  std::map<storage_id, process> known_;
  std::uint64_t swept_ms_ = 0;
  std::map<storage_id, boot_number> shut_down_; ///< The process that said goodbye.
};

} // namespace quorate::driver
