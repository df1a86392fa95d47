#include "runtime/durable/operator/set_reader.hpp"

#include "runtime/base/hash.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/durable/edits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

constexpr std::size_t exported_page_keys_max = 1'000;
/// `read_heads` has five steps for each entity.
constexpr std::size_t heads_per_read_max = limits::txn_steps_max / 5;
constexpr std::size_t sql_entities_per_read_max = 100;
/// An entity with more rows is read by itself.
constexpr std::uint64_t sql_row_bytes_target = std::uint64_t{64} << 10;
/// The busy entities share one wait, so that a backlog doesn't slow an export much.
constexpr std::size_t busy_entities_max = 10'000;
constexpr std::uint64_t busy_wait_ms = 1'000;

/// A collision would omit an entity, so the digest has 128 bits.
std::pair<std::uint64_t, std::uint64_t> digest_of_key(std::string_view key) {
  base::hasher hash;
  hash.add(key);
  const auto first = hash.value();
  hash.add(key);
  return {first, hash.value()};
}

void erase_dropped_rows(const row_status& status, entity_content& entity) {
  for (const auto& dropped : status.dropped) {
    const auto [first, end] = kv::find_range(entity.rows, dropped);
    entity.rows.erase(first, end);
  }
}

} // namespace

set_reader::set_reader(const std::string& set, endpoints io, bool omits_pending,
                       std::uint64_t retry_timeout_ms)
  : steps_(set, io, retry_timeout_ms),
    io_(std::move(io)),
    omits_pending_(omits_pending) {
  // nop
}

result<void> set_reader::run(const std::string& key, bool is_prefix) && {
  const auto exists = steps_.require_set();
  const auto before = exists ? steps_.read_attachment() : exists.error();
  if (!before)
    return before.error();
  is_in_sql_ = before->is_in_sql();
  if (is_in_sql_ && io_.database == nullptr)
    return make_error(errc::invalid_argument,
                      "The set has a database, which is needed to read its entities.");
  if (const auto first = is_in_sql_ ? io_.database->list({.limit = 1}) : folder_page{}; !first)
    return first.error(); // A wrong URL fails immediately.
  prefix_ = key;
  auto done = is_prefix ? visit_set() : visit_entities({key}, true);
  if (done)
    done = visit_busy_entities();
  return done && is_prefix ? steps_.check_attachment(*before) : done;
}

// -- listings -------------------------------------------------------------------------------------

/// The states follow the other folders, so that an entity that gets its first reminder meanwhile is
/// visited once.
result<void> set_reader::visit_set() {
  result<void> done;
  for (const auto kind : side_folders())
    if (done)
      done = visit_pages([&](const std::string& at) { return list_owners(kind, at); }, true);
  if (done)
    done = visit_pages([this](const std::string& at) { return list_states(at); }, false);
  return done;
}

/// Returns the folders that matter besides the states. An entity with rows has a key in
/// `reminders`.
std::vector<folder> set_reader::side_folders() const {
  if (omits_pending_)
    return {folder::reminders};
  return {folder::reminders, folder::inbox, folder::open, folder::dead};
}

bool set_reader::is_wanted(const std::string& key) const {
  return key.rfind(prefix_, 0) == 0
         && !std::binary_search(visited_.begin(), visited_.begin() + sorted_count_,
                                digest_of_key(key));
}

result<kv::range_reply> set_reader::read_folder(folder kind, const std::string& cursor) const {
  const bool is_in_key_order = kind != folder::reminders && kind != folder::inbox;
  auto query = txns::key_value_query(kv::prefix_range(
    steps_.keys().prefix(kind) + (is_in_key_order ? kv::escape_name(prefix_) : std::string{})));
  query.keys.from = std::max(query.keys.from, cursor);
  query.keys_only = kind != folder::state;
  query.limit = exported_page_keys_max;
  return io_.read({std::move(query)});
}

