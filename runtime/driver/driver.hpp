// A complete node as a deterministic state machine without I/O. It combines Raft, the replicated
// state machine, membership and storage: events go in, and effects come out.
//
// The same object runs inside `node_actor` and in the simulator. It owns no clock, thread, disk or
// socket: `tick` delivers the time, `persisted` storage confirmations, and `receive` messages from
// other nodes. `take_effects` returns the writes, messages and replies to carry out.
//
// A node is in one of three phases:
// - *unprovisioned*: it has no id. It registers through its seeds, or bootstraps a cluster.
// - *outsider*: it has an id and a view of the cluster, but no log. It sends heartbeats and
//   waits to be admitted.
// - *replica*: it has a log. It is a learner or voter, or hasn't learned of its demotion yet.
//
// A replica drops its log only on a *confirmed* reply from a leader: a linearizable read, requested
// since the node's last start, which shows that the node is no longer a replica. Applying its own
// demotion is not enough, because a re-admitted node that replays its log would then drop entries
// that the leader relies on (docs/internals/adr/0003).
//
// The driver implements the node's lifecycle and routes events. Each phase has a class for its
// state and decisions: `solo_bootstrap`, `bootstrapper`, `restoration`, `outsider`, `replica` and
// `leadership`. Each feature of the store has a service (store/store_context.hpp).
//
// Thread safety: not thread-safe. Complexity: dominated by the Raft core and the state machine.
#pragma once

#include "quorate/result.hpp"
#include "messages/kv.hpp"
#include "messages/membership.hpp"
#include "messages/node.hpp"
#include "messages/ops.hpp"
#include "messages/storage.hpp"
#include "messages/store.hpp"
#include "messages/watch.hpp"
#include "messages/wire.hpp"
#include "runtime/base/random.hpp"
#include "runtime/driver/disk_writes.hpp"
#include "runtime/driver/local_node.hpp"
#include "runtime/driver/outbox.hpp"
#include "runtime/driver/restored/restoration.hpp"
#include "runtime/driver/shutdown_state.hpp"
#include "runtime/driver/solo_bootstrap.hpp"
#include "runtime/driver/store/hash_comparer.hpp"
#include "runtime/driver/store/queue_service.hpp"
#include "runtime/driver/store/read_service.hpp"
#include "runtime/driver/store/write_service.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::driver {

class driver {
public:
  /// Starts a node from its recovered storage. Errors: `storage_id_differs` if the storage belongs
  /// to another node, `invalid_argument` if an option is out of range.
  static result<std::unique_ptr<driver>> start(options settings, storage::recovered disk,
                                               base::random rng, std::uint64_t now_ms,
                                               kv::archive_contents archive = {},
                                               storage::paged_contents omitted = {});
  /// Returns the options for `paged_disk::load_paged`.
  static storage::paging_options paging_options(const options& settings);

  // -- events -------------------------------------------------------------------------------------

  /// Advances the node's monotonic clock. Call it every `options::tick_ms` while the node has a
  /// log, otherwise no later than `next_tick_due_ms`.
  void tick(std::uint64_t now_ms);
  /// Sets this node's Unix time, from which `cluster_clock` derives when jobs and schedules are
  /// due. Call this before each tick. The time need not be monotonic.
  void set_wall_clock(std::uint64_t wall_ms) noexcept {
    node_.wall_clock.set_own_ms(wall_ms);
  }
  void receive(node_mail incoming);
  void on_persisted(const storage::persisted& done);
  void on_chunk_read(kv::chunk_read_result found);
  void on_io_result(storage::io_result done) {
    node_.io.on_result(std::move(done));
  }
  /// Sets whether this node has clients that expect minutes of history, such as etcd clients. While
  /// any member has such clients, all members archive their history on disk.
  void set_archive_wanted(bool wanted) noexcept {
    archive_.set_wanted(wanted);
  }
  /// Sets the URL at which the process serves etcd clients, or empty if it doesn't. Call it before
  /// each tick.
  void set_client_url(std::string url);
  /// Reports a change of free disk space. The initial value is `enough`.
  void on_disk_space_changed(disk_room space);
  /// While `needs_resident_memory` is true, report the process's resident memory before each `tick`
  /// and `take_effects`. It affects the admission of writes, but never how entries are applied.
  bool needs_resident_memory() const {
    return memory_.needs_measurement();
  }
  void set_resident_memory(std::uint64_t bytes) noexcept {
    memory_.set_resident_bytes(bytes);
  }
  /// Reports that the connection to `address` closed, which is treated as the death of that
  /// process.
  void on_peer_down(const std::string& address);
  /// See `raft::core::set_round_clock`.
  void set_round_clock(std::uint64_t now_us) noexcept;
  std::optional<std::uint64_t> round_due_us() const noexcept;
  /// Reports that the peer at `address` rejected the handshake.
  void on_handshake_refused(const std::string& address, const error& reason);
  void on_controller_output(const membership::controller_output& output);
  /// Starts a graceful shutdown. A member first hands its vote to a waiting node (`vote_handover`).
  /// A leader then transfers leadership to the most up-to-date voter, and waits up to an election
  /// timeout for the successor's first message. The node then sends a shutdown notice to all
  /// members, and nothing afterwards. It has `stopped` when all its writes are durable, or after
  /// another election timeout. Idempotent.
  void stop();

