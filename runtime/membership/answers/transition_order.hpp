// Merges the membership transitions that several nodes report into one sequence, ordered by version
// and without duplicates.
#pragma once

#include "quorate/membership.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace quorate::membership {

/// Every replica reports the transitions it applies, so versions arrive duplicated and out of
/// order. A missing version is awaited until `gap_timeout_ms` has passed or more than
/// `buffered_transitions_max` later versions are buffered; then it is skipped permanently. A gap
/// persists only if every node that has the version died before reporting it, or got it from a
/// snapshot.
///
/// Thread safety: not thread-safe. Complexity: O(log buffered) per transition.
class transition_order {
public:
  static constexpr std::uint64_t gap_timeout_ms = 1'000;
  static constexpr std::size_t buffered_transitions_max = 256;

  /// Adds a transition, and appends all deliverable transitions to `out`.
  void add(transition x, std::uint64_t now_ms, std::vector<transition>& out);

  /// Records that a node has reached `version`. If that node loaded a snapshot, there is a gap even
  /// though no later transition follows.
  void add_applied_version(config_version version, std::uint64_t now_ms);

  /// Skips a gap that has timed out, and appends the transitions after it to `out`.
  void tick(std::uint64_t now_ms, std::vector<transition>& out);

  /// Returns when `tick` is next needed, or `nullopt` if there is no gap.
  std::optional<std::uint64_t> next_due_ms() const noexcept {
    return gap_deadline_ms_;
  }

  /// Returns the newest version that was delivered or skipped.
  config_version passed_version() const noexcept {
    return config_version{next_version_.value - 1};
  }

private:
  void deliver_consecutive(std::uint64_t now_ms, std::vector<transition>& out);
  void skip_gap(std::uint64_t now_ms, std::vector<transition>& out);

  config_version next_version_{1};
  config_version applied_version_{}; ///< The newest version that any node has reached.
  std::map<config_version, transition> buffered_by_version_;
  std::optional<std::uint64_t> gap_deadline_ms_;
};

} // namespace quorate::membership
