#include "tests/sim/workers/journal_checks.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <ranges>
#include <vector>

namespace quorate::sim {

void journal_checks::on_revision(changed_keys& changes, revision written) {
  changed_keys items;
  for (const auto& [key, value] : changes) {
    require(!durable::sql::is_item(keys_, key), "the store has no items of a set in SQL", key);
    const auto part = journal_.parse(key);
    if (!part)
      continue;
    const auto& [shard, end] = *part;
    const auto [journal, is_new] = shards_.try_emplace(shard, durable::sql::journal_decoder{end});
    if (!value.empty())
      on_part(journal->second, end, value, written, items);
    else if (!is_new)
      check_pruning(shard, end);
  }
  changes.merge(items);
}

/// As in the store, the deletion of an absent key is no change.
void journal_checks::on_part(shard_journal& journal, const durable::sql::position& end,
                             const shared_bytes& value, revision written, changed_keys& out) {
  const auto record = journal.decoder.add(end, value.view());
  require(record.has_value(), "a journal has one history", end.offset);
  if (!*record)
    return;
  journal.revisions[end.offset] = written;
  for (const auto& [entity, names] : (*record)->erased) {
    const auto prefix = keys_.rows(entity);
    const auto [first, last] = kv::find_range(
      items_,
      {prefix + names.from, names.to.empty() ? kv::prefix_range(prefix).to : prefix + names.to});
    for (auto next = first; next != last; next = items_.erase(next))
      out[next->first] = {};
  }
  for (const auto& [item, content, retention_ms] : (*record)->writes) {
    const auto key = durable::sql::store_key_of(keys_, item);
    if (item.kind == durable::sql::item_kind::reply)
      replies_.emplace(key, written);
    else if (!content.empty())
      items_[key] = content;
    else if (items_.erase(key) == 0)
      continue;
    out[key] = content;
  }
}

void journal_checks::check_pruning(std::uint32_t shard, const durable::sql::position& end) {
  situations_.hit(situation::sql_journal_pruned);
  auto& pruned_offset = shards_.at(shard).pruned_offset;
  pruned_offset = std::max(pruned_offset, end.offset);
  require(end.offset <= servers.standby().positions.at(shard).reached.offset,
          "the journal can repair a failover to a standby with a slot", shard);
}

durable::sql::item_reply journal_checks::execute(const durable::sql::item_request& request,
                                                 std::uint64_t now_ms) {
  const auto& stored = servers.primary().items;
  std::vector<durable::sql::item_key> replies;
  if (std::holds_alternative<durable::sql::check_request>(request))
    for (auto next = stored.lower_bound({durable::sql::item_kind::reply}); next != stored.end();
         ++next)
      replies.push_back(next->first);
  auto reply = servers.execute(request, now_ms);
  for (const auto& key : replies)
    if (!stored.contains(key) && replies_.erase(durable::sql::store_key_of(keys_, key)) != 0)
      situations_.hit(situation::sql_reply_expired);
  if (std::ranges::any_of(reply.due, [](const auto& page) { return !page.entities.empty(); }))
    situations_.hit(situation::sql_reminder_listed);
  if (!reply.applied.empty())
    for (const auto& [shard, move] : std::get<durable::sql::apply_request>(request).moves) {
      auto& journal = shards_.at(shard);
      const auto record = journal.revisions.find(move.to.offset);
      require(record != journal.revisions.end(), "only committed records are applied", shard);
      if (record->second <= journal.applied)
        situations_.hit(situation::sql_record_replayed);
      journal.applied = std::max(journal.applied, record->second);
    }
  return reply;
}

bool journal_checks::was_applied(std::uint32_t shard, revision written) const {
  return shards_.at(shard).applied >= written;
}

bool journal_checks::is_new_reply(const std::string& key, revision written) const {
  const auto found = replies_.find(key);
  return found != replies_.end() && found->second == written;
}

bool journal_checks::is_primary_current() const {
  const auto& primary = servers.primary();
  for (const auto& [shard, journal] : shards_)
    if (const auto found = primary.positions.find(shard);
        found == primary.positions.end() || found->second.reached != journal.decoder.end())
      return false;
  std::map<std::string, shared_bytes> stored;
  for (const auto& [key, item] : primary.items)
    if (key.kind != durable::sql::item_kind::reply)
      stored.emplace(durable::sql::store_key_of(keys_, key), item.value);
  require(stored == items_, "the items are the result of the journal");
  return true;
}

bool journal_checks::has_stored_replies() const {
  const auto& stored = servers.primary().items;
  return stored.lower_bound({durable::sql::item_kind::reply}) != stored.end();
}

bool journal_checks::has_records() const {
  return std::ranges::any_of(shards_ | std::views::values, [](const shard_journal& x) {
    return x.pruned_offset < x.decoder.end().offset;
  });
}

std::map<std::uint32_t, durable::sql::position> journal_checks::ends() const {
  std::map<std::uint32_t, durable::sql::position> out;
  for (const auto& [shard, journal] : shards_)
    out.emplace(shard, journal.decoder.end());
  return out;
}

} // namespace quorate::sim
