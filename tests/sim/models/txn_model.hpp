// A reference model that executes a transaction step by step on a copy of the store.
//
// Thread safety: not thread-safe.
#pragma once

#include "tests/sim/models/store_model.hpp"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace quorate::sim {

/// Evaluates a range query on `records`.
kv::range_result evaluate_range_query(const store_model::table& records,
                                      const kv::range_query& query);

/// Puts a key and returns its previous record. `tracks_versions` is false before history is
/// enabled.
std::optional<kv::record> apply_put(store_model::table& records, const kv::put_step& put,
                                    revision next, bool tracks_versions);

class txn_model {
public:
  /// Prepares the transaction against revision `then`; zero means the current revision.
  txn_model(const store_model& on, const kv::txn& transaction, revision then);

  /// Returns the error that rejects the transaction, and the revision reported with it; `none` if
  /// it can run.
  std::pair<errc, revision> find_error() const;
  kv::txn_result run();

  const store_model::table& resulting_records() const noexcept {
    return records_after_;
  }
  const std::vector<store_model::event>& events() const noexcept {
    return events_;
  }

private:
  struct chosen_branch {
    /// The steps of the chosen branch; null if the transaction never reaches this block.
    const std::vector<kv::txn_step>* steps = nullptr;
    bool succeeded = false;
  };

  void choose_branch(std::size_t block);
  bool comparison_holds(const kv::comparison& test) const;
  errc check_step(const kv::txn_step& step) const;
  kv::txn_step_result execute_step(const kv::txn_step& step);
  kv::txn_step_result erase(const kv::erase_step& step);

  const store_model& model_;
  const kv::txn& txn_;
  store_model::table records_before_;
  store_model::table records_after_;
  std::vector<chosen_branch> branches_;
  std::vector<store_model::event> events_;
};

} // namespace quorate::sim
