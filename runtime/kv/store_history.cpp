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
constexpr std::size_t free_batch_size = 32;

change_result make_change_result(errc code, revision at) {
  change_result out;
  out.outcome = code;
  out.at_revision = at;
  return out;
}

} // namespace

// -- history --------------------------------------------------------------------------------------

void store::begin_history() {
  if (has_history())
    return;
  const bool was_empty = !current_;
  if (was_empty)
    current_ = revision{1};
  else
    compacted_ = current_;
  events_from_ = revision{current_.value + (was_empty ? 0 : 1)};
  first_event_ = history_.end();
}

void store::skip_revisions(std::uint64_t count) {
  QUORATE_CHECK(has_history() && !saving_, "current", current_.value);
  current_.value += count;
  archive_.reset();
  compacted_ = current_;
  events_from_ = revision{current_.value + 1};
  first_event_ = history_.end();
}

std::uint64_t store::history_bytes() const {
  return history_.byte_sum_before(history_.end()) - history_.byte_sum_before(first_event_);
}

revision store::compaction_target(std::uint64_t bytes) const {
  if (!has_history() || history_bytes() <= bytes)
    return {};
  const auto total_bytes = history_.byte_sum_before(history_.end());
  auto low = first_event_;
  auto high = history_.end() - 1; // Always retain the newest event.
  while (low < high) {
    const auto middle = low + (high - low) / 2;
    if (total_bytes - history_.byte_sum_before(middle) > bytes)
      low = middle + 1;
    else
      high = middle;
  }
  const auto to = history_.event_at(low).rev;
  return to > compacted_ ? to : revision{};
}

/// Makes revisions before `to` unreadable. `free_compacted` frees their events incrementally.
void store::compact(revision to) {
  compacted_ = to;
  events_from_ = std::max(events_from_, to);
  first_event_ = std::max(first_event_, history_.first_at_or_after(events_from_));
  if (mutated(mutant::compaction_goes_too_far) && first_event_ != history_.end())
    ++first_event_;
}

/// Never compacts the archive beyond the start of the in-memory history.
void store::compact_archive(revision to) {
  to = std::min(to, compacted_);
  if (archive_ && to > archive_->readable_from)
    archive_ = archive_bounds{to, std::max(archive_->events_from, to)};
}

void store::execute(const archiving& op) {
  if (!op.enabled)
    archive_.reset();
  else if (!archive_)
    archive_ = archive_bounds{compacted_, events_from_};
  compact_archive(op.compact_to);
}

change_result store::run(compaction& op) {
  if (op.up_to > current_)
    return make_change_result(errc::future_revision, current_);
  if (op.up_to <= retained_from())
    return make_change_result(errc::compacted, retained_from());
  if (op.up_to > compacted_)
    compact(op.up_to);
  compact_archive(op.up_to);
  return make_change_result(errc::none, current_);
}

change_result store::run(history_limit& op) {
  history_limit_bytes_ = op.bytes;
  return make_change_result(errc::none, current_);
}

bool store::free_compacted(std::size_t steps) {
  const auto readable = has_history() ? first_event_ : history_.end();
  const auto until = std::min(
    {readable, pinned_from_, unarchived_from_, saving_ ? saving_->next_event : no_event});
  for (std::size_t i = 0; i < steps && history_.first() < until; ++i) {
    if (i % free_batch_size == 0) // Freeing and reusing a value writes to its memory.
      history_.prefetch(history_.first(), std::min(steps - i, free_batch_size), 1);
    const auto number = history_.first();
    const auto& oldest = history_.event_at(number);
    if (oldest.erased && oldest.key->second.newest_event == number) { // The tombstone's last event.
      const auto forgotten = tombstone_index_.find_in(tombstones_, oldest.key->first);
      tombstone_index_.erase(forgotten);
      tombstones_.erase(forgotten);
    }
    history_.drop_first();
  }
  return history_.first() < until;
}

/// Frees as many events as were added since `newest`, so that the next writes reuse their memory;
/// larger batches make a put 50 % slower. Frees faster after a large compaction.
void store::free_compacted_after_write(event_number newest) {
  constexpr std::size_t typical_backlog = 10'000; ///< Events per compaction under load.
  constexpr std::size_t drain_batch_size = 4;     ///< Writes are cheaper once no event is left.
  if (!has_history()) {
    free_compacted(drain_batch_size);
    return;
  }
  const auto rounds = history_.end() / free_batch_size - newest / free_batch_size;
  if (rounds == 0)
    return;
  const auto waiting = first_event_ - std::min(first_event_, history_.first());
  free_compacted(rounds * free_batch_size * (1 + waiting / typical_backlog));
}

// -- leases ---------------------------------------------------------------------------------------

change_result store::run(lease_grant& op) {
  if (leases_.size() >= limits::leases_max)
    return make_change_result(errc::too_many_leases, current_);
  auto out = make_change_result(errc::none, current_);
  out.lease = op.lease;
  out.ttl_ms = std::clamp(op.ttl_ms, limits::lease_ttl_ms_min, limits::lease_ttl_ms_max);
  if (!leases_.add(op.lease, out.ttl_ms))
    return make_change_result(errc::lease_exists, current_);
  return out;
}

change_result store::run(lease_revocation& op) {
  if (leases_.find(op.lease) == nullptr)
    return make_change_result(errc::lease_unknown, current_);
  revoke_lease(op.lease);
  return make_change_result(errc::none, current_);
}

/// Deletes the lease and its currently attached keys, in key order and in one revision.
void store::revoke_lease(lease_id id) {
  if (mutated(mutant::lease_never_ends))
    return;
  const auto& keys = leases_.find(id)->keys;
  const bool had_keys = !keys.empty();
  while (!keys.empty())
    unset(find(**keys.begin()));
  leases_.remove(id);
  if (had_keys)
    ++current_.value;
}

void store::execute(const housekeeping& op) {
  for (const auto id : op.expired_leases)
    if (leases_.find(id) != nullptr)
      revoke_lease(id);
  if (op.compact_to > compacted_ && op.compact_to <= current_)
    compact(op.compact_to);
}

/// The dispatcher reads the effects from the store, so no result is returned.
void store::execute(dispatch changes) {
  if (changes.done_lease.lease)
    execute(change{changes.done_lease});
  for (auto& transaction : changes.transactions)
    execute(change{std::move(transaction)});
}

change_result store::execute(change op, std::size_t erase_batch_size) {
  QUORATE_CHECK(has_history() && !erasing_, "index", op.index());
  const auto newest = history_.end();
  auto out = std::visit(
    [this, erase_batch_size](auto& each) {
      if constexpr (std::is_same_v<decltype(each), txn&>)
        return run(each, erase_batch_size);
      else
        return run(each);
    },
    op);
  free_compacted_after_write(newest);
  return out;
}

} // namespace quorate::kv
