// Makes the database and the store of a set match: by applying the journal, or, in an adoption, by
// replacing the journal.
#include "runtime/durable/database/administration.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/restriction.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace quorate::durable {

namespace {

using position_map = std::map<std::uint32_t, sql::stored_position>;

result<position_map> read_positions(const set_access& access) {
  auto reply = access.execute(sql::check_request{all_sql_shards()});
  return reply ? result<position_map>{std::move(reply->positions)} : reply.error();
}

/// Applies the journal of a set in SQL, if this cluster may. Returns the shards that still don't
/// match, and the causes.
result<std::map<std::uint32_t, std::string>> compare_shards(const set_access& access,
                                                            const stored_set& store) {
  const auto positions = read_positions(access);
  if (!positions)
    return positions.error();
  std::vector<std::pair<fingerprint, std::set<std::uint32_t>>> by_cluster{{access.io.cluster, {}}};
  for (const auto shard : all_sql_shards()) {
    const auto cluster = positions->contains(shard) ? positions->at(shard).cluster
                                                    : access.io.cluster;
    const auto known = std::ranges::find(by_cluster, cluster,
                                         [](const auto& x) { return x.first; });
    (known != by_cluster.end() ? *known
                               : by_cluster.emplace_back(cluster, std::set<std::uint32_t>{}))
      .second.insert(shard);
  }
  if (by_cluster.size() > 1) {
    const auto found = access.execute(sql::summary_request{});
    // After a partial takeover, the use may be that of this cluster.
    const auto is_partial = found
                            && std::ranges::contains(*positions | std::views::values,
                                                     access.io.cluster,
                                                     &sql::stored_position::cluster);
    const auto allowed = found ? access.check_takeover(is_partial ? sql::no_time
                                                                  : found->summary.idle_ms,
                                                       found->summary.is_copy)
                               : found.error();
    if (!allowed)
      return allowed.error();
  }
  std::map<std::uint32_t, std::string> out;
  for (const auto& [cluster, shards] : by_cluster) {
    auto causes = store.editor.database().is_in_sql() ? access.catch_up(shards, cluster)
                                                      : std::map<std::uint32_t, std::string>{};
    if (!causes)
      return causes.error();
    out.merge(*causes);
  }
  return out;
}

/// Gives all positions to this cluster, and then lets its hosts join.
result<void> take_over(const set_access& access) {
  auto positions = read_positions(access);
  if (!positions)
    return positions.error();
  for (auto& [first_shard, first] : *positions) {
    sql::apply_request request{.cluster = access.io.cluster, .former_cluster = first.cluster};
    for (auto& [shard, stored] : *positions)
      if (stored.cluster == request.former_cluster && stored.cluster != request.cluster) {
        request.moves[shard] = {stored.reached, stored.reached};
        stored.cluster = request.cluster;
      }
    if (auto rebound = access.apply(std::move(request)); !rebound)
      return rebound;
  }
  const auto store = access.read_store();
  if (!store)
    return store.error();
  auto attached = store->editor.database();
  if (!attached.is_in_sql()
      || std::exchange(attached.cluster, access.io.cluster) == access.io.cluster)
    return {};
  const auto written = access.write(store->editor.set_database(attached, {}));
  return written ? result<void>{} : written.error();
}

std::string describe_adoption(const stored_set& store, const position_map& positions,
                              const std::set<std::uint32_t>& shards) {
  if (!store.editor.database().is_in_sql())
    return "The store doesn't have the set in SQL, so it lacks the messages, questions and jobs that belong to these states. Any states, rows and reminders of the set in the store are deleted.";
  std::size_t absent = 0;
  std::size_t older = 0;
  for (const auto shard : shards)
    if (!positions.contains(shard))
      ++absent;
    else if (store.ends.contains(shard)
             && positions.at(shard).reached.offset < store.ends.at(shard).offset)
      ++older;
  const auto sentence = [](std::size_t count, const char* text) {
    return count != 0 ? "In " + std::to_string(count) + " of the set's 64 shards, " + text + ' '
                      : "";
  };
  return sentence(absent,
                  "the database has no position, so it has lost all or some of their entities.")
         + sentence(older,
                    "the database is older than the store, so acknowledged changes are lost.")
         + sentence(
           shards.size() - absent - older,
           "the database is newer than the store, so messages, questions and jobs may repeat, or are lost.")
         + "Earlier backups of the store no longer match the database.";
}

/// Makes the journals of `shards` end at their positions, and pauses the set.
result<void> replace_journals(const set_access& access, const stored_set& store,
                              const position_map& adopted) {
  const auto& journal = access.journal;
  auto attached = store.editor.database();
  auto block = attached.is_in_sql() ? kv::txn_block{}
                                    : sharding::restrict_set(sharding::shard_keys{access.set},
                                                             store.records, sql_layout);
  auto done = block ? access.await_slots(adopted) : block.error();
  for (const auto& [shard, end] : store.ends) // One transaction can't delete a long journal.
    if (done && adopted.contains(shard))
      done = access.erase(journal.before(shard, end.offset), store.editor.control_revision());
  if (!done)
    return done;
  if (!attached.is_in_sql()) {
    block->conditions.append_range(access.has_stayed_idle(store));
    attached = {attachment_phase::in_sql, {}, attached.generation + 1};
  }
  block->then.push_back(txns::erase(access.keys.reserve_claim({}))); // The store may be full.
  block->then.push_back(journal.record_pruning(0, access.io.wall_ms()));
  if (!store.editor.is_paused()) // The health check reports this pause like that of a restore.
    block->then.push_back(txns::put(std::string{kv::restored_set_keys} + access.set, {}));
  auto transaction = store.editor.set_database(attached, *block, true);
  for (const auto& [shard, stored] : adopted) {
    const auto end = store.ends.find(shard);
    const auto origin = journal.key(shard, stored.reached);
    const auto all = journal.all(shard);
    transaction.blocks.front().conditions.push_back(has_no_new_key(
      end != store.ends.end() ? journal.from(shard, end->second.offset + 1) : all, {}));
    txns::nest_block(transaction, 0,
                     {{},
                      {kv::erase_step{{all.from, origin}}, kv::erase_step{{origin + '\0', all.to}},
                       txns::put(origin, {})},
                      {}});
  }
  const auto written = access.write(std::move(transaction));
  return written ? result<void>{} : written.error();
}

result<void> adopt_shards(const set_access& access, const stored_set& store,
                          const std::set<std::uint32_t>& shards, std::uint64_t seed) {
  const auto bound = access.execute(
    sql::bind_request{shards, {{attached_offset, seed}, access.io.cluster}});
  auto adopted = bound ? read_positions(access) : bound.error();
  if (!adopted)
    return adopted.error();
  std::erase_if(*adopted, [&](const auto& x) { return !shards.contains(x.first); });
  return replace_journals(access, store, *adopted);
}

} // namespace

