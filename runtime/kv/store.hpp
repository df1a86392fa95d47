// The key-value store itself: keys, values, and the revision that orders all writes.
#pragma once

#include "quorate/bytes.hpp"
#include "quorate/errc.hpp"
#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "messages/store.hpp"
#include "runtime/base/decoder.hpp"
#include "runtime/base/encoder.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/work_budget.hpp"
#include "runtime/kv/allocated_size.hpp"
#include "runtime/kv/history.hpp"
#include "runtime/kv/key_counts.hpp"
#include "runtime/kv/key_index.hpp"
#include "runtime/kv/leases.hpp"
#include "runtime/kv/read_view.hpp"
#include "runtime/kv/txn_executor.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::kv {

/// An ordered map from key to value and revision, changed only by committed writes. The same writes
/// in the same order yield the same state, replies and hash on every replica.
///
/// Revisions work as in etcd: each write that changes the store increments one global counter.
/// Every put counts, even of the same value, as does deleting an existing key. A failed
/// precondition and deleting an absent key don't count; the latter succeeds at the current
/// revision.
///
/// After `enable_history`, the store retains a bounded history and supports all requests in
/// messages/store.hpp. Until then, its snapshots and hashes are bit-identical to those of release
/// 0.1.0.
///
/// Thread safety: not thread-safe. Errors: requests must already be validated; an invalid request
/// is a bug. Complexity, with n keys: as stated.
class store {
public:
  store() = default;
  store(const store&) = delete;
  store(store&&) = default;
  store& operator=(const store&) = delete;
  store& operator=(store&&) = default;
  ~store() = default;

  // -- single-key operations ----------------------------------------------------------------------

  /// Executes one write if its precondition holds. A `matches` precondition with revision zero
  /// requires the key to be absent, so the revision returned by any read can serve as a
  /// precondition. O(size of the write), plus O(log n) to create or delete a key.
  write_result apply(write request);

  /// Reads a key. The result shares the store's buffer if the value is long, and holds a copy
  /// otherwise. O(size of the key).
  read_result get(std::string_view key) const;

  // -- operations that need history ---------------------------------------------------------------

  /// Starts the history at the current revision, for `apply_rules::has_history`. An empty
  /// store moves to revision 1, as in etcd. Idempotent. O(1).
  void enable_history();
  bool has_history() const noexcept {
    return static_cast<bool>(oldest_event_revision_);
  }
  /// Advances the revision by `count` and compacts all history. Needed when clients may have seen
  /// writes that this store is missing. O(1).
  void skip_revisions(std::uint64_t count);

  /// Executes a change atomically. O(size of the change + keys touched).
  change_result execute(change op);
  /// Returns nullopt if `op` is a transaction that has spent the budget. `continue_txn` then
  /// executes the rest.
  std::optional<change_result> execute(change op, const txn_limits& limits,
                                       base::work_budget& budget);
  void execute(const housekeeping& op);
  void execute(const archiving& op);
  void execute(const lease_checkpoint& op);
  void execute(dispatch changes);

  /// While a transaction is unfinished, no other change may execute and no read may start. Events
  /// up to `current_revision()`, earlier views and a snapshot in progress stay valid.
  bool has_unfinished_txn() const noexcept {
    return unfinished_txn_ != nullptr;
  }
  /// Returns the result of the unfinished transaction once it is complete.
  std::optional<change_result> continue_txn(base::work_budget& budget);

  /// Runs a `range_scan` to its end. Returns up to about `bytes_max` bytes, but at least one
  /// matching record.
  result<range_result> range(const range_query& query,
                             std::size_t bytes_max = limits::range_page_bytes) const;
  /// Runs a read-only transaction to its end. Errors: as for `range`, and `response_too_large`.
  result<txn_result> execute_read_only_txn(const txn& transaction) const;

  /// Returns the current state, for a `range_scan` or a `txn_executor`.
  read_view view() const noexcept {
    return {current_revision_, compacted_revision_, oldest_retained_revision(),
            history_.end_event_number()};
  }
  /// These functions return the existing keys of a range, and its deleted keys that have events.
  entry_range live_entries_in(const key_range& keys) const;
  entry_range tombstones_in(const key_range& keys) const;
  /// See `key_counts::count`.
  std::optional<std::uint64_t> count_live_keys(const key_range& keys,
                                               base::work_budget& budget) const {
    return live_key_counts_.count(live_keys_, keys, budget);
  }
  bool has_key_counts() const noexcept {
    return live_key_counts_.is_active();
  }