result<set_reader::page> set_reader::list_owners(folder kind, const std::string& cursor) const {
  if (is_in_sql_ && sql::has_items(kind))
    return list_items(kind, cursor);
  const auto found = read_folder(kind, cursor);
  if (!found)
    return found.error();
  page out;
  for (const auto& record : found->range.records) {
    if (record.key < out.cursor)
      continue;
    auto key = steps_.keys().entity_of(kind, record.key).value_or("");
    out.cursor = std::max(record.key + '\0',
                          key.empty() ? std::string{} : range_of(steps_.keys(), kind, key).to);
    if (!key.empty() && is_wanted(key))
      out.entities.push_back({{std::move(key)}});
  }
  if (!found->range.has_more)
    out.cursor.clear();
  return out;
}

result<set_reader::page> set_reader::list_states(const std::string& cursor) const {
  if (is_in_sql_)
    return list_items(folder::state, cursor);
  const auto found = read_folder(folder::state, cursor);
  if (!found)
    return found.error();
  page out;
  const auto& records = found->range.records;
  for (const auto& record : records)
    if (auto key = steps_.keys().entity_of(folder::state, record.key); key && is_wanted(*key))
      out.entities.push_back({{std::move(*key), record.value}, true});
  if (found->range.has_more && !records.empty())
    out.cursor = records.back().key + '\0';
  for (const auto kind : side_folders())
    if (const auto marked = mark_owners(kind, out, found->store_revision); !marked)
      return marked.error();
  return out;
}

result<set_reader::page> set_reader::list_items(folder kind, const std::string& cursor) const {
  auto found = io_.database->list({kind, prefix_, true, cursor});
  if (!found)
    return found.error();
  page out{{}, std::move(found->next)};
  for (const auto& record : found->records)
    if (auto key = steps_.keys().entity_of(kind, record.key); key && is_wanted(*key))
      out.entities.push_back({{std::move(*key)}});
  return out;
}

/// Clears `is_whole` of the entities with a key in the folder. An empty folder takes one request.
result<void> set_reader::mark_owners(folder kind, page& listed, revision as_of) const {
  const auto first_key_of = [&](const std::string& entity) {
    auto query = txns::first_key_query(range_of(steps_.keys(), kind, entity));
    query.at_revision = as_of;
    return query;
  };
  const auto any = io_.read({first_key_of({})});
  if (!any || any->range.records.empty())
    return any ? result<void>{} : any.error();
  auto& all = listed.entities;
  for (std::size_t start = 0; start < all.size(); start += limits::txn_steps_max) {
    kv::txn_block reads;
    for (auto index = start; index < all.size() && reads.then.size() < limits::txn_steps_max;
         ++index)
      reads.then.emplace_back(first_key_of(all[index].content.key));
    const auto found = io_.read_together(txns::single_block_txn(std::move(reads)));
    if (!found)
      return found.error();
    auto index = start;
    for (const auto& step : found->results.blocks.at(0).steps)
      all.at(index++).is_whole &= sharding::first_record_of(step) == nullptr;
  }
  return {};
}

result<void> set_reader::visit_pages(const page_lister& list, bool may_be_listed_again) {
  std::sort(visited_.begin(), visited_.end());
  sorted_count_ = static_cast<std::ptrdiff_t>(visited_.size());
  std::string cursor;
  do {
    auto listed = steps_.retry([&] { return list(cursor); });
    if (!listed)
      return listed.error();
    std::vector<std::string> unread;
    for (const auto& [entity, is_whole] : listed->entities) {
      if (may_be_listed_again)
        visited_.push_back(digest_of_key(entity.key));
      if (!is_whole)
        unread.push_back(entity.key);
      else if (auto done = entity.empty() ? result<void>{} : io_.visit(entity); !done)
        return done;
    }
    auto done = visit_entities(unread, true);
    if (done && busy_.size() >= busy_entities_max)
      done = visit_busy_entities();
    if (!done)
      return done;
    cursor = std::move(listed->cursor);
  } while (!cursor.empty());
  return {};
}

