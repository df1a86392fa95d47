// Writes the changes of many handler calls in one fenced transaction, one transaction at a time.
//
// Each transaction requires that the process still owns all of its shards, and that no operator has
// written the `control_record`. It also writes the commit marker of its first shard, provided that
// the marker is no newer than the last revision that this writer has seen. After an unknown outcome
// the writer tries to write "aborted" to the marker under the same conditions. At most one of the
// two transactions can succeed, however late either arrives, and the marker's value shows which
// (ADR 39).
//
// In a set in SQL, a committed batch stays undecided until the database has applied it.
//
// Thread safety: not thread-safe. Complexity: O(log batch) per write.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/durable/effects.hpp"
#include "runtime/durable/handler.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/sharding/keys.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::durable {

namespace sql {
class journal_writer;
} // namespace sql

/// A transaction deletes this many rows at most, which is half of a step's work budget (ADR 41).
inline constexpr std::size_t batch_erased_rows_max = 5'000;

/// A shard's number and fencing token.
using ownership = std::pair<std::uint32_t, revision>;

/// An `entity_record` that is encoded only if no later change in its transaction replaces it. So
/// reminders that fire together share one encoding.
struct staged_record {
  shared_reminders reminders;
  row_status rows;
  std::size_t encoded_bytes = 0;
  std::size_t memory_bytes = 0;
};

struct key_write {
  std::string key;
  shared_bytes value;   ///< Empty: the key is deleted.
  bool expires = false; ///< The key is deleted after the retention of replies.
  std::shared_ptr<const staged_record> record{}; ///< If set, it takes the place of `value`.

  shared_bytes stored_value() const;
  std::size_t stored_bytes() const noexcept {
    return key.size() + (record != nullptr ? record->encoded_bytes : value.size());
  }
};

/// The atomic changes of one handler call.
struct change_set {
  activation_id activation{};
  ownership shard;
  std::vector<key_write> writes{};
  std::vector<kv::txn_block> jobs{};
  std::vector<kv::key_range> erased_ranges{}; ///< They contain no key of `writes`.
  /// The changes remove a message from its inbox, record its failed attempt, or have a
  /// `set_keys::reserve_claim`. A store that is full accepts such changes if they are alone in
  /// their transaction.
  bool may_use_reserve = false;
  /// Each block withdraws a job or a question, and its first condition has the key that decides.
  std::vector<kv::txn_block> withdrawals{};
  std::size_t erased_rows = 0;
  bool is_visible = false; ///< A handler can see the changes: in state, rows or open questions.

  /// Writes the `entity_record`, in which `change_count` reminders have changed.
  void add_record(std::string key, shared_reminders reminders, row_status rows,
                  std::size_t change_count);

  bool empty() const noexcept {
    return writes.empty() && jobs.empty() && erased_ranges.empty();
  }
  /// Estimates the memory that the changes occupy.
  std::size_t bytes() const noexcept;
};

struct commit_result {
  /// The activation of each change set that is decided, in staging order.
  std::vector<activation_id> decided{};
  /// Unless this is set, the decided change sets are durable. Otherwise the later change sets of
  /// the same activations have been discarded.
  error failure{};
  /// The shards that the process no longer owns. Their change sets have been discarded.
  std::vector<ownership> lost{};
  std::optional<kv::record> control{}; ///< Set if the `control_record` has changed.
};

class group_commit {
public:
  static constexpr std::uint64_t hold_ms_max = 100;

  /// A retention of zero selects elastic leases for the replies (runtime/kv/reply_leases.hpp).
  /// `journal` is null unless the set is in SQL, and must outlive this object.
  group_commit(const std::string& set, std::uint64_t retention_ms, sql::journal_writer* journal,
               base::random rng);

  /// Must be called with the token of each acquired shard.
  void observe(revision seen) noexcept {
    clock_ = std::max(clock_, seen);
  }
  /// No decided commit, and no token, is newer than this revision.
  revision last_revision() const noexcept {
    return clock_;
  }
  /// Returns an id that sorts after the ids of all messages that an owned entity has sent.
  std::string next_message_id() {
    return message_id(clock_, writer_id_, ++last_message_);
  }
  std::pair<std::uint64_t, std::uint64_t> next_unique_id() noexcept {
    return {writer_id_, ++last_message_};
  }

