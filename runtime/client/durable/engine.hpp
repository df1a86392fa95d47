// The durable entities of one set in one process: loads them, schedules their handlers, stages the
// results, and releases each reply when everything that its handler has seen is durable.
//
//   engine.set_time(now);                           // before each event
//   engine.acquire(shard, token);
//   engine.request(call, key, input, deadline_ms);
//   while (auto next = engine.next_invocation())    // handlers may run concurrently
//     engine.finished(next->activation, run_handler(*next));
//   perform(engine.take_effects());                 // after each event, and at `due_ms`
//
// Thread safety: not thread-safe. Complexity: O(log entities) per event, plus the size of what is
// written.
#pragma once

#include "runtime/base/backoff.hpp"
#include "runtime/client/durable/activation.hpp"
#include "runtime/client/durable/group_commit.hpp"
#include "runtime/client/durable/shard_scanner.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::durable {

/// `durable_options` documents most members.
struct engine_options {
  std::string set;
  std::uint32_t shard_count = 64;
  std::uint64_t idle_timeout_ms = 120'000;
  std::size_t cache_bytes_max = std::size_t{256} << 20;
  std::size_t staged_bytes_max = std::size_t{64} << 20;
  std::uint64_t reply_retention_ms = 600'000;
  std::uint32_t attempts_max = 10;
  base::backoff retry_backoff{1'000, 600'000};
  std::uint64_t handler_timeout_ms = 30'000; ///< A handler that runs longer is reported.
  std::uint64_t store_retry_ms = 5'000;      ///< The delay of a wake-up after the store failed it.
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
  std::uint64_t overdue_ms = 0;
};

/// Validates an entity's key and an optional idempotency key.
result<void> check_request_keys(std::string_view key, std::string_view idempotency_key);

class engine {
public:
  engine(engine_options options, base::random rng);

  void set_time(instant now) noexcept {
    now_ = now;
  }

  void acquire(std::uint32_t shard, revision token);
  /// Drops the shard's entities and fails their requests. A commit in flight needn't be awaited:
  /// it precedes the next owner, or fails.
  void release(std::uint32_t shard);
  void release_all();

  /// Accepts an encoded `request_record`. Returns false if the key's next request should wait for
  /// this request's reply.
  bool request(call_id call, std::string key, std::string_view input, std::uint64_t deadline_ms);
  bool has_runnable() const noexcept {
    return !runnable_.empty() && writer_.staged_bytes() < options_.staged_bytes_max;
  }
  /// Starts a handler call, which `finished` must follow.
  std::optional<invocation> next_invocation();
  void finished(activation_id id, handler_result outcome);

  void on_reply(request_id id, store_response reply);
  void on_watch(kv::watch_id id, const client_side::watch_notification& update) {
    scanner_.on_watch(id, update, now_);
  }

  effects take_effects();
  /// Returns the steady time at which `take_effects` has to be called again.
  std::uint64_t due_ms() const;
  engine_counts counts() const;

private:
  struct pending_read {
    activation_id activation{};
    folder kind{};
    std::string idempotency_key{};
  };

  // -- engine.cpp: the lifecycle of activations, and reads
  activation* find(activation_id id);
  activation& activate(address location);
  void advance(activation& entity);
  void leave_cache(activation& entity);
  void passivate(activation& entity);
  request_id read(pending_read query);
  void send_reads();
  void on_loaded(activation& entity, const store_response& reply);
  void complete(activation& entity, std::list<task>& tasks, result<shared_bytes> reply);
  void report(const activation& entity, const std::string& context, const error& reason);

  // -- engine_handlers.cpp: from the mailbox to the commit
  bool can_start(const activation& entity) const;
  bool prepare_request(activation& entity);
  result<change_set> apply(activation& entity, handler_result& outcome);
  void stage(activation& entity, change_set changes);
  void on_commit(const commit_result& outcome);
  void on_committed(activation& entity);
  void on_commit_failed(activation& entity, const error& reason);
  void roll_back(activation& entity);
  void report_stuck_handlers();

  // -- engine_wakeups.cpp: reminders and inboxes
  bool can_wake() const noexcept;
  void start_wakeups();
  void advance_wakeup(activation& entity);
  void on_inbox(activation& entity, const result<kv::range_result>& page);
  bool prepare_delivery(activation& entity);
  result<void> change_reminders(activation& entity, const handler_result& outcome,
                                change_set& changes);
  void stage_failed_attempt(activation& entity, error reason);
  void postpone(activation& entity, task::source origin);

  const engine_options options_;
  const set_keys keys_;
  instant now_;
  effects effects_;
  engine_counts counts_;
  agenda agenda_;
  shard_scanner scanner_;
  group_commit writer_;

  std::map<std::uint32_t, revision> tokens_; ///< The owned shards.
  std::map<activation_id, activation> activations_;
  std::map<address, activation*> by_address_;
  std::deque<activation_id> runnable_;
  std::map<activation_id, std::uint64_t> handler_deadlines_;
  std::uint64_t stuck_check_ms_ = never;
  std::list<activation*> idle_; ///< The least recently used entity first.
  std::size_t cached_bytes_ = 0;
  std::size_t request_bytes_ = 0;
  std::size_t wakeups_ = 0;

  std::uint64_t last_request_ = 0;
  request_id commit_request_{};
  request_id scan_request_{};
  std::map<request_id, pending_read> queued_reads_;
  std::map<request_id, pending_read> sent_reads_;
};

} // namespace quorate::durable
