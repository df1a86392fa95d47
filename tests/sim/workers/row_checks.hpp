// The guarantees about the rows of durable entities: after each revision, an entity has exactly the
// rows of the last call in its journal, apart from those that wait for their purge.
//
// Thread safety: not thread-safe. Errors: a broken guarantee is a `violation`.
#pragma once

#include "runtime/durable/keys.hpp"
#include "tests/sim/runner/coverage.hpp"
#include "tests/sim/workers/durable_commands.hpp"

#include <map>
#include <set>
#include <string>
#include <string_view>

namespace quorate::sim {

class row_checks {
public:
  row_checks(const durable_history& history, const durable::set_keys& keys, coverage& situations)
    : history_(history),
      keys_(keys),
      situations_(situations) {
    // nop
  }

  /// Takes any changed key of the set. Empty `value`: deleted.
  void on_key(const std::string& key, std::string_view value);
  /// `journals` are the committed states, by entity.
  void end_revision(const std::map<std::string, std::string>& journals);
  bool has_dropped_rows() const;

private:
  struct stored_rows {
    std::map<std::string, std::string> rows;
    durable::row_status status;
  };

  const durable_history& history_;
  const durable::set_keys& keys_;
  coverage& situations_;
  std::map<std::string, stored_rows> entities_;
  std::set<std::string> changed_; ///< The entities of the current revision.
};

} // namespace quorate::sim
