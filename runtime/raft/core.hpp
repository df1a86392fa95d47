// The consensus core: Raft (Ongaro's thesis) as a deterministic machine without I/O, clocks,
// threads or randomness of its own. What it hears goes in by `step`, `tick`, `propose` and
// `persisted`; what it wants done comes out by `take_ready`. The same object runs in production and
// in the simulator.
//
// Why no callbacks and no storage interface: with values in and values out, a test can hold any
// message back, lose it, or crash between any two effects, and one seed replays a whole cluster.
// The price is that the driver has to do what `ready` says, in its order.
//
// What is particular to this core:
// - A membership entry takes effect in consensus when it is *appended* (thesis, 4.1) and for the
//   lifecycle when it is applied. At most one is uncommitted, and none is proposed before an entry
//   of the leader's own term is committed (the single-server bug of 2015).
// - A change of at most one voter may be simple; every other enters a joint configuration (4.3) and
//   is left by a second entry. The core decides by comparing the sets, whatever the caller
//   believes.
// - Writes are asynchronous. Each has a sequence number; a message that promises something waits
//   inside the core until the write behind the promise is durable. A vote request waits too: for
//   term, vote *and* the log tail that it boasts of.
// - Pre-vote, check-quorum and leader stickiness are always on (9.6, 6.2).
// - A node below its floor (it learned for sure that it is out, and dropped its log) grants no
//   votes, acknowledges nothing and doesn't campaign, except under a configuration of a later
//   version (`storage::floor`).
// - A peer is a (node, storage) pair, and messages of an earlier boot of either side are dropped.
//
// Thread safety: none; one owner. Complexity: `step` is O(peers + entries in the message).
#pragma once

#include "quorate/result.hpp"
#include "messages/raft.hpp"
#include "messages/storage.hpp"
#include "runtime/base/random.hpp"
#include "runtime/base/stall_timer.hpp"
#include "runtime/raft/configurations.hpp"
#include "runtime/raft/invariants.hpp"
#include "runtime/raft/log.hpp"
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

class core {
public:
  core(settings options, boot_state from, base::random rng);

  // -- events -------------------------------------------------------------------------------------

  /// A message from a peer, in any order, any number of times.
  void step(envelope message);

  /// Time passes: the only clock.
  void tick();

  /// The other voters are there and wait for a leader, as after a founding: this one doesn't wait
  /// for its timeout.
  void campaign_now();

  /// Appends commands with one stamp, all or none, and says where the first one stands. Refused:
  /// `not_leader`, `transfer_in_progress`, `overloaded` (uncommitted bytes).
  result<log_position> propose(std::vector<shared_bytes> commands, std::uint64_t log_time_ms = 0);

  /// Appends an entry that does nothing: whoever acknowledges it has been there since, and has
  /// everything before it on its disk. Refused like a command.
  result<log_position> propose_noop();

  /// Appends one membership entry. `next.version` must be the active version plus one. If `next`
  /// isn't joint, it must differ by at most one voter from the active configuration, or leave a
  /// joint one. Refused: `not_leader`, `transfer_in_progress`, `transition_in_flight` (a change is
  /// uncommitted, no entry of this term is committed yet, or joint and `next` doesn't leave),
  /// `illegal_transition` (the sets), `version_differs`.
  result<log_position> propose_membership(configuration next, shared_bytes payload);

  /// Asks for a linearizable read; answered by `ready::reads` or `ready::failed_reads`. A follower
  /// asks its leader, and gives up after an election timeout. Refused: `not_leader` if none is
  /// known, `overloaded`.
  result<void> read_index(read_token token);

  /// Hands leadership to a voter: brings it up to date, tells it to campaign, gives up after an
  /// election timeout. Refused: `not_leader`, `unknown_node`, `transfer_in_progress`.
  result<void> transfer(node_id target);

  /// All writes up to `sequence` are durable. Acknowledgements may come late and merged, never
  /// early.
  void persisted(storage::write_sequence sequence);

  /// Writes the commit index now instead of with the next entry, so that a restart without a leader
  /// applies at least as much as is committed now.
  void persist_commit() noexcept {
    persistence_.commit_changed();
  }

  /// The connection to this peer closed: its process died, as opposed to falling silent. Ends a
  /// follower's stickiness to that leader, which then pre-votes after a short random delay.
  void peer_down(node_id peer);

