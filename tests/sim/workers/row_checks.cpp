#include "tests/sim/workers/row_checks.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sim {

void row_checks::on_key(const std::string& key, std::string_view value) {
  using durable::folder;
  for (const auto kind : {folder::state, folder::reminders, folder::rows}) {
    const auto entity = keys_.entity_of(kind, key);
    if (!entity)
      continue;
    auto& stored = entities_[*changed_.insert(*entity).first];
    if (kind == folder::reminders)
      stored.status = durable::read_entity_record(value).value().rows;
    else if (kind == folder::rows && value.empty())
      stored.rows.erase(key.substr(keys_.rows(*entity).size()));
    else if (kind == folder::rows)
      stored.rows[key.substr(keys_.rows(*entity).size())] = value;
  }
}

void row_checks::end_revision(const std::map<std::string, std::string>& journals) {
  for (const auto& entity : std::exchange(changed_, {})) {
    const auto& [stored, status] = entities_[entity];
    const auto found = journals.find(entity);
    const auto journal = found != journals.end() ? found->second : "";
    require(journal.empty() || status.has_rows == !stored.empty(),
            "a host marks exactly the entities with rows", entity);
    auto visible = stored;
    for (const auto& keys : status.has_rows ? status.dropped : std::vector{kv::key_range{}}) {
      const auto [first, end] = kv::find_range(visible, keys);
      visible.erase(first, end);
    }
    if (visible.size() != stored.size())
      situations_.hit(status.has_rows ? situation::durable_rows_purged
                                      : situation::durable_rows_orphaned);
    require(visible == last_call_in(history_, journal).rows,
            "an entity has the rows of its last call, and no row outlives its entity", entity);
  }
}

bool row_checks::has_dropped_rows() const {
  return std::any_of(entities_.begin(), entities_.end(),
                     [](const auto& x) { return !x.second.status.dropped.empty(); });
}

} // namespace quorate::sim