  // -- requests: each token gets exactly one reply ------------------------------------------------

  void request(request_token token, kv::request content, const principal& caller = {});
  void request(request_token token, kv::store_request content, const principal& caller = {});
  void request(request_token token, membership::reconfigure_request content,
               const principal& caller = {});
  /// Handles an operator's query. On the leader, the membership controller replies; other nodes
  /// reply with a leader hint.
  void request(request_token token, ops::question question);
  /// Transfers leadership. The old leader replies with a hint to the new leader, which replies to
  /// the retried request with success. Fails with `no_successor` after an election timeout.
  void request(request_token token, ops::transfer_request wanted, const principal& caller = {});
  void request(request_token token, membership::provision_request wanted);
  /// Replies when the cluster is bootstrapped. There is no timeout.
  void request(request_token token, membership::forced_provision_request content);
  /// Replies when the node has joined or halted. There is no timeout, and at most
  /// `limits::join_waiters_max` requests may wait.
  void request(request_token token, ops::joined_request content);

  /// Returns an error if this node must not forward a request to the given address, otherwise
  /// `none`. Requests are forwarded only to known nodes of the cluster. A node without a log knows
  /// only the members, so it allows any address if the requester is a node or an operator.
  /// O(nodes).
  error check_forwarding_target(const std::string& to, wire::peer_role role) const;

  // -- watches ------------------------------------------------------------------------------------

  /// Handles a watch request; the replies appear in `effects::watch_updates`. A client may resume a
  /// refused or cancelled watch on another node.
  void watch(kv::watcher_id watcher, kv::watch_request call);
  /// Removes a disconnected watcher and all its watches.
  void remove_watcher(kv::watcher_id id);

  // -- effects ------------------------------------------------------------------------------------

  /// Returns the effects of all events since the last call. The Raft core's ready state is
  /// collected here, so these events share one write, one append per peer and one read-index round.
  effects take_effects();
  /// Whether `take_effects` would return anything.
  bool has_effects() const noexcept;
  /// Returns whether `take_effects` should be called again immediately to continue incremental
  /// work: applying entries, large reads, watch catch-up, procedure calls, archive chunks or a
  /// snapshot. Other events may be delivered between the calls.
  bool has_pending_work() const noexcept;

  /// Returns when `tick` is next needed if no other event arrives: 0 (every tick) for a node that
  /// has a log or is stopping, and the maximum for a halted node.
  std::uint64_t next_tick_due_ms() const noexcept;

  // -- observers ----------------------------------------------------------------------------------

