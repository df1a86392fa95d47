#include "runtime/durable/operator/set_reader.hpp"

#include "runtime/base/hash.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/durable/database/row_value.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

constexpr std::size_t exported_page_keys_max = 1'000;

/// A collision would omit an entity, so the digest has 128 bits.
std::pair<std::uint64_t, std::uint64_t> digest_of_key(std::string_view key) {
  base::hasher hash;
  hash.add(key);
  const auto first = hash.value();
  hash.add(key);
  return {first, hash.value()};
}

} // namespace

set_reader::set_reader(const std::string& set, endpoints io, std::uint64_t retry_timeout_ms)
  : steps_(set, io, retry_timeout_ms),
    io_(std::move(io)) {
  // nop
}

/// The rows come first, so that an entity that gets its first row meanwhile is visited once. The
/// database comes last: a state that the scan of the store misses is evicted, so it has a row from
/// then on.
result<void> set_reader::run(const std::string& key, bool is_prefix) && {
  const auto exists = steps_.require_set();
  const auto before = exists ? steps_.read_attachment() : exists.error();
  if (!before)
    return before.error();
  has_database_ = before->uses_database();
  if (has_database_ && !io_.read_database_page)
    return make_error(errc::invalid_argument,
                      "The set has a database, which is needed to read the evicted states.");
  if (!is_prefix)
    return visit_entity(key);
  if (const auto first = has_database_ ? io_.read_database_page({}) : database_reply{}; !first)
    return first.error(); // A wrong URL fails before any output.
  prefix_ = key;
  auto done = visit_pages(&set_reader::list_row_owners, true);
  if (done)
    done = visit_pages(&set_reader::list_states, has_database_);
  if (done && has_database_)
    done = visit_pages(&set_reader::list_database, false);
  return done ? steps_.check_attachment(*before) : done;
}

// -- listings -------------------------------------------------------------------------------------

result<kv::range_reply> set_reader::read_folder(folder kind, const std::string& cursor) const {
  auto query = txns::key_value_query(
    kv::prefix_range(steps_.keys().prefix(kind) + kv::escape_name(prefix_)));
  query.keys.from = std::max(query.keys.from, cursor);
  query.keys_only = kind == folder::rows;
  query.limit = exported_page_keys_max;
  return io_.read({std::move(query)});
}

result<set_reader::page> set_reader::list_states(const std::string& cursor) const {
  const auto found = read_folder(folder::state, cursor);
  if (!found)
    return found.error();
  page out;
  const auto& records = found->range.records;
  for (const auto& record : records)
    if (auto key = steps_.keys().entity_of(folder::state, record.key))
      out.entities.push_back({{std::move(*key), state_in(record.value)}});
  if (found->range.has_more && !records.empty())
    out.cursor = records.back().key + '\0';
  const auto marked = find_rows(out, found->store_revision);
  return marked ? result<page>{std::move(out)} : marked.error();
}

result<set_reader::page> set_reader::list_row_owners(const std::string& cursor) const {
  const auto found = read_folder(folder::rows, cursor);
  if (!found)
    return found.error();
  page out;
  for (const auto& record : found->range.records) {
    if (record.key < out.cursor)
      continue;
    auto key = steps_.keys().entity_of(folder::rows, record.key);
    out.cursor = std::max(record.key + '\0',
                          key ? kv::prefix_range(steps_.keys().rows(*key)).to : std::string{});
    if (key)
      out.entities.push_back({{std::move(*key)}, true});
  }
  if (!found->range.has_more)
    out.cursor.clear();
  return out;
}

result<set_reader::page> set_reader::list_database(const std::string& cursor) const {
  auto found = io_.read_database_page(cursor);
  if (!found)
    return found.error();
  page out{{}, std::move(found->cursor)};
  for (auto& row : found->rows) {
    if (row.key.rfind(prefix_, 0) != 0)
      continue;
    auto value = read_row_value(std::move(row.state));
    if (!value)
      return value.error();
    out.entities.push_back({{std::move(row.key), std::move(value->state)}});
  }
  const auto marked = find_rows(out, {});
  return marked ? result<page>{std::move(out)} : marked.error();
}

