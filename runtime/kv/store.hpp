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
#include "runtime/kv/history.hpp"
#include "runtime/kv/key_index.hpp"
#include "runtime/kv/leases.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::kv {

/// An ordered map from key to value and revision, changed by committed writes only. The same writes
/// in the same order give the same store, the same answers and the same hash on every replica.
///
/// Revisions are those of etcd: one counter for the whole store, raised by one by each write that
/// changes something. That is a put, also of the same value, and an erase of a key that has a
/// value. A failed precondition and an erase of an absent key change nothing and raise nothing; the
/// latter succeeds `at` the store's revision.
///
/// From `begin_history` on, the store keeps what was, up to a limit, and does all that
/// messages/store.hpp has. Before, it is that of 0.1.0, to the last bit of its images and hashes.
///
/// Thread safety: none. Errors: what doesn't pass validation is a broken invariant here.
/// Complexity, with n keys: as stated.
class store {
public:
  store() = default;
  store(const store&) = delete;
  store(store&&) = default;
  store& operator=(const store&) = delete;
  store& operator=(store&&) = default;
  ~store() = default;

  // -- one key --------------------------------------------------------------------------------------

  /// Executes one write if its precondition holds. `matches` with revision zero holds exactly if
  /// the key is absent, so that the revision of any read can be expected. O(size of the write), for
  /// a key that comes or goes O(log n) more.
  write_result apply(write request);

  /// Shares a long value, and copies a short one. O(size of the key).
  read_result get(std::string_view key) const;

  // -- with history -----------------------------------------------------------------------------------

  /// The cluster has reached feature level 3: history begins with the present revision. An empty
  /// store's is 1 then, as etcd's. Idempotent. O(1).
  void begin_history();
  bool has_history() const noexcept {
    return static_cast<bool>(events_from_);
  }
  /// Goes on that much higher, as if all before had been compacted: others may have seen writes
  /// that this store lacks. O(1).
  void skip_revisions(std::uint64_t count);

  /// Executes it as a whole or not at all. O(size of the change + keys that it touches).
  ///
  /// Unless `erased_at_once` is 0, a transaction whose only step erases a range, and doesn't ask
  /// what was there, may erase any number of keys. Beyond so many, it is only begun.
  change_result execute(change op, std::size_t erase_batch_size = 0);
  void execute(const housekeeping& op);
  void execute(const archiving& op);
  void execute(dispatch changes);

  /// An erasure is begun. Until it is done nothing else is executed, and no key is read; events up
  /// to `current` and an image that is under way are right.
  bool is_erasing() const noexcept {
    return erasing_.has_value();
  }
  /// Erases so many more. With the last of them: what the transaction did. O(keys * log n).
  std::optional<change_result> erase_some(std::size_t keys);

  /// One consistent state, now or at an earlier revision; no more of it than about `bytes_max`, but
  /// one record at least. Errors, with the revision `at`: `compacted`, `future_revision`,
  /// `too_many_keys` to sort. O(log n + keys that are looked at), and for an earlier revision the
  /// events of those keys since.
  result<range_result> range(const range_query& query,
                             std::size_t bytes_max = limits::range_page_bytes) const;

  /// A transaction that writes nothing. Errors as those of `range`, and `answer_too_long`.
  result<txn_result> read(const txn& transaction) const;

  /// The steps that a transaction would take now, of all its blocks; they are parts of `what`. None
  /// if one of its puts can't be done: then nothing is. O(steps + keys that are compared), as for
  /// its execution.
  std::vector<const txn_step*> planned_steps(const txn& transaction) const;

  /// The first revision that can be read from memory, and the first whose events are all there.
  revision readable_from() const noexcept {
    return compacted_;
  }
  revision events_from() const noexcept {
    return events_from_;
  }
  /// What leaves the memory goes to the members' disks (archive/archive.hpp).
  bool has_archive() const noexcept {
    return archive_.has_value();
  }
  /// The same two revisions with what is there.
  revision retained_from() const noexcept {
    return archive_ ? archive_->readable_from : compacted_;
  }
  revision events_retained_from() const noexcept {
    return archive_ ? archive_->events_from : events_from_;
  }
  const history& events() const noexcept {
    return history_;
  }
  /// Behind the last event of the revision `current`.
  event_number events_end() const {
    return erasing_ ? erasing_->first_event : history_.end();
  }
  const kv::leases& leases() const noexcept {
    return leases_;
  }
  /// Of the events that can be read, and what may be kept of them before the leader compacts.
  std::uint64_t history_bytes() const;
  std::uint64_t history_limit_bytes() const noexcept {
    return history_limit_bytes_.value_or(limits::history_bytes_default);
  }
  /// Somebody has said so.
  bool has_history_limit() const noexcept {
    return history_limit_bytes_.has_value();
  }
  /// The revision up to which history has to go, so that no more than that is left. None: none.
  revision compaction_target(std::uint64_t bytes) const;