  ops::node_status status() const;
  ops::nodes_reply nodes() const;
  /// Returns the locally applied nodes config without its history. The version is 0 without a log.
  nodes_view applied_nodes_config() const;
  /// Returns only the version of `applied_nodes_config`.
  config_version applied_config_version() const noexcept;
  std::vector<slow_procedure> slow_procedures() const {
    return procedures_.catalog().slow_procedures();
  }
  std::vector<faulty_procedure> faulty_procedures() const {
    return procedures_.catalog().faulty_procedures();
  }
  /// `raft_core` and `state_machine` return null if the node has no log.
  const raft::core* raft_core() const noexcept;
  raft::read_witness current_witness() const noexcept {
    return raft_core() != nullptr ? raft_core()->current_witness() : raft::read_witness{};
  }
  const machine::machine* state_machine() const noexcept;
  /// Returns whether the node is loading a snapshot, so that its state machine has no keys.
  bool is_loading_snapshot() const noexcept {
    return node_.snapshot_loader() != nullptr;
  }
  /// Returns whether the node is loading a snapshot or applying entries that are only on disk.
  bool is_loading() const noexcept {
    return is_loading_snapshot() || (node_.replica != nullptr && node_.replica->is_loading());
  }
  /// Describes the progress of loading, or why a snapshot can't be stored. Otherwise returns
  /// `none`.
  error describe_snapshot_wait() const;
  const membership::view& cluster_view() const noexcept {
    return node_.outsider.cluster_view();
  }
  /// Returns the current leader, or none if the node knows no leader or has halted.
  node_id leader() const noexcept;
  const storage::marker& identity() const noexcept {
    return node_.marker;
  }
  /// Returns the fingerprint that the node presents to peers. It is empty if the node has no
  /// cluster, or its restored cluster hasn't started.
  fingerprint advertised_cluster() const noexcept {
    return restored_cluster_ || node_.unstarted_log ? fingerprint{} : node_.marker.cluster;
  }
  /// Returns null unless the node was restored from a backup and its cluster hasn't started.
  const restoration* pending_restoration() const noexcept {
    return restored_cluster_ ? &restored_cluster_->discovery : nullptr;
  }
  const membership::bootstrapper& group_bootstrap() const noexcept {
    return node_.bootstrapper;
  }
  /// Returns the number of initial nodes, including this one, that bootstrapped the cluster
  /// together. Returns 0 if this process took no part in such a bootstrap.
  std::size_t bootstrap_node_count() const noexcept {
    return bootstrap_node_count_;
  }
  const storage::floor& log_floor() const noexcept {
    return node_.floor;
  }
  boot_number boot() const noexcept {
    return boot_number_;
  }
  /// Returns why the node halted, or `none`. A reason that makes the storage permanently unusable
  /// is reported only after it is persisted, so that a restart can't clear it.
  const error& halt_reason() const noexcept;
  /// Returns a warning if this node has detected, since it started, a different cluster with the
  /// same name as its own. Otherwise returns `none`.
  const error& duplicate_cluster_warning() const noexcept {
    return duplicate_cluster_warning_;
  }
  /// See `hash_comparer::divergence`.
  error divergence() const {
    return hashes_.divergence();
  }
  /// See `local_node::wrong_clocks`.
  std::map<std::string, std::uint64_t> wrong_clocks() const {
    return node_.wrong_clocks();
  }
  std::uint64_t storage_damage_count() const noexcept {
    return node_.replica != nullptr ? node_.replica->snapshots.damage_count() : 0;
  }
  /// Returns whether the node sends and receives messages: its id and boot number are durable, and
  /// it has neither halted nor sent its shutdown notice.
  bool is_online() const noexcept;
  /// Returns true until the node halts. Unlike `halt_reason`, this doesn't wait for the reason to
  /// be persisted.
  bool is_active() const noexcept {
    return halt_reason_.code == errc::none;
  }
  disk_room free_space() const noexcept {
    return node_.space.local_space();
  }
  /// Returns whether the node is the leader and has applied an entry of its own term.
  bool is_established_leader() const noexcept {
    return node_.leads();
  }
  /// Returns the term in which the node leads, or none if it doesn't lead or is stopping.
  quorate::term leading_term() const noexcept {
    return is_established_leader() && !shutdown_ ? node_.leadership->elected_term()
                                                 : quorate::term{};
  }
  bool stopping() const noexcept {
    return shutdown_.has_value();
  }
  /// Returns whether the shutdown waits for the `vote_handover`.
  bool is_handing_over() const noexcept {
    return shutdown_ && shutdown_->handover;
  }
  /// Returns whether the node has sent its shutdown notice and only waits for its disk.
  bool has_announced_shutdown() const noexcept {
    return shutdown_ && shutdown_->shutdown_announced;
  }
  /// Returns whether the shutdown is complete, so that the process may exit.
  bool stopped() const noexcept;
  /// Returns `handover_incomplete` if the node has stopped waiting although other nodes were still
  /// waiting for its vote.
  result<void> shutdown_outcome() const;
  /// See `vote_handover::describe_wait`.
  error describe_handover_wait() const;
  /// Returns whether the node's id is durable and the node has seen itself listed in the cluster's
  /// nodes config.
  bool has_joined() const noexcept;

private:
  driver(options settings, const storage::recovered& disk, base::random rng, std::uint64_t now_ms);

