#include "quorate/storage_rules.hpp"
#include "runtime/base/check.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::storage {

// -- the log's terms ------------------------------------------------------------------------------

term log_terms::at(log_index index) const noexcept {
  const auto after = std::upper_bound(
    first_.begin(), first_.end(), index,
    [](log_index wanted, const raft::log_position& x) { return wanted < x.index; });
  return after == first_.begin() ? before_.entry_term : std::prev(after)->entry_term;
}

void log_terms::append(raft::log_position position) {
  QUORATE_CHECK(position.index.value == last_.index.value + 1, "index", position.index.value,
                "last", last_.index.value);
  QUORATE_CHECK(static_cast<bool>(position.entry_term), "index", position.index.value);
  QUORATE_CHECK(position.entry_term >= last_.entry_term, "index", position.index.value, "term",
                position.entry_term.value, "last", last_.entry_term.value);
  if (first_.empty() || position.entry_term != last_.entry_term)
    first_.push_back(position);
  last_ = position;
}

void log_terms::truncate(log_index from) {
  if (from > last_.index)
    return;
  while (!first_.empty() && first_.back().index >= from)
    first_.pop_back();
  const log_index end{from.value - 1};
  last_ = end == before_.index ? before_ : raft::log_position{end, at(end)};
}

void log_terms::compact(log_index last_removed) {
  if (last_removed <= before_.index)
    return;
  before_ = {last_removed, at(last_removed)};
  // If a term spans the compaction point, its first entry is now `last_removed + 1`.
  while (!first_.empty() && first_.front().index <= last_removed)
    first_.pop_front();
  const log_index next{last_removed.value + 1};
  const bool term_continues = next <= last_.index
                              && (first_.empty() || first_.front().index > next);
  if (term_continues)
    first_.push_front({next, before_.entry_term});
}

// -- the rules ------------------------------------------------------------------------------------

write_rules::write_rules(const recovered& from)
  : identity_(from.identity),
    lowest_(from.lowest),
    state_(from.state) {
  QUORATE_CHECK(from.damage.code == errc::none, to_string(from.damage));
  if (from.image != nullptr) {
    snapshot_ = from.image->last.index;
    log_ = log_terms{from.image->last};
  }
  if (from.entries.empty())
    return;
  const auto first = from.entries.front().index;
  if (first.value != log_.before().index.value + 1) {
    // The term of the entry before the log is unknown. Use zero, which is no higher than any
    // entry's term.
    log_ = log_terms{{log_index{first.value - 1}, term{}}};
  }
  for (const auto& each : from.entries)
    log_.append({each.index, each.entry_term});
}

void write_rules::check(const write_batch& next) {
  if (next.identity)
    check_identity(*next.identity);
  if (next.drop_log)
    check_floor(*next.drop_log);
  if (next.state)
    check_state(*next.state);
  QUORATE_CHECK(next.image || !next.image_replaces_log, "sequence", next.sequence.value);
  if (next.image)
    check_snapshot(next);
  check_log(next);
  QUORATE_CHECK(log_.last().entry_term <= state_.current_term, "last", log_.last().entry_term.value,
                "term", state_.current_term.value);
}

void write_rules::check_identity(const marker& next) {
  QUORATE_CHECK(static_cast<bool>(next.storage), "name", next.name);
  if (identity_) {
    QUORATE_CHECK(next.storage == identity_->storage, "was", to_string(identity_->storage), "is",
                  to_string(next.storage));
    QUORATE_CHECK(next.boots >= identity_->boots, "was", identity_->boots, "is", next.boots);
  }
  identity_ = next;
}

void write_rules::check_floor(const storage::floor& x) {
  QUORATE_CHECK(x.version >= lowest_.version, "was", lowest_.version.value, "is", x.version.value);
  QUORATE_CHECK(static_cast<bool>(x), "at", x.at.index.value);
  lowest_ = x;
  snapshot_ = {};
  log_ = log_terms{};
}

void write_rules::check_state(const hard_state& next) {
  QUORATE_CHECK(next.current_term >= state_.current_term, "was", state_.current_term.value, "is",
                next.current_term.value);
  // At most one vote per term, even across restarts; otherwise a term could have two leaders.
  bool same_term = next.current_term == state_.current_term;
  QUORATE_CHECK(!same_term || !state_.voted_for.id || next.voted_for == state_.voted_for, "term",
                next.current_term.value, "was", state_.voted_for.id.value, "is",
                next.voted_for.id.value);
  state_ = next;
}

void write_rules::check_snapshot(const write_batch& next) {
  const auto position = next.image->last;
  QUORATE_CHECK(static_cast<bool>(position.index), "sequence", next.sequence.value);
  QUORATE_CHECK(position.index >= snapshot_, "was", snapshot_.value, "is", position.index.value);
  snapshot_ = position.index;
  if (next.image_replaces_log) {
    log_ = log_terms{position};
    return;
  }
  // A locally created snapshot covers applied entries, so it must match the log.
  QUORATE_CHECK(position.index >= log_.before().index && position.index <= log_.last().index, "at",
                position.index.value, "before", log_.before().index.value, "last",
                log_.last().index.value);
  const auto found = log_.at(position.index);
  QUORATE_CHECK(found == position.entry_term, "at", position.index.value, "log", found.value,
                "image", position.entry_term.value);
}

void write_rules::check_log(const write_batch& next) {
  if (const auto from = next.truncate_from) {
    // Truncating past the end is a no-op: the truncated entries may never have been written.
    QUORATE_CHECK(from > log_.before().index, "from", from.value, "before",
                  log_.before().index.value);
    QUORATE_CHECK(from > snapshot_, "from", from.value, "snapshot", snapshot_.value);
    log_.truncate(from);
  }
  for (const auto& each : next.entries) {
    const bool is_membership = each.kind == raft::entry_kind::membership;
    QUORATE_CHECK(is_membership == (each.config != nullptr), "index", each.index.value);
    log_.append({each.index, each.entry_term});
  }
  if (const auto to = next.compact_to) {
    QUORATE_CHECK(snapshot_ && to <= snapshot_ && to <= log_.last().index, "to", to.value, "last",
                  log_.last().index.value);
    log_.compact(to);
  }
}

} // namespace quorate::storage
