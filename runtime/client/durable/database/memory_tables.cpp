#include "runtime/client/durable/database/memory_tables.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/client/durable/database/marks.hpp"

#include <algorithm>

namespace quorate::durable {

database_reply memory_tables::execute(const database_request& request, std::uint64_t now_ms) {
  now_ms_ = std::max(now_ms_, now_ms);
  return std::visit([this](const auto& x) { return this->run(x); }, request);
}

database_reply memory_tables::run(const load_request& request) const {
  constexpr std::size_t page_rows_max = 5; // Small, so that simulations see several pages.
  database_reply out;
  if (binding_ && binding_->cluster == request.cluster)
    out.marks = run(binding_query{request.marks}).marks;
  for (const auto& key : request.keys)
    if (const auto found = rows_.find(key); found != rows_.end())
      out.rows.push_back(found->second);
  if (request.cursor)
    for (auto next = rows_.upper_bound(*request.cursor);
         next != rows_.end() && out.rows.size() < page_rows_max; ++next) {
      out.rows.push_back(next->second);
      out.cursor = next->first;
    }
  return out;
}

database_reply memory_tables::run(const export_request& request) {
  database_reply out;
  if (!binding_ || binding_->cluster != request.cluster || binding_->id != request.id)
    return out;
  out.accepted = request.partitions;
  for (const auto partition : partitions_of(missing_marks(request.required, marks_)))
    out.accepted.erase(partition);
  for (const auto partition : out.accepted) {
    auto& sequence = marks_[{partition, request.session}];
    sequence = std::max(sequence, request.sequence);
    used_ms_ = now_ms_;
  }
  const auto is_pruned = [&](const superseded_row& x) {
    if (x.superseded_ms + request.retention_ms >= now_ms_
        || out.accepted.count(partition_of(x.row.key)) == 0)
      return false;
    binding_->pruned_revision = std::max(binding_->pruned_revision, x.superseded_by);
    return true;
  };
  superseded_.erase(std::remove_if(superseded_.begin(), superseded_.end(), is_pruned),
                    superseded_.end());
  for (const auto& row : request.rows)
    if (out.accepted.count(partition_of(row.key)) != 0)
      write(row);
  return out;
}

void memory_tables::write(const state_row& row) {
  auto& current = rows_[row.key];
  if (current.modified >= row.modified && !mutated(mutant::database_older_export_wins))
    return;
  if (!current.state.empty() && current.modified < row.created
      && !mutated(mutant::database_evicted_row_not_kept))
    superseded_.push_back({current, row.created, now_ms_});
  current = row;
  current.state = shared_bytes::copy_of(row.state.view()); // The bytes may be part of a large
                                                           // buffer.
}

database_reply memory_tables::run(const binding_query& request) const {
  database_reply out;
  out.binding = binding_;
  if (out.binding)
    out.binding->idle_ms = now_ms_ - used_ms_;
  for (const auto& [id, sequence] : request.marks)
    if (const auto found = marks_.find(id); found != marks_.end())
      out.marks.insert(*found);
  return out;
}

database_reply memory_tables::run(const bind_request& request) {
  if (binding_ ? binding_->cluster == request.expected : !request.expected) {
    const auto pruned = binding_.value_or(set_binding{}).pruned_revision;
    binding_ = request.binding;
    binding_->pruned_revision = std::min(pruned, request.rollback.value_or(pruned));
    used_ms_ = now_ms_;
    if (request.rollback)
      roll_back(*request.rollback);
    for (const auto& [id, sequence] : request.assumed)
      marks_[id] = std::max(marks_[id], sequence);
  }
  return run(binding_query{request.assumed});
}

void memory_tables::roll_back(revision target) {
  for (auto next = rows_.begin(); next != rows_.end();)
    next = next->second.modified > target ? rows_.erase(next) : std::next(next);
  for (auto& each : std::exchange(superseded_, {}))
    if (each.superseded_by <= target)
      superseded_.push_back(std::move(each));
    else if (each.row.modified <= target)
      rows_.emplace(each.row.key, each.row);
}

} // namespace quorate::durable