  void stage(change_set changes);
  /// Delays the changes of a reminder. A transaction writes all of an entity's reminders, so it
  /// should contain many calls of a burst, even if their handler is slow.
  void hold(change_set changes, std::uint64_t now_ms);
  /// Ends the delay of the activation's changes, if it has any.
  void release(activation_id id);
  /// Discards the shard's change sets. Those in flight are still decided, but never sent again.
  void discard(const ownership& shard);
  /// Returns whether no change set is in flight or in doubt.
  bool is_idle() const noexcept {
    return batch_size_ == 0;
  }
  /// Accepts the `control_record` of that revision, and discards the change sets of the entities
  /// that it concerns. Requires `is_idle`.
  void accept_control(revision modified, const std::set<activation_id>& discarded);

  std::optional<sharding::request> next_request(std::uint64_t now_ms);
  commit_result on_reply(store_response reply, std::uint64_t now_ms);
  /// Returns the next decision that depends on the database, if there is one.
  std::optional<commit_result> take_decision();
  /// Returns when a backoff or a delay ends, or a lease has to be revoked.
  std::uint64_t due_ms() const;
  /// Includes the change sets that are held, and those in flight.
  std::size_t staged_bytes() const noexcept {
    return staged_bytes_;
  }
  void check_invariants() const; ///< Defined in invariants.cpp.

private:
  enum class phase : std::uint8_t {
    idle,
    granting, ///< The batch needs a lease for its replies.
    committing,
    resolving, ///< The batch is in doubt.
    marking,   ///< The store is full, so the marker is created alone, from the store's reserve.
    applying,  ///< The store has the batch, but the database may not have it yet.
    revoking,
  };
  struct reply_lease {
    lease_id id{};
    /// When its time of use starts at the latest. Unset until the lease is granted.
    std::optional<std::uint64_t> started_ms{};
    std::size_t keys = 0;
    std::uint64_t requested_ms = 0;
  };
  struct held_burst {
    std::uint64_t due_ms = 0;
    std::size_t bytes = 0;
    std::vector<change_set> changes{};
  };

  void release_due(std::uint64_t now_ms);
  std::uint64_t batch_due_ms() const;
  std::uint64_t lease_ttl_ms() const noexcept;
  bool lease_accepts(std::size_t key_count, std::uint64_t now_ms) const noexcept;
  kv::change start_batch(std::uint64_t now_ms);
  kv::txn_block fenced_block(const char* marker_value) const;
  commit_result on_error(const error& reason, std::uint64_t now_ms);
  commit_result on_conflict(const kv::block_result& reads);
  commit_result on_committed(revision committed);
  bool has_decision() const;
  commit_result take_decided(std::size_t count);
  commit_result decide(error failure);
  void discard_if(const std::function<bool(const change_set&)>& matches);
  void end_batch();

  const set_keys keys_;
  const sharding::shard_keys shard_keys_;
  const std::uint64_t retention_ms_;
  sql::journal_writer* const journal_;
  base::random rng_;
  const std::uint64_t writer_id_;
  std::uint64_t last_message_ = 0;
  revision clock_{}; ///< The highest revision seen. No marker of an owned shard is newer.

  std::deque<change_set> staged_; ///< Starts with the current batch.
  std::map<activation_id, held_burst> held_;
  std::uint64_t held_due_ms_ = never; ///< No burst is due earlier.
  std::size_t staged_bytes_ = 0;
  phase phase_ = phase::idle;
  bool is_in_flight_ = false;
  std::size_t batch_size_ = 0;
  std::set<ownership> batch_shards_;
  std::set<ownership> discarded_shards_; ///< The part of `batch_shards_` that has been discarded.
  revision batch_clock_{};
  /// Drops to one after a refusal, to find the refused change set, and doubles with each commit.
  std::size_t batch_size_max_;
  std::set<std::uint32_t> marked_shards_; ///< The shards that have been through `marking`.
  revision control_revision_{};
  reply_lease lease_;
  std::uint64_t grant_delay_ms_ = 0; ///< An allowance that grows while grants arrive too late.
  /// When granted leases should have expired. The leader alone ends elastic leases.
  std::deque<std::pair<std::uint64_t, lease_id>> lease_expiries_;
  sharding::retry_backoff backoff_;
};

} // namespace quorate::durable