// -- single entities ------------------------------------------------------------------------------

/// If a read of several entities fails, such as for its size, each of them is read by itself.
result<void> set_reader::visit_entities(const std::vector<std::string>& keys, bool may_wait) {
  for (auto next = keys.begin(); next != keys.end();) {
    const auto first = next;
    next += std::min<std::ptrdiff_t>(is_in_sql_ ? sql_entities_per_read_max : heads_per_read_max,
                                     keys.end() - next);
    const std::vector<std::string> group{first, next};
    const auto heads = is_in_sql_ ? read_from_sql(group, sql_row_bytes_target) : read_heads(group);
    for (std::size_t index = 0; index < group.size(); ++index) {
      const auto* head = heads ? &heads->at(index) : nullptr;
      const bool is_whole = head != nullptr && !head->has_unread_rows;
      const auto entity = is_whole ? result<stored_entity>{*head}
                                   : steps_.retry([&] { return read_entity(group[index]); });
      if (auto done = entity ? visit_entity(*entity, may_wait) : entity.error(); !done)
        return done;
    }
  }
  return {};
}

result<void> set_reader::visit_entity(const stored_entity& entity, bool may_wait) {
  const char* pending = entity.has_dead_letters ? "dead letters"
                        : entity.has_questions  ? "open questions"
                        : entity.has_messages   ? "pending messages"
                                                : nullptr;
  if (pending == nullptr || omits_pending_)
    return entity.content.empty() ? result<void>{} : io_.visit(entity.content);
  if (may_wait && !entity.has_dead_letters)
    busy_.push_back(entity.content.key);
  else
    io_.refuse(
      entity.content.key,
      std::string{"The entity has "} + pending
        + ", which an export can't carry. Repeat the export when they are handled, or "
          "accept that it lacks them with --omit-pending (export_options::omits_pending).");
  return {};
}

result<void> set_reader::visit_busy_entities() {
  const auto visit_again = [this](bool may_wait) {
    return visit_entities(std::exchange(busy_, {}), may_wait);
  };
  const auto done = client_side::retry_for(
    io_.clock, busy_wait_ms, {2, 100}, [&] { return visit_again(true); },
    [this](const result<void>& visited) { return visited && !busy_.empty(); });
  return done ? visit_again(false) : done;
}

/// Reads all that the store has of these entities, except for their rows.
result<std::vector<set_reader::stored_entity>> set_reader::read_heads(
  const std::vector<std::string>& keys) const {
  const auto& names = steps_.keys();
  kv::txn_block reads;
  for (const auto& key : keys) {
    reads.then.emplace_back(txns::key_value_query(range_of(names, folder::state, key)));
    reads.then.emplace_back(txns::key_value_query(range_of(names, folder::reminders, key)));
    reads.then.emplace_back(txns::first_key_query(range_of(names, folder::inbox, key)));
    reads.then.emplace_back(txns::first_key_query(kv::single_key(names.asker(key))));
    reads.then.emplace_back(txns::first_key_query(range_of(names, folder::dead, key)));
  }
  const auto found = io_.read_together(txns::single_block_txn(std::move(reads)));
  if (!found)
    return found.error();
  std::size_t step = 0;
  const auto next_record = [&] {
    return sharding::first_record_of(found->results.blocks.at(0).steps.at(step++));
  };
  const auto next_value = [&] {
    const auto* record = next_record();
    return record != nullptr ? record->value : shared_bytes{};
  };
  std::vector<stored_entity> out;
  for (const auto& key : keys) {
    auto state = next_value();
    auto record = read_entity_record(next_value().view());
    if (!record)
      return record.error();
    auto& entity = out.emplace_back();
    entity.content = {key, std::move(state), {}, timers_among(record->reminders)};
    entity.rows = std::move(record->rows);
    entity.has_unread_rows = entity.rows.has_rows;
    entity.read_at = found->store_revision;
    entity.has_messages = next_record() != nullptr;
    entity.has_questions = next_record() != nullptr;
    entity.has_dead_letters = next_record() != nullptr;
  }
  return out;
}

