// A test leader that feeds observations to the policy over simulated time.
#pragma once

#include "runtime/membership/policy.hpp"
#include "tests/membership/situations.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace quorate::membership::situations {

constexpr std::uint64_t seconds = 1'000;

/// A simulated leader that receives a liveness report every second and uses the default liveness
/// window.
class observing_leader {
public:
  explicit observing_leader(nodes_config config, std::uint32_t leader = 1)
    : config_(std::move(config)) {
    observations_.reset(node_id{leader}, 0, 3 * seconds);
  }

  /// Advances time by `for_ms`, observing `reported` every second.
  observing_leader& advance(std::uint64_t for_ms, sight reported = {});

  /// Returns the policy's next proposal, and expects the transition table to allow it.
  std::optional<proposal> next_proposal() const;

  /// Applies the policy's proposals until there are no more, and returns the event names.
  std::string apply_all_proposals();

  const nodes_config& config() const {
    return config_;
  }

private:
  nodes_config config_;
  observations observations_;
};

sight with_dead_nodes(std::set<std::uint32_t> nodes);
sight with_lagging_nodes(std::set<std::uint32_t> nodes);

void expect_proposal(const std::optional<proposal>& proposed, lifecycle_event event,
                     numbers subjects, numbers incoming = {});

written_cluster three_members_and_a_spare();

} // namespace quorate::membership::situations
