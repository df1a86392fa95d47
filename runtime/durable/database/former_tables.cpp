#include "runtime/durable/database/former_tables.hpp"

#include "runtime/durable/sql/item_database.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <charconv>
#include <limits>
#include <ranges>

namespace quorate::durable::former {

namespace {

constexpr std::uint64_t beyond_all_numbers = std::numeric_limits<std::int64_t>::max();

std::string marks_prefix(const set_keys& keys) {
  return keys.markers_prefix() + "exported/";
}

std::string horizon_key(const set_keys& keys) {
  return keys.markers_prefix() + "horizon";
}

std::uint64_t parse_hex_or(std::string_view text, std::uint64_t fallback) {
  std::from_chars(text.data(), text.data() + text.size(), fallback, 16);
  return fallback;
}

/// No table reaches an unreadable mark.
export_mark parse_mark(const kv::record& record) {
  constexpr std::size_t count_offset = 17;
  constexpr std::size_t checksum_offset = 2 * count_offset;
  const auto text = record.value.view();
  export_mark out{
    parse_hex_or(text, beyond_all_numbers), text.size() > checksum_offset, {}, record.mod_revision};
  if (out.has_witness)
    out.evicted = {parse_hex_or(text.substr(count_offset), 0),
                   static_cast<std::uint32_t>(parse_hex_or(text.substr(checksum_offset), 0))};
  return out;
}

/// The phases are 1 (attached), 2 (detaching) and 3 (all states are back in the store). They are
/// higher by 4 if the rows may hold reminders.
bool may_have_evicted_states(const attachment& attached) {
  return attached.needs_conversion() && static_cast<int>(attached.phase) % 4 != 3;
}

/// Returns a revision up to which a restored store and the tables have the same history. It is at
/// least the revision of each evicted state.
revision common_revision(const store_facts& store) {
  auto out = store.horizon;
  bool has_first_release = !out;
  for (const auto& mark : store.marks | std::views::values) {
    out = std::max(out, mark.modified);
    has_first_release |= !mark.has_witness;
  }
  // No host has committed to a set of another cluster.
  return has_first_release && store.attached.cluster != store.cluster
           ? std::max(out, store.newest_commit)
           : out;
}

bool is_restored(const store_facts& store, const set_binding& binding) {
  // A rollback of release 0.5.0 leaves the newest revision of the discarded history, which precedes
  // the control record of the restored store.
  const auto horizon = !store.horizon && binding.former_cluster ? store.control : store.horizon;
  return store.attached.cluster != store.cluster || binding.newest_revision > horizon
         || binding.generation > store.attached.generation;
}

/// The rows from before a detachment have a lower generation than the store.
conversion_plan plan_unattached(const store_facts& store, const reply& found) {
  if (!found.has_rows || store.attached.needs_conversion()
      || found.binding.value_or(set_binding{}).generation < store.attached.generation)
    return {};
  if (store.has_items)
    return {
      .loss =
        "The tables of an earlier release have states of this set, but the store has never attached them. Those states would be left out."};
  return {
    std::ranges::to<std::set>(std::views::iota(0U, sql::set_shard_count)),
    revision{beyond_all_numbers}, false, false,
    "The tables of an earlier release have states of this set, but the store lacks the set. Each entity would get its last exported state, without its rows, messages, questions and stored replies."};
}

} // namespace

std::vector<kv::key_range> key_ranges(const set_keys& keys) {
  return {kv::prefix_range(marks_prefix(keys)), kv::single_key(horizon_key(keys)),
          kv::single_key(keys.markers_prefix() + "reminders")};
}

void read_keys(const set_keys& keys, const std::vector<kv::record>& records, store_facts& out) {
  const auto prefix = marks_prefix(keys);
  for (const auto& record : records)
    if (record.key == horizon_key(keys)) {
      out.horizon = record.mod_revision;
    } else if (record.key.starts_with(prefix)) {
      const auto partition = parse_hex_or(std::string_view{record.key}.substr(prefix.size()), 0);
      out.marks[{static_cast<std::uint32_t>(partition),
                 parse_hex_or(id_in(record.key), 0)}] = parse_mark(record);
    }
}

conversion_plan plan_conversion(const store_facts& store, const reply& found) {
  const auto& attached = store.attached;
  if (!may_have_evicted_states(attached))
    return plan_unattached(store, found);
  const auto binding = found.binding.value_or(
    set_binding{attached.cluster, attached.generation, attached.id});
  conversion_plan out{.is_rollback = is_restored(store, binding)};
  out.as_of = out.is_rollback ? common_revision(store) : store.read_at;
  if (store.marks.empty()) // No state has been evicted.
    return out;
  if (binding.id != attached.id || (!found.binding && !found.has_rows))
    return {
      .loss =
        "The database lacks the tables to which the store has evicted states, so those states would be lost. Check the URL."};
  out.needs_audit = true;
  for (const auto& id : store.marks | std::views::keys) // The hosts have ignored all other rows.
    out.partitions.insert(id.first);
  const bool is_same_history = binding.cluster == attached.cluster
                               && binding.generation == attached.generation;
  if (!is_same_history
      && (!out.is_rollback || binding.former_cluster != attached.cluster
          || binding.former_revision < out.as_of))
    out.loss =
      "The tables belong to another history of the set, as after a rollback for another backup. Restore a copy of the database from before that rollback.";
  return out;
}

std::string describe_audit(const store_facts& store, const conversion_plan& plan,
                           const reply& found) {
  std::set<std::uint32_t> lossy;
  std::map<std::uint32_t, row_digest> evicted;
  for (const auto& [id, mark] : store.marks) {
    evicted[id.first] = evicted[id.first] + mark.evicted;
    if (const auto reached = found.sequences.find(id);
        reached == found.sequences.end() || reached->second < mark.sequence)
      lossy.insert(id.first);
  }
  for (const auto& [partition, expected] : evicted)
    if (const auto audit = found.audits.find(partition); audit != found.audits.end()) {
      const auto& rows = audit->second;
      const bool has_digest = rows.audited_from && *rows.audited_from <= plan.as_of;
      if (rows.pruned_revision > plan.as_of ? plan.is_rollback
                                            : has_digest && rows.evicted != expected)
        lossy.insert(partition);
    }
  if (lossy.empty())
    return {};
  return "The tables lack evicted states of " + std::to_string(lossy.size())
         + " of the set's 64 partitions, so those entities would get an older state, or none. Check the URL, or restore "
         + (plan.is_rollback ? "a copy of the database from shortly after the store's backup."
                             : "a newer copy of the database.");
}

} // namespace quorate::durable::former
