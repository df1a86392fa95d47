#include "runtime/durable/database/memory_tables.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/base/text/hex.hpp"
#include "runtime/durable/database/marks.hpp"
#include "runtime/durable/database/row_value.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

row_version version_of(const state_row& row) {
  const auto hash = sharding::hash_position_of(row.key + '@' + std::to_string(row.modified.value)
                                               + '=' + std::string{row.state.view()});
  return {row.modified, row.state.empty() ? 0 : hash};
}

} // namespace

database_reply memory_tables::execute(const database_request& request, std::uint64_t now_ms) {
  now_ms_ = std::max(now_ms_, now_ms);
  return std::visit([this](const auto& x) { return this->run(x); }, request);
}

// -- reading --------------------------------------------------------------------------------------

reached_sequences memory_tables::reached(const export_marks& marks,
                                         const std::optional<timeline>& owner) const {
  reached_sequences out;
  for (const auto& [id, mark] : marks)
    if (mark.has_witness && !mutated(mutant::database_witness_unchecked)) {
      const auto found = states.witnesses.find(id);
      if (found != states.witnesses.end() && (!owner || found->second.owner == *owner))
        out.emplace(id, found->second.sequence);
    } else if (exports.count(id) != 0 && partitions.binding
               && (!owner || partitions.binding->owner == *owner)) {
      out.emplace(id, exports.at(id));
    }
  return out;
}

std::uint64_t memory_tables::checksum_of_foreign_witnesses(const timeline& owner) const {
  std::uint64_t out = 0;
  for (const auto& [id, proof] : states.witnesses)
    if (proof.owner != owner)
      out += sharding::fnv1a(std::to_string(id.first) + '/' + std::to_string(id.second) + '/'
                             + std::to_string(proof.sequence) + '/' + to_string(proof.owner.cluster)
                             + std::to_string(proof.owner.generation));
  return out;
}

database_reply memory_tables::run(const load_request& request) const {
  constexpr std::size_t page_rows_max = 5; // Small, so that simulations see several pages.
  database_reply out;
  out.marks = reached(request.marks, request.owner);
  for (const auto& key : request.keys)
    if (const auto found = states.rows.find(key); found != states.rows.end())
      out.rows.push_back(found->second);
  if (request.cursor)
    for (auto next = states.rows.upper_bound(*request.cursor);
         next != states.rows.end() && out.rows.size() < page_rows_max; ++next) {
      out.rows.push_back(next->second);
      out.cursor = next->first;
    }
  return out;
}

database_reply memory_tables::run(const reminder_query& request) const {
  constexpr std::size_t due_digits = 16;
  std::map<std::string, listed_reminder> by_cursor;
  for (const auto& [key, row] : states.rows)
    if (const auto header = read_row_header(row.state.view());
        header && header->due_ms <= request.until_ms
        && request.partitions.count(partition_of(key)) != 0)
      by_cursor[base::fixed_hex(header->due_ms, due_digits) + key] = {header->due_ms, key};
  database_reply out;
  for (auto next = by_cursor.upper_bound(request.cursor);
       next != by_cursor.end() && out.reminders.size() < request.limit; ++next) {
    out.cursor = next->first;
    out.reminders.push_back(next->second);
  }
  return out;
}

database_reply memory_tables::run(const index_request&) {
  database_reply out;
  out.has_reminder_index = true;
  return out;
}

database_reply memory_tables::run(const binding_query&) const {
  database_reply out;
  out.is_copy = is_copy;
  out.has_rows = !states.rows.empty() || !states.witnesses.empty() || !superseded.empty();
  out.binding = partitions.binding;
  if (!out.binding)
    return out;
  out.binding->idle_ms = now_ms_ - partitions.used_ms;
  for (const auto& [partition, audit] : partitions.audits)
    out.binding->pruned_revision = std::max(out.binding->pruned_revision, audit.pruned_revision);
  for (const auto& [id, proof] : states.witnesses)
    out.binding->newest_revision = std::max(out.binding->newest_revision, proof.newest_revision);
  return out;
}