result<void> check_reconciliation(const set_access& access) {
  const auto store = access.read_store();
  const auto is_attached = store ? require_sql(access.set, store->editor.database())
                                 : store.error();
  const auto causes = is_attached ? compare_shards(access, *store) : is_attached.error();
  if (!causes)
    return causes.error();
  if (causes->empty())
    return {};
  return make_error(errc::precondition_failed,
                    "The database doesn't match the store in " + std::to_string(causes->size())
                      + " of the set's 64 shards. " + causes->begin()->second);
}

result<void> reconcile_set(const set_access& access) {
  const auto checked = check_reconciliation(access);
  return checked ? take_over(access) : checked;
}

result<adoption_report> adopt_set(const set_access& access, bool accepts_loss, std::uint64_t seed) {
  const auto store = access.read_store();
  const auto causes = store ? compare_shards(access, *store) : store.error();
  const auto positions = causes ? read_positions(access) : causes.error();
  if (!positions)
    return positions.error();
  const auto attached = store->editor.database();
  const auto is_whole = [](const sql::stored_position& x) {
    return x.reached.offset >= attached_offset;
  };
  if (!attached.is_in_sql()
      && (positions->empty() || !std::ranges::all_of(*positions | std::views::values, is_whole)))
    return require_sql(access.set, attached).error();
  const auto shards = attached.is_in_sql() ? std::ranges::to<std::set>(*causes | std::views::keys)
                                           : all_sql_shards();
  adoption_report out{!shards.empty(), 0, static_cast<std::uint32_t>(shards.size())};
  if (out.changed) {
    auto counted = access.execute(sql::summary_request{true});
    if (!counted)
      return counted.error();
    out.states = counted->summary.totals[sql::item_kind::state].count;
    out.losses = describe_adoption(*store, *positions, shards);
    if (!accepts_loss)
      return make_error(errc::precondition_failed, "The set would continue from the "
                                                     + std::to_string(out.states)
                                                     + " states in the database. " + out.losses
                                                     + " To continue, accept the loss.");
  }
  auto done = out.changed ? adopt_shards(access, *store, shards, seed) : result<void>{};
  if (done && accepts_loss)
    done = take_over(access);
  if (done && accepts_loss)
    done = access.erase_leftovers();
  return done ? result<adoption_report>{std::move(out)} : done.error();
}

} // namespace quorate::durable
