// The durable entities of one set in one process: loads them, schedules their handlers, stages the
// results, and releases each reply when everything that its handler has seen is durable.
//
//   engine.set_time(now);                           // before each event
//   engine.acquire(shard, token);
//   engine.request(call, key, content, deadline_ms);
//   while (auto next = engine.next_invocation())    // handlers may run concurrently
//     engine.finished(next->activation, run_handler(*next));
//   perform(engine.take_effects());                 // after each event, and at `due_ms`
//
// Thread safety: not thread-safe. Complexity: O(log entities) per event, plus the size of what is
// written.
#pragma once

#include "runtime/base/backoff.hpp"
#include "runtime/durable/activation.hpp"
#include "runtime/durable/crash_guard.hpp"
#include "runtime/durable/delivery_clock.hpp"
#include "runtime/durable/entity_cache.hpp"
#include "runtime/durable/group_commit.hpp"
#include "runtime/durable/handler_monitor.hpp"
#include "runtime/durable/read_fence.hpp"
#include "runtime/durable/shard_scanner.hpp"
#include "runtime/durable/sql/storage.hpp"
#include "runtime/durable/waiters.hpp"
#include "runtime/durable/wakeup_scheduler.hpp"
#include "runtime/queues/schedule_rule.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::durable {

/// `durable_options` documents most members.
struct engine_options {
  std::string set;
  std::uint32_t shard_count = 64;
  std::uint64_t idle_timeout_ms = 120'000;
  std::size_t cache_bytes_max = std::size_t{256} << 20;
  std::size_t staged_bytes_max = std::size_t{64} << 20;
  std::uint64_t reply_retention_ms = 600'000; ///< Zero: see runtime/kv/reply_leases.hpp.
  std::uint32_t attempts_max = 0;
  base::backoff retry_backoff{1'000, 600'000};
  std::uint64_t handler_timeout_ms = 30'000; ///< A handler that runs longer is reported.
  std::uint64_t store_retry_ms = 5'000;      ///< The delay of a wake-up after the store failed it.
  /// The delay of a delivery that this process can't read. An operator's edit ends it early.
  std::uint64_t unknown_type_retry_ms = 60'000;
  std::uint32_t crashes_max = 4;
  std::size_t waiters_max = 16'384;
  std::size_t erased_rows_max = batch_erased_rows_max; ///< Per transaction. Tests lower it.
  queues::time_zone_lookup time_zones{};
  std::size_t timers_max = 8; ///< An entity's further timeouts are deferred. Tests lower it.
  std::size_t memory_share_bytes = SIZE_MAX; ///< Applies until `set_memory_share`.
  history_options history{};
  /// From this memory of its reminders on, an entity uses `group_commit::hold`. Tests lower it.
  std::size_t held_reminder_bytes_min = std::size_t{32} << 10;
  std::optional<sql::storage_options> sql{}; ///< Set if the set is in SQL.
  bool has_hooks = false;                    ///< An expiry runs code of the service.
  bool ignores_pause = false; ///< The set's deliveries have no effect beyond its own rows.
};

struct engine_counts {
  std::uint64_t active = 0;
  std::uint64_t activated_total = 0;
  std::uint64_t commits_total = 0;
  std::uint64_t changes_total = 0; ///< Handler calls whose changes were committed.
  std::uint64_t refused_total = 0; ///< Calls refused by the store, or with `overloaded`.
  std::uint64_t dead_letters_total = 0;
  std::uint64_t problems_total = 0;
  std::uint64_t staged_bytes = 0;
  std::uint64_t scheduled = 0; ///< Entities that wait for a reminder or a message.
  /// How long the oldest due reminder has waited, or the oldest inbox has had a backlog.
  std::uint64_t overdue_ms = 0;
  std::uint64_t waiting_requests = 0;
  std::uint64_t waits_total = 0;
  std::uint64_t rows_loaded_total = 0;
  std::uint64_t memory_bytes = 0;        ///< The entities and the agenda.
  std::uint64_t memory_budget_bytes = 0; ///< The limit of `memory_bytes`; zero if there is none.
  std::uint64_t displaced_total = 0;     ///< See `entity_cache`.
};

/// Validates an entity's key and an optional idempotency key.
result<void> check_request_keys(std::string_view key, std::string_view idempotency_key);

class engine {
public:
  engine(engine_options options, base::random rng);

