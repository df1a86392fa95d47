#include "tests/sim/workers/simulated_index.hpp"

#include "runtime/durable/index_entries.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "tests/sim/checks/violation.hpp"

#include <optional>

namespace quorate::sim {

namespace {

struct entry_table {
  static std::string key_of(const durable::index_entry& x) {
    return durable::table_prefix("entries") + x.first + '/' + x.second;
  }
  void put(const durable::index_entry& x, char) const {
    rows.put(key_of(x), "1");
  }
  void erase(const durable::index_entry& x) const {
    rows.erase(kv::single_key(key_of(x)));
  }

  durable::row_overlay& rows;
};

struct key_table {
  static std::string key_of(const std::string& entity) {
    return durable::table_prefix("keys") + entity;
  }
  std::optional<durable::index_update> get(const std::string& entity) const {
    const auto* row = rows.first_in(kv::single_key(key_of(entity)),
                                    durable::row_overlay::direction::ascending);
    if (row == nullptr)
      return std::nullopt;
    return durable::index_update{std::string{row->second.view()}};
  }
  void put(const std::string& entity, const durable::index_update& x) const {
    rows.put(key_of(entity), x.key);
  }
  void erase(const std::string& entity) const {
    rows.erase(kv::single_key(key_of(entity)));
  }

  durable::row_overlay& rows;
};

void follow_key(std::set<std::string>& keys, const std::string& key, bool exists) {
  if (exists)
    keys.insert(key);
  else
    keys.erase(key);
}

} // namespace

durable::handler_result handle_index_update(const durable::invocation& input) {
  durable::row_overlay rows{input.rows};
  durable::update_index(entry_table{rows}, key_table{rows}, input.envelope.sender,
                        {std::string{input.message.view().substr(1)}});
  return {.rows = std::move(rows).take_changes()};
}

bool index_checks::on_key(const std::string& key, std::string_view value) {
  using durable::folder;
  for (const auto kind : {folder::inbox, folder::rows, folder::reminders, folder::dead}) {
    const auto partition = keys_.entity_of(kind, key);
    if (!partition || !is_index_partition(*partition))
      continue;
    require(kind != folder::dead, "an index gives up on no update", key);
    if (kind == folder::inbox) {
      follow_key(updates_, key, !value.empty());
      follow_key(held_, key,
                 !value.empty() && durable::read_record<durable::delivery>(value)->is_held());
    } else if (const auto prefix = keys_.rows(*partition) + durable::table_prefix("entries");
               key.starts_with(prefix)) {
      follow_key(entries_, key.substr(prefix.size()), !value.empty());
    }
    return true;
  }
  return false;
}

void index_checks::end_revision(const std::map<std::string, std::string>& journals) {
  if (!updates_.empty())
    return;
  std::set<std::string> scanned;
  for (const auto& [entity, journal] : journals)
    if (const auto& key = last_call_in(history_, journal).index_key; !key.empty())
      scanned.insert(key + '/' + entity);
  require(entries_ == scanned, "an index equals a scan of its set", entries_.size(), "entries for",
          scanned.size(), "entities");
  if (!scanned.empty())
    situations_.hit(situation::durable_index_compared);
}

} // namespace quorate::sim
