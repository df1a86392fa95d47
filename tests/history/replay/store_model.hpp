// A simple, unoptimized reference model of the store.
#pragma once

#include "tests/history/replay/txn_history.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace quorate::history {

class store_model {
public:
  struct execution_result {
    bool succeeded = false;
    std::vector<step_result> step_results;
    std::vector<observed_event> changes; ///< Sorted by key.
  };

  /// Executes a request at revision `rev`. All comparisons are evaluated first; each step sees the
  /// effects of earlier steps.
  execution_result run(const request& req, std::uint64_t rev);

  bool has_key(const std::string& key) const {
    return entries_.count(key) != 0;
  }

private:
  using map = std::map<std::string, entry>;

  bool comparison_holds(const comparison& test) const;
  step_result put(const step& op, std::uint64_t rev);
  step_result erase(const step& op, std::vector<observed_event>& changes);
  step_result range(const step& op) const;
  map::const_iterator range_end(const key_interval& keys) const;

  map entries_;
};

} // namespace quorate::history
