// The terms of the entries that precede `raft::log`, and are only on a paged disk. All of these
// entries are committed and durable, so they never change.
//
// Thread safety: not thread-safe. Memory and complexity: linear in the number of terms.
#pragma once

#include "messages/paged_disk.hpp"
#include "runtime/raft/log.hpp"

#include <algorithm>
#include <deque>
#include <optional>

namespace quorate::raft {

class paged_log {
public:
  /// Creates an empty prefix for a log whose entries in memory follow `before`.
  explicit paged_log(log_position before) : start_(before.index), term_ends_{before} {}

  /// Adopts the prefix that was found at startup. `snapshot` is the snapshot's last position.
  paged_log(const storage::log_prefix& found, log_position snapshot)
    : start_(found.first),
      term_ends_(found.term_ends.begin(), found.term_ends.end()) {
    // The term before the first entry is known only at the start of the log, or from the snapshot.
    const log_index before{found.first.value - 1};
    if (before && before != snapshot.index)
      return;
    start_ = before;
    term_ends_.push_front(before ? snapshot : log_position{});
  }

  /// Returns the lowest index whose term is known. The entries after that index can be sent.
  log_index start() const noexcept {
    return start_;
  }

  std::optional<term> term_at(log_index index) const noexcept {
    const auto found = std::partition_point(term_ends_.begin(), term_ends_.end(),
                                            [index](const auto& end) { return end.index < index; });
    return index >= start_ && found != term_ends_.end() ? std::optional{found->entry_term}
                                                        : std::nullopt;
  }

  /// Like `log::last_possible_match`, for an index in this prefix.
  log_position last_possible_match(log_position limit) const noexcept {
    const auto here = term_at(limit.index);
    if (!here || *here <= limit.entry_term)
      return {limit.index, here.value_or(limit.entry_term)};
    const auto above = std::partition_point(
      term_ends_.begin(), term_ends_.end(),
      [limit](const auto& end) { return end.entry_term <= limit.entry_term; });
    return above != term_ends_.begin() ? *std::prev(above)
                                       : log_position{start_, above->entry_term};
  }

  /// Records the terms of the entries through `last`, before `memory` drops those entries.
  void extend(const log& memory, log_index last) {
    while (term_ends_.back().index < last) {
      const auto next_term = *memory.term_at(log_index{term_ends_.back().index.value + 1});
      if (term_ends_.back().entry_term == next_term)
        term_ends_.pop_back();
      term_ends_.push_back(memory.last_possible_match({last, next_term}));
    }
  }

  /// Removes the entries through `last`, which must not be in memory.
  void compact_to(log_index last) {
    start_ = std::max(start_, last);
    while (term_ends_.front().index < start_)
      term_ends_.pop_front();
  }

private:
  log_index start_;
  /// The last position of each term. Never empty: it ends with `log::position_before_first`.
  std::deque<log_position> term_ends_;
};

} // namespace quorate::raft