database_reply memory_tables::run(const audit_request& request) const {
  auto out = run(binding_query{});
  out.marks = reached(request.marks, std::nullopt);
  out.audits = partitions.audits;
  out.foreign_witnesses = checksum_of_foreign_witnesses(request.next_owner);
  const auto add = [&](const state_row& row) {
    auto& sum = out.audits[partition_of(row.key)].evicted;
    const auto stored = request.residents.find(row.key);
    if (row.modified <= request.as_of
        && (stored == request.residents.end() || row.modified < stored->second.created))
      sum = sum + row_digest{1, version_of(row).checksum};
  };
  for (const auto& [key, row] : states.rows)
    if (!row.state.empty()) {
      add(row);
      ++out.states;
      out.states_without_json += row.json.empty() ? 1 : 0;
      const auto header = read_row_header(row.state.view());
      out.states_with_header += header ? 1 : 0;
      out.states_with_rows += header && header->has_rows ? 1 : 0;
    }
  for (const auto& each : superseded)
    add(each.row);
  for (const auto& [key, stored] : request.residents)
    if (const auto row = states.rows.find(key); row != states.rows.end()
                                                && row->second.modified > stored.modified
                                                && row->second.modified <= request.as_of)
      out.versions[key] = {row->second.modified};
  return out;
}

// -- exporting ------------------------------------------------------------------------------------

database_reply memory_tables::run(const export_request& request) {
  database_reply out;
  auto& binding = partitions.binding;
  auto refused = partitions_of(
    missing_marks(request.required, reached(request.required, request.owner)));
  const auto proven = partitions_of(request.required);
  for (const auto& [id, proof] : states.witnesses)
    if (proof.owner != request.owner && proven.count(id.first) == 0)
      refused.insert(id.first);
  if (binding && binding->owner == request.owner && binding->id == request.id)
    for (const auto partition : request.partitions)
      if (refused.count(partition) == 0
          && (partitions.audits.at(partition).pruned_revision <= request.read_at
              || mutated(mutant::database_purge_has_no_floor)))
        out.accepted.insert(partition);
  if (out.accepted.empty())
    return out;
  partitions.used_ms = now_ms_;
  for (const auto& row : request.rows) {
    binding->newest_revision = std::max(binding->newest_revision, row.modified);
    if (out.accepted.count(partition_of(row.key)) != 0)
      write(row, out);
  }
  if (request.retention_ms)
    prune(out.accepted, *request.retention_ms);
  for (const auto partition : out.accepted) {
    if (request.marked.count(partition) == 0)
      continue;
    if (const mark_id id{partition, request.session}; !refuses(partition, {}))
      out.marks[id] = raise_mark(id, request.sequence);
    else
      out.refusals[""] = {false, "A constraint refuses a witness."};
  }
  out.wall_ms = request.keys_to_verify.empty() ? 0 : now_ms_;
  for (const auto& key : request.keys_to_verify)
    if (states.rows.count(key) != 0 && out.accepted.count(partition_of(key)) != 0)
      out.versions[key] = version_of(states.rows.at(key));
  return out;
}

std::uint64_t memory_tables::raise_mark(const mark_id& id, std::uint64_t sequence) {
  exports[id] = std::max(exports[id], sequence);
  auto& proof = states.witnesses.try_emplace(id, witness{partitions.binding->owner}).first->second;
  if (proof.sequence < sequence)
    proof.newest_revision = std::max(proof.newest_revision, partitions.binding->newest_revision);
  return proof.sequence = std::max(proof.sequence, sequence);
}

void memory_tables::write(state_row row, database_reply& reply) {
  if (const auto partition = partition_of(row.key); refuses(partition, row)) {
    row.json.clear();
    const bool is_stored = !refuses(partition, row);
    reply.refusals[row.key] = {is_stored, "A constraint refuses the row."};
    if (!is_stored)
      return;
  }
  reply.versions[row.key] = version_of(row);
  auto& current = states.rows[row.key];
  const bool is_repair = current.modified == row.modified
                         && (current.state != row.state
                             || (current.json.empty() && !row.json.empty()));
  if (current.modified >= row.modified && !is_repair
      && !mutated(mutant::database_older_export_wins))
    return;
  const auto is_current = [&](const superseded_row& x) {
    return x.row.modified == current.modified && x.row.key == current.key;
  };
  if (!current.state.empty() && current.modified < row.created
      && std::none_of(superseded.begin(), superseded.end(), is_current)
      && !mutated(mutant::database_evicted_row_not_kept))
    superseded.push_back(
      {{current.key, current.state, current.modified, {}, current.type, current.json},
       row.created,
       now_ms_});
  row.state = shared_bytes::copy_of(row.state.view()); // The bytes may be part of a large buffer.
  current = {std::move(row), now_ms_};
}

