// The settings of the membership policy, one per row. All code that encodes, validates, changes,
// prints or documents a policy uses this table. To add a setting, add a member to both structs in
// quorate/membership.hpp and a row here.
#pragma once

#include "quorate/membership.hpp"

#include <cstdint>
#include <optional>
#include <string_view>
#include <tuple>

namespace quorate {

template <class T>
struct policy_row {
  /// The setting's field name in `membership_policy`, in `policy_change` and in JSON. Names of
  /// durations end with `_ms`.
  std::string_view field_name;
  T membership_policy::*policy_field;
  std::optional<T> policy_change::*change_field;
  std::uint64_t min_value = 0;
  std::uint64_t max_value = 0;
  std::string_view option_name; ///< The command-line option, without leading dashes.
  std::string_view help;        ///< The help text, one sentence long.
};

template <class T>
policy_row(std::string_view, T membership_policy::*, std::optional<T> policy_change::*, int,
           std::uint64_t, std::string_view, std::string_view) -> policy_row<T>;

/// Returns the rows in the order in which they are encoded on the wire and on disk.
constexpr auto make_policy_table() {
  using p = membership_policy;
  using c = policy_change;
  // Durations are limited to 30 days, because a longer value probably has the wrong unit. Settings
  // that can be disabled use a special value for that.
  constexpr std::uint64_t ms_max = 30ULL * 24 * 3'600 * 1'000;
  // More voters cost more than the added fault tolerance is worth.
  constexpr std::uint64_t members_max = 9;
  // Limits the eviction budget to bound memory: each replacement is remembered for the length of
  // the eviction window.
  constexpr std::uint64_t budget_max = 1'000;
  constexpr std::uint64_t lease_ms_max = 60'000; // A longer lease only slows down failover.
  return std::tuple{
    policy_row{"target_members", &p::target_members, &c::target_members, 1, members_max, "target",
               "The target number of members; an even number needs allow-even."},
    policy_row{"allow_even", &p::allow_even, &c::allow_even, 0, 1, "allow-even",
               "Whether the target may be even."},
    policy_row{"min_members", &p::min_members, &c::min_members, 0, members_max, "min-members",
               "Minimum members, unless forced; 0: the target, but at most 3."},
    policy_row{"warm_spares", &p::warm_spares, &c::warm_spares, 0, members_max, "warm-spares",
               "The number of caught-up learners to keep beyond the target."},
    policy_row{"stabilization_ms", &p::stabilization_ms, &c::stabilization_ms, 0, ms_max,
               "stabilization", "How long a node must be healthy before it is admitted."},
    policy_row{"pairing_wait_ms", &p::pairing_wait_ms, &c::pairing_wait_ms, 0, ms_max,
               "pairing-wait", "How long a single candidate waits for a second candidate."},
    policy_row{"replace_after_ms", &p::replace_after_ms, &c::replace_after_ms, 0, ms_max,
               "replace-after", "How long a member may be down before it is replaced; 0s: never."},
    policy_row{"leader_settle_ms", &p::leader_settle_ms, &c::leader_settle_ms, 0, ms_max,
               "leader-settle", "How long a new leader waits before it replaces members."},
    policy_row{"eviction_budget", &p::eviction_budget, &c::eviction_budget, 0, budget_max,
               "eviction-budget",
               "The maximum number of automatic replacements per eviction window."},
    policy_row{"eviction_window_ms", &p::eviction_window_ms, &c::eviction_window_ms, 0, ms_max,
               "eviction-window", "The period to which the eviction budget applies."},
    policy_row{"transition_timeout_ms", &p::transition_timeout_ms, &c::transition_timeout_ms, 1,
               ms_max, "transition-timeout",
               "How long a learner may make no progress before it is given up."},
    policy_row{"lease_ms", &p::lease_ms, &c::lease_ms, 0, lease_ms_max, "lease",
               "Leader lease for faster reads; 0s: off. Fixed at bootstrap."},
  };
}

inline constexpr auto policy_table = make_policy_table();

/// Calls `f` with each row.
template <class F>
void for_each_policy_setting(F f) {
  std::apply([&f](const auto&... row) { (f(row), ...); }, policy_table);
}

} // namespace quorate
