#include "runtime/durable/sql/journal_writer.hpp"

#include "runtime/base/debug_check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/durable/group_commit.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace quorate::durable::sql {

// -- admission ------------------------------------------------------------------------------------

bool journal_writer::has_items(const change_set& changes) const {
  const auto is_of_item = [this](const std::string& key) { return is_item(context_.keys, key); };
  return std::ranges::any_of(changes.writes, is_of_item, &key_write::key)
         || std::ranges::any_of(changes.erased_ranges, is_of_item, &kv::key_range::from);
}

bool journal_writer::accepts(const change_set& changes) const {
  return (context_.is_current(changes.shard.first) && !is_blocked_) || !has_items(changes);
}

bool journal_writer::refuses(const change_set& changes) const {
  return refuses(changes.shard.first) && has_items(changes);
}

bool journal_writer::refuses(std::uint32_t shard) const {
  const auto* status = context_.find(shard);
  return is_blocked_ || (status != nullptr && status->refusal() != nullptr);
}

// -- a batch --------------------------------------------------------------------------------------

void journal_writer::encode(std::vector<kv::txn_step>& steps) {
  QUORATE_DEBUG_CHECK(!is_in_flight_, "set", context_.set);
  batch_.clear();
  started_ms_ = context_.now_ms();
  for (auto& [shard, changes] : take_items(context_.keys, context_.shard_count, steps)) {
    QUORATE_CHECK(context_.is_current(shard), "shard", shard);
    const auto& status = *context_.find(shard);
    for (auto& write : changes.writes)
      write.retention_ms = write.key.kind == item_kind::reply ? context_.reply_retention_ms : 0;
    const auto end = append_record(context_.journal, shard, status.end, changes, steps);
    batch_[shard] = {status.token, {status.end, end}, std::move(changes)};
    context_.expect(shard, end);
  }
}

shard_status* journal_writer::status_of(std::uint32_t shard) const {
  auto* status = context_.find(shard);
  return status != nullptr && status->token == batch_.at(shard).token ? status : nullptr;
}

void journal_writer::on_committed(revision committed) {
  auto request = context_.start_apply();
  for (auto& [shard, record] : batch_) {
    const auto* status = status_of(shard);
    if (status == nullptr || has_applied(shard))
      continue;
    record.is_applied = mutated(mutant::sql_reply_before_apply);
    if (!status->is_current || record.is_applied) { // A recovery may have missed the record.
      context_.invalidate(shard);
      continue;
    }
    request.moves[shard] = record.move;
    for (auto& rows : record.changes.erased)
      request.erased.push_back({shard, std::move(rows)});
    for (auto& write : record.changes.writes)
      request.writes.push_back(context_.to_write(shard, std::move(write), committed));
  }
  if (request.moves.empty())
    return;
  is_in_flight_ = true;
  auto shards = std::ranges::to<std::vector>(request.moves | std::views::keys);
  context_.send(std::move(request),
                [this, sent = std::move(shards)](const auto& reply) { on_applied(sent, reply); });
}

void journal_writer::on_applied(const std::vector<std::uint32_t>& shards,
                                const result<item_reply>& reply) {
  is_in_flight_ = false;
  if (!reply)
    return context_.invalidate_current_shards();
  context_.report_refusals(*reply);
  context_.pacing.on_applied(shards.size(), started_ms_, context_.now_ms());
  next_batch_ms_ = context_.pacing.next_start_ms(context_.now_ms());
  for (const auto shard : shards) {
    auto& record = batch_.at(shard);
    auto* status = status_of(shard);
    record.is_applied = reply->applied.contains(shard);
    // A recovery that has started since the commit finds the record by itself.
    if (status == nullptr || !status->is_current || status->end != record.move.from)
      continue;
    if (record.is_applied)
      status->end = record.move.to;
    else
      context_.invalidate(shard);
  }
}

void journal_writer::on_outcome_unknown() {
  for (const auto shard : batch_ | std::views::keys)
    context_.invalidate(shard);
}

bool journal_writer::is_applying() const {
  return is_in_flight_ || std::ranges::any_of(batch_ | std::views::keys, [this](auto shard) {
           const auto* status = status_of(shard);
           return status != nullptr && status->refusal() == nullptr && !has_applied(shard);
         });
}

bool journal_writer::has_applied(std::uint32_t shard) const {
  const auto record = batch_.find(shard);
  if (record == batch_.end() || record->second.is_applied)
    return true;
  const auto* status = status_of(shard);
  return status != nullptr && status->is_current
         && status->end.offset >= record->second.move.to.offset;
}

} // namespace quorate::durable::sql
