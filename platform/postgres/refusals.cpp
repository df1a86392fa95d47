#include "platform/postgres/refusals.hpp"

#include "platform/postgres/tolerant_transaction.hpp"

#include <utility>

namespace quorate::postgres {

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
  const auto results = transaction.commit(steps.verify());
  if (!results)
    return results.error();
  durable::database_reply out;
  read_results(*results, out);
  out.refusals = std::move(refusals);
  return out;
}

} // namespace quorate::postgres
