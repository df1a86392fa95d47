// The consensus core: Raft (Ongaro's thesis) as a deterministic state machine without I/O, clocks,
// threads or its own randomness. Inputs arrive through `step`, `tick`, `propose` and `persisted`;
// outputs leave through `take_ready`. The same object runs in production and in the simulator.
//
// There are no callbacks and no storage interface, so a test can delay or drop any message or crash
// between any two effects, and one seed replays a whole cluster. In return, the driver must carry
// out each `ready` in order.
//
// Design choices:
// - A membership entry takes effect in consensus when it is *appended* (thesis, 4.1), and in the
//   lifecycle when it is applied. At most one is uncommitted, and none is proposed before an entry
//   of the leader's term is committed (the single-server bug of 2015).
// - A change of at most one voter may be simple; any other enters a joint configuration (4.3),
//   which a second entry leaves. The core compares the voter sets instead of trusting the caller.
// - Writes are asynchronous and numbered. A message waits in the core until the write it depends on
//   is durable. A vote request waits for the term, the vote *and* the log tail it advertises.
// - Pre-vote, check-quorum and leader stickiness are always on (9.6, 6.2).
// - A node that dropped its log after a confirmed removal doesn't vote, acknowledge or campaign,
//   except under a configuration newer than that removal (`storage::floor`).
// - A peer is a (node, storage) pair. Messages from an earlier boot of either side are dropped.
//
// Thread safety: not thread-safe. Complexity: `step` is O(peers + entries in the message).
#pragma once

#include "quorate/result.hpp"
#include "messages/raft.hpp"
#include "messages/read_witness.hpp"
#include "messages/storage.hpp"
#include "runtime/base/random.hpp"
#include "runtime/base/stall_timer.hpp"
#include "runtime/raft/configurations.hpp"
#include "runtime/raft/invariants.hpp"
#include "runtime/raft/log.hpp"
#include "runtime/raft/paged_log.hpp"
#include "runtime/raft/persistence.hpp"
#include "runtime/raft/quorum.hpp"
#include "runtime/raft/ready.hpp"
#include "runtime/raft/roles.hpp"
#include "runtime/raft/settings.hpp"
#include "runtime/raft/snapshot_transfer.hpp"
#include "runtime/raft/status.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::raft {

/// The state of the driver's state machine. A node campaigns only while that is `ready`.
enum class machine_state : std::uint8_t {
  ready,
  replaying, ///< Some unapplied entries are only on disk.
  loading,   ///< A snapshot is being loaded, so no entries are handed out.
  diverged,  ///< Entries are applied, but the data is wrong, so the node must not lead.
};

class core {
public:
  core(settings options, boot_state from, base::random rng);

  // -- events -------------------------------------------------------------------------------------

  /// Handles a message from a peer. Messages may be reordered or duplicated.
  void step(envelope message);

  /// Advances the core's logical clock by one tick.
  void tick();

  /// Campaigns without waiting for the election timeout, for example right after bootstrap, when
  /// the other voters are known to be waiting.
  void campaign_now();

  /// Appends all commands or none, with one log time, and returns the position of the first.
  /// Errors: `not_leader`, `transfer_in_progress`, `value_too_large`, `overloaded` (too many
  /// uncommitted bytes).
  result<log_position> propose(std::vector<shared_bytes> commands, std::uint64_t log_time_ms = 0);

  /// Appends a no-op entry. A peer's acknowledgement proves that the peer is alive and has stored
  /// all earlier entries. Errors: as for `propose`.
  result<log_position> propose_noop();

  /// Appends one membership entry. `next.version` must be the active version plus one. If `next`
  /// isn't joint, it must differ from the active configuration by at most one voter, or leave a
  /// joint configuration. Errors: `not_leader`; `transfer_in_progress`; `transition_in_flight` if
  /// the previous change is incomplete or no entry of this term is committed yet;
  /// `illegal_transition` if the voter sets violate these rules; `version_differs`.
  result<log_position> propose_membership(configuration next, shared_bytes payload);

