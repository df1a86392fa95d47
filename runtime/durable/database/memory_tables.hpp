// Executes the requests of `entity_database` in memory, for simulations. A copy is a dump.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/durable/database/entity_database.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace quorate::durable {

/// The rows of one set. The tables are public, so that a test can act as their administrator.
class memory_tables {
public:
  struct dated_row : state_row {
    std::uint64_t written_ms = 0;
  };
  struct witness {
    timeline owner{};
    std::uint64_t sequence = 0;
    revision newest_revision{};
  };
  struct states_table {
    std::map<std::string, dated_row> rows; ///< Includes the tombstones.
    std::map<mark_id, witness> witnesses;
  };
  struct superseded_row {
    state_row row;
    revision superseded_by{};
    std::uint64_t superseded_ms = 0;
  };
  struct partitions_table {
    std::optional<set_binding> binding;
    std::uint64_t used_ms = 0;
    std::map<std::uint32_t, partition_audit> audits; ///< `evicted` has only the pruned rows.
  };
  /// Returns whether the table of the states refuses a row. A witness has an empty key.
  using constraint = std::function<bool(std::uint32_t partition, const state_row&)>;

  database_reply execute(const database_request& request, std::uint64_t now_ms);

  states_table states;
  std::vector<superseded_row> superseded; ///< The oldest first.
  partitions_table partitions;
  reached_sequences exports;
  bool is_copy = true; ///< See `database_reply`. Tables in memory serve only tests.
  constraint refuses = [](std::uint32_t, const state_row&) { return false; };

private:
  std::uint64_t checksum_of_foreign_witnesses(const timeline& owner) const;
  database_reply run(const load_request& request) const;
  database_reply run(const export_request& request);
  database_reply run(const binding_query& request) const;
  database_reply run(const audit_request& request) const;
  database_reply run(const bind_request& request);
  database_reply run(const reminder_query& request) const;
  static database_reply run(const index_request& request);
  reached_sequences reached(const export_marks& marks, const std::optional<timeline>& owner) const;
  std::uint64_t raise_mark(const mark_id& id, std::uint64_t sequence);
  void write(state_row row, database_reply& reply);
  void prune(const std::set<std::uint32_t>& accepted, std::uint64_t retention_ms);
  void prune_restored_rows(std::uint32_t partition);
  void roll_back(revision target);
  void adopt();

  std::uint64_t now_ms_ = 0;
};

} // namespace quorate::durable