void memory_tables::prune(const std::set<std::uint32_t>& accepted, std::uint64_t retention_ms) {
  const auto prunes = [&](const state_row& row, std::uint64_t since_ms, revision needed_until) {
    const auto partition = partition_of(row.key);
    if (since_ms + retention_ms >= now_ms_ || accepted.count(partition) == 0)
      return false;
    auto& audit = partitions.audits.at(partition);
    audit.pruned_revision = std::max(audit.pruned_revision, needed_until);
    if (!row.state.empty())
      audit.evicted = audit.evicted + row_digest{1, version_of(row).checksum};
    return true;
  };
  for (auto& each : std::exchange(superseded, {}))
    if (!prunes(each.row, each.superseded_ms, each.superseded_by))
      superseded.push_back(std::move(each));
  for (auto next = states.rows.begin(); next != states.rows.end();) {
    const auto& row = next->second;
    next = row.state.empty() && prunes(row, row.written_ms, row.modified) ? states.rows.erase(next)
                                                                          : std::next(next);
  }
}

// -- binding --------------------------------------------------------------------------------------

database_reply memory_tables::run(const bind_request& request) {
  auto before = run(binding_query{});
  const auto former = partitions.binding.value_or(set_binding{});
  const bool adopts = request.change == row_change::adopt;
  const auto foreign = before.foreign_witnesses = checksum_of_foreign_witnesses(
    request.binding.owner);
  const bool is_audited = foreign == 0 || foreign == request.audited_witnesses.value_or(foreign);
  if (former.owner != request.expected || !is_audited
      || (!before.binding && before.has_rows && !adopts))
    return before;
  auto& binding = partitions.binding.emplace(request.binding);
  binding.newest_revision = former.newest_revision;
  partitions.used_ms = now_ms_;
  if (!before.binding || adopts)
    for (std::uint32_t partition = 0; partition < partition_count; ++partition)
      partitions.audits[partition] = {{}, {}, revision{}};
  if (request.change == row_change::roll_back)
    roll_back(request.as_of);
  else if (adopts)
    adopt();
  for (auto& [id, proof] : states.witnesses) {
    proof.owner = binding.owner;
    if (request.change != row_change::none)
      proof.newest_revision = std::min(proof.newest_revision, adopts ? revision{} : request.as_of);
  }
  for (const auto& [id, mark] : request.assumed)
    raise_mark(id, mark.sequence);
  for (const auto& [partition, baseline] : request.baselines) {
    prune_restored_rows(partition);
    partitions.audits.at(partition).baseline = baseline;
    partitions.audits.at(partition).audited_from = request.as_of;
    binding.newest_revision = std::max(binding.newest_revision, request.as_of);
  }
  return run(binding_query{});
}

/// Prunes the superseded copies of current rows, so that those rows can be superseded again.
void memory_tables::prune_restored_rows(std::uint32_t partition) {
  auto& pruned = partitions.audits.at(partition).evicted;
  for (auto& each : std::exchange(superseded, {}))
    if (const auto current = states.rows.find(each.row.key);
        partition_of(each.row.key) == partition && current != states.rows.end()
        && current->second.modified == each.row.modified)
      pruned = pruned + row_digest{1, version_of(each.row).checksum};
    else
      superseded.push_back(std::move(each));
}

void memory_tables::roll_back(revision target) {
  for (auto next = states.rows.begin(); next != states.rows.end();)
    next = next->second.modified > target ? states.rows.erase(next) : std::next(next);
  for (auto& each : std::exchange(superseded, {}))
    if (each.superseded_by <= target)
      superseded.push_back(std::move(each));
    else if (each.row.modified <= target)
      states.rows[each.row.key] = {each.row, now_ms_};
  partitions.binding->newest_revision = std::min(partitions.binding->newest_revision, target);
  for (auto& [partition, audit] : partitions.audits)
    audit.pruned_revision = std::min(audit.pruned_revision, target);
}

void memory_tables::adopt() {
  superseded.clear();
  for (auto& [key, row] : states.rows)
    row.modified = adopted_revision;
  partitions.binding->newest_revision = {};
}

} // namespace quorate::durable