  /// Requests a linearizable read; the result appears in `ready::reads` or `ready::failed_reads`. A
  /// follower forwards the request to its leader, and fails it after an election timeout. A leader
  /// needs no round if it forms a quorum with `witness`, which must have been taken after the read
  /// began. Errors: `not_leader` if no leader is known, `overloaded`.
  result<void> read_index(read_token token, const read_witness& witness = {});

  /// Transfers leadership to a voter: brings its log up to date and then tells it to campaign. The
  /// transfer is aborted after an election timeout. Errors: `not_leader`, `unknown_node`,
  /// `transfer_in_progress`.
  result<void> transfer_leadership(node_id target);

  /// Reports that all writes up to `sequence` are durable. One call may cover several writes, and
  /// may be late but never early.
  void persisted(storage::write_sequence sequence);

  /// Persists the commit index now instead of with the next entry, so that after a restart the node
  /// can apply all entries committed so far without waiting for a leader.
  void persist_commit() noexcept {
    persistence_.mark_commit_changed();
  }

  /// Reports that the connection to `peer` closed, which indicates that its process died. If `peer`
  /// was the leader, the follower drops its stickiness and starts a pre-vote after a short random
  /// delay.
  void peer_down(node_id peer);

  /// Sets the clock of the `round_pacer`. Call it before `take_ready`, and at `round_due_us`.
  /// Without any call, a leader releases each entry at once.
  void set_round_clock(std::uint64_t now_us) noexcept;
  std::optional<std::uint64_t> round_due_us() const noexcept;

  /// Records `image` as the snapshot at `index`, which must be applied and not older than the last
  /// snapshot. Lagging followers receive this snapshot. Once it is durable, the log before it is
  /// dropped, except for those of the last `retained_entries` that come after `retain_after`.
  void compact(log_index index, shared_bytes image, log_index retain_after = {});

  /// Frees memory that only a lagging follower would need: the last snapshot's data, which is as
  /// large as the state machine, and the applied entries through `up_to`. Both stay on disk. If a
  /// follower needs them later, `ready::snapshot_needed` requests a `compact`, possibly at the same
  /// index. For `snapshot_retention_ticks` after a snapshot was taken for a peer or sent, this does
  /// nothing while a peer still needs the data; a silent peer counts only if
  /// `waits_for_silent_peers`. Call periodically, but not between capturing a snapshot's state and
  /// its `compact`.
  void release_catch_up_data(log_index up_to, bool waits_for_silent_peers = true);

  /// Sets whether the local disk has space for new entries and snapshots; initially true. If false,
  /// incoming entries and snapshots are discarded, but their messages still reset the election
  /// timer.
  void set_accepts_entries(bool enabled) noexcept {
    accepts_entries_ = enabled;
  }

  void set_machine_state(machine_state state);

  // -- events that need `settings::has_paged_disk` (paging.cpp) -----------------------------------

  /// Like the other `compact`, for a snapshot in a durable file.
  void compact(log_index index, snapshot_file file, log_index retain_after);

  /// Frees the entries through `up_to` that are committed and durable; they stay on disk. Call it
  /// periodically. If `waits_for_peers`, a snapshot doesn't remove the entries that a peer still
  /// needs from disk, unless they precede the previous snapshot too.
  void page_out(log_index up_to, bool waits_for_peers);

  /// Answers a `log_page_request`. Without entries, the request is repeated later.
  void on_log_page(node_id peer, const std::vector<entry>& entries);
  /// Reports that the entries on disk from `first` on are unreadable, so that peers get a snapshot
  /// instead. Returns false if the read has only raced with a compaction.
  bool on_log_damaged(log_index first);
  /// Reports that a snapshot file is damaged. Its transfers end, and wait for a new snapshot.
  /// Returns false if the file was already replaced or reported.
  bool on_snapshot_damaged(std::uint64_t file);

  /// Returns the next index to apply if that entry is only on disk, otherwise zero.
  log_index next_index_to_replay() const noexcept;
  /// Supplies entries from disk for `ready::committed`. Ignores entries that aren't the next ones.
  void replay(std::vector<entry> entries);

  /// Reports that the disk has accepted `bytes` of `ready::received_pieces`. `finished` is set once
  /// the whole file is durable.
  void on_snapshot_stored(std::uint64_t bytes, const snapshot_file& finished);
  /// Discards the snapshot that is being received, and refuses snapshots for an election timeout.
  void abort_snapshot_receive();
  bool is_receiving_snapshot() const noexcept {
    return snapshot_receiver_ != nullptr;
  }