  /// Frees some of what nobody can read any more. False: nothing is left. O(steps).
  bool free_compacted(std::size_t steps);
  /// From now on, events stay until they have been looked at, also compacted ones: whoever is up to
  /// date misses nothing. False: nobody looks.
  void pin_events(bool hold) noexcept {
    pinned_from_ = hold ? events_end() : no_event;
  }
  bool is_event_pinned(event_number number) const noexcept {
    return pinned_from_ <= number;
  }
  /// Likewise for those that aren't archived yet. None: all may go.
  void pin_for_archive(std::optional<event_number> from) noexcept {
    unarchived_from_ = from.value_or(no_event);
  }
  /// The key, if it has a value or an event tells of it; else null.
  const key_entry* find_entry(const std::string& key) const;
  /// The first key with a value from there on; null: there is none. O(log n).
  const key_entry* first_at_or_after(std::string_view key) const;

  /// Calls `visit(keyed)` for the keys from `from` on, in order, until it returns false. O(log n +
  /// visited keys).
  template <class Visitor>
  void visit_from(std::string_view from, Visitor visit) const {
    for (auto next = live_.lower_bound(from); next != live_.end() && visit(*next); ++next) {
      // nop
    }
  }
  /// The key's present content; null: the key has no value. O(size of the key).
  const content* find_content(std::string_view key) const {
    const auto found = index_.find_in(live_, key);
    return found != live_.end() ? &found->second.current : nullptr;
  }

  /// These keys are read or written next: all are fetched from memory at once, and not one after
  /// another. Changes nothing. O(keys).
  void prefetch(const std::vector<std::string_view>& keys, bool with_values) const;

  // -- from another store's records (store_replay.cpp) ------------------------------------------------

  /// The key has that at that revision, which is the present one or later; `has` may be none.
  void replay(std::string_view key, content item, revision rev);
  /// As `begin_history`, at that revision.
  void begin_history_at(revision at);
  /// When all is replayed, and the leases are granted: hangs the keys on them. Returns how many
  /// name one that isn't there; they have none now. O(n).
  std::size_t finish_replay();

  // -- observers --------------------------------------------------------------------------------------

  /// Of the last write that changed something. O(1).
  revision current() const noexcept {
    return current_;
  }

  /// The number of keys. O(1).
  std::size_t size() const noexcept {
    return live_.size();
  }
  /// Of all keys and values. O(1).
  std::uint64_t bytes() const noexcept {
    return bytes_;
  }

  /// How often a key was given a value, and how often one lost it, since this store was made or
  /// loaded: not part of its content.
  std::uint64_t puts() const noexcept {
    return puts_;
  }
  std::uint64_t erasures() const noexcept {
    return erasures_;
  }

  /// What the content takes in memory, about, with the next snapshot of it: keys and values twice,
  /// and `key_bytes` for each key. O(1).
  std::uint64_t memory_bytes() const noexcept {
    return 2 * (std::uint64_t{bytes_} + history_.held_bytes())
           + (live_.size() + tombstones_.size()) * key_overhead_bytes
           + (history_.end() - history_.first()) * history::event_overhead_bytes;
  }
  /// A place in the map and in the index, and what a long key and a long value take beside their
  /// bytes. Short ones take half of this.
  static constexpr std::uint64_t key_overhead_bytes = 300;

  /// Equal for equal content, revisions and readable history, however it came about: sums that are
  /// kept up to date by each write. O(log events).
  std::uint64_t state_hash() const;

  /// Calls `visit(key, value, revision)` for every key in ascending order of bytes. O(n).
  template <class Visitor>
  void for_each(Visitor visit) const {
    for (auto& [key, state] : live_)
      visit(key, state.current.value.view(), state.current.modified);
  }

  // -- snapshots in steps ---------------------------------------------------------------------------
  //
  // The content of one moment is written out while writes go on: events since then lead back to
  // what each key had. The bytes are those of `save` at that moment.

  /// About so many bytes are saved of the present content, but for leases. O(1).
  std::size_t estimated_snapshot_bytes() const noexcept;
  /// At most so many. O(1).
  std::size_t snapshot_bytes_max() const noexcept;
  /// The present content is to be saved. O(leases).
  void begin_save();
  /// Appends the next part, of about `bytes_max` bytes. True: that was the last one. O(bytes + log
  /// n). `begin_save` was called before.
  bool save_some(std::string& out, std::size_t bytes_max);