  // -- startup and messages (driver.cpp), halting (driver_halting.cpp) ----------------------------
  void halt_if_disk_lost_or_build_old();
  storage::write_batch new_write_batch();
  void write_identity();
  bool is_only_waiting_for_disk() const noexcept;
  void send(const std::string& to, node_message message);
  bool validate_message_sender(const node_mail& incoming);
  void on(const std::string& from, storage_in_use& m);
  void halt(error reason);
  void halt_permanently(error reason);
  void write_halt_reason();
  bool halt_reason_is_durable() const noexcept;
  void fail_requests_after_halt();

  // -- the Raft core (driver_consensus.cpp) -------------------------------------------------------
  void start_replica(raft::boot_state from, machine::machine state,
                     std::optional<state_loader> loader = {});
  void on(const std::string& from, raft::envelope& m);
  void send_raft_message(raft::envelope m);
  bool is_waiting_for_disk() const noexcept;
  void check_disk_stall();
  void process_raft_ready();
  void handle_raft_ready(raft::ready& ready);
  void drop_log(const membership::join_reply& confirmed);

  // -- the state machine (driver_applying.cpp) ----------------------------------------------------
  void apply_committed(std::vector<raft::entry>& entries);
  void resume_applying();
  void serve_confirmed_reads();
  void apply(const raft::entry& entry);
  void on_applied(machine::apply_outcome& outcome);
  void on_config_changed(const machine::config_changed& change);

  // -- loading the state (driver_loading.cpp) -----------------------------------------------------
  void restore_from_disk(storage::recovered disk, storage::paged_contents omitted);
  void start_from_state(raft::boot_state from, machine::machine state);
  void install_snapshot(std::shared_ptr<const raft::snapshot> image);
  void advance_loading(base::work_budget budget);

  // -- bootstrap from a list of initial nodes (driver_bootstrap.cpp) ------------------------------
  membership::bootstrapper make_group_bootstrap(const storage::recovered& disk);
  void on(const std::string& from, membership::founder_word& m);
  void on(const std::string& from, membership::first_entry& m);
  void advance_group_bootstrap();
  void on_bootstrap_write_durable();
  void reply_to_bootstrap_waiters(const ops::provision_reply& response);

  // -- startup of a restored cluster (restored/driver_restored.cpp) -------------------------------
  bool defer_start_if_restored(raft::boot_state& log, machine::machine& state);
  void advance_restoration();
  void discard_restore_and_join(const std::string& address);

  // -- single-node bootstrap, registration and heartbeats (driver_joining.cpp) --------------------
  void start_solo_bootstrap(membership::provision_request content);
  void probe_seeds();
  void write_first_log_entry();
  void on_first_entry_durable();
  void on(const std::string& from, discover_request& m);
  void on(const std::string& from, discover_reply& m);
  void finish_solo_bootstrap(const ops::provision_reply& response);
  void on_reply_from_other_cluster(const std::string& from, const discover_reply& other);
  void probe_for_other_clusters();
  void contact_leader();
  void on(const std::string& from, membership::register_reply& m);
  void on(const std::string& from, membership::join_reply& m);
  void register_again();
  void reply_to_join_waiters();

  // -- the leader's membership duties (driver_leading.cpp) ----------------------------------------
  void update_leadership();
  void establish_leadership();
  void end_leadership(membership::leadership_lost reason);
  void leave_joint_config();
  result<raft::log_position> propose_membership_change(membership::delta change);
  void report_to_controller();
  result<membership::log_seen> probe_replication(const ops::health_request& query);
  void on(const std::string& from, membership::register_request& m);
  void on(const std::string& from, membership::join_request& m);
  void confirm_join(const membership_check& confirmation);
  void announce_leader_to_outsiders();
  void remember_unregistered_node(const std::string& address);
  void announce_leader_to_unregistered();
  void propose(const membership::propose_change& proposal);