  /// Returns the file that contains the chunk, or no file if the transfer has ended.
  snapshot_file file_of(const install_snapshot& chunk) const;
  /// Returns the snapshots whose files the core still needs. The pointers are valid until the next
  /// event.
  std::vector<const snapshot*> snapshots_in_use() const;

  // -- effects ------------------------------------------------------------------------------------

  /// Returns the tick at which the leader's read lease started. By the voters' clocks, no other
  /// leader can be elected within `lease_ms` of that tick, so reads at the commit index may be
  /// served locally. Returns `nullopt` if a ReadIndex round is needed.
  std::optional<std::uint64_t> lease_start_tick() const;

  bool has_ready() const noexcept;

  /// Returns the pending effects. The entries in `committed` count as applied from now on.
  ready take_ready();

  // -- observers ----------------------------------------------------------------------------------

  status current_status() const;
  /// Returns the peers' status, sorted by id; empty unless this node leads.
  std::vector<peer_status> peers() const;
  const configuration& active_config() const noexcept;
  /// The newest configuration known to be committed.
  const configuration& committed_config() const noexcept;
  /// Returns the configuration in effect at `index`. The index must be applied and not yet
  /// compacted.
  const configuration& config_at(log_index index) const;
  const log& entries() const noexcept;
  const counters& counts() const noexcept;
  const storage::hard_state& hard_state() const noexcept;
  const replica& self() const noexcept;
  /// Returns an empty witness unless this node follows a leader.
  read_witness current_witness() const noexcept;
  /// Returns the number of read requests sent to leaders since boot.
  std::uint64_t read_requests_sent() const noexcept {
    return read_requests_sent_;
  }
  /// Summarizes the core's state for traces and crash reports.
  std::string describe() const;

private:
  friend class invariants;

  /// A scope guard that checks the core's invariants when a public method returns.
  struct invariant_check_guard {
    core& self;
    ~invariant_check_guard() {
      self.invariant_checker_.check(self);
    }
  };

  // -- envelopes.cpp: filtering and addressing of messages ----------------------------------------

  bool should_accept_message(const envelope& m);
  bool check_sender_incarnation(const envelope& m);
  void prune_peer_boot_numbers();
  bool reject_non_member(const envelope& m);
  bool predates_own_removal(const envelope& m);
  bool ignores_pre_removal_leader(const envelope& m);
  envelope make_envelope(const replica& to, body content) const;
  void send(const replica& to, body content);
  void send_when_durable(storage::write_sequence after, const replica& to, body content);
  void reply(const envelope& to, body content);
  void reply_when_durable(storage::write_sequence after, const envelope& to, body content);
  void count_dropped_message() noexcept {
    ++counts_.messages_dropped;
  }

  // -- core.cpp: dispatch -------------------------------------------------------------------------

  bool handle_term(const envelope& m);
  bool handle_newer_term(const envelope& m);
  bool handle_older_term(const envelope& m);
  void tick_leader(leader& self);
  void tick_non_leader();

  void on(const envelope& m, const pre_vote& request);
  void on(const envelope& m, const pre_vote_reply& response);
  void on(const envelope& m, const vote& request);
  void on(const envelope& m, const vote_reply& response);
  void on(const envelope& m, append& request);
  void on(const envelope& m, const append_accepted& response);
  void on(const envelope& m, const append_rejected& response);
  void on(const envelope& m, const heartbeat& request);
  void on(const envelope& m, const heartbeat_reply& response);
  void on(const envelope& m, const install_snapshot& part);
  void on(const envelope& m, const install_snapshot_reply& response);
  void on(const envelope& m, const read_request& request);
  void on(const envelope& m, const read_reply& response);
  void on(const envelope& m, const timeout_now& x);
  void on(const envelope& m, const not_member& x);

  // -- election.cpp -------------------------------------------------------------------------------

