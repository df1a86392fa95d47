// A transaction that can be spread over several driver steps.
#pragma once

#include "quorate/result.hpp"
#include "messages/txn.hpp"
#include "runtime/base/work_budget.hpp"
#include "runtime/kv/range_scan.hpp"
#include "runtime/kv/read_view.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace quorate::kv {

class store;

/// The limits that depend on the cluster's feature level, because they decide whether a transaction
/// takes effect.
struct txn_limits {
  /// A transaction that only deletes one range may delete any number of keys.
  bool allows_large_deletion = false;
  /// Comparisons, filters and sorts may scan the store once, plus `limits::txn_scanned_keys_max`.
  bool limits_scanned_keys = false;
};

/// Evaluates the comparisons, checks the selected steps, and then executes them. All checks precede
/// the first write, so a failed transaction has no effect.
///
/// Each call continues where the budget of the previous call ran out, and must pass the same
/// transaction. Between the calls of `read`, the store may change; between those of `write`, it
/// must not.
///
/// Thread safety: not thread-safe.
class txn_executor {
public:
  txn_executor(const store& source, const txn& transaction, txn_limits limits = {});

  /// These functions return true once the transaction is complete.
  bool write(store& target, const txn& transaction, base::work_budget& budget);
  bool read(const store& source, const txn& transaction, base::work_budget& budget);

  /// Returns the steps that the transaction would execute, or no steps if a put would fail. Returns
  /// nullopt if the comparisons exceed the budget.
  std::optional<std::vector<const txn_step*>> plan(const store& source, const txn& transaction,
                                                   base::work_budget& budget);

  /// Returns why the transaction had no effect, or `none`.
  const error& failure() const noexcept {
    return failure_;
  }
  txn_result take_results();
  /// Returns true if the transaction's own writes made its response so large that the results have
  /// no records.
  bool has_dropped_records() const noexcept {
    return has_dropped_records_;
  }

  /// This event and all later events must stay in memory until a read is complete. O(steps).
  event_number first_needed_event(const store& source, const txn& transaction) const;
  /// Estimates the memory that the executor holds.
  std::size_t memory_bytes() const noexcept {
    return result_bytes_ + (scan_ ? scan_->memory_bytes() : 0);
  }

private:
  enum class phase : std::uint8_t { comparing, checking, executing, done };

  struct context {
    const store& source;
    store* target; ///< Null for a read.
    const txn& transaction;
    base::work_budget& budget;
  };

  struct block_state {
    bool is_entered = false;
    bool conditions_held = true;
  };

  /// A block whose steps are being executed.
  struct block_frame {
    std::size_t block_index = 0;
    std::size_t result_index = 0; ///< Index of the block's result in `results_.blocks`.
    std::size_t next_step_index = 0;
  };

  bool run(const context& in);
  const std::vector<txn_step>& selected_steps(const txn& transaction, std::size_t block) const;
  template <class Visit>
  void for_each_selected_step(const txn& transaction, Visit visit) const;
  void fail(error reason);

  // The functions for a phase or a step return false if the budget is spent first.
  bool select_branches(const context& in);
  std::optional<bool> evaluate(const context& in, const comparison& condition);
  bool check_steps(const context& in);
  bool check_step(const context& in, const put_step& step);
  bool check_step(const context& in, const erase_step& step);
  bool check_step(const context& in, const range_query& query);
  bool check_step(const context& in, const block_step& step);
  void check_totals(const store& source);
  void check_lease_key_limits(const store& source);
  void add_scanned_keys(const store& source, std::uint64_t count);
  bool is_single_deletion(const txn& transaction) const;

  bool execute_steps(const context& in);
  void enter_block(std::size_t block);
  bool execute_step(const context& in, const put_step& step, std::vector<txn_step_result>& out);
  bool execute_step(const context& in, const erase_step& step, std::vector<txn_step_result>& out);
  bool execute_step(const context& in, const range_query& query, std::vector<txn_step_result>& out);
  bool execute_step(const context& in, const block_step& step, std::vector<txn_step_result>& out);

  txn_limits limits_;
  read_view view_;
  phase phase_ = phase::comparing;
  error failure_;
  std::vector<block_state> blocks_;

  // The next comparison to evaluate or step to check, and its progress.
  std::size_t block_index_ = 0;
  std::size_t item_index_ = 0;
  std::optional<walk_position> walk_;
  std::uint64_t compared_key_count_ = 0;
  std::optional<range_scan> scan_;

  // Upper bounds that the checks compute.
  std::uint64_t erased_key_count_ = 0;
  std::uint64_t reply_bytes_ = 0;
  std::uint64_t scanned_key_count_ = 0;
  std::map<lease_id, std::size_t> put_counts_by_lease_;

  std::vector<block_frame> frames_;
  erase_done erasure_; ///< The progress of the current range deletion.
  txn_result results_;
  std::size_t result_bytes_ = 0; ///< Size of the records that ranges have found.
  bool has_dropped_records_ = false;
};

} // namespace quorate::kv