  // -- routing to the store services (driver_store.cpp) -------------------------------------------
  void serve_reads(const std::vector<pending_read>& reads);
  void fail_read(const pending_read& read, error reason);
  void fail_confirmed_reads();
  void fail_pending_requests(errc writes, errc reads);
  void enforce_auth_change();
  void on(const std::string& from, kv::archive_message& m);
  void on(const std::string& from, procedure_list& m);
  void on(const std::string& from, faulty_call& m);
  void on(const std::string& from, tls_required& m);
  void on(const std::string& from, hash_report& m);

  // -- leadership transfer and shutdown (driver_stopping.cpp) -------------------------------------
  bool transfer_leadership(const std::vector<node_id>& successors);
  void fail_timed_out_leader_transfer();
  void transfer_leader_if_disk_full();
  void advance_shutdown();
  bool advance_vote_handover();
  bool advance_leader_transfer();
  void announce_shutdown();
  void on(const std::string& from, membership::stop_request& m);
  void on(const std::string& from, const membership::stop_reply& m);
  void on(const std::string& from, goodbye& m);

  local_node node_;
  outbox outbox_{node_.settings};
  base::random rng_;

  // -- storage and persistent state ---------------------------------------------------------------
  disk_writes disk_;
  boot_number boot_number_;
  /// The write that stores the node's identity. The node sends no message until this write is
  /// durable.
  storage::write_sequence identity_write_sequence_{};
  /// Preserves the Raft term and vote while the node has no log.
  storage::hard_state saved_hard_state_;
  /// Preserves the Raft core's count of read requests while the node has no log.
  std::uint64_t saved_read_request_count_ = 0;
  storage::write_sequence log_drop_write_sequence_{}; ///< The last write that dropped the log.
  error halt_reason_;
  bool halt_reason_unwritten_ = false;                   ///< The halt reason has yet to be written.
  storage::write_sequence halt_reason_write_sequence_{}; ///< The write that stores the halt reason.

  // -- other nodes and clusters -------------------------------------------------------------------
  /// Address of the last peer that refused this node with `foreign_cluster`.
  std::string foreign_peer_address_;
  /// Describes the last detected cluster that has the same name as this node's cluster.
  error duplicate_cluster_warning_;
  std::uint64_t last_seed_probe_ms_;
  /// Addresses of nodes that tried to register while no leader was known.
  std::deque<std::string> unregistered_addresses_;

  // -- lifecycle ----------------------------------------------------------------------------------
  storage::write_sequence bootstrap_write_sequence_{}; ///< The pending bootstrap write.
  std::size_t bootstrap_node_count_ = 0;
  std::vector<request_token> bootstrap_waiters_; ///< Requests waiting for a forced bootstrap.
  std::vector<request_token> join_waiters_;      ///< Requests waiting for this node to join.
  std::optional<solo_bootstrap> solo_bootstrap_;
  std::optional<restored_cluster> restored_cluster_;
  std::optional<shutdown_state> shutdown_;
  std::uint64_t last_led_ms_ = 0; ///< Time of the last tick as the leader.

  // -- the store services; each uses only those above it ------------------------------------------
  store_context context_{node_, outbox_};
  auth_service auth_{context_};
  scan_service scans_{context_};
  memory_reclaimer memory_{context_, scans_};
  proposer proposer_{context_, auth_, memory_};
  procedure_service procedures_{context_, auth_, proposer_};
  write_service disk_writes_{context_, auth_, proposer_, procedures_};
  lease_service leases_{context_};
  queue_service queues_{context_, leases_, rng_};
  watch_service watches_{context_, auth_};
  archive_service archive_{context_, watches_, scans_};
  housekeeper housekeeper_{context_, leases_, watches_, archive_};
  read_service reads_{context_, auth_, leases_, watches_, scans_, archive_, housekeeper_};
  hash_comparer hashes_{context_};
};

} // namespace quorate::driver
