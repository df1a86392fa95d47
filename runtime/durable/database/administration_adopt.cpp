// The part of `database_administrator` that makes a store continue from the database's states.
#include "runtime/base/random.hpp"
#include "runtime/durable/database/administration.hpp"
#include "runtime/durable/database/marks.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/restriction.hpp"

namespace quorate::durable {

namespace {

error unconfirmed_adoption_error(const adoption_outcome& planned) {
  const auto behind = "The database also lacks evicted states of "
                      + std::to_string(planned.lossy_partitions) + " of the set's 64 partitions. ";
  return make_error(
    errc::precondition_failed,
    "The adoption would take over " + std::to_string(planned.states) + " states from the database, "
      + std::to_string(planned.replaced_states) + " of which replace other states in the store. "
      + (planned.lossy_partitions != 0 ? behind : "")
      + "It loses unexported changes, and all reminders, expiries, messages, jobs and idempotency keys that the store lacks. Those in a restored store may repeat work. "
        "States may be from different moments, and earlier backups no longer fit the database. To continue, dump the database, and accept the loss.");
}

} // namespace

result<adoption_outcome> database_administrator::adopt(bool accepts_loss) const {
  auto compared = compare();
  if (!compared)
    return compared.error();
  if (compared->fit == database_fit::matching || compared->fit == database_fit::unused)
    return adoption_outcome{};
  if (compared->fit == database_fit::missing || compared->fit == database_fit::outdated)
    return make_error(errc::precondition_failed, fit_error(compared->fit, set_).message);
  auto& current = compared->store;
  const auto attached = current.editor.database();
  const auto binding = compared->found.binding.value_or(set_binding{});
  const bool is_repetition = binding.owner.cluster == io_.cluster
                             && binding.owner.generation > attached.generation
                             && !binding.former_cluster && !binding.newest_revision;
  if (const auto idle = check_idle(binding); !idle && compared->found.binding && !is_repetition)
    return idle.error();
  const auto restriction = restrict_if_unattached(current);
  const auto rows = restriction ? io_.database(audit_request{current.marks}) : restriction.error();
  if (!rows)
    return rows.error();
  const bool is_related = attached.uses_database()
                          && (binding.id == attached.id
                              || (!compared->found.binding && !rows->marks.empty()));
  if (!is_related && !is_repetition && !current.marks.empty())
    return make_error(
      errc::precondition_failed,
      "The store has evicted states to another database, or before an earlier adoption. Check the URL, or adopt this database's states into a new store.");
  adoption_outcome out{true, rows->states};
  out.lossy_partitions = static_cast<std::uint32_t>(
    partitions_of(missing_marks(current.marks, rows->marks)).size());
  const auto common = is_repetition ? adopted_revision
                      : is_related  ? common_revision(current)
                                    : revision{};
  auto done = replace_residents(current, common, accepts_loss, out);
  if (done)
    done = accepts_loss ? take_over(current, binding) : unconfirmed_adoption_error(out);
  return done ? result<adoption_outcome>{out} : done.error();
}

result<kv::txn_block> database_administrator::restrict_if_unattached(
  const snapshot& current) const {
  if (current.editor.database().uses_database())
    return kv::txn_block{};
  auto out = sharding::restrict_set(sharding::shard_keys{set_}, current.records);
  if (!out)
    return make_error(out.error().code,
                      out.error().message + " Start the set's hosts with the database first.");
  return out;
}

/// A row replaces a resident state, unless the row belongs to the `common` history.
result<void> database_administrator::replace_residents(snapshot& current, revision common,
                                                       bool writes,
                                                       adoption_outcome& counts) const {
  constexpr std::uint64_t page_keys_max = 100; // A transaction has at most 128 steps.
  kv::range_query page;
  page.limit = page_keys_max;
  return visit_states(page, [&](const kv::range_reply& states) -> result<void> {
    load_request request;
    std::map<std::string, shared_bytes> stored;
    for (const auto& record : states.range.records) {
      request.keys.push_back(keys_.entity_of(folder::state, record.key).value_or(""));
      stored[request.keys.back()] = record.value;
    }
    const auto found = io_.database(request);
    if (!found)
      return found.error();
    for (auto next = found->rows.begin(); next != found->rows.end();) {
      kv::txn_block block;
      for (std::size_t bytes = 0; next != found->rows.end() && bytes < write_bytes_target; ++next) {
        const auto state = next->state.empty() ? shared_bytes::copy_of(tombstone) : next->state;
        if (next->modified <= common || stored[next->key] == state)
          continue;
        bytes += next->key.size() + state.size();
        block.then.push_back(txns::put(keys_.key(folder::state, next->key), state));
      }
      counts.replaced_states += block.then.size();
      if (!writes || block.then.empty())
        continue;
      auto changed = change(current.editor.database(),
                            [&](attachment&, const snapshot&) { return block; });
      if (!changed)
        return changed.error();
      current = std::move(*changed);
    }
    return {};
  });
}

/// Binds the database to a new timeline, and then attaches it with a mark in every partition.
result<void> database_administrator::take_over(const snapshot& current,
                                               const set_binding& former) const {
  const auto& attached = current.editor.database();
  const timeline owner{io_.cluster, std::max(former.owner.generation, attached.generation) + 1};
  base::random rng{former.id ^ io_.cluster.high ^ current.at.value};
  bind_request request{former.owner, {owner, rng.next()}, row_change::adopt, {}, current.marks};
  const auto session = rng.next();
  for (std::uint32_t partition = 0; partition < partition_count; ++partition)
    request.assumed[{partition, session}] = {1};
  const auto bound = bind(request);
  auto rows = bound ? io_.database(audit_request{request.assumed, adopted_revision})
                    : bound.error();
  if (!rows)
    return rows.error();
  if (const auto missing = missing_marks(request.assumed, rows->marks); !missing.empty())
    return database_behind_error(partitions_of(missing).size());
  const auto changed = change(attached, [&](attachment& next, const snapshot& before) {
    next = {attachment_phase::attached, owner.cluster, owner.generation, request.binding.id};
    auto block = restrict_if_unattached(before);
    for (std::uint32_t partition = 0; block && partition < partition_count; ++partition) {
      const auto added = rows->audits[partition].evicted - evicted_digest(before.marks, partition);
      block->then.push_back(
        txns::put(mark_key(keys_, {partition, session}), mark_value({1, true, added})));
    }
    if (block)
      block->then.push_back(txns::put(horizon_key(keys_), {}));
    return block;
  });
  return changed ? result<void>{} : changed.error();
}

} // namespace quorate::durable
