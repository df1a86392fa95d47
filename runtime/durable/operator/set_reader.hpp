// The procedure of `export_durable_entities`: visits each entity once, with its stored state, rows
// and timers of one moment, or refuses it because of its pending work.
//
// Thread safety: not thread-safe. All I/O goes through the blocking functions of `endpoints`.
// Memory: one page, one transaction's reply, one entity, the keys of 10,000 busy entities, and 16
// bytes for each entity that has more than a state.
#pragma once

#include "runtime/durable/database/set_access.hpp"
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
    const set_access* database = nullptr; ///< Null if the caller has no database.
    /// An error ends the run.
    std::function<result<void>(const entity_content&)> visit{};
    std::function<void(const std::string& key, std::string cause)> refuse{};
  };

  /// `omits_pending`: also visits the entities with messages, open questions or dead letters.
  set_reader(const std::string& set, endpoints io, bool omits_pending,
             std::uint64_t retry_timeout_ms);

  /// Visits the entity `key`, or the entities whose keys start with it.
  result<void> run(const std::string& key, bool is_prefix) &&;

private:
  using key_digest = std::pair<std::uint64_t, std::uint64_t>;

  struct listed_entity {
    entity_content content;
    bool is_whole = false; ///< Otherwise the entity has to be read by its key.
  };
  struct page {
    std::vector<listed_entity> entities{};
    std::string cursor{}; ///< The cursor of the next page; empty after the last page.
  };
  using page_lister = std::function<result<page>(const std::string& cursor)>;

  struct stored_entity {
    entity_content content{};
    row_status rows{};
    bool has_unread_rows = false;
    revision read_at{};
    bool has_messages = false;
    bool has_questions = false;
    bool has_dead_letters = false;
  };

  result<void> visit_set();
  std::vector<folder> side_folders() const;
  bool is_wanted(const std::string& key) const;
  result<kv::range_reply> read_folder(folder kind, const std::string& cursor) const;
  result<page> list_owners(folder kind, const std::string& cursor) const;
  result<page> list_states(const std::string& cursor) const;
  result<page> list_items(folder kind, const std::string& cursor) const;
  result<void> mark_owners(folder kind, page& listed, revision as_of) const;
  result<void> visit_pages(const page_lister& list, bool may_be_listed_again);

  result<void> visit_entities(const std::vector<std::string>& keys, bool may_wait);
  result<void> visit_entity(const stored_entity& entity, bool may_wait);
  result<void> visit_busy_entities();
  result<std::vector<stored_entity>> read_heads(const std::vector<std::string>& keys) const;
  result<stored_entity> read_entity(const std::string& key) const;
  result<std::vector<stored_entity>> read_from_sql(const std::vector<std::string>& keys,
                                                   std::uint64_t row_bytes_max) const;
  result<void> read_pending_work(std::vector<stored_entity>& entities) const;

  const bulk_steps steps_;
  const endpoints io_;
  const bool omits_pending_;
  std::string prefix_;
  bool is_in_sql_ = false;
  std::deque<key_digest> visited_;  ///< The keys that a later listing may repeat.
  std::ptrdiff_t sorted_count_ = 0; ///< The first of `visited_`, which earlier listings have added.
  std::vector<std::string> busy_;   ///< The entities whose messages or questions may end soon.
};

} // namespace quorate::durable