/// Marks the listed entities that have rows. In a set without rows, that takes one request.
result<void> set_reader::find_rows(page& listed, revision as_of) const {
  const auto first_key_of = [as_of](const std::string& prefix) {
    auto query = txns::first_key_query(kv::prefix_range(prefix));
    query.at_revision = as_of;
    return query;
  };
  const auto any = io_.read({first_key_of(steps_.keys().prefix(folder::rows))});
  if (!any || any->range.records.empty())
    return any ? result<void>{} : any.error();
  auto& all = listed.entities;
  for (std::size_t start = 0; start < all.size(); start += limits::txn_steps_max) {
    kv::txn_block reads;
    for (auto index = start; index < all.size() && reads.then.size() < limits::txn_steps_max;
         ++index)
      reads.then.emplace_back(first_key_of(steps_.keys().rows(all[index].content.key)));
    const auto found = io_.read_together(txns::single_block_txn(std::move(reads)));
    if (!found)
      return found.error();
    auto index = start;
    for (const auto& step : found->results.blocks.at(0).steps)
      all.at(index++).has_rows = sharding::first_record_of(step) != nullptr;
  }
  return {};
}

result<void> set_reader::visit_pages(page_lister list, bool may_be_listed_again) {
  std::sort(visited_.begin(), visited_.end());
  const auto sorted_count = static_cast<std::ptrdiff_t>(visited_.size());
  std::string cursor;
  do {
    auto listed = steps_.retry([&] { return (this->*list)(cursor); });
    if (!listed)
      return listed.error();
    for (const auto& [entity, has_rows] : listed->entities) {
      const auto digest = digest_of_key(entity.key);
      if (std::binary_search(visited_.begin(), visited_.begin() + sorted_count, digest))
        continue;
      if (may_be_listed_again)
        visited_.push_back(digest);
      auto done = has_rows               ? visit_entity(entity.key)
                  : entity.state.empty() ? result<void>{}
                                         : io_.visit(entity);
      if (!done)
        return done;
    }
    cursor = std::move(listed->cursor);
  } while (!cursor.empty());
  return {};
}

// -- single entities ------------------------------------------------------------------------------

result<void> set_reader::visit_entity(const std::string& key) const {
  const auto entity = steps_.retry([&] { return read_entity(key); });
  if (!entity)
    return entity.error();
  return entity->state.empty() && entity->rows.empty() ? result<void>{} : io_.visit(*entity);
}

/// An evicted state belongs to the rows if these are the same before and after it is read.
result<entity_content> set_reader::read_entity(const std::string& key) const {
  auto before = read_from_store(key);
  if (!before || !has_database_ || !before->state.empty())
    return before;
  const auto digest = entity_digest({}, std::exchange(before->rows, {}));
  auto state = io_.read_evicted_state(key);
  auto after = state ? read_from_store(key) : state.error();
  if (!after || !after->state.empty())
    return after;
  if (entity_digest({}, after->rows) != digest)
    return make_error(errc::overloaded, "An entity keeps changing while it is read.");
  after->state = std::move(*state);
  return after;
}

result<entity_content> set_reader::read_from_store(const std::string& key) const {
  const auto& keys = steps_.keys();
  const auto head = io_.read_together(txns::single_block_txn(
    {{},
     {txns::key_value_query(kv::single_key(keys.key(folder::state, key))),
      txns::key_value_query(kv::single_key(keys.key(folder::reminders, key)))},
     {}}));
  if (!head)
    return head.error();
  const auto value_at = [&head](std::size_t step) {
    const auto* found = sharding::first_record_of(head->results.blocks.at(0).steps.at(step));
    return found != nullptr ? found->value : shared_bytes{};
  };
  entity_content out{key, state_in(value_at(0))};
  const auto record = read_entity_record(value_at(1).view());
  if (!record || !record->rows.has_rows)
    return record ? result<entity_content>{std::move(out)} : record.error();
  const auto prefix = keys.rows(key);
  auto query = txns::key_value_query(kv::prefix_range(prefix));
  query.at_revision = head->store_revision;
  const auto read = client_side::for_each_page(io_.read, query, [&](const kv::range_reply& rows) {
    for (const auto& row : rows.range.records)
      out.rows.emplace_hint(out.rows.end(), row.key.substr(prefix.size()), row.value);
    return result<void>{};
  });
  for (const auto& dropped : record->rows.dropped) {
    const auto [first, end] = kv::find_range(out.rows, dropped);
    out.rows.erase(first, end);
  }
  return read ? result<entity_content>{std::move(out)} : read.error();
}

} // namespace quorate::durable
