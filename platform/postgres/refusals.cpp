#include "platform/postgres/refusals.hpp"

#include <utility>

namespace quorate::postgres {

namespace {

/// An open transaction, in which a refused step has no effect.
class tolerant_transaction {
public:
  tolerant_transaction(connection& link, std::vector<statement> first) : link_(link) {
    first.insert(first.begin(), {{"BEGIN"}, {"SET CONSTRAINTS ALL IMMEDIATE"}});
    first.push_back({"SAVEPOINT step"});
    record(link_.run(std::move(first)));
  }

  /// Returns the server's message if it refuses the step. `commit` reports all other errors.
  std::optional<std::string> attempt(std::vector<statement> step) {
    if (!reply_)
      return std::nullopt;
    step.insert(step.begin(), statement{undo_refused_step_sql});
    step.insert(step.end(), {{"RELEASE step"}, {"SAVEPOINT step"}});
    const auto results = link_.resume(step);
    if (!results && results.error().code == errc::invalid_argument)
      return results.error().message;
    record(results);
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

  result<durable::database_reply> commit(std::vector<statement> last) {
    last.insert(last.begin(), statement{undo_refused_step_sql});
    last.push_back({"COMMIT"});
    if (reply_)
      record(link_.resume(last));
    return std::move(reply_);
  }

private:
  /// Has no effect after a successful step, which has moved the savepoint.
  static constexpr const char* undo_refused_step_sql = "ROLLBACK TO step";

  void record(const result<std::vector<row_set>>& results) {
    if (results)
      read_results(*results, *reply_);
    else
      reply_ = results.error();
  }

  connection& link_;
  result<durable::database_reply> reply_ = durable::database_reply{};
};

} // namespace

result<durable::database_reply> export_with_refusals(connection& link, const export_steps& steps) {
  const auto& request = steps.request;
  std::map<std::string, durable::row_refusal> refusals;
  tolerant_transaction transaction{link, steps.accept()};
  transaction.bisect(
    request.rows, [&](const auto& rows) { return steps.write(rows); },
    [&](durable::state_row row, const std::string& message) {
      const bool had_json = !std::exchange(row.json, {}).empty();
      refusals[row.key] = {had_json && !transaction.attempt(steps.write({row})), message};
    });
  if (const auto message = transaction.attempt(steps.prune()))
    refusals[""] = {false, *message};
  transaction.bisect(
    std::vector<std::uint32_t>(request.marked.begin(), request.marked.end()),
    [&](const auto& partitions) { return steps.mark(partitions); },
    [&](std::uint32_t, const std::string& message) {
      refusals[""] = {false, message};
    });
  auto out = transaction.commit(steps.verify());
  if (out)
    out->refusals = std::move(refusals);
  return out;
}

} // namespace quorate::postgres
