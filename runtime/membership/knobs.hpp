// Whether a policy can be in force.
#pragma once

#include "quorate/membership.hpp"
#include "quorate/result.hpp"

namespace quorate::membership {

/// Each knob is in its range. Errors: `target_out_of_range`, `target_even`, `policy_out_of_range`.
result<void> validate(const membership_policy& policy);
/// The same for all knobs but the target.
result<void> validate_settings(const membership_policy& policy);

} // namespace quorate::membership
