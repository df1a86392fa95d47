// Reads the items of a set that isn't in SQL yet, page by page: first those in the store, and then
// the evicted states and reminders in the tables of former_tables.hpp. No host may run meanwhile.
//
// Thread safety: not thread-safe. All methods block.
#pragma once

#include "runtime/durable/database/set_access.hpp"
#include "runtime/durable/delivery_clock.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace quorate::durable {

struct source_cursor {
  std::uint32_t stage = 0; ///< An index of `sql::item_folders`; the next stage reads the tables.
  std::string next{};
};

class item_source {
public:
  /// The references must outlive the source. `read_at` becomes the revision of the evicted items.
  item_source(const set_access& access, const former::conversion_plan& plan, revision read_at);

  static bool has_ended(const source_cursor& cursor) noexcept {
    return cursor.stage > sql::item_folders.size();
  }
  /// Advances the cursor, and adds the page to `totals`. A page may be empty. A later page may
  /// replace an entity's reminders.
  result<std::vector<sql::item_write>> read_page(source_cursor& cursor, sql::item_totals& totals);

private:
  /// Both return the cursor of the stage's next page.
  result<std::string> read_folder(folder kind, const std::string& cursor, sql::item_totals& totals);
  result<std::string> read_tables(const std::string& cursor, sql::item_totals& totals);
  result<void> add_evicted(const former::state_row& row, const shared_bytes& stored_record,
                           sql::item_totals& totals);
  /// Returns the values of the entities' keys in `folder::reminders`.
  result<std::map<std::string, shared_bytes>> read_entity_records(
    const std::set<std::string>& entities) const;
  result<std::uint64_t> retention_of(lease_id lease);
  void add(sql::item_value item, revision committed, sql::item_totals& totals);

  const set_access& access_;
  const former::conversion_plan& plan_;
  const revision read_at_;
  delivery_clock clock_{base::backoff{1'000, 600'000}};
  std::map<lease_id, std::uint64_t> retentions_;
  std::vector<sql::item_write> page_;
};

} // namespace quorate::durable