  void set_time(instant measured);
  const instant& now() const noexcept {
    return clock_.now();
  }

  /// Returns the estimated memory of the idle, busy and loading entities, with their rows.
  std::uint64_t entity_bytes() const noexcept {
    return cache_.bytes();
  }
  /// Limits the memory of the entities; see `memory_shares`.
  void set_memory_share(std::size_t bytes) noexcept {
    cache_.set_share(bytes);
  }

  void acquire(std::uint32_t shard, revision token);
  /// Drops the shard's entities and fails their requests. A commit in flight needn't be awaited:
  /// it precedes the next owner, or fails.
  void release(std::uint32_t shard);
  void release_all();
  /// Precedes `release` in a hand-off: from now on, the shard's waiting requests fail with
  /// `not_ready`, so that their callers repeat them at the next owner. The requests that a slow
  /// handler holds up fail with `unreachable`.
  void drain(std::uint32_t shard);

  /// Returns false if the key's next request should wait for this request's reply.
  bool request(call_id call, std::string key, incoming_request content, std::uint64_t deadline_ms);
  /// Fails the request with `not_ready`, unless its running handler completes it.
  void stop_waiting(const std::string& key, const waiter_id& waiter);
  /// Fails a request whose caller has left, unless its handler has started. Ends its wait.
  void cancel(const std::string& key, call_id call);
  bool has_runnable() const noexcept {
    return !runnable_.empty() && writer_.staged_bytes() < options_.staged_bytes_max;
  }
  /// Starts a handler call, which `finished` must follow.
  std::optional<invocation> next_invocation();
  void finished(activation_id id, handler_result outcome);

  void on_reply(request_id id, store_response reply);
  void on_item_reply(request_id id, result<sql::item_reply> reply) {
    sql_->shared.on_reply(id, std::move(reply));
  }
  void on_watch(kv::watch_id id, const client_side::watch_notification& update) {
    on_records(scanner_.on_watch(id, update));
  }
  /// Follows `effects::requests_turn`, when no other set of the process has a turn.
  void grant_turn() noexcept {
    guard_.grant_turn();
  }

  /// Adds a problem to the effects. `key` is empty if no single entity is concerned.
  void report(std::string key, errc code, std::string message);

  effects take_effects();
  /// Returns the steady time at which `take_effects` has to be called again.
  std::uint64_t due_ms() const;
  engine_counts counts() const;
  /// Returns nothing unless the set is in SQL.
  std::optional<sql::storage_counts> counts_of_database() const;
  const handler_monitor::times_by_message& times_by_message() const noexcept {
    return monitor_.times();
  }
  /// Returns an entity's latest calls. Errors: `unreachable` if the shard isn't owned.
  result<found_calls> find_calls(std::string_view key, std::size_t limit) const;
  /// Returns at most one entity for each health check.
  std::vector<troubled_entity> troubled_entities() const;

private:
  struct owned_shard {
    revision token{};
    std::uint64_t acquired_ms = 0; ///< Steady time.
    std::uint64_t acquired_wall_ms = 0;
    bool is_draining = false;
  };
  /// The latest `control_record`, and the edits that the activations don't reflect yet.
  struct control_state {
    revision created{};
    revision modified{}; ///< Zero until the record has been read.
    std::uint64_t version = 0;
    bool is_paused = false;
    bool announces_edit = false;
    bool is_pending = false;
    bool has_edited_all = false;
    std::set<std::string> edited{};
    std::map<std::string, revision> removals{}; ///< By entity.
  };
  /// The kind of task that an entity's handler can take next.
  enum class turn : std::uint8_t { none, request, delivery };

  // -- engine.cpp: the lifecycle of activations
  std::uint32_t shard_of(std::string_view key) const noexcept {
    return durable::shard_of(key, options_.shard_count);
  }
  activation* find(activation_id id);
  activation* find(const address& location) const;
  activation& activate(address location);
  void advance(activation& entity);
  void passivate(activation& entity);
  void trim_cache();
  void report(const activation& entity, const std::string& context, const error& reason,
              std::string traceparent = {});
  entity_reader::callbacks reader_callbacks();
  waiters::callbacks waiter_callbacks();
  void end_load(activation& entity, const result<void>& outcome);
  std::optional<revision> inbox_revision_min(const activation& entity) const;
  void on_inbox(activation& entity, const result<kv::range_reply>& page);
  bool can_wake() const noexcept;
  void start_wakeups();
  void wake_for_request(activation& entity, bool is_stalled);
  bool wake_for_parked(activation& entity);

