// The guarantees of a set in SQL that concern its journal and its database. Also decodes the
// journal, so that all other checks see the items as keys of the store.
//
// Thread safety: not thread-safe. Errors: a broken guarantee is a `violation`.
#pragma once

#include "runtime/durable/sql/journal.hpp"
#include "tests/sim/runner/coverage.hpp"
#include "tests/sim/workers/sql_servers.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace quorate::sim {

class journal_checks {
public:
  /// A key and its new value, which is empty after a deletion.
  using changed_keys = std::map<std::string, shared_bytes>;

  journal_checks(const durable::set_keys& keys, std::uint32_t shard_count, coverage& situations)
    : servers(shard_count),
      keys_(keys),
      journal_(keys),
      situations_(situations) {
    // nop
  }

  /// Adds the changes of items to the changes of a revision.
  void on_revision(changed_keys& changes, revision written);
  /// Requires that all earlier revisions have been checked.
  durable::sql::item_reply execute(const durable::sql::item_request& request, std::uint64_t now_ms);

  /// Returns whether any database has had the shard's changes of that revision.
  bool was_applied(std::uint32_t shard, revision written) const;
  /// Returns whether the revision has stored a reply under a key that had none, or an expired one.
  bool is_new_reply(const std::string& key, revision written) const;
  /// Returns whether the primary has all changes. Checks its items if so.
  bool is_primary_current() const;
  bool has_stored_replies() const;
  /// Returns whether the journal still has the content of any record.
  bool has_records() const;

  /// The committed items, by their store keys.
  const std::map<std::string, shared_bytes>& items() const noexcept {
    return items_;
  }
  std::map<std::uint32_t, durable::sql::position> ends() const;

  sql_servers servers;

private:
  struct shard_journal {
    durable::sql::journal_decoder decoder;
    std::map<std::uint64_t, revision> revisions{}; ///< By the offset of each record.
    std::uint64_t pruned_offset = 0;
    revision applied{};
  };

  void on_part(shard_journal& journal, const durable::sql::position& end, const shared_bytes& value,
               revision written, changed_keys& out);
  void check_pruning(std::uint32_t shard, const durable::sql::position& end);

  const durable::set_keys& keys_;
  const durable::sql::journal_keys journal_;
  coverage& situations_;
  std::map<std::uint32_t, shard_journal> shards_;
  std::map<std::string, shared_bytes> items_; ///< Without the replies.
  std::map<std::string, revision> replies_;   ///< Those that the database hasn't let expire.
};

} // namespace quorate::sim
