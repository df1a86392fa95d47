// Majority computations for simple and joint configurations. All quorum decisions are made here.
//
// Used for elections (votes), commits (match indexes), reads (rounds) and check-quorum (contacts).
// A joint configuration needs a majority in both halves (thesis, 4.3).
//
// Thread safety: pure functions.
#pragma once

#include "messages/raft.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace quorate::raft {

enum class ballot_result : std::uint8_t { pending = 1, won = 2, lost = 3 };

/// Returns the smallest majority: three of four voters, for example.
std::size_t majority_of(std::size_t voters) noexcept;

/// Returns whether the outgoing voters must also form a majority.
bool needs_both_majorities(const configuration& config) noexcept;

/// Returns the largest value that a majority of the voters has reached, or zero if there are no
/// voters.
std::uint64_t value_reached_by_majority(std::vector<std::uint64_t> reached);

/// Returns `won` if a majority voted yes, `lost` if that is no longer possible, and otherwise
/// `pending`.
ballot_result majority_vote_result(std::size_t voters, std::size_t yes, std::size_t no) noexcept;

/// Combines the outcomes of the two halves of a joint configuration.
ballot_result joint_vote_result(ballot_result a, ballot_result b) noexcept;

/// Returns the largest value, such as a match index, that a quorum has reached. `reached` maps a
/// replica to its value.
template <class Reached>
std::uint64_t value_reached_by_quorum(const configuration& config, Reached reached) {
  auto tally = [&](const std::vector<replica>& half) {
    std::vector<std::uint64_t> values;
    values.reserve(half.size());
    for (const auto& voter : half)
      values.push_back(reached(voter));
    return value_reached_by_majority(std::move(values));
  };
  auto incoming = tally(config.voters);
  if (!needs_both_majorities(config))
    return incoming;
  return std::min(incoming, tally(config.outgoing));
}

/// Returns the outcome of an election; `ballot` maps a replica to its vote, if any.
template <class Ballot>
ballot_result quorum_vote_result(const configuration& config, Ballot ballot) {
  auto tally = [&](const std::vector<replica>& half) {
    std::size_t yes = 0;
    std::size_t no = 0;
    for (const auto& voter : half)
      if (std::optional<bool> answer = ballot(voter))
        ++(*answer ? yes : no);
    return majority_vote_result(half.size(), yes, no);
  };
  auto incoming = tally(config.voters);
  if (!needs_both_majorities(config))
    return incoming;
  return joint_vote_result(incoming, tally(config.outgoing));
}

/// Returns whether the voters that satisfy `holds` form a quorum.
template <class Holds>
bool is_quorum(const configuration& config, Holds holds) {
  return value_reached_by_quorum(config,
                                 [&](const replica& voter) { return holds(voter) ? 1U : 0U; })
         == 1;
}

} // namespace quorate::raft
