// A leader whose policy decides by what it sees over time.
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

/// A leader that gets a report each second, with the usual live window.
class observing_leader {
public:
  explicit observing_leader(nodes_config config, std::uint32_t leader = 1)
    : config_(std::move(config)) {
    seen_.reset(node_id{leader}, 0, 3 * seconds);
  }

  /// Lets that time pass, in which the leader sees this.
  observing_leader& advance(std::uint64_t for_ms, sight reported = {});

  /// What the policy wants next; the table has to agree.
  std::optional<proposal> next() const;

  /// Carries out what the policy wants until it wants no more; says which events those were.
  std::string settle();

  const nodes_config& config() const {
    return config_;
  }

private:
  nodes_config config_;
  observations seen_;
};

sight with_dead(std::set<std::uint32_t> nodes);
sight with_lagging(std::set<std::uint32_t> nodes);

void expect_proposal(const std::optional<proposal>& proposed, lifecycle_event event,
                     numbers subjects, numbers incoming = {});

written_cluster three_members_and_a_spare();

} // namespace quorate::membership::situations