  /// These functions return the oldest revision that can be read from memory, and the oldest
  /// revision whose events are all in memory.
  revision oldest_revision_in_memory() const noexcept {
    return compacted_revision_;
  }
  revision oldest_event_revision() const noexcept {
    return oldest_event_revision_;
  }
  /// Returns true if history evicted from memory moves to the members' disks (archive/archive.hpp).
  bool has_archive() const noexcept {
    return archive_bounds_.has_value();
  }
  /// These functions return the oldest readable revision and the oldest revision with all its
  /// events, counting the on-disk archive as well as memory.
  revision oldest_retained_revision() const noexcept {
    return archive_bounds_ ? archive_bounds_->oldest_readable_revision : compacted_revision_;
  }
  revision oldest_watchable_revision() const noexcept {
    return archive_bounds_ ? archive_bounds_->oldest_event_revision : oldest_event_revision_;
  }
  const history& events() const noexcept {
    return history_;
  }
  /// Returns the event number that follows the last event of the current revision. Excludes the
  /// events of an unfinished transaction.
  event_number events_end_number() const {
    return unfinished_txn_ ? unfinished_txn_->first_event : history_.end_event_number();
  }
  const kv::leases& leases() const noexcept {
    return leases_;
  }
  /// These functions return the size of the readable history, and the size above which the leader
  /// compacts the history.
  std::uint64_t history_bytes() const;
  std::uint64_t history_limit_bytes() const noexcept {
    return history_limit_bytes_.value_or(limits::history_bytes_default);
  }
  /// Returns the size of the compacted events that aren't freed yet.
  std::uint64_t compacted_history_bytes() const;
  /// Returns true if the history limit was set explicitly.
  bool has_explicit_history_limit() const noexcept {
    return history_limit_bytes_.has_value();
  }
  /// Returns the revision to compact to so that about `bytes` of history remain, or zero if no
  /// compaction is needed.
  revision compaction_target(std::uint64_t bytes) const;

  /// Frees up to `steps` compacted events. Returns true if more can be freed. O(steps).
  bool free_compacted_events(std::size_t steps);
  /// If `hold` is true, keeps all future events in memory until the next call, even if they are
  /// compacted, so that up-to-date watches miss nothing. If false, releases the pinned events.
  void pin_future_events(bool hold) noexcept {
    first_pinned_event_ = hold ? events_end_number() : no_event;
  }
  bool is_event_pinned(event_number number) const noexcept {
    return first_pinned_event_ <= number;
  }
  /// Keeps event `from` and all later events in memory, so that they can be archived. nullopt
  /// releases them.
  void pin_events_for_archive(std::optional<event_number> from) noexcept {
    first_unarchived_event_ = from.value_or(no_event);
  }
  /// Also keeps event `from` and all later events in memory, for the view of an unfinished read.
  void pin_more_events_for_reads(event_number from) noexcept {
    first_event_needed_by_reads_ = std::min(first_event_needed_by_reads_, from);
  }
  void unpin_events_for_reads() noexcept {
    first_event_needed_by_reads_ = no_event;
  }
  /// Returns the entry of a key that exists or has a retained event, or null.
  const key_entry* find_entry(const std::string& key) const;
  /// Returns the first existing key at or after `key`, or null. O(log n).
  const key_entry* first_key_at_or_after(std::string_view key) const;

  /// Calls `visit(entry)` for each key at or after `from`, in order, until `visit` returns false.
  /// O(log n + visited keys).
  template <class Visitor>
  void visit_keys_from(std::string_view from, Visitor visit) const {
    for (auto next = live_keys_.lower_bound(from); next != live_keys_.end() && visit(*next);
         ++next) {
      // nop
    }
  }
  /// Returns the key's current content, or null if the key is absent. O(size of the key).
  const key_version* find_content(std::string_view key) const {
    const auto found = live_key_index_.find_with_fallback(live_keys_, key);
    return found != live_keys_.end() ? &found->second.current : nullptr;
  }

  /// Prefetches the entries of keys that are about to be accessed. O(keys).
  void prefetch(const std::vector<std::string_view>& keys, bool with_values) const;

  // -- importing another store's records (store_replay.cpp) ---------------------------------------

  /// Sets the key's content at revision `rev`, which must not be older than the current revision.
  /// Empty content deletes the key.
  void replay_change(std::string_view key, key_version item, revision rev);
  /// Like `enable_history`, but starts the history at the given revision.
  void enable_history_at(revision at);
  /// Attaches keys to their leases; call after replaying all keys and granting all leases. Clears
  /// references to missing leases, and returns their number. O(n).
  std::size_t finish_replay();

  // -- observers --------------------------------------------------------------------------------------

  /// Returns the revision of the last write that changed the store. O(1).
  revision current_revision() const noexcept {
    return current_revision_;
  }

