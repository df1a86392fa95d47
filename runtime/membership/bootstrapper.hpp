// One node's side of the bootstrap protocol, which turns the initial nodes into one cluster despite
// any start order, crashes and partitions (docs/deployment.md).
//
// - The first node of the list proposes the first log entry once all nodes have responded. Each
//   node stores the entry durably before it acknowledges. The entry is not yet in effect, because
//   the node has no id.
// - When all have accepted the entry, the proposer decides it by storing its node id, and notifies
//   the other nodes, which do the same. The log is then an ordinary Raft log, and serves clients
//   once a majority has elected a leader.
// - An accepted entry is replaced only if it can no longer be decided
// (`may_replace_accepted_entry`). A forced
//   entry has fewer members than the list, so a majority of the list may not know about it; its
//   members keep it as long as its proposer could decide it.
//
// Thread safety: not thread-safe. Complexity: O(initial nodes) for each event.
#pragma once

#include "quorate/result.hpp"
#include "quorate/storage.hpp"
#include "messages/bootstrap.hpp"
#include "messages/membership.hpp"
#include "messages/node.hpp"
#include "runtime/base/random.hpp"
#include "runtime/membership/bootstrap_entry.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::membership {

/// State that the node must persist before it sends any message that depends on the state.
struct bootstrap_write {
  enum class kind : std::uint8_t {
    accept,  ///< Accept the entry, replacing any earlier entry.
    abandon, ///< Discard the accepted entry.
    /// The entry is final: the node stores `id` as its node id, and uses the entry as entry 1 of
    /// its log.
    decide,
  };

  kind action = kind::accept;
  bootstrap_entry entry;
  node_id id{}; ///< This node's id in the new cluster.
};

class bootstrapper {
public:
  struct outgoing_message {
    std::string address;
    node_message message;
  };

  /// Starts from the configured node list, which may be empty, and the state recovered from disk.
  bootstrapper(bootstrap_config config, initial_member self, const storage::recovered& disk,
               base::random rng, std::uint64_t now_ms);

  // -- events -------------------------------------------------------------------------------------

  void tick(std::uint64_t now_ms);
  void on(const std::string& from, const founder_word& m);
  void on(const std::string& from, first_entry& m);
  /// Reports that the write returned by `take_pending_write` is durable.
  void on_write_durable();
  /// Reports that an existing cluster has assigned this node an id, which ends the bootstrap.
  void on_joined_cluster(const fingerprint& cluster);
  /// Bootstraps without the unresponsive nodes, which an operator has declared to hold no data.
  /// Errors: `initial_nodes_missing` if no majority responds, `initial_nodes_differ`,
  /// `peer_has_cluster`.
  result<void> force_bootstrap();

  /// Returns whether this node proposed the first entry and a majority of the members have started
  /// their logs with it, so that an election can succeed.
  bool may_start_first_election() const;

  // -- outputs ------------------------------------------------------------------------------------

  std::vector<outgoing_message> take_messages();
  /// Returns the state to persist next, or null. Returns no further write until `on_write_durable`
  /// is called.
  const bootstrap_write* take_pending_write();

  // -- observers ----------------------------------------------------------------------------------

  bool has_initial_node_list() const noexcept {
    return !config_.nodes.empty();
  }
  /// Returns whether the node has accepted, or is writing, an undecided entry. Such a node must not
  /// register with a cluster.
  bool has_undecided_entry() const noexcept {
    return !cluster_ && (accepted_entry_ || pending_write_);
  }
  /// Returns the first log entry that this node has accepted, whether or not it is decided yet.
  const std::optional<bootstrap_entry>& accepted_entry() const noexcept {
    return accepted_entry_;
  }
  /// Returns when `tick` is next needed; the maximum value means never.
  std::uint64_t next_tick_ms() const noexcept;
  /// Returns why the cluster hasn't been bootstrapped yet. Returns `errc::none` if the cluster
  /// exists or no initial nodes are configured.
  error wait_reason() const;
  /// Returns the other initial nodes that don't respond.
  std::vector<initial_node> unresponsive_nodes() const;

private:
  struct peer_state {
    founder_word status;
    std::string address; ///< The source address of the node's last message.
    std::uint64_t last_contact_ms = 0;
  };

  // -- messages
  bool record_peer_status(const std::string& from, const founder_word& m);
  bool is_responsive(const peer_state& peer) const noexcept;
  founder_word local_status(bool wants_reply) const;
  std::string address_of(const node_record& member) const;
  void send_reply(const std::string& from, const founder_word& m);
  void send(std::string to, node_message message);
  void send_first_entry(std::string to, bool decided);
  void query_all_peers();

  // -- decisions
  void advance_bootstrap();
  bool resolve_entry_from_peers();
  bool decide_if_all_accepted();
  bool is_proposer() const noexcept;
  bool peer_has_accepted(const std::string& name) const;
  bool should_abandon_entry() const;
  void propose_first_entry();
  std::vector<initial_member> available_initial_members() const;
  bool matches_config(const bootstrap_config& peer_config) const noexcept;
  bool is_initial_node(const std::string& name) const noexcept;
  bool entry_matches_config(const bootstrap_entry& next) const;
  bool is_valid_proposal(const bootstrap_entry& next, const founder_word& sender) const;
  bool proposer_abandoned_entry() const;
  bool may_replace_accepted_entry(const bootstrap_entry& next) const;
  void schedule_write(bootstrap_write::kind action, bootstrap_entry entry);

  // -- diagnostics
  error config_mismatch(const peer_state& other) const;
  std::string describe_unresponsive_nodes() const;

  bootstrap_config config_;
  initial_member self_;
  base::random rng_;
  fingerprint cluster_; ///< This node's cluster; unset until a cluster exists.
  /// The proposed first log entry that this node has accepted and persisted.
  std::optional<bootstrap_entry> accepted_entry_;
  /// The highest bootstrap attempt whose entry this node has ever accepted.
  quorate::term last_accepted_attempt_{};
  quorate::term highest_seen_attempt_{}; ///< The highest attempt number that any node has reported.
  std::optional<bootstrap_write> pending_write_;
  bool write_in_flight_ = false;     ///< True while `pending_write_` is being written to disk.
  bool is_bootstrap_forced_ = false; ///< An operator has forced the bootstrap since this node
                                     ///< started.
  std::map<std::string, peer_state> peers_; ///< The other nodes, by name.
  std::vector<outgoing_message> outgoing_messages_;
  std::uint64_t now_ms_;
  /// When the entry was accepted or this node started, whichever is later.
  std::uint64_t entry_accepted_at_ms_;
  std::uint64_t next_query_ms_ = 0;
  std::uint64_t backoff_ms_ = 0;
};

} // namespace quorate::membership