  // -- snapshots: `base::encode(store)` and `base::decode<store>(bytes)` ---------------------------

  /// O(bytes).
  void save(base::encoder& out) const;

  /// Replaces the content. False: `in` says why, and the store is unchanged. O(bytes).
  bool load(base::decoder& in);

  /// A store from all of `in`, or `malformed`.
  static result<store> load(std::string_view in);

private:
  friend class txn_executor;

  /// Where the writing of a snapshot stands (store_image.cpp).
  struct snapshot_cursor {
    bool with_history = false;
    std::string header; ///< What stands in front, as of the moment.
    event_number next_event = 0;
    event_number end_event = 0; ///< Neither this event nor a later one belongs to it.
    std::string next_key;       ///< Lower keys are written.
    bool keys_done = false;
  };

  /// A range that is being erased (store_txn.cpp).
  struct pending_erase {
    key_range keys;
    event_number first_event = 0;
    change_result result; ///< Right but for the count.
  };

  /// Where the history on disks begins.
  struct archive_bounds {
    revision readable_from{};
    revision events_from{};
  };

  // -- writing (store.cpp)
  static bool precondition_holds(const precondition& pre, revision found);
  static std::uint64_t hash_of(std::string_view key, const content& item);
  write_result precondition_failure(key_map::const_iterator found) const;
  revision next_revision() const noexcept {
    return revision{current_.value + 1}; // What is being written gets it.
  }
  /// As long as an event is left: it points to its key.
  bool is_recording_events() const noexcept {
    return has_history() || saving_ || history_.first() != history_.end();
  }
  void set(std::string&& key, key_map::iterator found, stored_value&& value, lease_id lease);
  void unset(key_map::iterator found);
  key_map::iterator insert_entry(std::string&& key);
  void remove_entry(key_map::iterator found);
  void move_to_lease(const key_entry& key, lease_id lease);
  void change_content(key_entry& key, content&& fresh);
  key_map::iterator find(std::string_view key);

  // -- history and leases (store_history.cpp)
  change_result run(txn& transaction, std::size_t erase_batch_size);
  change_result run(compaction& op);
  change_result run(history_limit& op);
  change_result run(lease_grant& op);
  change_result run(lease_revocation& op);
  void compact(revision to);
  void compact_archive(revision to);
  void free_compacted_after_write(event_number newest);
  void revoke_lease(lease_id id);

  // -- reading (store_ranges.cpp)
  result<void> check_revision(revision rev) const;
  template <class Visit>
  void visit_range(const key_range& keys, revision at, bool descending, Visit visit) const;
  result<range_result> sorted_range(const range_query& query, std::size_t bytes_max) const;

  // -- images (store_image.cpp)
  snapshot_cursor make_snapshot_cursor() const;
  bool write_some(snapshot_cursor& state, std::string& out, std::size_t until) const;
  bool write_keys(snapshot_cursor& state, std::string& out, std::size_t until) const;
  bool load_plain(base::decoder& in);
  bool load_with_history(base::decoder& in, bool with_archive);
  bool load_archive(base::decoder& in);
  bool load_leases(base::decoder& in);
  bool load_keys(base::decoder& in);
  bool load_events(base::decoder& in);
  bool append_loaded_key(base::decoder& in, std::string&& key, content&& fresh);

  static constexpr auto no_event = std::numeric_limits<event_number>::max();

  key_map live_;
  key_map tombstones_;                 ///< Keys without a value, as long as an event tells of them.
  key_index<key_map::iterator> index_; ///< Of `live_`.
  key_index<key_map::iterator> tombstone_index_;
  revision current_{};
  std::size_t bytes_ = 0;      ///< Of all keys and values.
  std::uint64_t hash_sum_ = 0; ///< Of all `content::hash`, modulo 2^64.
  std::uint64_t puts_ = 0;
  std::uint64_t erasures_ = 0;

  history history_;
  revision compacted_{};
  revision events_from_{};       ///< None: there is no history.
  event_number first_event_ = 1; ///< The first that can be read.
  event_number pinned_from_ = no_event;
  event_number unarchived_from_ = no_event;
  std::optional<archive_bounds> archive_;
  std::optional<std::uint64_t> history_limit_bytes_; ///< Of history, if somebody has set it.
  kv::leases leases_;
  std::optional<snapshot_cursor> saving_;
  std::optional<pending_erase> erasing_;
};

} // namespace quorate::kv