  // -- engine_handlers.cpp: from the mailbox to the commit
  bool is_ready(const activation& entity) const;
  bool has_request(const activation& entity) const;
  bool may_run_parked(const activation& entity) const;
  turn next_turn(activation& entity);
  bool prepare_request(activation& entity);
  bool prepare_delivery(activation& entity);
  void finish_request(activation& entity, const handler_result& outcome,
                      result<change_set> changes);
  void finish_delivery(activation& entity, const handler_result& outcome,
                       result<change_set> changes);
  void record(activation& entity, const handler_result& outcome, const error* failure) const;
  void park(activation& entity, const handler_result& outcome);
  result<change_set> write_outputs(const activation& entity, handler_result& outcome);
  result<change_set> apply(activation& entity, handler_result& outcome);
  void write_state(activation& entity, handler_result& outcome, change_set& changes);
  void stage(activation& entity, change_set changes);

  // -- engine_deferrals.cpp
  static std::string link_questions(const question_view& before, handler_result& outcome);
  void apply_deferral(activation& entity, const question_view& before, const std::string& id,
                      const handler_result& outcome, change_set& changes);
  void send_deferred(activation& entity, const std::string& id, const handler_result& outcome,
                     change_set& changes);
  void end_abandoned(activation& entity, change_set& changes);
  void answer_repetition(activation& entity, const std::string* deferred_id);

  // -- engine_overload.cpp
  template <class Predicate>
  void fail_unstarted(activation& entity, Predicate is_selected, error (*reason)());
  void sweep_mailboxes();
  void abandon_requests(activation& entity);
  void check_hung_handlers();
  agenda::wakeup oldest_wakeup() const;

  // -- engine_commits.cpp
  void stage_purge(activation& entity);
  void on_commit(commit_result outcome);
  void on_committed(activation& entity);
  void on_commit_failed(activation& entity, const error& reason);
  void roll_back(activation& entity, bool keeps_rows);

  // -- engine_reminders.cpp
  result<void> repeat_reminder(const task& handled, handler_result& outcome) const;
  result<void> change_record(activation& entity, const handler_result& outcome,
                             const entity_rows::plan& rows, change_set& changes);
  result<void> cancel_dead_letters(const activation& entity, const handler_result& outcome,
                                   change_set& changes) const;
  void set_next_timeout(activation& entity, change_set& changes);
  void write_reminders(activation& entity, change_set& changes) const;
  void stage_failed_attempt(activation& entity, error reason,
                            failure_outcome next = failure_outcome::retry);
  void write_dead_letter(activation& entity, delivery letter, const error& reason,
                         change_set& changes);

  // -- engine_control.cpp
  void on_scanned(const shard_scanner::found_records& found);
  void on_records(const shard_scanner::found_records& found);
  void on_control(const kv::record& stored);
  void apply_control();
  void on_owner_record(std::uint32_t shard, std::string_view stored);
  bool readmit();
  void take_guard_effects();
  void release_guard(const ownership& shard);

  // -- engine_sql.cpp
  std::unique_ptr<sql::storage> make_sql_storage();
  void take_sql_decisions();
  void claim_reserve(const activation& entity, change_set& changes) const;
  bool refuse_early(activation& entity, const handler_result& outcome);

  // -- invariants.cpp
  void check_invariants() const;

  const engine_options options_;
  const set_keys keys_;
  delivery_clock clock_;
  effects effects_;
  engine_counts counts_;
  agenda agenda_;
  std::uint64_t last_request_ = 0;
  const std::unique_ptr<sql::storage> sql_; ///< Null if the set is in the store.
  shard_scanner scanner_;
  group_commit writer_;
  read_fence fence_;
  crash_guard guard_;
  control_state control_;
  call_history history_;

  std::map<std::uint32_t, owned_shard> shards_;
  activation_map activations_;
  std::map<address, activation*> by_address_;
  std::deque<activation_id> runnable_;
  handler_monitor monitor_;
  std::uint64_t sweep_ms_ = never;
  entity_cache cache_;

  request_id commit_request_{};
  request_id scan_request_{};
  request_id fence_request_{};
  entity_reader reader_;
  wakeup_scheduler wakeups_;
  mailboxes mailboxes_;
  outbox outbox_;
  waiters waiters_;
};

} // namespace quorate::durable
