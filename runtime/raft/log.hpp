// The part of the replicated log that is in memory: consecutive entries after a position that is
// known to be committed (the end of a compacted prefix, or the beginning).
//
// Called by the core only. Invariants: indexes are consecutive, terms never fall.
//
// Thread safety: not thread-safe.
#pragma once

#include "messages/raft.hpp"

#include <cstddef>
#include <deque>
#include <optional>
#include <vector>

namespace quorate::raft {

/// Returns an entry's approximate size on the wire and in memory, including its fixed fields.
std::size_t approximate_entry_bytes(const entry& item) noexcept;

class log {
public:
  log() = default;

  /// Creates an empty log whose first entry will follow the position `before`.
  explicit log(log_position before);

  // -- accessors ----------------------------------------------------------------------------------

  /// The position before the first entry.
  log_position position_before_first() const noexcept {
    return position_before_first_;
  }
  log_index first_index() const noexcept {
    return log_index{position_before_first_.index.value + 1};
  }
  /// Returns the last entry's position, or `position_before_first()` if the log is empty.
  log_position last() const noexcept;
  bool empty() const noexcept {
    return size() == 0;
  }
  std::size_t size() const noexcept {
    return entries_.size() - unfreed_entry_count_;
  }
  /// Returns the size of the entries in memory, including compacted entries that aren't freed yet.
  std::uint64_t held_bytes() const noexcept {
    return held_bytes_;
  }
  /// Returns the term at `index`, or `nullopt` unless the index is in the log or directly before
  /// it.
  std::optional<term> term_at(log_index index) const noexcept;
  /// Returns whether the log has an entry with this index and term. The last compacted entry counts
  /// too.
  bool contains(log_position position) const noexcept;
  const entry& entry_at(log_index index) const;

  // -- log matching -------------------------------------------------------------------------------

  /// Whether a log that ends at `other` is at least as new as this one (thesis, 3.6.1).
  bool is_not_newer_than(log_position other) const noexcept;
  /// Returns the last position up to `limit.index` whose term is at most `limit.entry_term`; two
  /// logs can't match beyond it. Returns `limit` if that index is compacted.
  log_position last_possible_match(log_position limit) const noexcept;
  /// The entries from `from` to `to`, both included.
  std::vector<entry> slice(log_index from, log_index to) const;
  /// Returns the entries starting at `from` that fit the limits, but at least one if any exists.
  std::vector<entry> slice_bounded(log_index from, std::size_t entries_max,
                                   std::size_t bytes_max) const;

  // -- changes ------------------------------------------------------------------------------------

  void append_entry(entry item);
  /// Removes the entries at and after `from`.
  void truncate_from(log_index from);
  /// Removes the entries through `index` from memory, in O(1). Freeing 100,000 entries takes tens
  /// of milliseconds, so later changes free them incrementally.
  void compact_to(log_index index);
  /// Removes all entries; the log continues after `before`.
  void reset(log_position before);

private:
  using iterator = std::deque<entry>::const_iterator;

  iterator begin() const {
    return entries_.begin() + static_cast<std::ptrdiff_t>(unfreed_entry_count_);
  }
  iterator find(log_index index) const {
    return begin()
           + static_cast<std::ptrdiff_t>(index.value - position_before_first_.index.value - 1);
  }
  void free_compacted_entries(std::size_t count_max);

  log_position position_before_first_;
  /// Compacted entries that aren't freed yet, followed by the live entries.
  std::deque<entry> entries_;
  std::size_t unfreed_entry_count_ = 0; ///< Number of compacted entries at the front of `entries_`.
  std::uint64_t held_bytes_ = 0;
};

} // namespace quorate::raft
