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
  has_database_ = before->uses_database();
  if (has_database_ && !io_.read_database_page)
    return make_error(errc::invalid_argument,
                      "The set has a database, which is needed to read the evicted states.");
  prefix_ = key;
  auto done = is_prefix ? visit_set() : visit_entities({key}, true);
  if (done)
    done = visit_busy_entities();
  return done && is_prefix ? steps_.check_attachment(*before) : done;
}

// -- listings -------------------------------------------------------------------------------------

/// The states follow the other folders, so that an entity that gets its first reminder meanwhile is
/// visited once. The database comes last: a state that the scan of the store misses is evicted, so
/// it has a row from then on.
result<void> set_reader::visit_set() {
  if (const auto first = has_database_ ? io_.read_database_page({}) : database_reply{}; !first)
    return first.error(); // A wrong URL fails before any output.
  result<void> done;
  for (const auto kind : side_folders())
    if (done)
      done = visit_pages([&](const std::string& at) { return list_owners(kind, at); }, true);
  if (done)
    done = visit_pages([this](const std::string& at) { return list_states(at); }, has_database_);
  if (done && has_database_)
    done = visit_pages([this](const std::string& at) { return list_database(at); }, false);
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
  const auto found = read_folder(folder::state, cursor);
  if (!found)
    return found.error();
  page out;
  const auto& records = found->range.records;
  for (const auto& record : records)
    if (auto key = steps_.keys().entity_of(folder::state, record.key); key && is_wanted(*key))
      out.entities.push_back({{std::move(*key), state_in(record.value)}, true});
  if (found->range.has_more && !records.empty())
    out.cursor = records.back().key + '\0';
  for (const auto kind : side_folders())
    if (const auto marked = mark_owners(kind, out, found->store_revision); !marked)
      return marked.error();
  return out;
}

result<set_reader::page> set_reader::list_database(const std::string& cursor) const {
  auto found = io_.read_database_page(cursor);
  if (!found)
    return found.error();
  page out{{}, std::move(found->cursor)};
  for (auto& row : found->rows) {
    if (!is_wanted(row.key))
      continue;
    auto value = read_row_value(std::move(row.state));
    if (!value)
      return value.error();
    auto timers = value->record ? timers_among(value->record->reminders) : reminder_list{};
    out.entities.push_back(
      {{std::move(row.key), std::move(value->state), {}, std::move(timers)}, true});
  }
  auto folders = side_folders();
  folders.push_back(folder::state); // A state that has returned to the store is newer than its row.
  for (const auto kind : folders)
    if (const auto marked = mark_owners(kind, out, {}); !marked)
      return marked.error();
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
    next += std::min<std::ptrdiff_t>(heads_per_read_max, keys.end() - next);
    const std::vector<std::string> group{first, next};
    const auto heads = read_heads(group);
    for (std::size_t index = 0; index < group.size(); ++index) {
      const auto* head = heads ? &heads->at(index) : nullptr;
      const bool is_whole = head != nullptr && !head->rows.has_rows
                            && !(has_database_ && head->content.state.empty());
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
    auto state = state_in(next_value());
    auto record = read_entity_record(next_value().view());
    if (!record)
      return record.error();
    auto& entity = out.emplace_back();
    entity.content = {key, std::move(state), {}, timers_among(record->reminders)};
    entity.rows = std::move(record->rows);
    entity.read_at = found->store_revision;
    entity.has_messages = next_record() != nullptr;
    entity.has_questions = next_record() != nullptr;
    entity.has_dead_letters = next_record() != nullptr;
  }
  return out;
}

/// An evicted state belongs to the rows if these are the same before and after it is read.
result<set_reader::stored_entity> set_reader::read_entity(const std::string& key) const {
  auto before = read_from_store(key);
  if (!before || !has_database_ || !before->content.state.empty())
    return before;
  const auto digest = entity_digest({}, std::exchange(before->content.rows, {}));
  auto evicted = io_.read_evicted(key);
  auto after = evicted ? read_from_store(key) : evicted.error();
  if (!after || !after->content.state.empty())
    return after;
  if (entity_digest({}, after->content.rows) != digest)
    return make_error(errc::overloaded, "An entity keeps changing while it is read.");
  after->content.state = std::move(evicted->state);
  if (evicted->record)
    after->content.timers = timers_among(evicted->record->reminders);
  return after;
}

result<set_reader::stored_entity> set_reader::read_from_store(const std::string& key) const {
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
  for (const auto& dropped : out.rows.dropped) {
    const auto [first, end] = kv::find_range(rows, dropped);
    rows.erase(first, end);
  }
  return read ? result<stored_entity>{std::move(out)} : read.error();
}

} // namespace quorate::durable
