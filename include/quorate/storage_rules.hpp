// What no correct node writes: the rules between one write and those before it.
#pragma once

#include <quorate/export.hpp>
#include <quorate/storage.hpp>

#include <deque>
#include <optional>

namespace quorate::storage {

/// The terms of a log's entries, by where each term begins: a few numbers, however long it is.
///
/// Thread safety: none. Complexity: linear in the terms that go.
class QUORATE_EXPORT log_terms {
public:
  /// An empty log that continues after `before`.
  explicit log_terms(raft::log_position before = {}) : before_(before), last_(before) {
    // nop
  }

  raft::log_position before() const noexcept {
    return before_;
  }
  /// Of the last entry, or `before()` of an empty log.
  raft::log_position last() const noexcept {
    return last_;
  }
  /// Of an entry from `before()` to `last()`.
  term at(log_index index) const noexcept;

  /// Aborts if it doesn't follow `last()`.
  void append(raft::log_position position);
  /// Entries from there on go; those up to `before()` can't.
  void truncate(log_index from);
  /// Entries up to there go; there is one, or it is `before()`.
  void compact(log_index last_removed);

private:
  raft::log_position before_;
  raft::log_position last_;
  std::deque<raft::log_position> first_; ///< Of each term, the first entry.
};

/// Aborts on a write that no correct node makes, given what was written before:
///
/// - entries are consecutive, follow the log's end, and their terms never fall;
/// - terms and floors never fall, nobody votes twice in a term, and the term is at least that
///   of the last entry;
/// - nothing is cut off at or below the snapshot, nothing compacted above it;
/// - the storage id never changes, and boots never fall.
///
/// Thread safety: none. Complexity: linear in the batch.
class QUORATE_EXPORT write_rules {
public:
  write_rules() = default;
  /// After what was found, undamaged, when a life began. O(entries).
  explicit write_rules(const recovered& from);

  void check(const write_batch& next);

  // -- as of the last write -----------------------------------------------------------------------

  const std::optional<marker>& identity() const noexcept {
    return identity_;
  }
  const storage::floor& lowest() const noexcept {
    return lowest_;
  }
  const hard_state& state() const noexcept {
    return state_;
  }
  const log_terms& log() const noexcept {
    return log_;
  }

private:
  void check_identity(const marker& next);
  void check_floor(const storage::floor& x);
  void check_state(const hard_state& next);
  void check_snapshot(const write_batch& next);
  void check_log(const write_batch& next);

  std::optional<marker> identity_;
  storage::floor lowest_;
  hard_state state_;
  log_index snapshot_{}; ///< Where the newest one ends; 0: none.
  log_terms log_;
};

} // namespace quorate::storage