  /// The machine's state at `at` (applied, and not older than the last snapshot) is `image`.
  /// Becomes the snapshot that late followers get; the log before it is dropped, but for
  /// `retained_entries`, once the snapshot is durable.
  void compact(log_index index, shared_bytes image);

  /// Lets go of what only a late follower would need: the last snapshot's bytes, which are as many
  /// as the machine's own, and the entries up to `to`, which is applied; on disk both stay. If a
  /// follower needs them later, `ready::image_wanted` asks for `compact`, also at the same index.
  /// Nothing happens for `image_kept_ticks` after a snapshot was taken for a peer or sent. To be
  /// called now and then, and not between the moment that a snapshot is of and its `compact`.
  void free_memory(log_index up_to);

  /// Whether this node's disk has room for what a leader sends. Without, its appends and snapshots
  /// are words of a leader as before, but what they carry is as good as lost. At first it has.
  void set_accepts_entries(bool enabled) noexcept {
    accepts_entries_ = enabled;
  }

  // -- effects ------------------------------------------------------------------------------------

  /// Whether this leader may answer reads at `current().commit` from its own state, and since when:
  /// no other leader is elected before `lease_ms` have passed since that tick, by the clocks of the
  /// voters. None: ask for a round.
  std::optional<std::uint64_t> lease_start_tick() const;

  bool has_ready() const noexcept;

  /// What is to be done now. What is in `committed` counts as applied.
  ready take_ready();

  // -- observers ----------------------------------------------------------------------------------

  status current() const;
  /// Leader only, else empty. Sorted by id.
  std::vector<peer_status> peers() const;
  const configuration& active_config() const noexcept;
  /// The newest configuration known to be committed.
  const configuration& committed_config() const noexcept;
  /// The configuration in effect at `index`, which is applied and not compacted away.
  const configuration& config_at(log_index index) const;
  const log& entries() const noexcept;
  const counters& counts() const noexcept;
  const storage::hard_state& hard_state() const noexcept;
  const replica& self() const noexcept;
  /// How often leaders were asked for reads in this boot.
  std::uint64_t read_requests() const noexcept {
    return read_requests_;
  }
  /// Everything on a few lines, for traces and crash reports.
  std::string describe() const;

private:
  friend class invariants;

  /// Checks the invariants when a public call ends.
  struct checked_call {
    core& self;
    ~checked_call() {
      self.checks_.check(self);
    }
  };

  // -- envelopes.cpp: who may be heard, and what is put around a message --------------------------

