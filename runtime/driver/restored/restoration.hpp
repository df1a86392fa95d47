// Decides whether a node that was restored from a backup may start its cluster
// (docs/internals/adr/0024).
//
// Before it serves requests, the node probes the addresses in its options. If a cluster is running
// there, the node must not start a second one. If several nodes were restored, one of them starts,
// and those restored from the same backup join it.
//
// The probes are the discovery messages of a normal bootstrap, which every release understands. A
// restored node that hasn't started replies with its fingerprint and without a cluster name.
//
// Thread safety: not thread-safe. Complexity: O(addresses) for each event.
#pragma once

#include "quorate/result.hpp"
#include "messages/node.hpp"
#include "runtime/machine/machine.hpp"
#include "runtime/raft/settings.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace quorate::driver {

class restoration {
public:
  /// If an address doesn't reply within this time, no node is assumed to run there. The timeout is
  /// long enough for a concurrently started process to open its storage.
  static constexpr std::uint64_t probe_timeout_ms = 10'000;
  /// Interval between probes to one address.
  static constexpr std::uint64_t probe_interval_ms = 250;
  /// How long a reply is considered current. This is shorter than the probe timeout, so that other
  /// nodes learn in time that this node has started.
  static constexpr std::uint64_t reply_validity_ms = 3'000;
  /// Maximum number of tracked addresses that are not in the node's options.
  static constexpr std::size_t unlisted_addresses_max = 32;

  enum class decision {
    wait,
    start,  ///< No other cluster exists: start this one.
    join,   ///< A cluster restored from the same backup runs at `address`.
    refuse, ///< A different cluster is running; see `reason`.
  };

  struct outcome {
    decision action = decision::wait;
    std::string address;
    error reason;
  };

  /// `cluster` is the fingerprint of the restored cluster, and `backup` the id of its backup.
  restoration(const fingerprint& cluster, std::uint64_t backup,
              const std::vector<std::string>& addresses, std::uint64_t now_ms);

  // -- events -------------------------------------------------------------------------------------

  /// Returns the addresses to probe now.
  std::vector<std::string> tick(std::uint64_t now_ms);
  void on_reply(const std::string& from, const discover_reply& response, std::uint64_t now_ms);
  /// Handles a probe from another node. That node may be about to start a cluster too, so its reply
  /// is awaited.
  void on_probe(const std::string& from, std::uint64_t now_ms);
  /// Handles a rejected handshake. Some errors prove that another cluster runs at the address.
  void on_handshake_refused(const std::string& address, const error& reason);

  // -- the decision -------------------------------------------------------------------------------

  outcome decide(std::uint64_t now_ms) const;
  /// Returns when `tick` is next needed.
  std::uint64_t due_ms() const noexcept {
    return next_probe_ms_;
  }
  /// Returns a message for operators that names the awaited addresses.
  error describe_awaited_peers() const;

private:
  /// The probe state of one address.
  struct probed_peer {
    /// If there is no reply by this time, no node is assumed to run at the address.
    std::uint64_t deadline_ms = 0;
    std::uint64_t last_reply_ms = 0; ///< Time of the last reply; zero if there was none.
    fingerprint cluster;             ///< Empty if the peer has no cluster.
    std::string cluster_name;        ///< Empty if the peer's cluster hasn't started.
    std::string refusal;             ///< The peer's handshake error, if any.
    bool probe_received = false;
  };

  probed_peer* find_or_add_peer(const std::string& address);
  bool peer_starts_first(const probed_peer& peer) const noexcept;
  error conflict_error(const std::string& address, const probed_peer& peer) const;

  fingerprint cluster_;
  std::uint64_t backup_id_;
  std::map<std::string, probed_peer> probed_peers_; ///< Keyed by address.
  /// Number of peer addresses encountered that aren't in the node's options.
  std::size_t unlisted_address_count_ = 0;
  std::uint64_t last_tick_ms_;
  std::uint64_t next_probe_ms_;
};

/// The recovered log and state of a restored cluster that hasn't started yet.
struct restored_cluster {
  restoration discovery;
  raft::boot_state log;
  machine::machine state;
};

} // namespace quorate::driver
