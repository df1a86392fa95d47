// How history begins and ends, and what hangs on leases.
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/store.hpp"

#include <algorithm>
#include <type_traits>
#include <utility>

namespace quorate::kv {

namespace {

/// Events are far from the caches by then: so many are fetched from memory together.
constexpr std::size_t freed_at_once = 32;

change_result answer(errc why, revision at) {
  change_result out;
  out.outcome = why;
  out.at = at;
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

revision store::surplus(std::uint64_t bytes) const {
  if (!has_history() || history_bytes() <= bytes)
    return {};
  const auto all = history_.byte_sum_before(history_.end());
  auto low = first_event_;
  auto high = history_.end() - 1; // The newest always stays.
  while (low < high) {
    const auto middle = low + (high - low) / 2;
    if (all - history_.byte_sum_before(middle) > bytes)
      low = middle + 1;
    else
      high = middle;
  }
  const auto to = history_.at(low).at;
  return to > compacted_ ? to : revision{};
}

/// What was before isn't read any more. It is freed piece by piece.
void store::compact(revision to) {
  compacted_ = to;
  events_from_ = std::max(events_from_, to);
  first_event_ = std::max(first_event_, history_.from(events_from_));
  if (mutated(mutant::compaction_goes_too_far) && first_event_ != history_.end())
    ++first_event_;
}

/// No further than the history in memory.
void store::compact_archive(revision to) {
  to = std::min(to, compacted_);
  if (archive_ && to > archive_->readable_from)
    archive_ = archive_bounds{to, std::max(archive_->events_from, to)};
}

void store::execute(const archiving& what) {
  if (!what.goes_on)
    archive_.reset();
  else if (!archive_)
    archive_ = archive_bounds{compacted_, events_from_};
  compact_archive(what.compact_to);
}

change_result store::run(compaction& what) {
  if (what.to > current_)
    return answer(errc::future_revision, current_);
  if (what.to <= kept_from())
    return answer(errc::compacted, kept_from());
  if (what.to > compacted_)
    compact(what.to);
  compact_archive(what.to);
  return answer(errc::none, current_);
}

change_result store::run(history_limit& what) {
  kept_bytes_ = what.bytes;
  return answer(errc::none, current_);
}

bool store::tidy(std::size_t steps) {
  const auto readable = has_history() ? first_event_ : history_.end();
  const auto until = std::min(
    {readable, held_from_, unarchived_from_, saving_ ? saving_->from : no_event});
  for (std::size_t i = 0; i < steps && history_.first() < until; ++i) {
    if (i % freed_at_once == 0) // To free a value, and to use its place again, writes to it.
      history_.expect(history_.first(), std::min(steps - i, freed_at_once), 1);
    const auto number = history_.first();
    const auto& oldest = history_.at(number);
    if (oldest.erased && oldest.key->second.newest == number) { // Nothing else tells of the key.
      const auto forgotten = gone_index_.find_in(gone_, oldest.key->first);
      gone_index_.erase(forgotten);
      gone_.erase(forgotten);
    }
    history_.drop_first();
  }
  return history_.first() < until;
}

/// As much as was made since, so that memory goes from what is freed to what is made next: freed in
/// larger pieces, it costs half a put more. What a compaction left goes sooner.
void store::tidy_since(event_number newest) {
  constexpr std::size_t usual = 10'000; ///< Compacted at once by busy writers.
  constexpr std::size_t all_soon = 4;   ///< Without history, writes cost less once nothing is left.
  if (!has_history()) {
    tidy(all_soon);
    return;
  }
  const auto rounds = history_.end() / freed_at_once - newest / freed_at_once;
  if (rounds == 0)
    return;
  const auto waiting = first_event_ - std::min(first_event_, history_.first());
  tidy(rounds * freed_at_once * (1 + waiting / usual));
}

// -- leases ---------------------------------------------------------------------------------------

change_result store::run(lease_grant& what) {
  if (leases_.size() >= limits::leases_max)
    return answer(errc::too_many_leases, current_);
  auto out = answer(errc::none, current_);
  out.lease = what.lease;
  out.ttl_ms = std::clamp(what.ttl_ms, limits::lease_ttl_ms_min, limits::lease_ttl_ms_max);
  if (!leases_.add(what.lease, out.ttl_ms))
    return answer(errc::lease_exists, current_);
  return out;
}

change_result store::run(lease_revocation& what) {
  if (leases_.find(what.lease) == nullptr)
    return answer(errc::lease_unknown, current_);
  end_lease(what.lease);
  return answer(errc::none, current_);
}

/// With all that hangs on it at this moment, and nothing else: one revision, in the order of keys.
void store::end_lease(lease_id which) {
  if (mutated(mutant::lease_never_ends))
    return;
  const auto& keys = leases_.find(which)->keys;
  const bool had_keys = !keys.empty();
  while (!keys.empty())
    unset(find(**keys.begin()));
  leases_.remove(which);
  if (had_keys)
    ++current_.value;
}

void store::execute(const housekeeping& what) {
  for (const auto id : what.lease_ends)
    if (leases_.find(id) != nullptr)
      end_lease(id);
  if (what.compact_to > compacted_ && what.compact_to <= current_)
    compact(what.compact_to);
}

/// The dispatcher reads the effects from the store, so no result is returned.
void store::execute(dispatch changes) {
  if (changes.done_lease.lease)
    execute(change{changes.done_lease});
  for (auto& transaction : changes.transactions)
    execute(change{std::move(transaction)});
}

change_result store::execute(change what, std::size_t erased_at_once) {
  QUORATE_CHECK(has_history() && !erasing_, "index", what.index());
  const auto newest = history_.end();
  auto out = std::visit(
    [this, erased_at_once](auto& each) {
      if constexpr (std::is_same_v<decltype(each), txn&>)
        return run(each, erased_at_once);
      else
        return run(each);
    },
    what);
  tidy_since(newest);
  return out;
}

} // namespace quorate::kv