  quorate::error error_with_leader_hint(errc code) const;
  bool is_leader() const noexcept {
    return std::holds_alternative<leader>(role_);
  }
  bool may_campaign() const;
  void on_log_blocks_election();
  bool is_sole_voter() const;
  bool has_live_leader() const;
  bool has_quorum_contact(const leader& self) const;
  bool is_log_up_to_date(log_position last) const noexcept;
  void campaign();
  pre_vote make_pre_vote() const;
  void retry_refused_pre_vote(const replica& voter);
  void start_election(bool transfer);
  void campaign_soon(std::uint64_t ticks_max);
  void count_own_vote(candidate& self);
  void become_follower(term t, const replica& known_leader);
  void become_leader();
  void set_term(term t);
  void set_vote(const replica& node);
  void set_role(role next, const replica& known_leader);
  void reset_election_timer();
  ballot_result tally_votes(const std::map<node_id, bool>& ballots) const;

  // -- replication.cpp ----------------------------------------------------------------------------

  void on_leader_contact(const envelope& m);
  void accept_entries(const envelope& m, append& request);
  void store_entries(std::vector<entry> entries);
  void store_entry(entry x);
  void truncate_from(log_index from);
  progress* record_peer_reply(leader& self, const envelope& m, std::uint64_t round);
  void replicate(leader& self);
  void replicate_to(leader& self, progress& peer);
  bool is_full_batch(log_index first, log_index last) const;
  bool should_defer_log_write() const noexcept;
  void send_append(leader& self, progress& peer, std::vector<entry> entries);
  void send_heartbeats(leader& self);
  void send_heartbeat(leader& self, progress& peer);
  result<void> check_entry_size(const shared_bytes& payload);
  result<leader*> admit_proposal(std::size_t bytes);
  log_index append_as_leader(leader& self, entry added);

  // -- commit.cpp ---------------------------------------------------------------------------------

  log_index local_match_index() const;
  bool has_committed_in_term(const leader& self) const noexcept {
    return commit_ >= self.term_start_index;
  }
  void maybe_commit(leader& self);
  void advance_commit(log_index index);
  log_index last_applicable_index() const noexcept;
  bool has_entries_to_apply() const noexcept;
  std::vector<entry> take_committed();

  // -- reads.cpp ----------------------------------------------------------------------------------

  bool forms_quorum_with(const leader& self, const read_witness& witness) const;
  bool may_start_read_index_round(const leader& self) const noexcept;
  void start_read_index_round(leader& self);
  void advance_heartbeat_round(leader& self);
  void confirm_reads(leader& self);
  void complete_read(const waiting_read& read, bool confirmed, log_index index);
  void fail_reads(leader& self);
  void request_read_index(follower& self);
  void expire_forwarded_reads(follower& self);
  void fail_reads(follower& self);

  // -- read_lease.cpp -----------------------------------------------------------------------------

  std::uint64_t lease_duration_ticks(std::uint64_t lease_ms) const noexcept;
  void extend_leader_lease();
  void assume_leader_lease_at_boot();
  bool is_within_leader_lease() const noexcept {
    return now_tick_ < leader_lease_end_tick_;
  }

  // -- reconfigure.cpp ----------------------------------------------------------------------------

  quorate::error check_config_change(const leader& self, const configuration& next) const;
  quorate::error check_no_pending_config_change(const configuration& next) const;
  void on_config_appended(leader& self);
  void on_config_or_noop_applied();
  void sync_peers_with_config(leader& self);
  void reset_peer_progress(leader& self, node_id peer);
  void send_append_to_removed_peer(leader& self, progress& peer);
  void hand_over_to_voter(leader& self);

  // -- snapshot.cpp -------------------------------------------------------------------------------

  void record_snapshot(log_index index, snapshot taken, log_index retain_after);
  void start_sending_snapshot(leader& self, progress& peer);
  void send_snapshot_chunks(leader& self, progress& peer);
  void start_snapshot_install(const envelope& m, std::uint64_t round);
  void finish_snapshot_install(std::shared_ptr<const snapshot> image);
  bool is_catch_up_data_needed(log_index up_to, bool by_silent_peers) const;
  void compact_log_after_snapshot(const snapshot& durable);
  void compact_log();

  // -- paging.cpp ---------------------------------------------------------------------------------