  /// The number of keys. O(1).
  std::size_t size() const noexcept {
    return live_keys_.size();
  }
  /// Returns the total size of all keys and values. O(1).
  std::uint64_t key_value_bytes() const noexcept {
    return key_value_bytes_;
  }

  /// These functions return the number of puts and deletions since the store was created or loaded.
  /// The counts aren't replicated.
  std::uint64_t put_count() const noexcept {
    return put_count_;
  }
  std::uint64_t deletion_count() const noexcept {
    return deletion_count_;
  }

  /// Estimates the memory of the store and its next snapshot: keys and values twice, plus
  /// `key_overhead_bytes` per key. O(1).
  std::uint64_t memory_bytes() const noexcept {
    return 2 * (std::uint64_t{key_value_bytes_} + history_.retained_bytes())
           + (live_keys_.size() + tombstones_.size()) * key_overhead_bytes
           + (history_.end_event_number() - history_.first_event_number())
               * history::event_overhead_bytes;
  }
  /// Estimated memory overhead per key: the map node, the index slot, and the allocations of a long
  /// key and value. With a short key and value, the real overhead is half as much.
  static constexpr std::uint64_t key_overhead_bytes = 300;

  /// Returns the memory that is allocated for the existing keys and their values. O(1).
  std::uint64_t allocated_bytes() const noexcept {
    return allocated_bytes_;
  }
  /// Returns the memory that the allocator may use for large values in addition. O(1).
  std::uint64_t padding_bytes() const noexcept {
    return padding_bytes_;
  }
  /// Estimates the memory that is allocated for the events, including compacted events that aren't
  /// freed yet. O(1).
  std::uint64_t allocated_history_bytes() const noexcept;

  /// Frees a store that is no longer used, until the budget is spent. Returns true once destroying
  /// the store is cheap. Afterwards, only this function and the destructor may be called.
  bool free_some(base::work_budget& budget);

  /// Returns a hash that depends only on content, revisions and readable history. Each write
  /// updates it incrementally. O(log events).
  std::uint64_t state_hash() const {
    return state_hash_with({key_hash_sum_, live_keys_.size()});
  }
  /// What the keys contribute to the hash.
  struct key_digest {
    std::uint64_t hash_sum = 0;
    std::uint64_t count = 0;

    void add(std::string_view key, const key_version& content) {
      hash_sum += hash_of(key, content);
      ++count;
    }
  };
  /// Returns the hash that the store would have with those keys.
  std::uint64_t state_hash_with(const key_digest& keys) const;

  /// Calls `visit(key, value, revision)` for every key in ascending order of bytes. O(n).
  template <class Visitor>
  void for_each(Visitor visit) const {
    for (auto& [key, state] : live_keys_)
      visit(key, state.current.value.view(), state.current.mod_revision);
  }

  // -- defragmentation (store_defragment.cpp) -----------------------------------------------------

  /// Returns an upper bound of the memory that a defragmentation releases. O(1).
  std::uint64_t fragmented_bytes() const noexcept {
    return holes_.bytes() + (defragmentation_ ? defragmentation_->hole_bytes : 0);
  }
  bool is_defragmenting() const noexcept {
    return defragmentation_.has_value();
  }
  /// Starts or continues a pass that moves all small values to new allocations, which the allocator
  /// packs densely. The state doesn't change. With `moves_keys`, pointers to entries become
  /// invalid, so no sorted read may be unfinished. No transaction may be unfinished.
  void defragment(base::work_budget budget, bool moves_keys);

  // -- incremental snapshots ----------------------------------------------------------------------
  //
  // Writes a point-in-time snapshot while writes continue, using later events to recover each key's
  // old content. The output equals that of `save` at the starting point.

  /// Estimates the snapshot size, excluding leases. O(1).
  std::size_t estimated_snapshot_bytes() const noexcept;
  /// Returns an upper bound of the snapshot size. O(1).
  std::size_t snapshot_bytes_max() const noexcept;
  /// Starts an incremental snapshot of the current state. O(leases).
  void begin_snapshot();
  /// Appends about `bytes_max` more bytes, and returns true when the snapshot is complete. Call
  /// `begin_snapshot` first. O(bytes + log n).
  bool continue_snapshot(std::string& out, std::size_t bytes_max);
  void abort_snapshot() noexcept {
    snapshot_cursor_.reset();
  }

  // -- snapshots: `base::encode(store)` and `base::decode<store>(bytes)` ---------------------------

  /// Encodes a complete snapshot of the store. O(bytes).
  void save(base::encoder& out) const;

  /// Replaces the content. On failure, changes nothing, records the error in `in` and returns
  /// false. O(bytes). A `store_loader` does the same in steps.
  bool load(base::decoder& in);

