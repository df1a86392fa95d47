#include "quorate/durable/inspection.hpp"

#include "api/queues/queue_requests.hpp"
#include "api/sharding/durable/type_registry.hpp"
#include "runtime/client/durable/edits.hpp"
#include "runtime/client/durable/keys.hpp"
#include "runtime/client/durable/layout_json.hpp"
#include "runtime/client/durable/records.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_names.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// Reads one response, which the store limits to about 1 MiB.
result<kv::range_reply> read_durable_page(const client& store, kv::key_range keys,
                                          std::uint64_t limit) {
  auto page = txns::key_value_query(std::move(keys));
  page.limit = limit;
  return api::request_and_wait<kv::range_reply>(
    store, kv::store_request{kv::range_request{std::move(page)}});
}

/// Returns a state, or an unreadable record, as a single delivery of its raw bytes.
durable::reminder_list deliveries_in(durable::folder kind, const shared_bytes& value) {
  const durable::delivery raw{{}, 0, 0, value};
  if (kind == durable::folder::state)
    return {raw};
  if (kind == durable::folder::reminders)
    return durable::read_record<durable::reminder_list>(value.view())
      .value_or(durable::reminder_list{raw});
  return {durable::read_record<durable::delivery>(value.view()).value_or(raw)};
}

result<durable_set_info> count_durable_keys(client& store, const std::string& set) {
  using durable::folder;
  durable_set_info out{set};
  range_options options;
  options.count_only = true;
  for (const auto& [kind, count] :
       {std::pair{folder::state, &out.entities}, std::pair{folder::reminders, &out.with_reminders},
        std::pair{folder::inbox, &out.messages}, std::pair{folder::dead, &out.dead_letters}}) {
    const auto found = store.range(prefix(durable::set_keys{set}.prefix(kind)), options);
    if (!found)
      return found.error();
    *count = found->count;
  }
  // A role that may read only the entities' keys can still list the sets.
  const auto paused = is_durable_set_paused(store, set);
  if (!paused && paused.error().code != errc::not_authorised)
    return paused.error();
  out.paused = paused.value_or(false);
  return out;
}

} // namespace

result<std::vector<durable_set_info>> list_durable_sets(client store) {
  std::vector<durable_set_info> out;
  for (auto rest = kv::prefix_range(kv::entity_keys);;) {
    const auto first = read_durable_page(store, rest, 1);
    if (!first)
      return first.error();
    if (first->range.records.empty())
      return out;
    const auto& key = first->range.records.front().key;
    const auto slash = key.find('/', kv::entity_keys.size());
    rest.from = slash != key.npos ? kv::prefix_range(key.substr(0, slash + 1)).to : key + '\0';
    const auto name = kv::unescape_name(key.substr(0, slash).substr(kv::entity_keys.size()));
    if (!name || slash == key.npos)
      continue;
    auto counted = count_durable_keys(store, *name);
    if (!counted)
      return counted.error();
    out.push_back(std::move(*counted));
  }
}

result<durable_page> list_durable_items(client store, const std::string& set,
                                        durable_item_kind kind, const std::string& key,
                                        const std::string& cursor) {
  using durable::folder;
  constexpr std::uint64_t page_keys_max = 1'000;
  const auto listed = kind == durable_item_kind::state      ? folder::state
                      : kind == durable_item_kind::reminder ? folder::reminders
                      : kind == durable_item_kind::message  ? folder::inbox
                                                            : folder::dead;
  const durable::set_keys keys{set};
  auto range = durable::range_of(keys, listed, key);
  range.from = std::max(range.from, cursor);
  const auto page = read_durable_page(store, std::move(range), page_keys_max);
  const auto types = page ? api::type_registry::read(std::move(store), set) : page.error();
  if (!types)
    return types.error();
  durable_page out;
  for (const auto& record : page->range.records) {
    if (page->range.has_more)
      out.next = record.key + '\0';
    const auto entity_key = keys.entity_of(listed, record.key);
    if (!entity_key)
      continue;
    for (const auto& each : deliveries_in(listed, record.value)) {
      const auto bytes = each.message.view();
      const auto value = durable::split_tag(bytes);
      const bool has_own_layout = each.reminder.empty() && !each.annotation().empty();
      const auto json = durable::value_as_json(
        has_own_layout ? std::string{each.annotation()} : types->layout_of(bytes), bytes);
      out.items.push_back({*entity_key, value.type, value.version, std::string{value.fields},
                           json.value_or(""), each.reminder, each.due_ms, each.attempts,
                           std::string{each.cause()}});
      if (listed == folder::inbox || listed == folder::dead)
        out.items.back().id = durable::id_in(record.key);
    }
  }
  return out;
}

} // namespace quorate
