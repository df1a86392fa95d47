// A database for durable entities in memory, which replaces PostgreSQL in tests and simulations.
//
//   quorate::testing::memory_database database;
//   options.database = database.handle();
#pragma once

#include <quorate/durable/database.hpp>
#include <quorate/export.hpp>

#include <map>
#include <memory>
#include <string>

namespace quorate::testing {

/// Copies refer to the same database. Thread safety: all methods may be called from any thread.
class QUORATE_EXPORT memory_database {
public:
  memory_database();

  std::shared_ptr<entity_database> handle() const;
  /// While the database is unavailable, all requests fail.
  void set_available(bool is_available);

  /// Returns the JSON of the set's states by key, like the view `quorate_entities`.
  std::map<std::string, std::string> states(const std::string& set) const;

  /// Returns an independent database with the same rows.
  memory_database dump() const;
  /// Replaces the rows, as a failover to a replica or the restore of a dump does.
  void restore(const memory_database& source);

private:
  class QUORATE_LOCAL state;
  std::shared_ptr<state> state_;
};

} // namespace quorate::testing