  bool accepts(const envelope& m);
  bool boot_is_current(const envelope& m);
  void evict_non_member_boot();
  bool reject_non_member(const envelope& m);
  bool below_floor(const envelope& m);
  bool refuses_leader(const envelope& m);
  envelope make_envelope(const replica& to, body content) const;
  void send(const replica& to, body content);
  void send_after(storage::write_sequence after, const replica& to, body content);
  void reply(const envelope& to, body content);
  void reply_after(storage::write_sequence after, const envelope& to, body content);
  void count_dropped() noexcept {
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

  quorate::error refusal(errc code) const;
  bool is_leader() const noexcept {
    return std::holds_alternative<leader>(role_);
  }
  bool may_campaign() const;
  bool sole_voter() const;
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
  void restart_timer();
  ballot_result outcome_of(const std::map<node_id, bool>& ballots) const;

  // -- replication.cpp ----------------------------------------------------------------------------

  void on_leader_contact(const envelope& m);
  void accept_entries(const envelope& m, append& request);
  void store_entries(std::vector<entry> entries);
  void store_entry(entry x);
  void truncate_from(log_index from);
  progress* peer_of(leader& self, const envelope& m, std::uint64_t round);
  void replicate(leader& self);
  void replicate_to(leader& self, progress& peer);
  bool should_send_append(const progress& to) const;
  bool defers_write() const noexcept;
  void send_append(leader& self, progress& peer, std::vector<entry> entries);
  void send_heartbeats(leader& self);
  void send_heartbeat(leader& self, progress& peer);
  result<void> check_entry_size(const shared_bytes& payload);
  result<leader*> admit_proposal(std::size_t bytes);
  log_index append_as_leader(leader& self, entry added);

  // -- commit.cpp ---------------------------------------------------------------------------------

  log_index local_match() const;
  bool own_term_committed(const leader& self) const noexcept {
    return commit_ >= self.term_start;
  }
  void maybe_commit(leader& self);
  void advance_commit(log_index index);
  log_index applicable_index() const noexcept;
  std::vector<entry> take_committed();

  // -- reads.cpp ----------------------------------------------------------------------------------

  bool may_begin_round(const leader& self) const noexcept;
  void begin_round(leader& self);
  void next_round(leader& self);
  void confirm_reads(leader& self);
  void complete_read(const waiting_read& read, bool confirmed, log_index index);
  void fail_reads(leader& self);
  void request_read_index(follower& self);
  void expire_forwarded_reads(follower& self);
  void fail_reads(follower& self);

  // -- read_lease.cpp -----------------------------------------------------------------------------

  std::uint64_t promise_ticks(std::uint64_t lease_ms) const noexcept;
  void extend_lease_promise();
  void promise_at_boot();
  bool is_bound_by_lease() const noexcept {
    return now_ < promised_until_;
  }

  // -- reconfigure.cpp ----------------------------------------------------------------------------

  quorate::error check_config_change(const leader& self, const configuration& next) const;
  quorate::error check_previous_change(const configuration& next) const;
  void configuration_changed(leader& self);
  void configuration_applied();
  void sync_peers(leader& self);
  void reset_peer(leader& self, node_id peer);
  void send_last_append(leader& self, progress& peer);
  void step_down_after_removal(leader& self);

  // -- snapshot.cpp -------------------------------------------------------------------------------

  void offer_snapshot(leader& self, progress& peer);
  void continue_snapshot(leader& self, progress& peer);
  void install(const envelope& m, std::uint64_t round);
  void finish_install(std::shared_ptr<const snapshot> image);
  void drop_prefix(const snapshot& durable);

  // -- transfer.cpp -------------------------------------------------------------------------------

  bool is_transfer_candidate(const progress& peer) const;
  void continue_transfer(leader& self);

  // -- stalled_disk.cpp ---------------------------------------------------------------------------

  bool is_disk_stuck() const noexcept;
  bool stalls_commits() const noexcept;
  bool step_down_if_disk_stalls(leader& self);

  // -- what it is ---------------------------------------------------------------------------------

  settings options_;
  fingerprint cluster_;
  replica self_;
  boot_number boot_;
  storage::floor floor_;
  base::random rng_;

  storage::hard_state hard_state_;
  raft::log log_;
  configurations configs_;
  persistence persistence_;
  std::shared_ptr<const snapshot> snapshot_; ///< The newest one; null: none.
  bool snapshot_released_ = false;           ///< It has no bytes any more.
  bool snapshot_needed_ = false;             ///< A peer needs one that the log continues.
  std::uint64_t snapshot_used_tick_ = 0; ///< In ticks: when one was last taken for a peer, or on
                                         ///< its way to it; 0: never.
  std::unique_ptr<snapshot_receiver> receiving_; ///< A part of one; null: none.
  std::shared_ptr<const snapshot> installing_;   ///< Received, not durable yet.
  std::shared_ptr<const snapshot> to_install_;   ///< Received and durable, for the next ready.
  log_index compacted_{};                        ///< On disk, the log begins after it.
  log_index commit_{};
  log_index applied_{};

  role role_;
  replica leader_; ///< None: unknown.
  bool campaign_suppressed_ = false;
  bool accepts_entries_ = true;
  std::uint64_t now_ = 0;            ///< In ticks since boot.
  base::stall_timer disk_stall_;     ///< In ticks: with the writes that it was given.
  std::uint64_t promised_until_ = 0; ///< In ticks: nobody else is elected before, with this vote.
  std::uint64_t read_requests_ = 0;  ///< To leaders, in this boot; each has its number as its id.
  std::uint64_t election_elapsed_ = 0;
  std::uint64_t election_timeout_ = 0; ///< E to 2E-1, drawn anew at every change of role or term.

  bool replication_due_ = false;
  bool leadership_changed_ = false;
  std::vector<read_state> confirmed_reads_;
  std::vector<read_token> failed_reads_;

  std::map<std::pair<node_id, storage_id>, boot_number> boots_; ///< The newest that was heard of
                                                                ///< each.
  counters counts_;
  invariants checks_;
};

} // namespace quorate::raft