  /// Decodes a store from all of `in`, or returns `malformed`.
  static result<store> load(std::string_view in);

private:
  friend class store_loader;
  friend class txn_executor;

  /// The progress of an incremental snapshot (store_image.cpp).
  struct snapshot_cursor {
    bool with_history = false;
    std::string header; ///< The snapshot's header, encoded when the snapshot starts.
    event_number next_event = 0;
    event_number end_event = 0; ///< The first event excluded from the snapshot.
    std::string next_key;       ///< All lower keys are already written.
    bool all_keys_written = false;
  };

  struct unfinished_txn {
    txn transaction;
    txn_executor executor;
    event_number first_event = 0;
  };

  struct defragmentation {
    std::string next_key;
    std::uint64_t hole_bytes = 0; ///< At the start of the pass.
  };

  /// The oldest revisions of the on-disk history.
  struct archive_bounds {
    revision oldest_readable_revision{};
    revision oldest_event_revision{};
  };

  // -- writing (store.cpp)
  static bool precondition_holds(const precondition& pre, revision found);
  static std::uint64_t hash_of(std::string_view key, const key_version& item);
  write_result make_precondition_failure(key_map::const_iterator found) const;
  revision next_revision() const noexcept {
    return revision{current_revision_.value + 1}; // The revision of the write in progress.
  }
  /// Returns true if writes must record events. Recording continues while any event remains,
  /// because events point to key entries, which must therefore survive a deletion.
  bool is_recording_events() const noexcept {
    return has_history() || snapshot_cursor_
           || history_.first_event_number() != history_.end_event_number();
  }
  void put_key(std::string&& key, key_map::iterator found, stored_value&& value, lease_id lease);
  void delete_key(key_map::iterator found);
  key_map::iterator insert_entry(std::string&& key);
  void remove_entry(key_map::iterator found);
  void reattach_key_to_lease(const key_entry& key, lease_id lease);
  void replace_content(key_entry& key, key_version&& fresh);
  key_map::iterator find_live_key(std::string_view key);

  // -- history and leases (store_history.cpp)
  change_result apply_operation(compaction& op);
  change_result apply_operation(history_limit& op);
  change_result apply_operation(lease_grant& op);
  change_result apply_operation(lease_revocation& op);
  void compact(revision to);
  void compact_archive(revision to);
  void free_compacted_after_write(event_number newest);
  void revoke_lease(lease_id id);

  // -- transactions (store_txn.cpp)
  std::optional<change_result> start_txn(txn& transaction, const txn_limits& limits,
                                         base::work_budget& budget);
  change_result finish_txn(txn_executor& executor, event_number first_event);

  // -- defragmentation (store_defragment.cpp)
  key_map::node_type reallocate_entry(key_map::iterator found);

  // -- snapshots (store_image.cpp)
  snapshot_cursor make_snapshot_cursor() const;
  bool write_snapshot_slice(snapshot_cursor& state, std::string& out, std::size_t until) const;
  bool write_snapshot_keys(snapshot_cursor& state, std::string& out, std::size_t until) const;

  static constexpr auto no_event = std::numeric_limits<event_number>::max();

  key_map live_keys_;
  key_map tombstones_;                          ///< Deleted keys that events still refer to.
  key_index<key_map::iterator> live_key_index_; ///< A hash index for point lookups in `live_keys_`.
  key_index<key_map::iterator> tombstone_index_;
  mutable key_counts live_key_counts_; ///< A cache, which reads refine.
  revision current_revision_{};
  std::size_t key_value_bytes_ = 0; ///< Total size of keys and values.
  std::uint64_t allocated_bytes_ = 0;
  std::uint64_t padding_bytes_ = 0;
  std::uint64_t key_hash_sum_ = 0; ///< Sum of all keys' hashes, modulo 2^64.
  std::uint64_t put_count_ = 0;
  std::uint64_t deletion_count_ = 0;

  history history_;
  revision compacted_revision_{};
  revision oldest_event_revision_{};      ///< Zero until the history starts.
  event_number first_readable_event_ = 1; ///< The oldest readable event.
  event_number first_pinned_event_ = no_event;
  event_number first_unarchived_event_ = no_event;
  event_number first_event_needed_by_reads_ = no_event;
  std::optional<archive_bounds> archive_bounds_;
  std::optional<std::uint64_t> history_limit_bytes_; ///< Empty unless set explicitly.
  kv::leases leases_;
  std::optional<snapshot_cursor> snapshot_cursor_;
  std::unique_ptr<unfinished_txn> unfinished_txn_;
  heap_holes holes_;
  std::optional<defragmentation> defragmentation_;
};

} // namespace quorate::kv
