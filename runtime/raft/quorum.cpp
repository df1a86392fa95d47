#include "runtime/raft/quorum.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"

#include <functional>

namespace quorate::raft {

std::size_t majority_of(std::size_t voters) noexcept {
  return mutated(mutant::half_is_a_majority) ? (voters + 1) / 2 : voters / 2 + 1;
}

bool needs_both_majorities(const configuration& config) noexcept {
  return config.joint() && !mutated(mutant::joint_counts_one_half);
}

std::uint64_t value_reached_by_majority(std::vector<std::uint64_t> reached) {
  if (reached.empty())
    return 0;
  // In descending order, a majority has reached the value at index `majority - 1`.
  auto nth = reached.begin() + static_cast<std::ptrdiff_t>(majority_of(reached.size()) - 1);
  std::nth_element(reached.begin(), nth, reached.end(), std::greater<>{});
  return *nth;
}

ballot_result majority_vote_result(std::size_t voters, std::size_t yes, std::size_t no) noexcept {
  QUORATE_CHECK(yes + no <= voters, "voters", voters, "yes", yes, "no", no);
  if (voters == 0)
    return ballot_result::lost;
  if (yes >= majority_of(voters))
    return ballot_result::won;
  if (voters - no < majority_of(voters))
    return ballot_result::lost;
  return ballot_result::pending;
}

ballot_result joint_vote_result(ballot_result a, ballot_result b) noexcept {
  if (a == ballot_result::lost || b == ballot_result::lost)
    return ballot_result::lost;
  if (a == ballot_result::won && b == ballot_result::won)
    return ballot_result::won;
  return ballot_result::pending;
}

} // namespace quorate::raft
