// Human-readable reports of transitions, with each guard's actual and required value.
#pragma once

#include "quorate/explain.hpp"
#include "runtime/base/number_text.hpp"
#include "runtime/membership/guards.hpp"
#include "runtime/membership/plan.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::membership {

/// Reports the result of every guard of the moves, not only the first failure. The report's
/// `refusal` is the code that `check_moves` returns.
transition_report make_transition_report(const guard_context& context);

/// Reports a proposal's guards and the policy's additional conditions. `first` is the policy's next
/// proposal, if any; other proposals wait for it.
transition_report make_proposal_report(const nodes_config& config, const observations& seen,
                                       const proposal& proposed,
                                       const std::optional<proposal>& first);

/// Lists all guards that fail: `caught_up: log 12 entries behind; ...`.
std::string describe_failed_guards(const nodes_config& config, const transition_report& x);

/// Describes a guard's current value, such as `healthy for 4 s of 10 s`. Observed guards need the
/// context's observations. O(members).
std::string describe_guard_value(guard g, const move& subject, const guard_context& context);

/// Formats a duration: `120 ms`, `4.2 s`, `4 min 59 s`. Rounds down, so that a timeout never
/// appears to have elapsed early.
std::string duration_text(std::uint64_t ms);

/// Returns a text such as `automation is paused for another 4 min (by an operator)`; empty if
/// automation isn't paused.
std::string describe_automation_pause(const nodes_config& config, const observations& seen);

using base::format_with_commas;

/// Formats nodes as `alpha, beta and id:5`; only a node without a row appears as its id.
std::string format_node_names(const nodes_config& config, const std::vector<node_id>& ids);

/// Formats a count as `1 member` or `3 members`.
std::string format_count(std::size_t count, std::string_view noun);

} // namespace quorate::membership
