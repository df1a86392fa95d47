// The SQL of each `durable::database_request`. docs/postgres-operations.md describes the tables.
//
// Thread safety: functions without shared state.
#pragma once

#include "platform/postgres/connection.hpp"
#include "runtime/durable/database/entity_database.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace quorate::postgres {

/// An export deletes at most this many superseded rows and tombstones of each partition.
inline constexpr std::uint64_t pruned_rows_max = 100;

/// Returns the transaction of a request.
std::vector<statement> statements_of(const std::string& set, const durable::load_request& request);
std::vector<statement> statements_of(const std::string& set,
                                     const durable::export_request& request);
std::vector<statement> statements_of(const std::string& set, const durable::binding_query& request);
std::vector<statement> statements_of(const std::string& set, const durable::audit_request& request);
std::vector<statement> statements_of(const std::string& set, const durable::bind_request& request);
std::vector<statement> statements_of(const std::string& set,
                                     const durable::reminder_query& request);
std::vector<statement> statements_of(const std::string& set, const durable::index_request& request);

/// Adds the results of any of these statements to `reply`.
void read_results(const std::vector<row_set>& results, durable::database_reply& reply);

/// The steps of an export's transaction, in their order. A step may have no statements.
struct export_steps {
  const std::string& set;
  const durable::export_request& request;

  std::vector<statement> accept() const;
  std::vector<statement> write(const std::vector<durable::state_row>& rows) const;
  /// Follows `write`, or a late export could purge the tombstone that must stop its own row.
  std::vector<statement> prune() const;
  std::vector<statement> mark(const std::vector<std::uint32_t>& partitions) const;
  std::vector<statement> verify() const;
};

} // namespace quorate::postgres
