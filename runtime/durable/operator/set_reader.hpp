// The procedure of `export_durable_entities`: visits each entity once, with its stored state and
// rows of one moment.
//
// Thread safety: not thread-safe. All I/O goes through the blocking functions of `endpoints`.
// Memory: one page, one entity, and 16 bytes for each entity that has rows or, in a set with a
// database, is in the store.
#pragma once

#include "runtime/durable/database/entity_database.hpp"
#include "runtime/durable/operator/bulk_steps.hpp"
#include "runtime/durable/operator/entity_digest.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::durable {

class set_reader {
public:
  struct endpoints : bulk_endpoints {
    std::function<result<kv::txn_read_reply>(kv::txn)> read_together{};
    /// These two are unset if the caller has no database. See `database_administrator`.
    std::function<result<database_reply>(const std::string& cursor)> read_database_page{};
    std::function<result<shared_bytes>(const std::string& key)> read_evicted_state{};
    /// An error ends the run.
    std::function<result<void>(const entity_content&)> visit{};
  };

  set_reader(const std::string& set, endpoints io, std::uint64_t retry_timeout_ms);

  /// Visits the entity `key`, or the entities whose keys start with it.
  result<void> run(const std::string& key, bool is_prefix) &&;

private:
  using key_digest = std::pair<std::uint64_t, std::uint64_t>;

  struct listed_entity {
    entity_content content;
    bool has_rows = false;
  };
  struct page {
    std::vector<listed_entity> entities{};
    std::string cursor{}; ///< The cursor of the next page; empty after the last page.
  };
  using page_lister = result<page> (set_reader::*)(const std::string& cursor) const;

  result<page> list_states(const std::string& cursor) const;
  result<page> list_row_owners(const std::string& cursor) const;
  result<page> list_database(const std::string& cursor) const;
  result<kv::range_reply> read_folder(folder kind, const std::string& cursor) const;
  result<void> find_rows(page& listed, revision as_of) const;
  result<void> visit_pages(page_lister list, bool may_be_listed_again);

  result<void> visit_entity(const std::string& key) const;
  result<entity_content> read_entity(const std::string& key) const;
  result<entity_content> read_from_store(const std::string& key) const;

  const bulk_steps steps_;
  const endpoints io_;
  std::string prefix_;
  bool has_database_ = false;
  std::deque<key_digest> visited_; ///< The keys that a later listing may repeat.
};

} // namespace quorate::durable
