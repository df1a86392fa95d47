// Transitions against the table in words: every guard with its value against the one that is
// needed.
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

/// Tells of every guard, not only of the first that fails. Its `refusal` is the code with which
/// `check_moves` refuses.
transition_report report_moves(const guard_context& context);

/// Tells of the guards of a proposal, and of what the policy waits for beside them. `first` is what
/// the policy does next of all, if it does anything: whatever else it could do waits for its turn.
transition_report report_proposal(const nodes_config& config, const observations& seen,
                                  const proposal& proposed, const std::optional<proposal>& first);

/// Lists all guards that fail: `caught_up: log 12 entries behind; …`.
std::string failed_guards_text(const transition_report& x);

/// `healthy for 4 s of 10 s`. With `seen`, as every guard that is explained has it. O(members).
std::string guard_value_text(guard g, const move& subject, const guard_context& context);

/// `120 ms`, `4.2 s`, `4 min 59 s`: rounded down, so that it never says what hasn't come yet.
std::string duration_text(std::uint64_t ms);

/// `automation is paused for another 4 min (by rack 7 is moved)`; empty if it isn't.
std::string pause_text(const nodes_config& config, const observations& seen);

using base::number_text;

/// `n2, n3 and n5`.
std::string list_text(const std::vector<node_id>& ids);

/// `1 member`, `3 members`.
std::string count_text(std::size_t count, std::string_view noun);

} // namespace quorate::membership
