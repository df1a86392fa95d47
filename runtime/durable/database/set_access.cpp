#include "runtime/durable/database/set_access.hpp"

#include "runtime/durable/sql/recovery.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/restriction.hpp"

#include <algorithm>
#include <ranges>

namespace quorate::durable {

namespace {

error concurrent_change_error() {
  return make_error(
    errc::precondition_failed,
    "A host or another operator has changed the set meanwhile. Repeat the command.");
}

/// Returns the items and the former keys.
std::vector<kv::key_range> leftover_ranges(const set_keys& keys) {
  auto out = former::key_ranges(keys);
  for (const auto kind : sql::item_folders)
    out.push_back(range_of(keys, kind, {}));
  return out;
}

/// Returns the name of a process that hosts the set, or nothing. A caller has the weight zero.
std::optional<std::string> find_host(const std::string& set, const stored_set& store) {
  const sharding::shard_keys names{set};
  std::optional<std::string> out;
  for (const auto& record : store.records)
    if (const auto key = names.parse(record.key);
        key && key->kind == sharding::shard_key_kind::ownership)
      out = out.value_or("a process that is stopping");
    else if (key && key->kind == sharding::shard_key_kind::member
             && !record.value.view().starts_with("0 "))
      return "the process '" + key->process + "'";
  return out;
}

} // namespace

std::set<std::uint32_t> all_sql_shards() {
  return std::ranges::to<std::set>(std::views::iota(0U, sql::set_shard_count));
}

error unconverted_error(const std::string& set) {
  return make_error(
    errc::database_unavailable,
    "The database of the set '" + set
      + "' has the tables of an earlier release. When no host of that release is left, convert the set with 'quorate entity attach --all --postgres URL'.");
}

revision stored_set::last_change(const kv::key_range& keys) const {
  revision out{};
  for (const auto& record : records)
    if (kv::in_range(keys, record.key))
      out = std::max(out, record.mod_revision);
  return out;
}

// -- items ----------------------------------------------------------------------------------------

result<set_access::item_snapshot> set_access::read(const sql::read_request& request) const {
  constexpr std::uint64_t waits_max = 4; // An owner usually applies a record within milliseconds.
  const auto before = read_ends(request.shards, {});
  if (!before)
    return before.error();
  if (!before->editor.database().is_in_sql())
    return make_error(errc::precondition_failed, "The set's database was detached meanwhile.");
  for (std::uint64_t attempt = 0; attempt < 2 * waits_max; ++attempt) {
    auto reply = execute(request);
    auto moments = reply ? find_moments(*before, request.shards, *reply) : reply.error();
    if (!moments)
      return moments.error();
    auto unsettled = request.shards;
    std::erase_if(unsettled, [&](auto shard) { return moments->contains(shard); });
    if (unsettled.empty())
      return item_snapshot{std::move(*reply), std::move(*moments)};
    if (attempt < waits_max)
      io.clock.wait(std::uint64_t{4} << attempt);
    else if (const auto causes = catch_up(unsettled, io.cluster); !causes || !causes->empty())
      return causes ? make_error(errc::database_unavailable, causes->begin()->second)
                    : causes.error();
  }
  return make_error(errc::database_unavailable,
                    "The set's positions in the database keep changing.");
}

/// Omits the shards whose position is behind the journal of `before`, or isn't in the journal.
result<std::map<std::uint32_t, revision>> set_access::find_moments(
  const stored_set& before, const std::set<std::uint32_t>& shards,
  const sql::item_reply& reply) const {
  std::map<std::uint32_t, revision> out;
  std::vector<kv::txn_step> later_keys;
  for (const auto shard : shards) {
    const auto end = before.ends.find(shard);
    const auto found = reply.positions.find(shard);
    if (end == before.ends.end() || found == reply.positions.end()
        || found->second.cluster != io.cluster)
      continue;
    if (const auto& reached = found->second.reached; reached == end->second)
      out[shard] = before.read_at;
    else if (reached.offset > end->second.offset)
      later_keys.emplace_back(txns::keys_only_query(kv::single_key(journal.key(shard, reached))));
  }
  const auto later = later_keys.empty() ? std::vector<kv::record>{} : read_records(later_keys);
  if (!later)
    return later.error();
  for (const auto& record : *later)
    out[journal.parse(record.key).value().shard] = record.mod_revision;
  return out;
}

result<folder_page> set_access::list(const folder_query& query) const {
  constexpr std::uint64_t limit_max = 1'000;
  if (!sql::has_items(query.kind))
    return make_error(errc::invalid_argument, "The database has no such items.");
  sql::list_query listing{sql::kind_of(query.kind), query.entity};
  listing.limit = std::clamp<std::uint64_t>(query.limit, 1, limit_max);
  if (!query.is_prefix)
    listing.shard = shard_of(query.entity, sql::set_shard_count);
  if (!query.cursor.empty())
    listing.after = sql::item_of(keys, query.cursor);
  if (!query.cursor.empty() && (!listing.after || listing.after->kind != listing.kind))
    return make_error(errc::invalid_argument, "The cursor isn't from this listing.");
  const auto found = read(
    {.shards = listing.shard ? std::set{*listing.shard} : all_sql_shards(), .listing = listing});
  if (!found)
    return found.error();
  folder_page out;
  std::size_t bytes = 0;
  for (const auto& item : found->items.listing.items) {
    if (bytes >= sql::page_bytes) // Long keys must not exceed the limit of a call.
      break;
    out.next = sql::store_key_of(keys, item.key);
    bytes += out.next.size() + item.value.size();
    if (item.key.entity.starts_with(query.entity))
      out.records.push_back({out.next, item.value});
  }
  if (!found->items.listing.has_more && bytes < sql::page_bytes)
    out.next.clear();
  for (const auto& [shard, stored] : found->items.positions)
    out.ends.push_back({shard, stored.reached});
  return out;
}

// -- the database ---------------------------------------------------------------------------------

result<sql::item_reply> set_access::execute(sql::item_request request) const {
  if (auto* records = std::get_if<sql::apply_request>(&request);
      records != nullptr && !records->writes.empty())
    io.add_json(*records);
  auto reply = io.database.execute(set, request);
  return reply && !reply->failures.empty() ? reply->failures.begin()->second : std::move(reply);
}

result<void> set_access::apply(sql::apply_request request) const {
  const auto shard_count = request.moves.size();
  if (shard_count == 0)
    return {};
  const auto reply = execute(std::move(request));
  if (!reply)
    return reply.error();
  return reply->applied.size() == shard_count ? result<void>{} : concurrent_change_error();
}

/// Runs the `recovery` of a host, and serves its requests one by one.
result<std::map<std::uint32_t, std::string>> set_access::catch_up(
  const std::set<std::uint32_t>& shards, const fingerprint& cluster) const {
  delivery_clock clock{base::backoff{1'000, 600'000}};
  clock.set(now());
  effects output;
  std::uint64_t last_request = 0;
  sql::context shared{{cluster}, {set, keys, sql::set_shard_count, 0, clock, output, last_request}};
  sql::recovery recoveries{shared, [](std::uint32_t) {}};
  for (const auto shard : shards)
    shared.acquire(shard, {});
  std::map<std::uint32_t, std::string> out;
  while (!shared.shards().empty()) {
    recoveries.advance();
    auto sent = std::exchange(output, {});
    for (const auto& [id, request] : sent.requests)
      shared.on_reply(id, io.store(request));
    for (auto& [id, request] : sent.item_requests)
      shared.on_reply(id, execute(std::move(request)));
    for (const auto shard : shards) {
      const auto* status = shared.find(shard);
      const auto* refusal = status != nullptr ? status->refusal() : nullptr;
      if (refusal != nullptr && refusal->code != errc::precondition_failed)
        return *refusal;
      if (refusal != nullptr)
        out[shard] = refusal->message;
      if (refusal != nullptr || shared.is_current(shard))
        shared.release(shard);
    }
  }
  return out;
}

result<void> set_access::await_slots(
  const std::map<std::uint32_t, sql::stored_position>& expected) const {
  constexpr std::uint64_t timeout_ms = 15'000;
  std::map<std::uint32_t, sql::replication_state> first;
  const auto check = [&]() -> result<void> {
    const auto reply = execute(
      sql::check_request{std::ranges::to<std::set>(expected | std::views::keys)});
    if (!reply || reply->positions != expected)
      return reply ? concurrent_change_error() : reply.error();
    result<void> out;
    for (const auto& [shard, server] : reply->replication) {
      auto& awaited = first.try_emplace(shard, server).first->second;
      if (awaited.server != server.server)
        awaited = server;
      if (!server.has_replicated(awaited))
        out = make_error(errc::not_ready, "The set waits for the replication slot '"
                                            + server.slot->name
                                            + "'. Let its standby catch up, or drop the slot.");
    }
    return out;
  };
  const auto is_waiting = [](const result<void>& x) {
    return !x && x.error().code == errc::not_ready;
  };
  const auto done = expected.empty()
                      ? result<void>{}
                      : client_side::retry_for(io.clock, timeout_ms, {5, 500}, check, is_waiting);
  return is_waiting(done) ? make_error(errc::database_unavailable, done.error().message) : done;
}

/// A copy for tests looks like the original's replacement, so it may take over only a database
/// whose owner has declared it a copy.
result<void> set_access::check_takeover(std::uint64_t idle_ms, bool is_copy) const {
  constexpr std::uint64_t quiet_ms = 12'000;
  const auto marker = read_records({txns::keys_only_query(kv::single_key(kv::copy_marker_key))});
  // The roles of earlier releases may lack access to the marker.
  if (!marker && marker.error().code != errc::permission_denied)
    return marker.error();
  if (marker && !marker->empty() && !is_copy)
    return make_error(
      errc::precondition_failed,
      "This cluster is a copy for tests, and the database may be the original's. Restore a dump into a new database, and declare that new database a copy: COMMENT ON DATABASE name IS 'quorate copy'.");
  if (idle_ms < quiet_ms && !is_copy)
    return make_error(
      errc::precondition_failed,
      "Another cluster has used this database within the last 12 seconds. If that cluster has stopped, repeat the command. A copy for tests needs its own database.");
  return {};
}

// -- the store ------------------------------------------------------------------------------------

result<std::vector<kv::record>> set_access::read_records(
  const std::vector<kv::txn_step>& queries) const {
  return sharding::records_in(io.store(sharding::grouped_read(queries)));
}

result<kv::range_reply> set_access::read_range(kv::range_query query) const {
  return sharding::to_range_reply(
    io.store({kv::store_request{kv::range_request{std::move(query)}}}));
}

result<stored_set> set_access::read_ends(const std::set<std::uint32_t>& shards,
                                         std::vector<kv::txn_step> queries) const {
  queries.emplace_back(txns::key_value_query(kv::single_key(keys.control())));
  for (const auto shard : shards)
    queries.emplace_back(journal.last_key(shard));
  const auto reply = io.store(sharding::grouped_read(queries));
  auto records = sharding::records_in(reply);
  auto editor = records ? set_editor::from(set, *records) : records.error();
  if (!editor)
    return editor.error();
  stored_set out{std::move(*editor), std::move(*records),
                 std::get<kv::txn_read_reply>(*reply).store_revision};
  for (const auto& record : out.records)
    if (const auto end = journal.parse(record.key))
      out.ends[end->shard] = end->content;
  return out;
}

result<stored_set> set_access::read_store() const {
  auto queries = set_editor::queries(set);
  queries.append_range(sharding::restriction_queries(sharding::shard_keys{set}));
  queries.append_range(sql::layout_queries(keys));
  queries.emplace_back(txns::keys_only_query(keys.commit_markers()));
  queries.emplace_back(txns::key_value_query(kv::single_key(keys.attachment_progress())));
  for (const auto& range : former::key_ranges(keys))
    queries.emplace_back(txns::key_value_query(range));
  for (const auto kind : sql::item_folders)
    queries.emplace_back(txns::first_key_query(range_of(keys, kind, {})));
  return read_ends(all_sql_shards(), std::move(queries));
}

result<stored_set> set_access::read_without_hosts(std::uint64_t timeout_ms) const {
  std::optional<std::string> host; // A read that fails at the caller's deadline leaves it set.
  const auto read_once = [&] {
    auto found = read_store();
    if (found || found.error().code != errc::deadline_exceeded)
      host = found ? find_host(set, *found) : std::nullopt;
    return found;
  };
  auto out = client_side::retry_for(io.clock, timeout_ms, sharding::request_backoff, read_once,
                                    [&](const result<stored_set>& x) { return x && host; });
  if (host)
    return make_error(errc::precondition_failed,
                      "The set is hosted by " + *host
                        + ". Stop all of its hosts first; their nodes may keep running.");
  return out;
}

std::vector<kv::comparison> set_access::has_stayed_idle(const stored_set& before) const {
  auto ranges = former::key_ranges(keys);
  ranges.push_back(keys.commit_markers());
  ranges.push_back(kv::single_key(keys.control()));
  std::vector out{
    has_no_new_key(kv::prefix_range(sharding::shard_keys{set}.ownership_prefix()), {})};
  for (auto& range : ranges)
    out.push_back({std::move(range),
                   kv::compare_target::modified,
                   kv::relation::less,
                   before.read_at.value + 1,
                   {}});
  return out;
}

result<revision> set_access::write(kv::txn transaction) const {
  const auto changed = sharding::to_change_result(io.store({kv::change{std::move(transaction)}}));
  if (!changed)
    return changed.error();
  return changed->results.blocks.at(0).succeeded ? result<revision>{changed->at_revision}
                                                 : concurrent_change_error();
}

result<void> set_access::erase(kv::key_range range, revision control) const {
  auto query = txns::keys_only_query(std::move(range));
  query.limit = 5'000; // Half of a step's work budget (ADR 41).
  for (;;) {
    const auto page = read_range(query);
    if (!page || page->range.records.empty())
      return page ? result<void>{} : page.error();
    const auto end = page->range.records.back().key + '\0';
    const auto written = write(
      txns::single_block_txn({{txns::mod_revision_equals(keys.control(), control)},
                              {kv::erase_step{{std::exchange(query.keys.from, end), end}}},
                              {}}));
    if (!written)
      return written.error();
  }
}

result<void> set_access::erase_leftovers() const {
  const auto store = read_store();
  if (!store || !store->editor.database().is_in_sql())
    return store ? concurrent_change_error() : store.error();
  auto ranges = leftover_ranges(keys);
  std::erase_if(ranges, [&](const kv::key_range& x) { return !store->last_change(x); });
  if (ranges.empty())
    return {};
  const auto control = write(store->editor.set_database(store->editor.database(), {}));
  result<void> done = control ? result<void>{} : control.error();
  for (const auto& range : ranges)
    done = done ? erase(range, *control) : done;
  return done;
}

} // namespace quorate::durable
