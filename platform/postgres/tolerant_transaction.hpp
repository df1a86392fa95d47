// An open transaction, in which a step that an index, a constraint or a trigger of the database's
// user refuses has no effect.
//
// Thread safety: not thread-safe.
#pragma once

#include "platform/postgres/connection.hpp"

#include <cstddef>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::postgres {

class tolerant_transaction {
public:
  tolerant_transaction(connection& link, std::vector<statement> first) : link_(link) {
    first.insert(first.begin(), {{"BEGIN"}, {"SET CONSTRAINTS ALL IMMEDIATE"}});
    first.push_back({"SAVEPOINT step"});
    record(link_.run(std::move(first)));
  }

  /// Returns the server's message if it refuses the step. `commit` reports all other errors.
  std::optional<std::string> attempt(std::vector<statement> step) {
    if (!results_)
      return std::nullopt;
    step.insert(step.begin(), statement{undo_refused_step_sql});
    step.insert(step.end(), {{"RELEASE step"}, {"SAVEPOINT step"}});
    auto results = link_.resume(step);
    if (!results && results.error().code == errc::invalid_argument)
      return results.error().message;
    record(std::move(results));
    return std::nullopt;
  }

  /// Runs `step_of` for parts of `items`, and calls `on_refused` for each single refused item.
  template <class Item, class StepOf, class OnRefused>
  void bisect(std::vector<Item> items, StepOf step_of, OnRefused on_refused) {
    std::vector<std::vector<Item>> parts;
    for (parts.push_back(std::move(items)); !parts.empty();) {
      auto part = std::move(parts.back());
      parts.pop_back();
      const auto refusal = attempt(step_of(part));
      if (refusal && part.size() == 1) {
        on_refused(part.front(), *refusal);
      } else if (refusal) {
        const auto middle = part.begin() + static_cast<std::ptrdiff_t>(part.size() / 2);
        parts.emplace_back(middle, part.end());
        parts.emplace_back(part.begin(), middle);
      }
    }
  }

  /// Returns the results of all queries that weren't refused.
  result<std::vector<row_set>> commit(std::vector<statement> last) {
    last.insert(last.begin(), statement{undo_refused_step_sql});
    last.push_back({"COMMIT"});
    if (results_)
      record(link_.resume(last));
    return std::move(results_);
  }

private:
  /// Has no effect after a successful step, which has moved the savepoint.
  static constexpr const char* undo_refused_step_sql = "ROLLBACK TO step";

  void record(result<std::vector<row_set>> results) {
    if (results)
      std::move(results->begin(), results->end(), std::back_inserter(*results_));
    else
      results_ = results.error();
  }

  connection& link_;
  result<std::vector<row_set>> results_ = std::vector<row_set>{};
};

} // namespace quorate::postgres