/// The items of each shard are from one snapshot.
result<std::vector<set_reader::stored_entity>> set_reader::read_from_sql(
  const std::vector<std::string>& keys, std::uint64_t row_bytes_max) const {
  sql::read_request request;
  for (const auto& key : keys) {
    const auto shard = *request.shards.insert(shard_of(key, sql::set_shard_count)).first;
    request.keys.push_back({shard, {sql::item_kind::state, key}});
    request.keys.push_back({shard, {sql::item_kind::reminders, key}});
    request.rows.push_back({shard, {key, {}, UINT32_MAX, row_bytes_max}});
  }
  const auto found = io_.database->read(request);
  if (!found)
    return found.error();
  std::vector<stored_entity> out;
  for (std::size_t index = 0; index < keys.size(); ++index) {
    const auto record = read_entity_record(found->items.values.at(2 * index + 1).view());
    if (!record)
      return record.error();
    const auto& rows = found->items.rows.at(index);
    auto& entity = out.emplace_back();
    entity.content = {keys[index],
                      found->items.values.at(2 * index),
                      {rows.rows.begin(), rows.rows.end()},
                      timers_among(record->reminders)};
    erase_dropped_rows(record->rows, entity.content);
    entity.has_unread_rows = rows.has_more;
    entity.read_at = found->moments.at(request.rows[index].shard);
  }
  const auto done = omits_pending_ ? result<void>{} : read_pending_work(out);
  return done ? result<std::vector<stored_entity>>{std::move(out)} : done.error();
}

/// Reads the store as of the moment of each entity's items.
result<void> set_reader::read_pending_work(std::vector<stored_entity>& entities) const {
  const auto& names = steps_.keys();
  std::vector<kv::txn_step> queries;
  std::vector<std::pair<kv::key_range, bool*>> flags;
  for (auto& entity : entities) {
    const auto& key = entity.content.key;
    for (const auto& flag : {std::pair{range_of(names, folder::inbox, key), &entity.has_messages},
                             {kv::single_key(names.asker(key)), &entity.has_questions},
                             {range_of(names, folder::dead, key), &entity.has_dead_letters}}) {
      auto query = txns::first_key_query(flags.emplace_back(flag).first);
      query.at_revision = entity.read_at;
      queries.emplace_back(std::move(query));
    }
  }
  const auto found = io_.database->read_records(queries);
  if (!found)
    return found.error();
  for (const auto& [range, is_set] : flags)
    *is_set = std::ranges::any_of(*found,
                                  [&](const kv::record& x) { return kv::in_range(range, x.key); });
  return {};
}

result<set_reader::stored_entity> set_reader::read_entity(const std::string& key) const {
  if (is_in_sql_) {
    auto whole = read_from_sql({key}, UINT32_MAX);
    return whole ? result<stored_entity>{std::move(whole->front())} : whole.error();
  }
  auto heads = read_heads({key});
  if (!heads)
    return heads.error();
  auto out = std::move(heads->front());
  if (!out.rows.has_rows)
    return out;
  auto& rows = out.content.rows;
  const auto prefix = steps_.keys().rows(key);
  auto query = txns::key_value_query(kv::prefix_range(prefix));
  query.at_revision = out.read_at;
  const auto read = client_side::for_each_page(io_.read, query, [&](const kv::range_reply& found) {
    for (const auto& row : found.range.records)
      rows.emplace_hint(rows.end(), row.key.substr(prefix.size()), row.value);
    return result<void>{};
  });
  erase_dropped_rows(out.rows, out.content);
  return read ? result<stored_entity>{std::move(out)} : read.error();
}

} // namespace quorate::durable
