// The partitions of the simulated index, and their guarantee: while no update is on its way, the
// index equals a scan of the committed states.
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

/// The handler of a partition. An update is `=` and the index key.
durable::handler_result handle_index_update(const durable::invocation& input);

class index_checks {
public:
  index_checks(const durable_history& history, const durable::set_keys& keys, coverage& situations)
    : history_(history),
      keys_(keys),
      situations_(situations) {
    // nop
  }

  /// Takes a changed key, and returns false unless it is a partition's. Empty `value`: deleted.
  bool on_key(const std::string& key, std::string_view value);
  /// `journals` are the committed states, by entity.
  void end_revision(const std::map<std::string, std::string>& journals);

  bool has_held_updates() const noexcept {
    return !held_.empty();
  }

private:
  const durable_history& history_;
  const durable::set_keys& keys_;
  coverage& situations_;
  std::set<std::string> updates_; ///< The keys in the inboxes, like the next member.
  std::set<std::string> held_;
  std::set<std::string> entries_; ///< Each is an index key, a slash and an entity.
};

} // namespace quorate::sim
