#include "quorate/durable/inspection.hpp"

#include "quorate/internal/durable.hpp"
#include "actors/durable/database.hpp"
#include "actors/durable/items.hpp"
#include "actors/durable/type_registry.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/durable/edits.hpp"
#include "runtime/durable/entity_reports.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_names.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>

namespace quorate {

namespace {

constexpr std::size_t durable_page_keys_max = 1'000;
/// The number of keys that a search checks in a folder that isn't sorted by entity.
constexpr std::size_t searched_keys_max = 10'000;
/// Such a search reads no further value once it has this many bytes.
constexpr std::size_t searched_bytes_target = std::size_t{1} << 20;
/// The size of a folder with more keys is extrapolated.
constexpr std::size_t measured_keys_max = 256;

/// Reads one response, which the store limits to about 1 MiB.
result<kv::range_reply> read_store_page(const client& store, kv::key_range keys,
                                        std::uint64_t limit) {
  auto page = txns::key_value_query(std::move(keys));
  page.limit = limit;
  return api::request_and_wait<kv::range_reply>(
    store, kv::store_request{kv::range_request{std::move(page)}});
}

/// An entity with rows has a key in `folder::reminders` even without a reminder.
result<std::uint64_t> count_reminder_lists(const client& store, const durable::set_keys& keys) {
  std::uint64_t count = 0;
  const auto read = api::read_pages(
    store, txns::key_value_query(durable::range_of(keys, durable::folder::reminders, {})),
    [&count](const kv::range_reply& page) {
      for (const auto& stored : page.range.records) {
        const auto record = durable::read_entity_record(stored.value.view());
        count += record && record->reminders.empty() ? 0 : 1;
      }
      return result<void>{};
    });
  return read ? result<std::uint64_t>{count} : read.error();
}

/// Returns the number of keys in a folder, and adds their size to `set`. Reads one short page.
result<std::uint64_t> measure_folder(const client& store, durable::folder kind,
                                     durable_set_info& set) {
  auto query = txns::key_value_query(durable::range_of(durable::set_keys{set.name}, kind, {}));
  query.limit = measured_keys_max;
  query.with_count = true;
  const auto page = api::request_and_wait<kv::range_reply>(
    store, kv::store_request{kv::range_request{std::move(query)}});
  if (!page)
    return page.error();
  const auto& found = page->range;
  std::uint64_t bytes = 0;
  for (const auto& record : found.records)
    bytes += record.key.size() + record.value.size();
  set.bytes += found.records.empty() ? 0 : bytes * found.count / found.records.size();
  set.is_size_estimated = set.is_size_estimated || found.has_more;
  return found.count;
}

/// Returns the sets that have a folder below `parent`, with one request for each.
result<std::vector<std::string>> list_set_folders(const client& store, std::string_view parent) {
  std::vector<std::string> out;
  for (auto rest = kv::prefix_range(parent);;) {
    const auto first = read_store_page(store, rest, 1);
    if (!first)
      return first.error();
    if (first->range.records.empty())
      return out;
    const auto& key = first->range.records.front().key;
    const auto slash = key.find('/', parent.size());
    rest.from = slash != key.npos ? kv::prefix_range(key.substr(0, slash + 1)).to : key + '\0';
    if (auto name = kv::unescape_name(key.substr(0, slash).substr(parent.size()));
        name && slash != key.npos)
      out.push_back(std::move(*name));
  }
}

result<durable::folder_page> read_item_records(const client& store, kv::key_range range,
                                               const std::string& cursor, std::size_t limit) {
  range.from = std::max(range.from, cursor);
  auto page = read_store_page(store, std::move(range),
                              std::clamp<std::size_t>(limit, 1, durable_page_keys_max));
  if (!page)
    return page.error();
  auto& records = page->range.records;
  auto next = page->range.has_more && !records.empty() ? records.back().key + '\0' : "";
  return durable::folder_page{std::move(records), std::move(next)};
}

/// Reads a page of the folder's keys, and then the values of the matching entities. Each value
/// needs its own request, because the sizes are unknown, and a transaction's response is limited.
result<durable::folder_page> scan_item_records(const client& store, const durable::set_keys& keys,
                                               durable::folder listed,
                                               const std::string& key_prefix,
                                               const std::string& cursor, std::size_t limit) {
  auto query = txns::keys_only_query(durable::range_of(keys, listed, {}));
  query.keys.from = std::max(query.keys.from, cursor);
  query.limit = searched_keys_max;
  const auto scanned = api::request_and_wait<kv::range_reply>(
    store, kv::store_request{kv::range_request{std::move(query)}});
  if (!scanned)
    return scanned.error();
  durable::folder_page out;
  std::size_t bytes = 0;
  auto reads_left = std::clamp<std::size_t>(limit, 1, durable_page_keys_max);
  for (const auto& each : scanned->range.records) {
    if (keys.entity_of(listed, each.key).value_or("").rfind(key_prefix, 0) != 0)
      continue;
    if (reads_left-- == 0 || bytes >= searched_bytes_target) {
      out.next = each.key;
      return out;
    }
    auto found = read_store_page(store, kv::single_key(each.key), 1);
    if (!found)
      return found.error();
    for (auto& record : found->range.records) {
      bytes += record.value.size();
      out.records.push_back(std::move(record));
    }
  }
  if (scanned->range.has_more && !scanned->range.records.empty())
    out.next = scanned->range.records.back().key + '\0';
  return out;
}

result<durable_page> to_durable_page(client store, const std::string& set, durable::folder listed,
                                     const std::string& cursor, durable::folder_page page) {
  const durable::set_keys keys{set};
  auto& records = page.records;
  // A page that starts within an entity's questions needs the record that precedes them.
  if (const auto entity = keys.entity_of(listed, cursor);
      entity && listed == durable::folder::open) {
    const auto asker = read_store_page(store, kv::single_key(keys.asker(*entity)), 1);
    if (!asker)
      return asker.error();
    records.insert(records.begin(), asker->range.records.begin(), asker->range.records.end());
  }
  const auto types = api::type_registry::read(std::move(store), set);
  if (!types)
    return types.error();
  return durable_page{api::items_in(
                        records, keys, listed,
                        [&](std::string_view x) { return types->layout_of(x); },
                        [&](std::string_view x) { return types->resolve(x); }),
                      std::move(page.next)};
}

result<durable_page> read_item_page(const client& store, const std::string& set,
                                    durable::folder_query query, entity_database* database) {
  query.limit = std::clamp<std::uint64_t>(query.limit, 1, durable_page_keys_max);
  const auto list = api::lister_of(store, set, query.kind, database);
  auto page = list ? (*list)(query) : list.error();
  return page ? to_durable_page(store, set, query.kind, query.cursor, std::move(*page))
              : page.error();
}

} // namespace

result<durable_set_info> describe_durable_set(client store, const std::string& set) {
  using durable::folder;
  durable_set_info out{set};
  std::uint64_t question_keys = 0;
  for (const auto& [kind, count] :
       {std::pair{folder::state, &out.entities}, std::pair{folder::reminders, &out.with_reminders},
        std::pair{folder::inbox, &out.messages}, std::pair{folder::dead, &out.dead_letters},
        std::pair{folder::reply, &out.stored_replies}, std::pair{folder::rows, &out.rows},
        std::pair{folder::open, &question_keys}}) {
    const auto found = measure_folder(store, kind, out);
    if (!found)
      return found.error();
    *count = *found;
  }
  const auto with_reminders = out.rows != 0 ? count_reminder_lists(store, durable::set_keys{set})
                                            : out.with_reminders;
  if (!with_reminders)
    return with_reminders.error();
  out.with_reminders = *with_reminders;
  const auto reports = store.range(durable::entity_report_keys(set));
  if (!reports)
    return reports.error();
  out.troubled_entities = durable::read_entity_reports(reports->entries);
  // Neither a role that may read only the entities' keys, nor an unreadable record, hides the sets.
  const auto control = api::read_control_record(store, set);
  if (!control && control.error().code != errc::permission_denied
      && control.error().code != errc::malformed)
    return control.error();
  out.paused = control && control->is_paused;
  out.has_database = control && control->database.phase != durable::attachment_phase::in_store;
  return out;
}

result<std::vector<std::string>> list_stored_durable_sets(const client& store) {
  return list_set_folders(store, kv::entity_keys);
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a released signature.
result<std::vector<durable_set_info>> list_durable_sets(client store) {
  const auto names = list_stored_durable_sets(store);
  if (!names)
    return names.error();
  std::vector<durable_set_info> out;
  for (const auto& name : *names) {
    auto counted = describe_durable_set(store, name);
    if (!counted)
      return counted.error();
    out.push_back(std::move(*counted));
  }
  return out;
}

result<std::vector<std::string>> list_durable_set_names(const client& store) {
  return list_set_folders(store, kv::commit_marker_keys); // The recorded types are there.
}

result<durable_page> list_durable_items(client store, const std::string& set,
                                        durable_item_kind kind, const std::string& key,
                                        const std::string& cursor) {
  return list_durable_items(std::move(store), set, kind, key, cursor, durable_page_keys_max);
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): a released signature.
result<durable_page> list_durable_items(client store, const std::string& set,
                                        durable_item_kind kind, const std::string& key,
                                        const std::string& cursor, std::size_t limit) {
  return read_item_page(store, set, {api::folder_of(kind), key, key.empty(), cursor, limit},
                        nullptr);
}

result<durable_page> read_durable_page(const client& store, const std::string& set,
                                       durable_item_kind kind, const std::string& key,
                                       const std::string& cursor, entity_database* database) {
  return read_item_page(store, set, {api::folder_of(kind), key, key.empty(), cursor}, database);
}

result<durable_page> search_durable_items(const client& store, const std::string& set,
                                          durable_item_kind kind, const std::string& key_prefix,
                                          const std::string& cursor, std::size_t limit) {
  const auto listed = api::folder_of(kind);
  const auto is_in_sql = api::is_in_sql(store, set, listed);
  if (!is_in_sql)
    return is_in_sql.error();
  if (*is_in_sql)
    return read_item_page(store, set, {listed, key_prefix, true, cursor, limit}, nullptr);
  const durable::set_keys keys{set};
  const bool is_hashed = listed == durable::folder::reminders || listed == durable::folder::inbox;
  auto page = is_hashed && !key_prefix.empty()
                ? scan_item_records(store, keys, listed, key_prefix, cursor, limit)
                : read_item_records(
                  store, kv::prefix_range(keys.prefix(listed) + kv::escape_name(key_prefix)),
                  cursor, limit);
  return page ? to_durable_page(store, set, listed, cursor, std::move(*page)) : page.error();
}

} // namespace quorate
