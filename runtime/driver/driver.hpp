// One node, whole and pure: it joins consensus, machine, lifecycle and storage. Events go in, and
// effects come out.
//
// The same object runs inside `node_actor` and in the simulator. It owns no clock, thread, disk or
// socket: time comes with `tick`, the disk's word with `persisted`, other nodes' with `receive`;
// `take_effects` says what to do next.
//
// A node is in one of three conditions, which follow from what it has:
// - *unprovisioned*: no id. It asks its seeds for one, or is told to found a cluster.
// - *outsider*: an id and a view of the cluster, no log. It sends heartbeats and waits for its
//   turn.
// - *replica*: a log. It is a learner or voter, or was one and doesn't know better yet.
//
// A replica drops its log only on a *confirmed* answer of a leader: a linearizable read, asked for
// in this life of the node, that says that it takes no part. Dropping it on its own applied
// demotion alone would not be safe: a node that was taken in again and replays its past would drop
// entries which the leader counts on (docs/adr/0003).
//
// What has a state of its own is a value beside this class, and decides for itself: `founding`,
// `founders` and `restoration` while the node is unprovisioned, `outsider` without a log, `replica`
// with one, and `leadership` while it leads. This class passes events to them and carries out what
// they decide, in driver_*.cpp, by subject, as the private section says.
//
// Thread safety: none; one owner. Complexity: that of the core and the machine.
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
#include "runtime/driver/archive_work.hpp"
#include "runtime/driver/counters.hpp"
#include "runtime/driver/disk_space.hpp"
#include "runtime/driver/disk_writes.hpp"
#include "runtime/driver/effects.hpp"
#include "runtime/driver/exposed_peers.hpp"
#include "runtime/driver/founding.hpp"
#include "runtime/driver/leader_contact.hpp"
#include "runtime/driver/leader_reminder.hpp"
#include "runtime/driver/leadership.hpp"
#include "runtime/driver/options.hpp"
#include "runtime/driver/outsider.hpp"
#include "runtime/driver/replica.hpp"
#include "runtime/driver/restored/restoration.hpp"
#include "runtime/driver/senders.hpp"
#include "runtime/driver/stopping_node.hpp"
#include "runtime/kv/watches.hpp"
#include "runtime/membership/founders.hpp"
#include "runtime/procedures/catalog.hpp"
#include "runtime/queues/dispatcher.hpp"

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate::driver {

class driver {
public:
  /// A node with what its storage remembers. Refused: a storage of another name
  /// (`storage_id_differs`), an option out of range (`invalid_argument`).
  static result<std::unique_ptr<driver>> start(options settings, storage::recovered disk,
                                               base::random rng, std::uint64_t now_ms,
                                               kv::archive_contents archive = {});

  // -- events -------------------------------------------------------------------------------------

  /// Time passes; called every `options::tick_ms` while the node has a log, else at least when
  /// `next_due_ms` has come. `now_ms` never falls, and is this node's own.
  void tick(std::uint64_t now_ms);
  /// Unix time, for the due times of jobs and schedules. Set it before each tick. It may jump.
  void set_wall_clock(std::uint64_t wall_ms) noexcept {
    wall_ms_ = wall_ms;
  }
  void receive(node_mail incoming);
  void persisted(const storage::persisted& done);
  void on_chunk_read(kv::chunk_read found);
  /// Whether this node has clients that expect minutes of history, as those of etcd do. While any
  /// member has, what leaves the memory stays on the members' disks.
  void set_archive_wanted(bool has_such_clients) noexcept {
    archive_wanted_ = has_such_clients;
  }
  /// Where the process serves etcd clients at present; empty: nowhere. Set it before each tick.
  void set_client_url(std::string url);
  /// The storage has room for more or for less than it said last. At first it has enough.
  void on_disk_space_changed(disk_room space);
  /// The connection to that address closed: its process died.
  void peer_down(const std::string& address);
  /// What answered at that address refuses to be connected.
  void peer_refused(const std::string& address, const error& reason);
  void on_controller_output(const membership::controller_output& output);
  /// The process is to end in order. A leader hands over first, to whoever has most of its log, and
  /// waits for the successor's first word, for an election timeout at most; then the node says
  /// goodbye to all members, and nothing after it. It has `stopped` when all that it wrote is
  /// durable, or after another election timeout. Idempotent.
  void stop();

  // -- callers: each token is answered once -------------------------------------------------------

  void request(request_token token, kv::request content, const principal& caller = {});
  /// What needs history. Refused with `feature_level_too_low` as long as a member doesn't know it.
  void request(request_token token, kv::store_request content, const principal& caller = {});
  void request(request_token token, membership::reconfigure_request content,
               const principal& caller = {});
  /// Answered by the leader's controller; anybody else shows the way to it.
  void request(request_token token, ops::question question);
  /// Answered when somebody else leads: by this node with the way to the new leader, and by that
  /// one with success. `no_successor` after an election timeout in which nobody took over.
  void request(request_token token, ops::transfer_request wanted, const principal& caller = {});
  void request(request_token token, membership::provision_request wanted);
  /// Answered when the cluster is founded, which may be never.
  void request(request_token token, membership::forced_provision_request content);
  /// Answered when the node has joined or halted, which may be never. Refused beyond
  /// `limits::joined_waiting_max`.
  void request(request_token token, ops::joined_request content);

  /// Why a request for the node at `to` isn't forwarded for a caller of that role; `none`: it is.
  /// An address that isn't known as one of this cluster's nodes is none to connect to. But a node
  /// without a log knows the members only, so it takes the word of whoever may change the
  /// membership. O(nodes).
  error check_forwarding(const std::string& to, wire::peer_role role) const;

  // -- those who watch keys -----------------------------------------------------------------------

  /// Answered by `effects::news`. A watch that is refused, or ends by itself, may go on elsewhere.
  void watch(kv::watcher_id watcher, kv::watch_request call);
  /// That watcher is gone, with all that it watched.
  void remove_watcher(kv::watcher_id id);

  // -- effects ------------------------------------------------------------------------------------

  /// All that is to be done after any number of events. Only here does the core say what it has
  /// ready: events that come together share one write, one append to each peer, one round of reads.
  effects take_effects();
  /// Whether `take_effects` would return anything.
  bool has_effects() const noexcept;
  /// Whether it left work for the next turn, which is to come at once: old events of watches, calls
  /// of procedures, a long erasure, chunks of the archive, and a snapshot that somebody waits for.
  /// What comes meanwhile has its turn between.
  bool has_pending_work() const noexcept;

  /// When `tick` next has something to do, if nothing else happens until then: a log wants every
  /// tick (0), and so does a node whose storage owes an answer; one that has halted none (the
  /// maximum).
  std::uint64_t next_due_ms() const noexcept;

  // -- observers ----------------------------------------------------------------------------------

  ops::node_status status() const;
  ops::nodes_reply nodes() const;
  /// As this node has applied it, without history; of version 0 if it has no log.
  nodes_view applied_nodes() const;
  std::vector<slow_procedure> slow_procedures() const {
    return procedures_.slow();
  }
  std::vector<faulty_procedure> faulty_procedures() const {
    return procedures_.faulty();
  }
  /// Null if it has no log.
  const raft::core* consensus() const noexcept;
  const machine::machine* state() const noexcept;
  const membership::view& cluster_view() const noexcept {
    return outsider_.view();
  }
  /// Who leads, as far as this node hears of it now; none: nobody, or it has halted.
  node_id leader() const noexcept;
  const storage::marker& identity() const noexcept {
    return marker_;
  }
  /// The cluster that it speaks for; none: it belongs to none, or to one that hasn't begun.
  fingerprint advertised_cluster() const noexcept {
    return restored_ ? fingerprint{} : marker_.cluster;
  }
  /// Null, unless the node was restored from a backup and its cluster hasn't begun.
  const restoration* restoring() const noexcept {
    return restored_ ? &restored_->discovery : nullptr;
  }
  const membership::bootstrapper& group_bootstrap() const noexcept {
    return group_bootstrap_;
  }
  /// How many nodes have founded the cluster in this life of this one, which is among them; 0: it
  /// was there already.
  std::size_t bootstrap_node_count() const noexcept {
    return bootstrap_node_count_;
  }
  const storage::floor& log_floor() const noexcept {
    return floor_;
  }
  boot_number boot() const noexcept {
    return boot_;
  }
  /// Why it stopped taking part; `none` if it didn't. What it was told of its own storage is on its
  /// disk before it stands here: whoever restarts it for that finds a node that knows it, too.
  const error& halted() const noexcept;
  /// Another cluster of the same name was met; `none`: there was none in this life.
  const error& other_cluster() const noexcept {
    return other_cluster_;
  }
  /// Its storage knows in which life it is, and it hasn't ended. It hears nothing otherwise.
  bool is_online() const noexcept;
  /// False as soon as the node has halted, whether its disk knows that already or not.
  bool is_active() const noexcept {
    return halted_.code == errc::none;
  }
  disk_room free_space() const noexcept {
    return space_.local();
  }
  /// It was elected, and has applied an entry of its own term: callers are served.
  bool leads() const noexcept {
    return leadership_ && leadership_->established();
  }
  /// The term in which the node leads, unless it was asked to stop. None if it doesn't.
  quorate::term leading_term() const noexcept {
    return leads() && !stopping_ ? leadership_->elected_in() : quorate::term{};
  }
  /// It was asked to stop.
  bool stopping() const noexcept {
    return stopping_.has_value();
  }
  /// It has said goodbye: a silent node, that only waits for its disk.
  bool departed() const noexcept {
    return stopping_ && stopping_->departed;
  }
  /// Nothing is left to be done: the process may end.
  bool stopped() const noexcept;
  /// It knows its id, durably, and the nodes config with its own row in it.
  bool joined() const noexcept;

private:
  driver(options settings, const storage::recovered& disk, base::random rng, std::uint64_t now_ms);

  // -- start and mail (driver.cpp), halting (driver_halting.cpp) ----------------------------------
  void restore(storage::recovered disk);
  void halt_if_excluded();
  storage::write_batch next_write();
  void write_identity();
  raft::replica self() const noexcept;
  std::uint64_t election_timeout_ms() const noexcept;
  bool only_awaits_disk() const noexcept;
  void send(const std::string& to, node_message message);
  bool accept_sender(const node_mail& incoming);
  void on(const std::string& from, storage_in_use& m);
  void halt(error reason);
  void halt_permanently(error reason);
  void write_halt_reason();
  bool halt_reason_is_durable() const noexcept;
  void fail_all_after_halt();

  // -- core and machine (driver_consensus.cpp) ----------------------------------------------------
  void start_replica(raft::boot_state from, machine::machine state);
  void on(const std::string& from, raft::envelope& m);
  void send_raft(raft::envelope m);
  std::string address_of(node_id id) const;
  bool is_waiting_for_disk() const noexcept;
  void check_disk_stall();
  void process_ready();
  void handle_ready(raft::ready& ready);
  void install_snapshot(const raft::snapshot& image);
  void apply(const raft::entry& entry);
  void on_applied(machine::outcome& outcome);
  void resume_applying();
  void serve_confirmed_reads();
  void on_config_changed(const machine::config_changed& change);
  bool may_be_readmitted_since(const membership::join_reply& confirmed) const;
  void drop_log(const membership::join_reply& confirmed);

  // -- founding together with others (driver_founders.cpp) ----------------------------------------
  membership::bootstrapper make_group_bootstrap(const storage::recovered& disk);
  void on(const std::string& from, membership::founder_word& m);
  void on(const std::string& from, membership::first_entry& m);
  void advance_group_bootstrap();
  void on_bootstrap_write_durable();
  void reply_to_bootstrap_waiters(const ops::provision_reply& response);

  // -- the beginning of a restored cluster (restored/driver_restored.cpp) -------------------------
  bool defer_restored_start(raft::boot_state& log, machine::machine& state);
  void advance_restoration();
  void discard_restore_and_join(const std::string& address);

  // -- founding, registration and heartbeats (driver_joining.cpp) ---------------------------------
  void start_solo_bootstrap(membership::provision_request content);
  void probe_seeds();
  void write_first_entry();
  void on_first_entry_durable();
  void on(const std::string& from, discover_request& m);
  void on(const std::string& from, discover_reply& m);
  void finish_solo_bootstrap(const ops::provision_reply& response);
  void on_other_cluster(const std::string& from, const discover_reply& other);
  void probe_for_other_clusters();
  void contact_leader();
  bool lost_contact() const;
  bool has_outdated_row() const;
  membership::node_news local_node_info() const;
  void on(const std::string& from, membership::register_reply& m);
  void on(const std::string& from, membership::join_reply& m);
  void register_again();
  void reply_to_join_waiters();

  // -- what a leader does beside consensus (driver_leading.cpp) -----------------------------------
  void update_leadership();
  void establish_leadership();
  void end_leadership(membership::leadership_lost reason);
  std::uint64_t log_time_ms() const;
  void leave_joint();
  result<raft::log_position> propose_change(membership::delta change);
  void report_to_controller();
  void check_learner_caught_up(node_id id);
  result<membership::log_seen> probe_replication(const ops::health_request& query);
  void on(const std::string& from, membership::register_request& m);
  void on(const std::string& from, membership::join_request& m);
  std::uint64_t heartbeat_ms() const;
  void send_hints_to_silent_outsiders();
  void remember_unregistered(const std::string& address);
  void send_hints_to_unregistered();
  void propose(const membership::propose_change& proposal);

  // -- clients and operators (driver_requests.cpp) ------------------------------------------------
  void propose(request_token token, const std::optional<kv::write_id>& name, shared_bytes command,
               const principal& caller, const kv::command& decoded);
  result<log_index> append(request_token token, const std::optional<kv::write_id>& name,
                           shared_bytes command, const principal& caller);
  error check_disk_space() const;
  void read(request_token token, kv::read_request content, const principal& caller);
  kv::reply look_up(const std::string& key, const principal& caller) const;
  void await_read(request_token token, pending_read content);
  void serve(const std::vector<pending_read>& reads);
  void serve(const client_read& content);
  void serve(const join_confirmation& content);
  void respond(request_token token, reply_body body);
  void send_reply(reply response);
  void fail(const pending_read& content, error reason);
  void fail_pending_requests(errc writes, errc reads);
  void fail_confirmed_reads();
  error not_leader() const;
  bool knows_address(const std::string& address) const;

  // -- ranges and transactions (driver_store.cpp), images (driver_images.cpp) ---------------------
  bool has_history() const noexcept;
  error without_history() const;
  error below_level(std::uint16_t needed, const char* feature) const;
  kv::store_reply look_up(const kv::store_request& content, const principal& caller) const;
  kv::store_reply reply_to(result<kv::range_result> found) const;
  void read_store(const store_read& read);
  void serve(const store_read& content);
  void copy_image(request_token token, const kv::image_request& content);
  kv::store_reply part_of_image(const kv::image_request& content);

  // -- leases (driver_leases.cpp), their end and compactions (driver_housekeeping.cpp) ------------
  kv::lease_reply look_up(const kv::lease_request& request) const;
  void keep_alive(request_token token, std::vector<lease_id> ids, const principal& caller);
  void serve(const pending_keep_alive& renewal);
  void serve_late_keep_alives(log_index applied);
  std::uint64_t lease_now_ms() const noexcept;
  void propose_housekeeping();
  bool take_history_needed() noexcept;
  bool history_waits(bool watched) const;
  std::uint64_t history_limit_bytes() const noexcept;

  // -- history on disks (driver_archive.cpp) ------------------------------------------------------
  void begin_archive();
  void tend_archive();
  void propose_archiving();
  void on(const std::string& from, kv::archive_message& m);
  bool has_chunk_to_cut() const noexcept;
  void cut_chunks();
  void search_chunks();
  void read_past(request_token token, kv::range_query content);
  void follow_past_reads(const kv::chunk_search::results& results);

  // -- procedures (driver_procedures.cpp) ---------------------------------------------------------
  void call(request_token token, kv::procedure_request content, const principal& caller);
  void take_turn(procedures::waiting_call call);
  void record_start(procedures::waiting_call call);
  void follow_log();
  void run(procedures::waiting_call call);
  void propose(procedures::waiting_call call, const kv::txn& writes, kv::procedure_output outcome);
  void postpone(procedures::waiting_call call, log_index until);
  bool hold_back(request_token token, const kv::write_id& name, const shared_bytes& command,
                 const principal& caller);
  void refuse(request_token token, const kv::write_id& name, error reason);
  bool has_calls_due() const noexcept;
  void resume_calls();
  void finish_call(request_token token, log_index entry, kv::procedure_reply* reply);
  void refuse_backlog();
  void tell_procedures();
  void on(const std::string& from, procedure_list& m);
  std::vector<node_mail> report_fault(const kv::procedure_request& call, bool crashed) const;
  void on(const std::string& from, faulty_call& m);
  error unknown_procedure(const std::string& name) const;

  // -- job queues (driver_queues.cpp) -------------------------------------------------------------
  queues::leader_state dispatcher_view() const;
  void request_of_queues(request_token token, kv::store_request content, const principal& caller);
  void start_dispatcher();
  void dispatch_jobs();
  void update_dispatcher(log_index applied);
  void answer_polls();
  void refuse_polls();
  void count_queues(std::vector<counter>& counters) const;

  // -- rights (driver_rights.cpp) -----------------------------------------------------------------
  void change_rights(request_token token, auth::session_change content, const principal& caller);
  error check_can_enable_auth() const;
  error check_auth_without_tls() const;
  bool may_use_session(const principal& caller, kv::session_id session) const;
  enum class allowance : std::uint8_t { for_now, for_good };
  result<allowance> judge_write(const std::optional<kv::write_id>& name, const kv::command& content,
                                const principal& caller);
  result<void> judge_watch(const kv::watch_begin& content) const;
  void follow_rights();
  bool can_authorize_locally(const principal& caller) const;
  error check_operator(const principal& caller) const;
  bool rejects_exposed_sender(const node_mail& incoming);
  void halt_if_exposed();
  void on(const std::string& from, tls_required& m);

  // -- watches (driver_watches.cpp) ---------------------------------------------------------------
  void serve(const kv::pending_watch& content);
  bool reports_watches_to(node_id to) noexcept;
  void notify_watchers();
  void end_isolated_watches();

  // -- handing over and stopping (driver_stopping.cpp) --------------------------------------------
  std::vector<node_id> successors(bool only_with_space) const;
  bool hand_over_to(const std::vector<node_id>& successors);
  result<node_id> choose_successor(node_id wanted) const;
  void finish_transfer();
  void report_disk_space_to_core();
  void hand_over_if_disk_full();
  void continue_stop();
  bool continue_handover();
  void announce_shutdown();
  void on(const std::string& from, goodbye& m);

  options options_;
  base::random rng_;
  std::uint64_t now_ms_;
  /// Time in which this node was awake, for its controller: while it stood still, or its clock
  /// leapt, the others weren't silent.
  std::uint64_t awake_ms_ = 0;

  // -- its disk, and what that remembers ----------------------------------------------------------
  disk_writes writes_;
  disk_space space_; ///< Also of its peers' disks.
  storage::marker marker_;
  boot_number boot_;
  storage::write_sequence identity_sequence_{}; ///< Nothing is said before this one is durable.
  storage::floor floor_;
  storage::hard_state saved_hard_state_;    ///< Term and vote, while there is no log.
  std::uint64_t saved_read_requests_ = 0;   ///< Likewise, though only for this life.
  storage::write_sequence drop_sequence_{}; ///< Of the newest write that drops the log.
  error halted_;
  bool halt_reason_unwritten_ = false; ///< The reason has yet to be written to its disk.
  storage::write_sequence halt_reason_sequence_{}; ///< Of the write that does.

  // -- the cluster, as far as it is known without a log -------------------------------------------
  outsider outsider_;
  leader_contact last_leader_contact_;
  peer_processes peer_processes_; ///< Those of other nodes that are heard.
  std::string refused_by_;        ///< The node that was asked which other cluster it belongs to.
  error other_cluster_;           ///< Of the same name: the last that was met.
  std::uint64_t seeds_probed_ms_;
  exposed_peers exposed_peers_;
  std::deque<std::string> unregistered_; ///< Nodes that wanted an id while there was no leader.

  // -- its part in the cluster --------------------------------------------------------------------
  membership::bootstrapper group_bootstrap_;
  storage::write_sequence bootstrap_sequence_{}; ///< Of the write that they wait for.
  std::size_t bootstrap_node_count_ = 0;
  std::vector<request_token> bootstrap_waiters_; ///< They wait until the cluster is founded.
  std::vector<request_token> join_waiters_;      ///< They wait until this node has joined.
  std::optional<solo_bootstrap> solo_bootstrap_;
  std::optional<restored_cluster> restored_;
  std::unique_ptr<replica> replica_;     ///< Null while it has no log.
  std::optional<leadership> leadership_; ///< From the core's election on.
  std::optional<stopping_node> stopping_;

  // -- its procedures -----------------------------------------------------------------------------
  procedures::catalog procedures_;
  leader_reminder procedures_listed_;

  // -- job queues ---------------------------------------------------------------------------------
  std::uint64_t wall_ms_ = 0;
  std::unique_ptr<queues::dispatcher> dispatcher_; ///< While the node leads, from feature level 5
                                                   ///< on.
  /// The dispatcher's unapplied grants. A lease's time starts when its grant is applied.
  std::vector<std::pair<log_index, kv::lease_grant>> granted_done_leases_;

  // -- those who watch keys -----------------------------------------------------------------------
  kv::watches watches_;
  std::uint64_t led_ms_ = 0;    ///< When it was the leader last.
  std::uint64_t marked_ms_ = 0; ///< When watchers were told last how far they have come.
  bool history_needed_ = false; ///< By somebody who may watch soon; the leader doesn't know yet.

  // -- history on disks ---------------------------------------------------------------------------
  kv::archive archive_;
  std::optional<archive_work> archive_work_; ///< While it has a log.
  bool archive_wanted_ = false;

  effects effects_;
  counters counters_;
};

} // namespace quorate::driver