  std::optional<term> term_at(log_index index) const noexcept;
  log_index sendable_log_start() const noexcept;
  void free_entries(log_index up_to);
  void request_log_page(progress& peer);
  log_index limit_compaction_for_peers(log_index up_to) const;

  // -- transfer.cpp -------------------------------------------------------------------------------

  bool is_transfer_candidate(const progress& peer) const;
  void advance_leadership_transfer(leader& self);

  // -- stalled_disk.cpp ---------------------------------------------------------------------------

  bool is_disk_stuck() const noexcept;
  bool stuck_disk_blocks_apply() const noexcept;
  bool step_down_if_disk_stalls(leader& self);

  // -- state --------------------------------------------------------------------------------------

  settings options_;
  fingerprint cluster_;
  replica self_;
  boot_number boot_;
  storage::floor removal_config_floor_;
  base::random rng_;

  storage::hard_state hard_state_;
  raft::log log_;
  paged_log paged_log_; ///< Always empty without a paged disk.
  configurations configs_;
  persistence persistence_;
  std::shared_ptr<const snapshot> snapshot_; ///< The newest snapshot, or null.
  /// True if `release_catch_up_data` has freed the data of `snapshot_`, or its file is damaged.
  bool snapshot_data_freed_ = false;
  /// True if a lagging peer needs a snapshot, and no sufficiently recent snapshot is in memory.
  bool snapshot_needed_ = false;
  /// The tick at which a snapshot was last taken for or sent to a peer; 0: never.
  std::uint64_t snapshot_last_used_tick_ = 0;
  std::unique_ptr<snapshot_receiver> snapshot_receiver_; ///< A partially received snapshot, or
                                                         ///< null.
  /// The last received chunk, if its reply waits for the disk.
  std::optional<envelope> deferred_chunk_;
  std::uint64_t snapshots_refused_until_tick_ = 0;
  /// A received snapshot that is being written to disk, or null.
  std::shared_ptr<const snapshot> installing_snapshot_;
  /// A received snapshot that is durable and goes into the next `ready`, or null.
  std::shared_ptr<const snapshot> snapshot_to_apply_;
  log_index retain_after_{};      ///< A snapshot retains no entry up to this index.
  log_index compacted_index_{};   ///< The log on disk starts after this index.
  log_index compaction_target_{}; ///< The newest durable snapshot allows compacting to this index.
  log_index durable_snapshot_index_{};
  log_index previous_snapshot_index_{}; ///< The durable snapshot before the newest one.
  bool compaction_waits_for_peers_ = false;
  log_index damaged_log_end_{}; ///< Entries up to this index can't be read from disk.
  std::vector<entry> replayed_entries_;
  std::vector<log_page_request> log_page_requests_;
  machine_state machine_state_ = machine_state::ready;
  log_index commit_{};
  log_index applied_{};

  role role_;
  replica leader_; ///< The current leader, or an empty replica if the leader is unknown.
  bool campaign_suppressed_ = false;
  bool log_blocks_election_ = false; ///< Reset when a leader is known.
  bool accepts_entries_ = true;
  std::uint64_t now_tick_ = 0; ///< The current time, in ticks since boot.
  /// Measures the ticks for which pending writes have made no progress.
  base::stall_timer disk_stall_timer_;
  /// Until this tick, the node neither campaigns nor grants votes, which protects the leader's read
  /// lease.
  std::uint64_t leader_lease_end_tick_ = 0;
  /// Read requests sent to leaders since boot; also the source of their ids.
  std::uint64_t read_requests_sent_ = 0;
  std::uint64_t election_elapsed_ = 0;
  /// Randomized on every change of role or term; see `settings::election_ticks`.
  std::uint64_t election_timeout_ = 0;

  std::optional<std::uint64_t> round_clock_us_;
  bool replication_due_ = false;
  bool leadership_changed_ = false;
  std::vector<read_state> confirmed_reads_;
  std::vector<read_token> failed_reads_;

  /// The newest boot number seen from each peer.
  std::map<std::pair<node_id, storage_id>, boot_number> peer_boot_numbers_;
  counters counts_;
  invariants invariant_checker_;
};

} // namespace quorate::raft
