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
  static result<std::unique_ptr<driver>> start(options from, storage::recovered disk,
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
  void receive(node_mail mail);
  void persisted(const storage::persisted& done);
  void chunk_read(kv::chunk_read found);
  /// Whether this node has clients that expect minutes of history, as those of etcd do. While any
  /// member has, what leaves the memory stays on the members' disks.
  void wish_for_archive(bool has_such_clients) noexcept {
    wishes_for_archive_ = has_such_clients;
  }
  /// Where the process serves etcd clients at present; empty: nowhere. Set it before each tick.
  void set_client_url(std::string url);
  /// The storage has room for more or for less than it said last. At first it has enough.
  void room_changed(disk_room now);
  /// The connection to that address closed: its process died.
  void peer_down(const std::string& address);
  /// What answered at that address refuses to be connected.
  void peer_refused(const std::string& address, const error& why);
  void from_controller(const membership::controller_output& said);
  /// The process is to end in order. A leader hands over first, to whoever has most of its log, and
  /// waits for the successor's first word, for an election timeout at most; then the node says
  /// goodbye to all members, and nothing after it. It has `stopped` when all that it wrote is
  /// durable, or after another election timeout. Idempotent.
  void stop();

  // -- callers: each token is answered once -------------------------------------------------------

  void request(request_token token, kv::request content, const principal& by = {});
  /// What needs history. Refused with `feature_level_too_low` as long as a member doesn't know it.
  void request(request_token token, kv::store_request content, const principal& by = {});
  void request(request_token token, membership::reconfigure_request what, const principal& by = {});
  /// Answered by the leader's controller; anybody else shows the way to it.
  void request(request_token token, ops::question question);
  /// Answered when somebody else leads: by this node with the way to the new leader, and by that
  /// one with success. `no_successor` after an election timeout in which nobody took over.
  void request(request_token token, ops::transfer_request wanted, const principal& by = {});
  void request(request_token token, membership::provision_request wanted);
  /// Answered when the cluster is founded, which may be never.
  void request(request_token token, membership::forced_provision_request what);
  /// Answered when the node has joined or halted, which may be never. Refused beyond
  /// `limits::joined_waiting_max`.
  void request(request_token token, ops::joined_request what);

  /// Why a request for the node at `to` isn't forwarded for a caller of that role; `none`: it is.
  /// An address that isn't known as one of this cluster's nodes is none to connect to. But a node
  /// without a log knows the members only, so it takes the word of whoever may change the
  /// membership. O(nodes).
  error refusal_to_forward(const std::string& to, wire::peer_role role) const;

  // -- those who watch keys -----------------------------------------------------------------------

  /// Answered by `effects::news`. A watch that is refused, or ends by itself, may go on elsewhere.
  void watch(kv::watcher_id watcher, kv::watch_call call);
  /// That watcher is gone, with all that it watched.
  void forget(kv::watcher_id who);

  // -- effects ------------------------------------------------------------------------------------

  /// All that is to be done after any number of events. Only here does the core say what it has
  /// ready: events that come together share one write, one append to each peer, one round of reads.
  effects take_effects();
  /// Whether `take_effects` would return anything.
  bool has_effects() const noexcept;
  /// Whether it left work for the next turn, which is to come at once: old events of watches, calls
  /// of procedures, a long erasure, chunks of the archive, and a snapshot that somebody waits for.
  /// What comes meanwhile has its turn between.
  bool has_more_to_do() const noexcept;

  /// When `tick` next has something to do, if nothing else happens until then: a log wants every
  /// tick (0), and so does a node whose storage owes an answer; one that has halted none (the
  /// maximum).
  std::uint64_t next_due_ms() const noexcept;

  // -- observers ----------------------------------------------------------------------------------

  ops::node_status status() const;
  ops::nodes_reply nodes() const;
  /// As this node has applied it, without history; of version 0 if it has no log.
  nodes_view table() const;
  std::vector<slow_procedure> slow_procedures() const {
    return procedures_.slow();
  }
  std::vector<faulty_procedure> faulty_procedures() const {
    return procedures_.faulty();
  }
  /// Null if it has no log.
  const raft::core* consensus() const noexcept;
  const machine::machine* state() const noexcept;
  const membership::view& known() const noexcept {
    return outsider_.view();
  }
  /// Who leads, as far as this node hears of it now; none: nobody, or it has halted.
  node_id leader() const noexcept;
  const storage::marker& identity() const noexcept {
    return marker_;
  }
  /// The cluster that it speaks for; none: it belongs to none, or to one that hasn't begun.
  fingerprint speaks_for() const noexcept {
    return restored_ ? fingerprint{} : marker_.cluster;
  }
  /// Null, unless the node was restored from a backup and its cluster hasn't begun.
  const restoration* restoring() const noexcept {
    return restored_ ? &restored_->others : nullptr;
  }
  const membership::founders& founders() const noexcept {
    return founders_;
  }
  /// How many nodes have founded the cluster in this life of this one, which is among them; 0: it
  /// was there already.
  std::size_t founded_with() const noexcept {
    return founded_with_;
  }
  const storage::floor& lowest() const noexcept {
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
  bool speaks() const noexcept;
  /// False as soon as the node has halted, whether its disk knows that already or not.
  bool takes_part() const noexcept {
    return halted_.code == errc::none;
  }
  disk_room room() const noexcept {
    return space_.own();
  }
  /// It was elected, and has applied an entry of its own term: callers are served.
  bool leads() const noexcept {
    return leadership_ && leadership_->established();
  }
  /// The term in which the node leads, unless it was asked to stop. None if it doesn't.
  quorate::term leads_in() const noexcept {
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
  driver(options from, const storage::recovered& disk, base::random rng, std::uint64_t now_ms);

  // -- start and mail (driver.cpp), halting (driver_halting.cpp) ----------------------------------
  void restore(storage::recovered disk);
  void check_own_row();
  storage::write_batch next_write();
  void write_identity();
  raft::replica self() const noexcept;
  std::uint64_t election_timeout_ms() const noexcept;
  bool only_awaits_disk() const noexcept;
  void send(const std::string& to, node_message message);
  bool may_speak(const node_mail& mail);
  void on(const std::string& from, storage_in_use& m);
  void halt(error why);
  void halt_for_good(error why);
  void write_verdict();
  bool verdict_is_durable() const noexcept;
  void abandon_work();

  // -- core and machine (driver_consensus.cpp) ----------------------------------------------------
  void start_replica(raft::boot_state from, machine::machine state);
  void on(const std::string& from, raft::envelope& m);
  void send_raft(raft::envelope m);
  std::string address_of(node_id id) const;
  bool disk_is_awaited() const noexcept;
  void watch_disk();
  void process_ready();
  void handle(raft::ready& r);
  void install(const raft::snapshot& image);
  void apply(const raft::entry& e);
  void applied(machine::outcome& outcome);
  void resume_applying();
  void serve_confirmed();
  void apply_change(const machine::config_changed& change);
  bool admitted_since(const membership::join_reply& confirmed) const;
  void drop_log(const membership::join_reply& confirmed);

  // -- founding together with others (driver_founders.cpp) ----------------------------------------
  membership::founders make_founders(const storage::recovered& disk);
  void on(const std::string& from, membership::founder_word& m);
  void on(const std::string& from, membership::first_entry& m);
  void follow_founders();
  void founders_written();
  void answer_forced(const ops::provision_reply& with);

  // -- the beginning of a restored cluster (restored/driver_restored.cpp) -------------------------
  bool awaits_others(raft::boot_state& log, machine::machine& state);
  void follow_restoration();
  void join_instead(const std::string& address);

  // -- founding, registration and heartbeats (driver_joining.cpp) ---------------------------------
  void begin_founding(membership::provision_request what);
  void ask_seeds();
  void write_first_entry();
  void first_entry_written();
  void on(const std::string& from, discover_request& m);
  void on(const std::string& from, discover_reply& m);
  void end_founding(const ops::provision_reply& with);
  void on_other_cluster(const std::string& from, const discover_reply& other);
  void look_for_other_clusters();
  void contact_leader();
  bool lost_contact() const;
  bool has_news() const;
  membership::node_news news() const;
  void on(const std::string& from, membership::register_reply& m);
  void on(const std::string& from, membership::join_reply& m);
  void join_again();
  void answer_joined();

  // -- what a leader does beside consensus (driver_leading.cpp) -----------------------------------
  void follow_leadership();
  void establish_leadership();
  void end_leadership(membership::leadership_lost why);
  std::uint64_t log_time_ms() const;
  void leave_joint();
  result<raft::log_position> propose_change(membership::delta change);
  void observe();
  void check_learner(node_id who);
  result<membership::log_seen> look_at_log(const ops::health_request& asked);
  void on(const std::string& from, membership::register_request& m);
  void on(const std::string& from, membership::join_request& m);
  std::uint64_t heartbeat_ms() const;
  void call_silent_outsiders();
  void remember_unregistered(const std::string& address);
  void call_unregistered();
  void propose(const membership::propose_change& x);

  // -- clients and operators (driver_requests.cpp) ------------------------------------------------
  void propose(request_token token, const std::optional<kv::write_name>& name, shared_bytes command,
               const principal& by, const kv::command& read);
  result<log_index> append(request_token token, const std::optional<kv::write_name>& name,
                           shared_bytes command, const principal& by);
  error lack_of_space() const;
  void read(request_token token, kv::read_request what, const principal& by);
  kv::reply look_up(const std::string& key, const principal& by) const;
  void await_read(request_token token, pending_read what);
  void serve(const std::vector<pending_read>& all);
  void serve(const client_read& what);
  void serve(const join_confirmation& what);
  void answer(request_token token, reply_body body);
  void send_reply(reply x);
  void fail(const pending_read& what, error why);
  void fail_callers(errc writes, errc reads);
  void fail_confirmed();
  error not_leader() const;
  bool knows_address(const std::string& address) const;

  // -- ranges and transactions (driver_store.cpp), images (driver_images.cpp) ---------------------
  bool has_history() const noexcept;
  error without_history() const;
  error below_level(std::uint16_t needed, const char* what) const;
  kv::store_reply look_up(const kv::store_request& content, const principal& by) const;
  kv::store_reply reply_to(result<kv::range_result> found) const;
  void read_store(const store_read& read);
  void serve(const store_read& what);
  void copy_image(request_token token, const kv::image_request& what);
  kv::store_reply part_of_image(const kv::image_request& what);

  // -- leases (driver_leases.cpp), their end and compactions (driver_housekeeping.cpp) ------------
  kv::lease_reply look_up(const kv::lease_request& request) const;
  void keep_alive(request_token token, std::vector<lease_id> which, const principal& by);
  void serve(const lease_keeping& keeping);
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
  void read_past(request_token token, kv::range_query what);
  void follow_past_reads(const kv::chunk_search::results& news);

  // -- procedures (driver_procedures.cpp) ---------------------------------------------------------
  void call(request_token token, kv::procedure_request what, const principal& by);
  void take_turn(procedures::waiting_call call);
  void record_start(procedures::waiting_call call);
  void follow_log();
  void run(procedures::waiting_call call);
  void propose(procedures::waiting_call call, const kv::txn& writes, kv::procedure_answer said);
  void postpone(procedures::waiting_call call, log_index until);
  bool hold_back(request_token token, const kv::write_name& name, const shared_bytes& command,
                 const principal& by);
  void refuse(request_token token, const kv::write_name& name, error why);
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
  void request_of_queues(request_token token, kv::store_request content, const principal& by);
  void start_dispatcher();
  void dispatch_jobs();
  void update_dispatcher(log_index applied);
  void answer_polls();
  void refuse_polls();
  void count_queues(std::vector<counter>& counters) const;

  // -- rights (driver_rights.cpp) -----------------------------------------------------------------
  void change_rights(request_token token, auth::session_change what, const principal& by);
  error refusal_to_enable() const;
  error refusal_without_tls() const;
  bool may_use_session(const principal& by, kv::session_id session) const;
  enum class allowance : std::uint8_t { for_now, for_good };
  result<allowance> judge_write(const std::optional<kv::write_name>& name, const kv::command& what,
                                const principal& by);
  result<void> judge_watch(const kv::watch_begin& what) const;
  void follow_rights();
  bool can_authorize_locally(const principal& by) const;
  error check_operator(const principal& by) const;
  bool rejects_exposed_sender(const node_mail& mail);
  void halt_if_exposed();
  void on(const std::string& from, tls_required& m);

  // -- watches (driver_watches.cpp) ---------------------------------------------------------------
  void serve(const kv::awaited_watch& what);
  bool reports_watches_to(node_id to) noexcept;
  void notify_watchers();
  void end_isolated_watches();

  // -- handing over and stopping (driver_stopping.cpp) --------------------------------------------
  std::vector<node_id> successors(bool only_with_space) const;
  bool hand_over_to(const std::vector<node_id>& successors);
  result<node_id> successor(node_id wanted) const;
  void finish_transfer();
  void update_core_on_space();
  void hand_over_for_space();
  void continue_stop();
  bool still_needed();
  void say_goodbye();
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
  storage::hard_state kept_state_;          ///< Term and vote, while there is no log.
  std::uint64_t kept_read_requests_ = 0;    ///< Likewise, though only for this life.
  storage::write_sequence drop_sequence_{}; ///< Of the newest write that drops the log.
  error halted_;
  bool verdict_due_ = false;                   ///< The reason has yet to be written to its disk.
  storage::write_sequence verdict_sequence_{}; ///< Of the write that does.

  // -- the cluster, as far as it is known without a log -------------------------------------------
  outsider outsider_;
  leader_contact leader_heard_;
  processes processes_;    ///< Those of other nodes that are heard.
  std::string refused_by_; ///< The node that was asked which other cluster it belongs to.
  error other_cluster_;    ///< Of the same name: the last that was met.
  std::uint64_t seeds_asked_ms_;
  exposed_peers exposed_peers_;
  std::deque<std::string> unregistered_; ///< Nodes that wanted an id while there was no leader.

  // -- its part in the cluster --------------------------------------------------------------------
  membership::founders founders_;
  storage::write_sequence founders_sequence_{}; ///< Of the write that they wait for.
  std::size_t founded_with_ = 0;
  std::vector<request_token> forced_callers_; ///< They wait until the cluster is founded.
  std::vector<request_token> joined_callers_; ///< They wait until this node has joined.
  std::optional<founding> founding_;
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
  bool wishes_for_archive_ = false;

  effects effects_;
  counters counters_;
};

} // namespace quorate::driver
