// The rows of an active entity, and their writes to the store (ADR 51).
//
// A transaction deletes a bounded number of rows. If a handler erases more, the entity's record
// lists the remaining ranges as *dropped*, and further transactions *purge* them before the next
// handler runs.
//
// Thread safety: not thread-safe. Complexity: O(log rows) per row that is written or erased.
#pragma once

#include "runtime/durable/group_commit.hpp"
#include "runtime/durable/handler.hpp"
#include "runtime/durable/row_set.hpp"

#include <cstddef>
#include <list>
#include <memory>
#include <string>
#include <vector>

namespace quorate::durable {

/// Includes the staged changes.
class entity_rows {
public:
  /// The writes of one transaction.
  struct plan {
    std::vector<kv::key_range> erased{};
    std::size_t erased_count = 0;
    row_map puts{};
    row_status status{}; ///< The status after these writes.
    bool changes_status = false;

    bool has_changes() const noexcept {
      return !erased.empty() || !puts.empty();
    }
    /// Returns the number of steps that the writes need, including those of the purge.
    std::size_t write_count() const noexcept {
      return erased.size() + status.dropped.size() + puts.size();
    }
  };

  entity_rows() = default;
  /// Starts a load with the status from the entity's record.
  entity_rows(row_status stored, bool has_stored_rows);
  /// Takes a page of the entity's keys in `folder::rows`. `prefix` is that of those keys.
  void load(const std::string& prefix, const std::vector<kv::record>& records);

  /// Returns the rows for a handler; null if there are none. While that handler runs, this object
  /// may be replaced, but not changed.
  std::shared_ptr<const row_set> view() const {
    return rows_;
  }
  const row_status& status() const noexcept {
    return status_;
  }
  bool empty() const noexcept {
    return rows_ == nullptr || rows_->rows().empty();
  }
  bool needs_purge() const noexcept {
    return !status_.dropped.empty();
  }
  /// Estimates the memory.
  std::size_t bytes() const noexcept;

  /// Errors: `too_many_keys`, `value_too_large`.
  result<plan> prepare(const handler_result& outcome, std::size_t erased_rows_max) const;
  plan prepare_purge(std::size_t erased_rows_max) const;
  void apply(const std::string& prefix, plan writes, change_set& changes);
  /// Declares the oldest applied plan durable.
  void commit();
  /// Undoes the plans that aren't durable. `is_viewed`: a handler is still reading the rows.
  void roll_back(bool is_viewed);

private:
  struct undo_record {
    row_status status;
    row_map replaced{}; ///< The previous value of each changed row; empty if it didn't exist.
  };

  const row_map& rows() const;
  std::vector<kv::key_range> erased_ranges(const handler_result& outcome) const;
  plan plan_erasure(const std::vector<kv::key_range>& ranges, std::size_t erased_rows_max) const;
  result<void> check_size(const std::vector<kv::key_range>& erased, const row_map& puts) const;

  std::shared_ptr<row_set> rows_;
  row_status status_;
  std::list<undo_record> staged_;
};

} // namespace quorate::durable
