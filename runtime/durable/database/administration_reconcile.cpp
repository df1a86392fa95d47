// The part of `database_administrator` that audits the rows, and rolls them back.
#include "runtime/base/mutants.hpp"
#include "runtime/base/random.hpp"
#include "runtime/durable/database/administration.hpp"
#include "runtime/durable/database/marks.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

namespace quorate::durable {

namespace {

result<void> check_rollback(const set_binding& binding, const attachment& restored, revision target,
                            bool accepts_loss) {
  if (binding.owner != timeline_of(restored)
      && (binding.former_cluster != restored.cluster || binding.former_revision < target))
    return make_error(
      errc::precondition_failed,
      "The database was rolled back for another restore, and lacks the rows of this backup. Restore a copy of the database from before that rollback.");
  if (binding.pruned_revision > target && !accepts_loss)
    return make_error(
      errc::precondition_failed,
      "The backup is older than the database's retention of superseded rows. Restore an older copy of the database, keep the newer states with 'quorate entity adopt', or accept the loss of evicted states.");
  return {};
}

std::string describe_loss(const std::set<std::uint32_t>& partitions, std::int64_t missing_rows) {
  std::string numbers;
  for (const auto partition : partitions)
    numbers += (numbers.empty() ? "" : ", ") + std::to_string(partition);
  return "The database lacks evicted states of " + std::to_string(partitions.size())
         + " of the set's 64 partitions (" + numbers + ")."
         + (missing_rows > 0
              ? " Missing rows, current or superseded: " + std::to_string(missing_rows) + '.'
              : "")
         + " Check its URL, restore a newer copy of the database, or accept the loss.";
}

std::string describe_newer_rows(const std::vector<std::string>& entities) {
  return "Rows that are newer than their states in the store: " + std::to_string(entities.size())
         + ". The table of states is from another history of the set, or another program writes to it."
           " Restore the right table, or accept the loss of those rows.";
}

} // namespace

/// Hosts may keep running: the database keeps each evicted row after a newer row has replaced it,
/// so it can sum up the rows for a past revision of the store.
result<database_administrator::audit_result> database_administrator::audit(
  const snapshot& current, const bind_request& planned) const {
  constexpr std::uint64_t page_keys_max = 10'000;
  const auto as_of = planned.as_of;
  audit_request request{current.marks, as_of, {}, planned.binding.owner};
  auto page = txns::keys_only_query({});
  page.at_revision = current.at;
  page.limit = page_keys_max;
  const auto listed = visit_states(page, [&](const kv::range_reply& states) {
    for (const auto& record : states.range.records) {
      const auto key = keys_.entity_of(folder::state, record.key).value_or("");
      request.residents[key] = {record.create_revision, record.mod_revision};
    }
    return result<void>{};
  });
  auto found = listed ? io_.database(std::move(request)) : listed.error();
  if (!found)
    return found.error();
  if (found->binding.value_or(set_binding{}).owner != planned.expected)
    return database_changed_error();
  audit_result out;
  out.missing = missing_marks(current.marks, found->marks);
  auto lossy = partitions_of(out.missing);
  std::int64_t missing_rows = 0;
  for (std::uint32_t partition = 0; partition < partition_count; ++partition) {
    const auto& rows = found->audits[partition];
    const auto difference = evicted_digest(current.marks, partition) - rows.evicted;
    const bool has_baseline = rows.audited_from && *rows.audited_from <= as_of;
    const bool is_pruned = rows.pruned_revision > as_of;
    const bool rolls_back = planned.change == row_change::roll_back;
    // Hosts ignore the rows of a partition without marks, but only until its first eviction. With a
    // new mark, the rows that the operator accepts count at once.
    if (rows.evicted.count != 0 && (rolls_back || !is_pruned)
        && marks_in(current.marks, partition).empty())
      out.missing[{partition, base::random{io_.cluster.high ^ current.at.value}.next()}] = {1};
    if (is_pruned && rolls_back) {
      lossy.insert(partition);
    } else if (has_baseline
               && (difference == rows.baseline || mutated(mutant::database_audit_skipped))) {
      continue;
    } else if (is_pruned) {
      // With a short retention, the hosts have pruned rows that were evicted during the audit.
      ++out.outcome.unaudited_partitions;
      continue;
    } else if (has_baseline) {
      lossy.insert(partition);
      missing_rows += static_cast<std::int64_t>((difference - rows.baseline).count);
    } else {
      ++out.outcome.unaudited_partitions;
    }
    out.baselines[partition] = difference;
  }
  out.outcome.lossy_partitions = static_cast<std::uint32_t>(lossy.size());
  out.outcome.states = found->states;
  out.outcome.states_without_json = found->states_without_json;
  for (const auto& [key, row] : found->versions)
    out.newer_rows.push_back(key);
  out.foreign_witnesses = found->foreign_witnesses;
  out.outcome.replaced_rows = out.newer_rows.size();
  out.loss = lossy.empty() ? "" : describe_loss(lossy, missing_rows);
  return out;
}

result<bind_request> database_administrator::plan_binding(const comparison& compared,
                                                          const reconcile_options& allowed) const {
  const auto& attached = compared.store.editor.database();
  if (!attached.uses_database() && compared.fit == database_fit::foreign)
    return make_error(
      errc::precondition_failed,
      "The database has the set '" + set_
        + "', but the store has never attached it: the set is younger than the backup, or belongs to another cluster. In the first case, keep its states with 'quorate entity adopt', or delete its rows as after a detachment.");
  if (!attached.uses_database())
    return not_attached_error();
  if (compared.fit == database_fit::foreign)
    return make_error(errc::precondition_failed, fit_error(compared.fit, set_).message);
  const auto binding = compared.found.binding.value_or(set_binding{});
  bind_request out{binding.owner,
                   {{io_.cluster, attached.generation},
                    attached.id,
                    binding.former_cluster,
                    binding.former_revision},
                   row_change::none,
                   compared.store.at};
  if (compared.fit != database_fit::newer)
    return out;
  if (const auto own = check_own_database(compared.found); !own)
    return own.error();
  const auto target = common_revision(compared.store);
  const bool has_same_cluster = binding.owner.cluster == io_.cluster;
  if (const auto possible = check_rollback(binding, attached, target, allowed.accept_loss);
      !possible)
    return possible.error();
  out.as_of = target;
  // An interrupted command has rolled the database back, and may still update the store.
  if (has_same_cluster && binding.newest_revision <= target && binding.former_revision == target) {
    out.binding.owner = binding.owner;
    return out;
  }
  if (const auto idle = check_idle(binding); !idle)
    return idle.error();
  if (!allowed.roll_back)
    return make_error(
      errc::precondition_failed,
      "The store has been restored or recovered. The database has to be rolled back to revision "
        + std::to_string(target.value)
        + ", which deletes all newer rows. 'quorate entity adopt' keeps those rows instead.");
  if (has_same_cluster)
    out.binding.owner.generation = binding.owner.generation + 1;
  out.binding.former_cluster = attached.cluster;
  out.binding.former_revision = target;
  out.change = row_change::roll_back;
  return out;
}

/// Writes the entities' states again, so that their next exports replace the rows.
result<void> database_administrator::outdate_rows(const snapshot& current,
                                                  const std::vector<std::string>& entities) const {
  for (const auto& entity : entities) {
    const auto key = keys_.key(folder::state, entity);
    const auto stored = read_records({txns::key_value_query(kv::single_key(key))});
    if (!stored)
      return stored.error();
    for (const auto& state : *stored)
      if (auto written = write_while_unchanged(
            current, {{{txns::mod_revision_equals(key, state.mod_revision)},
                       {txns::put(key, state.value)},
                       {}}});
          !written)
        return written;
  }
  return {};
}

/// The rollback of incomplete tables may change their sums, so the new baselines come from another
/// audit. No host exports meanwhile.
result<void> database_administrator::bind_restored(const snapshot& current,
                                                   const bind_request& request) const {
  if (auto bound = bind(request);
      !bound || request.baselines.empty() || request.change != row_change::roll_back)
    return bound;
  bind_request correction{request.binding.owner, request.binding, row_change::none, request.as_of};
  const auto audited = audit(current, correction);
  if (!audited)
    return audited.error();
  for (const auto& baseline : audited->baselines)
    if (request.baselines.count(baseline.first) != 0)
      correction.baselines.insert(baseline);
  return correction.baselines.empty() ? result<void>{} : bind(correction);
}

result<reconcile_outcome> database_administrator::reconcile(
  const reconcile_options& allowed) const {
  const auto compared = compare();
  auto request = compared ? plan_binding(*compared, allowed) : compared.error();
  auto audited = request ? audit(compared->store, *request) : request.error();
  if (!audited)
    return audited.error();
  if (!audited->loss.empty() && !allowed.accept_loss)
    return make_error(errc::precondition_failed, audited->loss);
  if (!audited->newer_rows.empty() && !allowed.accept_loss)
    return make_error(errc::precondition_failed, describe_newer_rows(audited->newer_rows));
  if (const auto outdated = outdate_rows(compared->store, audited->newer_rows); !outdated)
    return outdated.error();
  request->assumed = audited->missing;
  request->baselines = audited->baselines;
  request->audited_witnesses = audited->foreign_witnesses;
  const auto& attached = compared->store.editor.database();
  const auto update_store = [&] {
    const auto changed = change(attached, [&](attachment& next, const snapshot&) {
      next.cluster = io_.cluster;
      next.generation = request->binding.owner.generation;
      kv::txn_block block{{}, {txns::put(horizon_key(keys_), {})}, {}};
      for (const auto& [id, mark] : request->assumed)
        if (compared->store.marks.count(id) == 0)
          block.then.push_back(txns::put(mark_key(keys_, id), mark_value(mark)));
      return block;
    });
    return changed ? result<void>{} : changed.error();
  };
  // Running hosts must end their sessions before the database assumes marks of those sessions.
  // After a restore no host has a session, and none may start one before the rollback.
  const bool is_restored = request->binding.owner != timeline_of(attached);
  auto done = is_restored ? bind_restored(compared->store, *request) : update_store();
  if (done)
    done = is_restored ? update_store() : bind(*request);
  if (!done)
    return done.error();
  if (request->change == row_change::roll_back)
    audited->outcome.rolled_back_to = request->as_of;
  return audited->outcome;
}

} // namespace quorate::durable
