// History compaction, and the store's lease operations.
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/store.hpp"

#include <algorithm>
#include <type_traits>
#include <utility>

namespace quorate::kv {

namespace {

/// Old events are rarely in the CPU cache, so they are prefetched and freed in batches.
constexpr std::size_t events_freed_per_batch = 32;

change_result make_change_result(errc code, revision at) {
  change_result out;
  out.outcome = code;
  out.at_revision = at;
  return out;
}

} // namespace

// -- history --------------------------------------------------------------------------------------

void store::enable_history() {
  if (has_history())
    return;
  const bool was_empty = !current_revision_;
  if (was_empty)
    current_revision_ = revision{1};
  else
    compacted_revision_ = current_revision_;
  oldest_event_revision_ = revision{current_revision_.value + (was_empty ? 0 : 1)};
  first_readable_event_ = history_.end_event_number();
}

void store::skip_revisions(std::uint64_t count) {
  QUORATE_CHECK(has_history() && !snapshot_cursor_, "current", current_revision_.value);
  current_revision_.value += count;
  archive_bounds_.reset();
  compacted_revision_ = current_revision_;
  oldest_event_revision_ = revision{current_revision_.value + 1};
  first_readable_event_ = history_.end_event_number();
}

std::uint64_t store::history_bytes() const {
  return history_.byte_sum_before(history_.end_event_number())
         - history_.byte_sum_before(first_readable_event_);
}

std::uint64_t store::compacted_history_bytes() const {
  if (!has_history())
    return 0;
  return history_.byte_sum_before(first_readable_event_)
         - history_.byte_sum_before(history_.first_event_number());
}

revision store::compaction_target(std::uint64_t bytes) const {
  if (!has_history() || history_bytes() <= bytes)
    return {};
  const auto total_bytes = history_.byte_sum_before(history_.end_event_number());
  auto low = first_readable_event_;
  auto high = history_.end_event_number() - 1; // Always retain the newest event.
  while (low < high) {
    const auto middle = low + (high - low) / 2;
    if (total_bytes - history_.byte_sum_before(middle) > bytes)
      low = middle + 1;
    else
      high = middle;
  }
  const auto to = history_.event_at(low).rev;
  return to > compacted_revision_ ? to : revision{};
}

/// Makes past revisions before `to` unreadable. `free_compacted_events` later frees their events
/// incrementally.
void store::compact(revision to) {
  compacted_revision_ = std::min(to, current_revision_);
  oldest_event_revision_ = std::max(oldest_event_revision_, to);
  first_readable_event_ = std::max(first_readable_event_,
                                   history_.first_at_or_after(oldest_event_revision_));
  if (mutated(mutant::compaction_goes_too_far)
      && first_readable_event_ != history_.end_event_number())
    ++first_readable_event_;
}

/// Compacts the on-disk history up to revision `to`, but never beyond the start of the in-memory
/// history.
void store::compact_archive(revision to) {
  to = std::min(to, compacted_revision_);
  if (archive_bounds_ && to > archive_bounds_->oldest_readable_revision)
    archive_bounds_ = archive_bounds{to, std::max(archive_bounds_->oldest_event_revision, to)};
}

void store::execute(const archiving& op) {
  if (!op.enabled)
    archive_bounds_.reset();
  else if (!archive_bounds_)
    archive_bounds_ = archive_bounds{compacted_revision_, oldest_event_revision_};
  compact_archive(op.compact_to);
}

change_result store::apply_operation(compaction& op) {
  if (op.up_to_revision > current_revision_)
    return make_change_result(errc::future_revision, current_revision_);
  if (op.up_to_revision <= oldest_retained_revision())
    return make_change_result(errc::compacted, oldest_retained_revision());
  if (op.up_to_revision > compacted_revision_)
    compact(op.up_to_revision);
  compact_archive(op.up_to_revision);
  return make_change_result(errc::none, current_revision_);
}

change_result store::apply_operation(history_limit& op) {
  history_limit_bytes_ = op.bytes;
  return make_change_result(errc::none, current_revision_);
}

bool store::free_compacted_events(std::size_t steps) {
  const auto readable = has_history() ? first_readable_event_ : history_.end_event_number();
  const auto until = std::min({readable, first_pinned_event_, first_unarchived_event_,
                               first_event_needed_by_reads_,
                               snapshot_cursor_ ? snapshot_cursor_->next_event : no_event});
  for (std::size_t i = 0; i < steps && history_.first_event_number() < until; ++i) {
    // Prefetch the values, because the allocator writes to memory when freeing it.
    if (i % events_freed_per_batch == 0)
      history_.prefetch(history_.first_event_number(), std::min(steps - i, events_freed_per_batch),
                        1);
    const auto number = history_.first_event_number();
    const auto& oldest = history_.event_at(number);
    // No other event refers to this deleted key.
    if (oldest.is_deletion && oldest.key->second.newest_event == number) {
      const auto forgotten = tombstone_index_.find_with_fallback(tombstones_, oldest.key->first);
      holes_.on_freed(allocations_of_key(oldest.key_bytes));
      tombstone_index_.erase(forgotten);
      tombstones_.erase(forgotten);
    }
    holes_.on_freed(allocations_of_content(oldest.previous_content));
    history_.drop_oldest_event();
  }
  return history_.first_event_number() < until;
}

/// Frees about as many compacted events as were added since event `newest`, so that the next writes
/// reuse that memory. Freeing in larger batches makes a put 50 % slower. Frees proportionally more
/// while a large backlog of compacted events remains.
void store::free_compacted_after_write(event_number newest) {
  /// Typical number of events that one compaction releases under load.
  constexpr std::size_t typical_backlog = 10'000;
  /// Without history, free leftover events quickly: writes are cheaper once none remain.
  constexpr std::size_t drain_batch_size = 4;
  if (!has_history()) {
    free_compacted_events(drain_batch_size);
    return;
  }
  const auto rounds = history_.end_event_number() / events_freed_per_batch
                      - newest / events_freed_per_batch;
  if (rounds == 0)
    return;
  const auto waiting = first_readable_event_
                       - std::min(first_readable_event_, history_.first_event_number());
  free_compacted_events(rounds * events_freed_per_batch * (1 + waiting / typical_backlog));
}

// -- leases ---------------------------------------------------------------------------------------

change_result store::apply_operation(lease_grant& op) {
  if (leases_.size() >= limits::leases_max)
    return make_change_result(errc::too_many_leases, current_revision_);
  auto out = make_change_result(errc::none, current_revision_);
  out.lease = op.lease;
  out.ttl_ms = std::clamp(op.ttl_ms, limits::lease_ttl_ms_min, limits::lease_ttl_ms_max);
  if (!leases_.add(op.lease, out.ttl_ms))
    return make_change_result(errc::lease_exists, current_revision_);
  return out;
}

change_result store::apply_operation(lease_revocation& op) {
  if (leases_.find(op.lease) == nullptr)
    return make_change_result(errc::lease_unknown, current_revision_);
  revoke_lease(op.lease);
  return make_change_result(errc::none, current_revision_);
}

/// Deletes the lease and its currently attached keys, in key order and in one revision.
void store::revoke_lease(lease_id id) {
  if (mutated(mutant::lease_never_ends))
    return;
  const auto& keys = leases_.find(id)->keys;
  const bool had_keys = !keys.empty();
  while (!keys.empty())
    delete_key(find_live_key(**keys.begin()));
  leases_.remove(id);
  if (had_keys)
    ++current_revision_.value;
}

void store::execute(const housekeeping& op) {
  for (const auto id : op.expired_leases)
    if (leases_.find(id) != nullptr)
      revoke_lease(id);
  if (op.compact_to > compacted_revision_ && op.compact_to <= next_revision())
    compact(op.compact_to);
}

void store::execute(const lease_checkpoint& op) {
  for (const auto& each : op.remaining)
    leases_.shorten(each.lease, each.ttl_ms);
}

/// Applies an entry of the job dispatcher. Returns no result, because the dispatcher reads the
/// effects from the store.
void store::execute(dispatch changes) {
  if (changes.completed_jobs_lease.lease)
    execute(change{changes.completed_jobs_lease});
  for (auto& transaction : changes.transactions)
    execute(change{std::move(transaction)});
}

change_result store::execute(change op) {
  base::work_budget unlimited;
  return *execute(std::move(op), {}, unlimited);
}

std::optional<change_result> store::execute(change op, const txn_limits& limits,
                                            base::work_budget& budget) {
  QUORATE_CHECK(has_history() && !has_unfinished_txn(), "index", op.index());
  const auto newest = history_.end_event_number();
  auto out = std::visit(
    [&](auto& each) -> std::optional<change_result> {
      if constexpr (std::is_same_v<decltype(each), txn&>)
        return start_txn(each, limits, budget);
      else
        return apply_operation(each);
    },
    op);
  free_compacted_after_write(newest);
  return out;
}

} // namespace quorate::kv
